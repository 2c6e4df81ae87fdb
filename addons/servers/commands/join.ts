/** `mpreg join`: checks a server, and then runs its node or installs it as a service. */
import { existsSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { problemIn } from "../../../infra/base/api.ts";
import { CommandError, EXIT, usageError } from "../../../infra/base/errors.ts";
import { INSTALLED_FILE } from "../../../infra/base/layout.ts";
import { ownToken } from "../../../infra/base/runtime/tokens.ts";
import { callsTo } from "../../../infra/cli/commands/operate/keep-log.ts";
import { regainQuorum } from "../../../infra/cli/commands/operate/keep-log-steps.ts";
import { print, progress } from "../../../infra/cli/output.ts";
import { jsonOption, stateDirOption } from "../../../infra/cli/target.ts";
import { pause } from "../../../lib/waits.ts";
import { checkServer, runsAlready } from "../deploy/checks.ts";
import { trustServers } from "../deploy/reach.ts";
import { installService, isServiceActive, refuseUninstallable, SERVICE_STATE } from "../deploy/service.ts";
import { homeOf, readAccess, runningNodes } from "../node/node-access.ts";
import { storedOrder } from "../node/node-mesh.ts";
import { load, startNode } from "./start-node.ts";

interface JoinOptions {
  readonly install?: boolean;
  readonly checks: boolean;
  readonly stateDir: string;
  readonly json?: boolean;
}

const ERASE = `delete ${INSTALLED_FILE} and ${SERVICE_STATE}`;
const STARTS_WITHIN_MS = 90_000;
const POLL_MS = 250;
const REPAIR_EVERY_MS = 2_000;

export function joinCommand(command: Command): Command {
  return command
    .argument("<file>", "this server's join file, from mpreg init --server or mpreg servers")
    .option("--install", "install and start a systemd service, or restart it with this file")
    .option("--no-checks", "skip the checks of ports, clock, Caddy and the other servers")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(join);
}

async function join(file: string, options: JoinOptions): Promise<void> {
  const start = { ...options, config: file, seed: [] };
  const node = await load(file, start);
  const { secretKey } = node.settings.security;
  if (!node.mesh || secretKey === null)
    throw usageError(`${file} is not a join file. Run a node file with mpreg start-node --config`);
  let running: NodeFile | null = null;
  if (options.install) {
    refuseUninstallable();
    const installed = existsSync(INSTALLED_FILE) ? await load(INSTALLED_FILE, start).catch(() => node) : node;
    if (installed.hub.hubId !== node.hub.hubId)
      throw usageError(
        `this machine is the server ${installed.hub.hubId}, and ${file} is for ${node.hub.hubId}. To reuse a removed server or a copied disk, stop its service, and ${ERASE}`,
      );
    if (await isServiceActive()) running = installed;
  }
  const home = homeOf(options.install ? SERVICE_STATE : options.stateDir, node.hub.hubId);
  const changed = (await storedOrder(home, node.mesh.serverKey))?.secrets ?? [];
  await trustServers([...changed, secretKey]);
  if (options.checks) await check(node, running, options);
  if (options.checks && running) await refuseForeignKeys(node, running, home);
  if (options.install) return install(file, node, options);
  await refuseSecondNode(node, options.stateDir);
  const ended = new AbortController();
  void repairAfterLostDisk(node, changed[0] ?? secretKey, options.stateDir, ended.signal);
  await startNode(start).finally(() => ended.abort());
}

/** A replacement changes the server's key, and a rotation the secret. Only another `init` changes both unannounced. */
async function refuseForeignKeys(node: NodeFile, { mesh, settings }: NodeFile, home: string): Promise<void> {
  if (!mesh || mesh.serverKey === node.mesh?.serverKey) return;
  const order = await storedOrder(home, mesh.serverKey);
  const secrets = [settings.security.secretKey, ...(order?.secrets ?? [])];
  if (order?.isReplaced || secrets.includes(node.settings.security.secretKey)) return;
  throw usageError(
    `this file is from another mpreg init, and would cut ${node.hub.hubId} off from its servers. See "Share or lose the folder" in docs/sites/OWN-SITES.md. To start over, stop the service, and ${ERASE}`,
  );
}

/** Two disks must not vote under one name. After a usage error, systemd does not start the service again. */
async function refuseSecondNode(node: NodeFile, stateDir: string): Promise<void> {
  const { hubId, address } = node.hub;
  if (await runsAlready(node))
    throw usageError(
      `${hubId} already runs at ${new URL(address).hostname}. If this machine has a copy of that disk, ${ERASE} here, and run mpreg join with its own file`,
    );
  if (resolve(stateDir) !== SERVICE_STATE && existsSync(homeOf(SERVICE_STATE, hubId)))
    throw usageError(`${hubId} would start without its data, which the service has in ${SERVICE_STATE}. Add --install`);
}

async function check(node: NodeFile, running: NodeFile | null, { install, stateDir }: JoinOptions): Promise<void> {
  const findings = await checkServer(node, running, install ? [stateDir, SERVICE_STATE] : [stateDir]);
  for (const { level, text } of findings) progress(`${level}: ${text}`);
  if (findings.some(({ level }) => level === "error"))
    throw new CommandError("nothing was started. Fix the errors, and run this again", EXIT.failed, { findings });
}

async function install(file: string, { hub }: NodeFile, { stateDir, checks, json }: JoinOptions): Promise<void> {
  const since = Date.now();
  await installService(file, hub.hubId, stateDir, checks);
  const until = performance.now() + STARTS_WITHIN_MS;
  while (!(await runningNodes(SERVICE_STATE)).some(({ startedAt = 0 }) => startedAt >= since)) {
    if (performance.now() > until || !(await isServiceActive()))
      throw new CommandError("the service is installed, but its node has not started. Read journalctl -u mpreg");
    await sleep(POLL_MS);
  }
  const body = { server: hub.hubId, file: INSTALLED_FILE, state_dir: SERVICE_STATE };
  if ((await realpath(file).catch(() => file)) !== (await realpath(INSTALLED_FILE)))
    progress(`Delete ${file} here, because it has the keys to all servers. The service has its own copy.`);
  print(json, body, () => `${hub.hubId} runs as the service mpreg, also after a reboot. Its log: journalctl -u mpreg`);
}

/** With two servers, the one with the data cannot admit the other's new disk alone. */
async function repairAfterLostDisk(
  { hub, settings }: NodeFile,
  key: string,
  stateDir: string,
  signal: AbortSignal,
): Promise<void> {
  const attempt = async (): Promise<boolean> => {
    const own = await readAccess(stateDir, hub.hubId);
    // The port of an earlier run may now belong to another program.
    if (own?.startedAt !== performance.timeOrigin) return false;
    const token = await ownToken({ key, security: settings.security }, "admin");
    return regainQuorum(callsTo({ url: own.url, token }, "global"), hub.hubId);
  };
  // An outdated file's key is refused for good. Other failures pass when all servers run.
  const isRefused = (error: unknown): boolean => problemIn(error).status === 401;
  while (await pause(REPAIR_EVERY_MS, signal)) if (await attempt().catch(isRefused)) return;
}
