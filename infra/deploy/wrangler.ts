/** Runs `wrangler` for a region or the site script. Secrets are passed on standard input and removed from its environment. */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readFileSync, unlinkSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { parse } from "smol-toml";
import { IS_BUILT, ROOT } from "../base/layout.ts";
import { settingsFolder } from "./repository-files.ts";

export interface Wrangler {
  /** Path of wrangler.toml. */
  readonly config: string;
  /** Environment variables to hide from wrangler. */
  readonly hidden: readonly string[];
  /** Receives the standard error of a successful run, where wrangler prints its warnings. */
  readonly onWarnings?: (text: string) => void;
  /** Called if a script was uploaded, but a DNS record keeps a host from it. The command is repeated afterwards. */
  readonly takeOver?: (script: string) => Promise<void>;
}

export class WranglerFailed extends Error {}

/** Trailing output lines to quote in an error. Wrangler prints the cause last. */
const TOLD_LINES = 20;
const HOST_HAS_RECORD = "[code: 100117]";

export async function wrangler(
  tool: Wrangler,
  region: string,
  command: readonly string[],
  secrets: Readonly<Record<string, string>> = {},
): Promise<string> {
  const args = [...command, "--config", tool.config, "--env", region];
  const attempt = (): Promise<string> => run(tool, args, `${command.join(" ")} --env ${region}`, secrets);
  try {
    return await attempt();
  } catch (error) {
    if (!tool.takeOver || !(error instanceof WranglerFailed && error.message.includes(HOST_HAS_RECORD))) throw error;
    const { env } = parse(readFileSync(tool.config, "utf8")) as unknown as { env: Record<string, { name: string }> };
    await tool.takeOver(env[region]?.name ?? "");
    return attempt();
  }
}

export type Login = { readonly token: string } | { readonly key: string; readonly email: string };

/** The credentials of `wrangler login`, or of wrangler's other variables. Null if it has none. */
export async function wranglerLogin(hidden: readonly string[], profile?: string): Promise<Login | null> {
  try {
    // wrangler would otherwise copy its output into a log file.
    const variables = { WRANGLER_WRITE_LOGS: "false" };
    const args = ["auth", "token", "--json", ...(profile ? ["--profile", profile] : [])];
    return JSON.parse(await run({ hidden }, args, "auth token", {}, variables)) as Login;
  } catch (error) {
    if (error instanceof WranglerFailed && error.message.includes("Not logged in")) return null;
    throw error;
  }
}

async function run(
  { hidden, onWarnings }: Omit<Wrangler, "config">,
  args: readonly string[],
  title: string,
  secrets: Readonly<Record<string, string>>,
  variables: NodeJS.ProcessEnv = {},
): Promise<string> {
  const input = Object.keys(secrets).length > 0 ? namelessFile(JSON.stringify(secrets)) : null;
  const withSecrets = input === null ? [] : ["--secrets-file", "/dev/stdin"];
  const child = spawn("wrangler", [...args, ...withSecrets], {
    cwd: settingsFolder().directory,
    env: { ...environment(hidden), ...variables },
    stdio: [input ?? "ignore", "pipe", "pipe"],
  });
  if (input !== null) closeSync(input);
  const said: Buffer[] = [];
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  child.stdout?.on("data", (chunk: Buffer) => {
    said.push(chunk);
    out.push(chunk);
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    said.push(chunk);
    err.push(chunk);
  });
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once("error", (error) =>
      reject(new WranglerFailed(`wrangler does not start (${error.message}): run npm install`)),
    );
    child.once("close", resolve);
  });
  if (code === 0) {
    const warnings = stripVTControlCharacters(Buffer.concat(err).toString()).trim();
    if (warnings !== "") onWarnings?.(warnings);
    return Buffer.concat(out).toString();
  }
  const lines = stripVTControlCharacters(Buffer.concat(said).toString()).trimEnd().split("\n").slice(-TOLD_LINES);
  throw new WranglerFailed([`wrangler ${title} ended with ${code}:`, ...lines].join("\n"));
}

/**
 * Returns a descriptor of a file that is already deleted, so that no crash leaves secrets behind. A pipe would not do,
 * because Node's pipes are sockets, which wrangler cannot open as /dev/stdin.
 */
function namelessFile(text: string): number {
  const path = join(tmpdir(), `mpreg-${randomUUID()}`);
  const descriptor = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  writeSync(descriptor, text, 0);
  return descriptor;
}

/** The operator may choose another wrangler with PATH. The installed one is the fallback. */
function environment(hidden: readonly string[]): NodeJS.ProcessEnv {
  const visible = Object.entries(process.env).filter(([name]) => !hidden.includes(name));
  // npm installs wrangler inside this package or in a folder above it.
  const installed = (createRequire(import.meta.url).resolve.paths("wrangler") ?? []).map((folder) =>
    join(folder, ".bin"),
  );
  // npx puts the wrangler of the user's Worker on PATH, which may be too old. The package then has its own inside it.
  const chosen = (process.env.PATH?.split(delimiter) ?? []).flatMap((folder) =>
    folder === resolve("node_modules/.bin") && IS_BUILT ? [join(ROOT, "node_modules/.bin"), folder] : folder,
  );
  // Put the running Node first, because the system's Node may be too old for wrangler.
  const path = [dirname(process.execPath), ...chosen, ...installed].join(delimiter);
  return {
    ...Object.fromEntries(visible),
    PATH: path,
    WRANGLER_SEND_METRICS: "false",
    NO_COLOR: "1",
    FORCE_COLOR: "0",
  };
}

/** By default, running Durable Objects keep their old code for up to 5 minutes, which would hide a bad deployment. */
export const AT_ONCE = ["--durable-objects-code-update-mode", "immediate"] as const;
export const DEPLOY = ["deploy", ...AT_ONCE] as const;

/** The version that receives most of the region's traffic. */
export async function liveVersion(options: Wrangler, region: string): Promise<string> {
  const said = JSON.parse(await wrangler(options, region, ["deployments", "status", "--json"])) as {
    readonly versions: readonly { readonly version_id: string; readonly percentage: number }[];
  };
  const [live] = said.versions.toSorted((a, b) => b.percentage - a.percentage);
  if (!live) throw new WranglerFailed(`${region} has no version to roll back to`);
  return live.version_id;
}

/** The plain-text variables of the live version. */
export async function liveVariables(options: Wrangler, region: string): Promise<Record<string, string>> {
  const view = ["versions", "view", await liveVersion(options, region), "--json"];
  const { resources } = JSON.parse(await wrangler(options, region, view)) as {
    readonly resources: { readonly bindings: readonly { type: string; name: string; text: string }[] };
  };
  const plain = resources.bindings.filter(({ type }) => type === "plain_text");
  return Object.fromEntries(plain.map(({ name, text }) => [name, text]));
}

/** Names of the region's secrets, or null if the region is not deployed. `script` replaces the name in the file. */
export async function secretsThere(
  options: Wrangler,
  region: string,
  script?: string,
): Promise<readonly string[] | null> {
  try {
    // wrangler would append the environment to `--name`.
    const [env, named] = script ? ["", ["--name", script]] : [region, []];
    const listed = JSON.parse(await wrangler(options, env, ["secret", "list", ...named])) as readonly {
      name: string;
    }[];
    return listed.map(({ name }) => name);
  } catch (error) {
    if (error instanceof WranglerFailed && /Worker "[^"]+".* not found/.test(error.message)) return null;
    throw error;
  }
}
