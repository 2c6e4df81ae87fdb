/** Supervises one hub as its own process: its runtime, the gate, the site processes, Caddy, the gateway, discovery, the metrics port, and the renewal of certificates. */

import { once } from "node:events";
import { createServer } from "node:net";
import { join, relative } from "node:path";
import type { Health, HubStatus } from "../../../client/answers.ts";
import { type NodeFile, schemeOf } from "../../../hub-core/base/config/index.ts";
import { delayOf } from "../../../hub-core/base/time/backoff.ts";
import type { Clearance } from "../../../hub-core/sites/dns/answers.ts";
import { allHosts, ENTRANCE_PATH } from "../../../hub-core/sites/site-hosts.ts";
import { bundleWorker } from "../../../infra/base/runtime/bundle.ts";
import { makeDirectory, useStateDirectory } from "../../../infra/base/runtime/files.ts";
import { Gate } from "../../../infra/base/runtime/gate.ts";
import type { Gateway } from "../../../infra/base/runtime/gateway.ts";
import { AWAITS_NODE_MS } from "../../../infra/base/runtime/hand-over.ts";
import { localCall } from "../../../infra/base/runtime/local-call.ts";
import { loadPlatformSettings } from "../../../infra/base/runtime/platform-settings.ts";
import { type Secrets, withoutKeys, workerSecrets } from "../../../infra/base/runtime/secrets.ts";
import type { Sites } from "../../../infra/base/runtime/sites.ts";
import { RESTART, STABLE_MS } from "../../../infra/base/runtime/supervised-process.ts";
import { issueToken, type Role } from "../../../infra/base/runtime/tokens.ts";
import { CLOCK_SET_BACK } from "../../../infra/base/runtime/workerd-process.ts";
import { hideStateDirectory } from "../../../infra/base/wrangler/secret-files.ts";
import { buildConsole, CONSOLE_FILES } from "../../../infra/build/console/build.ts";
import { feedToken } from "../../../lib/http/feed-token.ts";
import { SOFTWARE_VERSION } from "../../../lib/version.ts";
import { pause } from "../../../lib/waits.ts";
import { type Caddy, caddyHome } from "./caddy/caddy.ts";
import { SOCKETS } from "./caddy/config.ts";
import { declineHandOver, isHandedOver, socketPath } from "./caddy/keeper.ts";
import {
  beside,
  type Certificates,
  logCertificate,
  readAuthorities,
  readCertificates,
  readChain,
  renewal,
} from "./certificates.ts";
import { checkNode } from "./changed-node.ts";
import { keepEntrance, publicAddresses } from "./entrance.ts";
import { hubApi } from "./hub-api.ts";
import { Introducer } from "./introduction.ts";
import { adviseUntilJoined } from "./join-advice.ts";
import { bindAddress, serveMetrics } from "./metrics-port.ts";
import { announce, neighbours, nodeOf, withdraw } from "./neighbours.ts";
import { announcements, homeOf, readAccess, recordAccess } from "./node-access.ts";
import type { NodeLog } from "./node-log.ts";
import { NodeMesh } from "./node-mesh.ts";
import { givenKey, nodeSecrets, previousUserKeys } from "./node-secrets.ts";
import { type HubRun, openCaddy, openGateway, openSites } from "./node-sites.ts";
import { refuseOlderSeeds } from "./older-seeds.ts";
import {
  CannotStart,
  FINISHES_WITHIN_MS,
  LEAST_GRACE_MS,
  type Runtime,
  type RuntimeOptions,
  startRuntime,
} from "./runtime.ts";

export interface NodeOptions {
  readonly node: NodeFile;
  /** Path of the node file. */
  readonly file: string;
  readonly stateDir: string;
  /** True to start even if the node no longer reaches some stored data. */
  readonly leavesBehind?: boolean | undefined;
  readonly log: NodeLog;
  /** Called once, when the node listens. */
  readonly ready: () => void;
  /** Stops the node gracefully. */
  readonly stop: AbortSignal;
  /** Asked after `stop`. If true, Caddy and the site processes wait for the next node. */
  readonly mayRestart: () => boolean;
  /** Stops the node immediately. */
  readonly kill: AbortSignal;
}

/** `cut-off` means that a requested stop left work unfinished. */
export type Ending = "in-order" | "cut-off" | "crashed";

const TOKEN_MS = 300_000;
/** While other servers are dead, a hub does not become healthy. A change of the secret then goes on after this time. */
const SETTLES_WITHIN_MS = 5_000;
/** This check reads no file. */
const CHECK_KEYS_MS = 250;
const CHECK_CERTIFICATES_MS = 2_000;

type RunOptions = NodeOptions & Prepared;

interface Prepared extends RuntimeOptions {
  readonly sites: Sites;
  readonly gate: Gate;
  readonly gateway: Gateway | undefined;
  readonly mesh: NodeMesh | undefined;
  readonly caddy: Caddy | undefined;
  readonly keys: Secrets;
  readonly run: HubRun;
}

/** Resolves when the node has ended. The site processes start before the hub and stop after it, because its edge needs them. */
export async function runNode(options: NodeOptions): Promise<Ending> {
  const { node, stateDir, kill, log } = options;
  const prepared = await prepare(options);
  const { sites, gate, gateway, mesh, caddy } = prepared;
  const ended = new AbortController();
  const stop = outOfDns({ ...options, ...prepared }, AbortSignal.any([kill, ended.signal]));
  let deadline = 0;
  stop.addEventListener("abort", () => {
    deadline = Date.now() + FINISHES_WITHIN_MS;
  });
  kill.addEventListener("abort", () => void Promise.all([sites.stop(0), mesh?.stop(0)]));
  try {
    await (caddy ? sites.start() : declineHandOver(caddyHome(prepared.home)));
    await mesh?.listen(
      { isSettled: () => isSettled(prepared) },
      caddy && socketPath(caddyHome(prepared.home), SOCKETS.mesh),
    );
    await caddy?.start().catch(({ message }: Error) => Promise.reject(new CannotStart(message)));
    void sites.follow();
    void gateway?.follow();
    // The hub must not start before the node knows whether it was replaced.
    await mesh?.follow(() =>
      [...node.seeds, ...sites.hubs].map(({ url }) => url).filter((url) => url !== node.hub.address),
    );
    const ending = await runHubUntilReplaced({ ...options, ...prepared, stop });
    const graceMs = Math.max(LEAST_GRACE_MS, deadline - Date.now());
    const handsOver = caddy !== undefined && stop.aborted && options.mayRestart();
    const drained = Promise.all([handsOver || sites.stop(graceMs), mesh?.stop(graceMs)]);
    if (handsOver && !kill.aborted) {
      await Promise.all([sites.handOver(), caddy.end("wait")]);
      log.about("shutdown")(
        "info",
        `Caddy serves the sites until the node starts again, for at most ${AWAITS_NODE_MS / 1_000} s`,
      );
    }
    if (!(await drained).includes(false)) return kill.aborted ? "cut-off" : ending;
    log.about("shutdown")("warn", "cut off the connections of visitors that were still open");
    return ending === "crashed" ? ending : "cut-off";
  } finally {
    ended.abort();
    await caddy?.end("stop");
    await sites.stop(0);
    await mesh?.stop(0);
    await gateway?.stop();
    await gate.stop();
    await withdraw(announcements(stateDir), node.hub.hubId);
  }
}

/** Returns a signal that follows `stop` once the node has left DNS. Its hub must run until then. */
function outOfDns({ node, sites, caddy, keys, run, stop, log }: RunOptions, kill: AbortSignal): AbortSignal {
  if (!caddy && node.sites.port === null) return stop;
  const ownAddresses = publicAddresses(node);
  const state = async (leaving: boolean): Promise<Clearance | null> => {
    const addresses = await ownAddresses();
    if (run.url === null || addresses.length === 0) return null;
    // Only the hubs' checks can judge the user's own proxy.
    const ready = caddy?.certificates.ready ?? allHosts(sites.link.hosts);
    const body = JSON.stringify({ addresses, ready, leaving });
    const answer = await localCall(run.url + ENTRANCE_PATH, { token: await feedToken([keys.peerKey]), body });
    return answer === null ? null : JSON.parse(answer);
  };
  const left = new AbortController();
  void keepEntrance({ state, stop, kill, log: log.about("shutdown") }).finally(() => left.abort());
  return AbortSignal.any([left.signal, kill]);
}

/**
 * Two hubs with one id would take each other's links and votes. The old one is killed, because its departure would count
 * for the new one. The sites go on, because DNS may still name this machine.
 */
async function runHubUntilReplaced(options: RunOptions): Promise<Ending> {
  const { node, mesh, stop, kill, log } = options;
  const orReplaced = (signal: AbortSignal): AbortSignal => (mesh ? AbortSignal.any([signal, mesh.replaced]) : signal);
  const ending = await keepHubRunning({ ...options, stop: orReplaced(stop), kill: orReplaced(kill) });
  if (!mesh?.replaced.aborted) return ending;
  log.about("runtime")(
    "error",
    `${node.hub.hubId} was replaced, so its hub stays stopped here. Run systemctl disable --now mpreg, or mpreg join with the current file`,
  );
  if (!stop.aborted) await once(stop, "abort");
  return "in-order";
}

/**
 * The runtime restarts after the clock was set back, and after a renewal of the certificates, which workerd reads only at
 * its start. If it crashes or cannot start, the node ends, unless that would take sites down.
 */
async function keepHubRunning(options: RunOptions): Promise<Ending> {
  const { node, stop, sites, log } = options;
  let certificates: Certificates | null = null;
  let wasReady = false;
  const ready = (): void => {
    if (!wasReady) options.ready();
    wasReady = true;
  };
  const servesSites = (): boolean => sites.hasHosts && (wasReady || node.sites.port !== null || node.caddy !== null);
  for (let failures = 0; !stop.aborted;) {
    const startedAt = performance.now();
    let fault = "exited unexpectedly";
    try {
      certificates ??= await certificatesOf(options);
      const { ending, restartWith } = await runOnce({ ...options, ready }, certificates);
      if (stop.aborted || (restartWith === null && !servesSites())) return ending;
      certificates = restartWith ?? certificates;
      if (restartWith) continue;
    } catch (error) {
      if (!servesSites()) throw error;
      fault = `cannot start: ${(error as Error).message}`;
      certificates = null;
    }
    if (performance.now() - startedAt > STABLE_MS) failures = 0;
    const waitMs = delayOf(RESTART, failures++);
    log.about("runtime")(
      "error",
      `the hub ${fault}. The site processes go on, and it starts again in ${waitMs / 1_000} s`,
    );
    await pause(waitMs, stop);
  }
  return "in-order";
}

/**
 * Prepares the node's directories, build and keys. It runs once, so that a restart for certificate renewal keeps them.
 */
async function prepare({ node, file, stateDir, leavesBehind, log }: NodeOptions): Promise<Prepared> {
  const { hub, settings } = node;
  const run: HubRun = { url: null, authorities: await readAuthorities(node.tls, file) };
  const acmeRoot = node.caddy?.acmeRoot;
  const acmeRoots = acmeRoot ? (await readChain("caddy.acme_root", beside(file, acmeRoot))).map(String) : [];
  const home = homeOf(stateDir, hub.hubId);
  await hideStateDirectory(stateDir, (line) => log.about("storage")("warn", line));
  await useStateDirectory(stateDir);
  const other = await nodeOf(announcements(stateDir), hub.hubId);
  if (other)
    throw new CannotStart(
      `hub ${hub.hubId} runs already (process ${other.pid}, ${other.address}): stop it first, or use another --node-id`,
    );
  await refuseUnusablePorts((await isHandedOver(caddyHome(home))) ? { ...node, mesh: null } : node);
  await checkNode(hub, { stateDir, leavesBehind, warn: (line) => log.about("storage")("warn", line) });
  await Promise.all([makeDirectory(announcements(stateDir)), makeDirectory(join(home, "storage"))]);
  const given = await nodeSecrets(settings, stateDir, process.env);
  const previous = previousUserKeys(settings, process.env);
  const mesh = node.mesh
    ? await NodeMesh.open({ ...node.mesh, node, home, secrets: [given.userKey, ...previous], log: log.about("tls") })
    : undefined;
  if (mesh) run.authorities = mesh.certificates(run.authorities).authorities;
  const keys = mesh ?? given;
  const expiresInMs = Math.min(TOKEN_MS, settings.security.tokenExpiryMs);
  const tokenFor = (role: Role): Promise<string> =>
    issueToken(keys.userKey, settings.security, { role, subject: "start-node", expiresInMs });
  const children = (await neighbours(announcements(stateDir), hub.hubId)).filter(({ parent }) => parent === hub.hubId);
  const seedUrls = [...node.seeds.map(({ url }) => url), ...children.map(({ address }) => address)];
  await refuseOlderSeeds(
    await readAccess(stateDir, hub.hubId),
    seedUrls,
    hubApi(tokenFor, run.authorities, node.mesh !== null),
  );
  const secrets = (): Record<string, string> => workerSecrets(keys, mesh?.previousUserKeys ?? previous);
  const gate = new Gate({ output: (line) => log.fromRuntime(line), log: (line) => log.about("runtime")("warn", line) });
  const surroundings = { node, file, home, gate, keys, mesh, run, log };
  const gateway = await openGateway(surroundings);
  const [bundle, platform, sites] = await Promise.all([
    bundleWorker(home),
    loadPlatformSettings(),
    openSites(surroundings, gateway?.link),
    buildConsole(),
  ]);
  const caddy = await openCaddy(surroundings, sites);
  const build = { ...platform, bundle: relative(home, bundle.file), assets: CONSOLE_FILES };
  return {
    node,
    home,
    seedUrls,
    build,
    secrets,
    tokenFor,
    sites,
    gate,
    gateway,
    mesh,
    caddy,
    acmeRoots,
    keys,
    run,
    log,
  };
}

async function certificatesOf({ node, file, mesh }: RunOptions): Promise<Certificates> {
  const read = await readCertificates(node.tls, file);
  return mesh?.certificates(read.authorities) ?? read;
}

/** Whether the next server may restart its hub. */
async function isSettled({ run, sites, tokenFor }: Prepared): Promise<boolean> {
  if (!(await sites.isCurrent()) || run.url === null) return false;
  const health = await hubApi(tokenFor, [])<Health>(run.url, "/health").catch(() => null);
  return health !== null && (health.status === "healthy" || health.uptime_ms > SETTLES_WITHIN_MS);
}

/** Runs until workerd exits, the node is stopped, or the certificates change. */
async function runOnce(
  options: RunOptions,
  certificates: Certificates,
): Promise<{ ending: Ending; restartWith: Certificates | null }> {
  const { node, tokenFor, stop, kill, run, mesh } = options;
  const log = options.log.about("tls");
  mesh?.use(certificates);
  run.authorities = certificates.authorities;
  run.keyPair = certificates.keyPair;
  const runtime = await startRuntime(options, certificates);
  run.url = runtime.url;
  const ended = new AbortController();
  const renewing = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal, renewing.signal]);
  void runtime.ended.then(() => ended.abort());
  kill.addEventListener("abort", () => void runtime.kill(), { signal: ended.signal });
  let closeMetrics: (() => void) | null = null;
  try {
    const { metrics: port } = node.ports;
    const viewerToken = (): Promise<string> => tokenFor("viewer");
    if (port !== null)
      closeMetrics = await serveMetrics({ host: metricsHost(node), port, upstream: runtime.url, viewerToken });
    await startDiscovery(options, runtime, certificates, signal);
    if (certificates.keyPair) logCertificate(certificates.keyPair.cert, node.hub.address, log);
    options.ready();
    const read = (): Promise<Certificates> => certificatesOf(options);
    const everyMs = mesh && node.tls.ca === null ? CHECK_KEYS_MS : CHECK_CERTIFICATES_MS;
    const renewed = await renewal(certificates, { read, everyMs, log, signal });
    if (ended.signal.aborted && !stop.aborted) {
      if ((await runtime.ended) !== CLOCK_SET_BACK) return { ending: "crashed", restartWith: null };
      options.log.about("runtime")("warn", `the runtime ${CLOCK_SET_BACK}, and starts again`);
      return { ending: "cut-off", restartWith: certificates };
    }
    if (renewed)
      log(
        "info",
        `the ${mesh ? "keys" : "certificate files"} have changed. The hub shuts down gracefully and restarts with them`,
      );
    renewing.abort();
    const inOrder = !kill.aborted && (await runtime.stop()) && !kill.aborted;
    return { ending: inOrder ? "in-order" : "cut-off", restartWith: renewed };
  } finally {
    run.url = null;
    closeMetrics?.();
    await runtime.kill();
    await runtime.ended;
  }
}

/** Announces the node on this machine and searches for other hubs until `signal` aborts. */
async function startDiscovery(
  options: RunOptions,
  { url }: Runtime,
  { authorities }: Certificates,
  signal: AbortSignal,
): Promise<void> {
  const { node, stateDir, tokenFor } = options;
  const { hub, seeds, settings } = node;
  const log = options.log.about("discovery");
  const directory = announcements(stateDir);
  const api = hubApi(tokenFor, authorities, node.mesh !== null);
  const status = (): Promise<HubStatus> => api(url, "/api/status");
  // A hub starts at its first request, and then dials the hubs that it has stored.
  await status().catch((error: Error) => log("warn", error.message));
  const usesStoredKey = givenKey(settings, process.env) === "";
  const { security } = withoutKeys(settings);
  await recordAccess(stateDir, hub.hubId, {
    url,
    usesStoredKey,
    security,
    startedAt: performance.timeOrigin,
    version: SOFTWARE_VERSION,
  });
  await announce(directory, hub);
  const introducer = new Introducer({ hub, url, directory, seeds, api, log });
  const findings = (): string[] => introducer.findings;
  Promise.all([introducer.run(signal), adviseUntilJoined({ node, status, findings, log, signal })]).catch(
    (error: unknown) => log("error", `discovery has stopped: ${String(error)}`),
  );
}

/** The metrics port serves plain HTTP, so a node with a certificate does not offer it to the network. */
export function metricsHost({ tls, listenHost }: NodeFile): string {
  return schemeOf(tls) === "https" ? "127.0.0.1" : listenHost;
}

const LISTEN_FAULTS: Readonly<Record<string, string>> = {
  EADDRINUSE: "is in use by another program",
  EACCES: "needs the rights of an administrator",
};

async function refuseUnusablePorts(node: NodeFile): Promise<void> {
  const faults: string[] = [];
  for (const [name, port] of Object.entries({
    ...node.ports,
    site: node.sites.port,
    mesh: node.mesh?.port ?? null,
    tunnel: node.tunnels?.port ?? null,
  })) {
    if (port === null) continue;
    const host = { metrics: metricsHost(node), site: node.sites.host }[name] ?? node.listenHost;
    const hostKey = name === "site" ? "site_host" : "listen_host";
    const server = createServer().listen(port, bindAddress(host));
    try {
      await once(server, "listening");
      server.close();
    } catch (error) {
      const { code = "" } = error as NodeJS.ErrnoException;
      const fault = LISTEN_FAULTS[code];
      if (fault === undefined)
        throw new CannotStart(`network.${hostKey} ${host} is not a name or address of this machine (${code})`);
      const flag = name === "listen" ? " or with --listen-port" : "";
      faults.push(`${name}_port ${port} on ${host} ${fault}: choose another in the node file${flag}`);
    }
  }
  if (faults.length > 0) throw new CannotStart(faults.join("\n"));
}
