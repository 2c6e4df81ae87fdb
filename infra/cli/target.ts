/** Resolves a command's edge URL and token from flags, then the environment, then the local planet or node, then the project. */

import { existsSync } from "node:fs";
import { type Command, Option } from "commander";
import { localNode, nodeToken } from "../../addons/servers/node/node-access.ts";
import { typedValue } from "../../hub-core/base/input/typed-value.ts";
import type { Target, TargetChoice } from "../base/api.ts";
import { CommandError, usageError } from "../base/errors.ts";
import { INSTALLED_FILE } from "../base/layout.ts";
import { quoted } from "../base/quoted.ts";
import type { Access } from "../base/rollout/hub-duties.ts";
import type { Role } from "../base/runtime/tokens.ts";
import { type FederationState, readFederationState, readIntactState } from "../local/federation-state.ts";
import { planetToken } from "../local/planet-token.ts";
import { regionNamed } from "./parse-name.ts";
import {
  defaultStateDir,
  hasServers,
  nearbyProjectAdvice,
  projectFederation,
  refuseClone,
  runsWranglerDev,
  tolerateAbove,
} from "./project.ts";
import { mpregLine } from "./shell.ts";
import { foreignUrlAdvice, givenTokenAdvice } from "./token-advice.ts";
import { edgeUrl } from "./web-address.ts";

export interface TargetOptions extends TargetChoice {
  readonly json?: boolean;
}

/** The value of `--url` for the federation that `wrangler dev` runs. No address can be a single word like this. */
const WRANGLER_DEV = "wrangler";
const IN_WRANGLER_DEV = `\nFor the federation of wrangler dev, add --url ${WRANGLER_DEV}`;
/** These commands open connections of their own, or give the URL to a browser. */
const NEED_PORT = /(agent|console|expose|verify)$/;
const LACKS_PORT = [
  "this command does not work with --url wrangler, because it needs a port. Stop wrangler dev, and start these in two terminals:",
  "  npx wrangler dev -c wrangler.mpreg.toml --port 8080",
  "  npx wrangler dev",
  "Then give --url http://127.0.0.1:8080",
].join("\n");

export function stateDirOption(): Option {
  return new Option("--state-dir <dir>", "where the local planet or node keeps its state").default(defaultStateDir());
}

export function jsonOption(): Option {
  return new Option("--json", "print JSON");
}

/** The `--token` option. It strips the white space that is often pasted with a token. */
export function tokenOption(description: string): Option {
  return new Option("--token <jwt>", description).env("MPREG_TOKEN").argParser((typed) => {
    const name = originOf(typed, "--token", "MPREG_TOKEN");
    const token = typedValue(typed, "token");
    if (!token.ok) throw usageError(`${name} ${token.reason}`);
    if (token.value === "") throw usageError(`${name} is empty: npx --no-install mpreg token prints one`);
    return token.value;
  });
}

/** Returns the name of the flag or variable that supplied the value, for error messages. */
function originOf(typed: string, flag: string, variable: string): string {
  return process.env[variable] === typed && !process.argv.some((arg) => arg.startsWith(flag)) ? variable : flag;
}

/**
 * Adds the target options to a list command, where `--region` filters the results. The command must not use it to
 * choose the edge, because that region may be down.
 */
export function withRegionFilter(command: Command): Command {
  return withTarget(command, "only those in this region");
}

export function withTarget(command: Command, region = "ask this region's edge of the local planet"): Command {
  return command
    .addOption(
      new Option("--url <url>", `base URL of an edge, or "${WRANGLER_DEV}" for the federation of wrangler dev`)
        .env("MPREG_URL")
        .argParser((typed) => {
          if (typed !== WRANGLER_DEV) return edgeUrl(typed, originOf(typed, "--url", "MPREG_URL"));
          if (NEED_PORT.test(command.name())) throw usageError(LACKS_PORT);
          return typed;
        }),
    )
    .option("--region <region>", region)
    .addOption(tokenOption("bearer token"))
    .addOption(stateDirOption())
    .addOption(jsonOption());
}

let last: Target | undefined;

export async function resolveTarget(options: TargetOptions, role: Role): Promise<Target> {
  last = withTokenOrigin(await findTarget(options, role), options, role);
  return last;
}

/** The target of the running command, for a look-up that explains its failure. */
export function lastTarget(): Target | undefined {
  return last;
}

function withTokenOrigin(target: Target, { url, token }: TargetOptions, role: Role): Target {
  if (token === undefined || target.token !== token) return target;
  const isFlag = !process.env.MPREG_TOKEN || process.argv.some((arg) => /^--token(=|$)/.test(arg));
  const maySign = url === undefined || projectFederation() !== undefined || hasServers();
  return { ...target, tokenAdvice: givenTokenAdvice(isFlag ? "--token" : "MPREG_TOKEN", role, maySign) };
}

async function findTarget(options: TargetOptions, role: Role): Promise<Target> {
  const { url, token: given = null } = options;
  if (url === WRANGLER_DEV) return (await import("./wrangler-dev.ts")).developmentTarget();
  if (await addressesServers(options)) {
    const server = await (await import("../../addons/servers/cli/project-servers.ts")).serversTarget(options, role);
    if (server) return server;
  }
  if (url !== undefined)
    return (
      (given === null && (await deployedTarget(options, role).catch(tolerateAbove))) || {
        url,
        token: given,
        tokenAdvice: foreignUrlAdvice((await readIntactState(options.stateDir))?.url),
      }
    );
  const node = await nodeTarget(options, role);
  if (node) return node;
  const deployed = (await readFederationState(options.stateDir)) ? null : await deployedTarget(options, role);
  if (deployed) return deployed;
  const others = projectFederation()
    ? `, or deploy with npx --no-install mpreg deploy${IN_WRANGLER_DEV}`
    : ", run the command in your project's folder, or name an edge with --url";
  const state = await localPlanet(options.stateDir, others);
  const token = options.token ?? (await planetToken(options.stateDir, state, role));
  await refuseBesideWranglerDev(options.stateDir);
  if (options.region !== undefined) return { url: regionOf(state, options.region).url, token };
  return { url: state.url, token, edges: state.regions.map(({ url }) => url) };
}

/**
 * Both federations come from the same file, so no answer shows which one has given it. A `wrangler dev` that runs only
 * the user's Worker leaves no doubt. A running command, such as an agent, keeps the federation that it has begun with.
 */
async function refuseBesideWranglerDev(stateDir: string): Promise<void> {
  const isNamed = process.argv.some((arg) => /^--state-dir(=|$)/.test(arg));
  if (isNamed || last !== undefined || !(await runsWranglerDev())) return;
  const { developmentTarget } = await import("./wrangler-dev.ts");
  if (await developmentTarget().catch(() => null))
    throw usageError(
      `both wrangler dev and a local planet run here, so nothing was sent.${IN_WRANGLER_DEV}\nFor the local planet, add --state-dir ${quoted(stateDir)}`,
    );
}

/** A local planet or another state directory comes before the folder's servers. */
export async function addressesServers({ url, stateDir }: Pick<TargetOptions, "url" | "stateDir">): Promise<boolean> {
  if (!hasServers()) return false;
  return url !== undefined || (stateDir === defaultStateDir() && !(await readFederationState(stateDir)));
}

async function deployedTarget(options: TargetOptions, role: Role): Promise<Target | null> {
  // Imported lazily, because loading the parser takes longer than most commands.
  return projectFederation() ? (await import("./project-deployment.ts")).projectTarget(options, role) : null;
}

/**
 * Returns the URL and token of a local node. Returns null if the command addresses a planet, or if no node has run from
 * the state directory.
 */
async function nodeTarget({ stateDir, region, token }: TargetOptions, role: Role): Promise<Target | null> {
  if (region !== undefined || (await readFederationState(stateDir))) return null;
  const node = await localNode(stateDir, token);
  if (node === null) return null;
  if (node.isRunning) return { url: node.url, token: token ?? (await nodeToken(node, role)) };
  const start = mpregLine("start-node --config FILE", stateDir);
  throw new CommandError(`the nodes in ${stateDir} are stopped: start one with ${start}, or name an edge with --url`);
}

/** Adapts a target for the functions in infra/base/rollout. */
export function accessOf({ url, token, fetch }: Target): Access {
  if (fetch) throw usageError(LACKS_PORT);
  return { url, token: () => token ?? "" };
}

export function regionOf(state: FederationState, id: string): FederationState["regions"][number] {
  const name = regionNamed(
    id,
    state.regions.map(({ region }) => region),
  );
  return state.regions.find(({ region }) => region === name) as FederationState["regions"][number];
}

/** `advice` names the alternatives of a command that also works without a planet. */
export async function localPlanet(stateDir: string, advice = ""): Promise<FederationState> {
  const state = await readFederationState(stateDir);
  if (state) return state;
  if (existsSync(INSTALLED_FILE))
    throw new CommandError("this machine is a server: run the command in the folder in which mpreg init --server ran");
  await refuseClone();
  throw new CommandError(
    `no planet runs here (${stateDir}/federation.json is not there): start one with npx --no-install mpreg start${advice}${nearbyProjectAdvice()}`,
  );
}
