/** What `mpreg join` checks before it starts a node. Each finding says what to fix. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { promisify } from "node:util";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { missedOrder, sendOrder } from "../mesh/key-orders.ts";
import { caddyHome } from "../node/caddy/caddy.ts";
import { isAtLeast } from "../node/caddy/config.ts";
import { isHandedOver, isKept, refuseUsedPorts } from "../node/caddy/keeper.ts";
import { caddyVersion } from "../node/caddy/program.ts";
import { bindAddress } from "../node/metrics-port.ts";
import { homeOf } from "../node/node-access.ts";
import { closedPortText, listens, type Probe, probe } from "./reach.ts";

export interface Finding {
  /** Only an error prevents the start. */
  readonly level: "ok" | "warning" | "error";
  readonly text: string;
}

/** Hubs refuse a link beyond this difference. */
const MAX_SKEW_MS = 10_000;

const ok = (text: string): Finding => ({ level: "ok", text });
const warning = (text: string): Finding => ({ level: "warning", text });
const error = (text: string): Finding => ({ level: "error", text });

/** `running` is the file of this machine's service, if that is about to be restarted. `stateDirs` may have a waiting Caddy. */
export async function checkServer(
  node: NodeFile,
  running: NodeFile | null,
  stateDirs: readonly string[],
): Promise<Finding[]> {
  const isRestart = running?.hub.address === node.hub.address;
  const own = isRestart ? null : await probe(node.hub.address);
  if (own?.health)
    return [
      error(
        `${own.health.node_id} already runs at ${new URL(own.url).hostname}. If that is this machine, stop it first, or restart its service with --install. Any other machine needs its own join file`,
      ),
    ];
  const peers = Promise.all(node.seeds.map(({ url }) => probe(url)));
  const homes = stateDirs.map((folder) => caddyHome(homeOf(folder, node.hub.hubId)));
  const isAwaited = (await Promise.all(homes.map(isHandedOver))).includes(true);
  const findings = await Promise.all([
    isRestart ? [] : addressFindings(node, running),
    running ? [] : portFindings(isAwaited ? { ...node, mesh: null } : node),
    replacementFindings(node),
    caddyFinding(node, homes),
    peers.then(async (all) => clockFinding(all, await isSynchronized())),
    peers.then((all) => Promise.all(all.map((peer) => peerFinding(peer, node)))),
    Promise.all((node.mesh?.applicationPorts ?? []).map(applicationFinding)),
    running ? droppedPortFindings(node, running) : [],
  ]);
  return findings.flat();
}

export function addressFindings({ hub, seeds }: NodeFile, running: NodeFile | null): Finding[] {
  const hostOf = (url: string): string => bindAddress(new URL(url).hostname) ?? "";
  const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  const address = hostOf(hub.address);
  if (own.includes(address)) return [];
  const actual = seeds.map(({ url }) => hostOf(url)).find((host) => own.includes(host));
  if (actual) return [error(`this file is for ${address}, but this machine is ${actual}. Use its own join file`)];
  if (running && own.includes(hostOf(running.hub.address)))
    return [
      error(
        `this file is for ${address}, but this machine runs as ${hostOf(running.hub.address)}. Use its own join file. If both addresses lead here, add --no-checks`,
      ),
    ];
  if (!isIP(address)) return [];
  return [
    warning(
      `no interface has the address ${address}. Unless your provider forwards it, run mpreg servers replace ${hub.hubId}=ADDRESS`,
    ),
  ];
}

/** Whether a node with this file's key runs at its address. The key stays the same when the secret changes. */
export async function runsAlready({ hub, mesh }: NodeFile): Promise<boolean> {
  if (!mesh) return false;
  const own = { address: addressOf(hub.address).host, port: mesh.port, key: mesh.serverKey };
  return (await sendOrder(own, null).catch(() => null)) !== null;
}

/** A file from before `mpreg servers ports` would cut the sites off from a later application. */
export async function droppedPortFindings(node: NodeFile, running: NodeFile): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const port of running.mesh?.applicationPorts ?? [])
    if (!node.mesh?.applicationPorts.includes(port) && (await hasApplication(port)))
      findings.push(
        error(
          `the sites would lose the application on port ${port}, which this file lacks. Use the current join file. If no site needs that port, add --no-checks`,
        ),
      );
  return findings;
}

/** The node would keep its hub stopped. */
async function replacementFindings({ hub, seeds, mesh }: NodeFile): Promise<Finding[]> {
  if (!mesh) return [];
  const asked = seeds.map(({ url }) =>
    missedOrder({ address: addressOf(url).host, port: mesh.port, key: mesh.serverKey }).catch(() => null),
  );
  if (!(await Promise.all(asked)).some((order) => order?.isReplaced)) return [];
  return [error(`${hub.hubId} was replaced after this file was written. Use the current join file`)];
}

export async function portFindings({ ports, sites, mesh, listenHost }: NodeFile): Promise<Finding[]> {
  const wanted = [ports.listen, mesh?.port, sites.port, ports.metrics].flatMap((port) => port ?? []);
  const faults: Finding[] = [];
  for (const port of wanted) {
    const server = createServer().listen(port, bindAddress(listenHost));
    try {
      await once(server, "listening");
      await once(server.close(), "close");
    } catch (thrown) {
      const { code } = thrown as NodeJS.ErrnoException;
      const inUse = `is in use. Stop the program that ss -ltnp 'sport = ${port}' names`;
      faults.push(error(`port ${port} ${code === "EADDRINUSE" ? inUse : `cannot be opened (${code})`}`));
    }
  }
  return faults.length > 0 ? faults : [ok(`the ports ${wanted.join(", ")} are free`)];
}

async function caddyFinding({ caddy, sites }: NodeFile, homes: readonly string[]): Promise<Finding> {
  if (!caddy) return ok(`Caddy is turned off. Let your own proxy send visitors to port ${sites.port}`);
  try {
    const version = await caddyVersion();
    const kept = await Promise.all(homes.map(isKept));
    if (!kept.includes(true)) await refuseUsedPorts(caddy);
    return flawOfCaddy(version) ?? ok(`Caddy ${version} will serve the ports ${caddy.httpPort} and ${caddy.httpsPort}`);
  } catch (thrown) {
    return error((thrown as Error).message);
  }
}

/** Debian has 2.6.2, so no version is refused. */
export function flawOfCaddy(version: string): Finding | null {
  const install = "Install a current one: https://caddyserver.com/docs/install";
  if (/^v?2\.(6\.|7\.[0-5]\b)/.test(version))
    return warning(`with Caddy ${version}, a streamed download that breaks off looks complete. ${install}`);
  if (/^v?2\.11\.[67]\b/.test(version)) return warning(`Caddy ${version} breaks slow uploads and streams. ${install}`);
  if (!isAtLeast(version, "2.11.4")) return null;
  const dot = isAtLeast(version, "2.11.6") ? " or a dot" : "";
  return warning(`Caddy ${version} drops request headers with an underscore${dot}`);
}

/** Null if the system does not say. */
function isSynchronized(): Promise<boolean | null> {
  return promisify(execFile)("timedatectl", ["show", "--value", "--property=NTPSynchronized"], { timeout: 3_000 }).then(
    ({ stdout }) => stdout.trim() === "yes",
    () => null,
  );
}

export function clockFinding(peers: readonly Probe[], isSynced: boolean | null): Finding {
  const answering = peers.filter((peer) => peer.health !== null);
  const off = answering.filter(({ aheadMs }) => Math.abs(aheadMs) > MAX_SKEW_MS);
  const remedy = "Run timedatectl set-ntp true";
  if (off[0]) {
    const { aheadMs, health } = off[0];
    const text = `the clock is ${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? "behind" : "ahead of"} that of ${health.node_id}, and ${MAX_SKEW_MS / 1_000} s is the limit. ${remedy}`;
    return isSynced || off.length < answering.length ? warning(`${text} there`) : error(`${text} on both`);
  }
  if (isSynced === false) return warning(`the clock is not synchronized. ${remedy}`);
  if (answering.length > 0) return ok("the clock agrees with the other servers");
  return isSynced ? ok("the clock is synchronized") : warning("the clock cannot be checked. Make sure that NTP runs");
}

/** A missing peer is no error, because one server must be the first. */
async function peerFinding(peer: Probe, { mesh }: NodeFile): Promise<Finding> {
  const { hostname } = new URL(peer.url);
  if (peer.health === null) return warning(`${hostname} ${peer.fault}`);
  if (!mesh || (await listens(hostname, mesh.port))) return ok(`${peer.health.node_id} answers at ${hostname}`);
  return warning(`${hostname} ${closedPortText(mesh.port)}`);
}

async function applicationFinding(port: number): Promise<Finding> {
  return (await hasApplication(port))
    ? ok(`the application listens on port ${port}`)
    : warning(`nothing listens on 127.0.0.1:${port}. Start your application there`);
}

async function hasApplication(port: number): Promise<boolean> {
  return (await listens("127.0.0.1", port)) || listens("::1", port);
}
