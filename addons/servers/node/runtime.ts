/** One run of a node's workerd process, from its configuration to its orderly end. */

import { X509Certificate } from "node:crypto";
import { join, relative } from "node:path";
import { type Federation, hostAndPort, isWildcard, type NodeFile } from "../../../hub-core/base/config/index.ts";
import { messageOf } from "../../../infra/base/errors.ts";
import { type Access, departed, unfinishedText } from "../../../infra/base/rollout/hub-duties.ts";
import { answered } from "../../../infra/base/rollout/open-requests.ts";
import { DiskReserve, diskDirectory } from "../../../infra/base/runtime/disk-reserve.ts";
import { writeWhole } from "../../../infra/base/runtime/files.ts";
import type { Gate } from "../../../infra/base/runtime/gate.ts";
import type { Gateway } from "../../../infra/base/runtime/gateway.ts";
import { type HubStorage, replaceDamaged, takeInventory } from "../../../infra/base/runtime/hub-databases.ts";
import { originRelay } from "../../../infra/base/runtime/origin-relay.ts";
import { withoutKeys } from "../../../infra/base/runtime/secrets.ts";
import type { Sites } from "../../../infra/base/runtime/sites.ts";
import type { Role } from "../../../infra/base/runtime/tokens.ts";
import { FROZEN } from "../../../infra/base/runtime/watchdog.ts";
import { type WorkerdConfig, workerdConfig } from "../../../infra/base/runtime/workerd-config.ts";
import { startWorkerd, type WorkerdProcess } from "../../../infra/base/runtime/workerd-process.ts";
import type { Certificates } from "./certificates.ts";
import { diskSince, presentBoot } from "./disk-age.ts";
import { bindAddress } from "./metrics-port.ts";
import type { NodeLog, TopicLog } from "./node-log.ts";
import type { NodeMesh } from "./node-mesh.ts";
import { serveOutsideChecks, validityOf } from "./outside-checks.ts";
import { mayAskPrivately } from "./private-clusters.ts";

export interface RuntimeOptions {
  readonly node: NodeFile;
  /** The roots of a private authority that certifies the sites. */
  readonly acmeRoots: readonly string[];
  /** The directory of this node's files. */
  readonly home: string;
  /** The addresses of the hubs that may hold a log of this node's group. */
  readonly seedUrls: readonly string[];
  readonly build: Pick<WorkerdConfig, "bundle" | "assets" | "compatibilityDate" | "compatibilityFlags">;
  readonly mesh?: Pick<NodeMesh, "client"> | undefined;
  readonly secrets: () => Readonly<Record<string, string>>;
  readonly tokenFor: (role: Role) => Promise<string>;
  readonly sites: Pick<Sites, "link">;
  readonly gate: Pick<Gate, "guard">;
  readonly gateway?: Pick<Gateway, "link"> | undefined;
  readonly log: NodeLog;
}

export interface Runtime {
  /** Plain HTTP, for processes on this machine. */
  readonly url: string;
  /** Resolves with a description of the exit. */
  readonly ended: Promise<string>;
  /** Shuts the hub down gracefully. Returns false if work was left unfinished. */
  stop(): Promise<boolean>;
  /** Kills the process immediately. */
  kill(): Promise<void>;
}

/** The message says what the operator has to change. */
export class CannotStart extends Error {}

const LOOPBACK = "127.0.0.1";
/** A hub stands still while it waits for its disk, and visitors do not wait for it. */
const FROZEN_AFTER_MS = 60_000;
export const FINISHES_WITHIN_MS = 30_000;
/** Minimum grace period after the deadline, so that idle connections can close. */
export const LEAST_GRACE_MS = 3_000;

export async function startRuntime(options: RuntimeOptions, certificates: Certificates): Promise<Runtime> {
  const { node, home, secrets, tokenFor, gate, log } = options;
  const {
    hub: { hubId },
    listenHost,
    ports,
  } = node;
  const warn = (line: string): void => log.about("storage")("warn", line);
  const storage: HubStorage = { home, key: `mpreg-node-${hubId}`, hubs: [hubId] };
  const lost = await replaceDamaged(storage, warn);
  if (lost.length > 0)
    warn(
      `data of ${hubId} was lost (${join(home, "damaged")}), so it founds no new group. If no other hub has the data, see "A damaged database" in docs/operation/RUNBOOKS.md`,
    );
  const configFile = join(home, "workerd.capnp");
  const outside = await serveOutsideChecks({
    authorities: [...certificates.authorities, ...options.acmeRoots],
    mayBePrivate: mayAskPrivately(node),
  });
  const reserve = new DiskReserve(home, [join(home, "storage")], warn);
  const start = async (): Promise<WorkerdProcess> => {
    const since = await diskSince(storage, hubId, await presentBoot(), warn);
    await writeWhole(configFile, await configOf(options, certificates, storage.key, { lost, since }, outside.port));
    await reserve.start();
    return startWorkerd(configFile, secrets(), (line) => log.fromRuntime(line));
  };
  const started = await start().catch((error: unknown) => {
    outside.close();
    throw error;
  });
  const ended = started.exited.then(async (how) => {
    if (how === FROZEN) log.about("runtime")("error", `the runtime ${FROZEN}`);
    outside.close();
    await Promise.all([takeInventory(storage), reserve.stop()]).catch((error: unknown) => warn(String(error)));
    return how;
  });
  const listen = [ports.listen, ports.gossip, ports.membership, ports.consensus].flatMap((port) =>
    port === null ? [] : { host: bindAddress(listenHost), port },
  );
  const workerd = await gate
    .guard(started, { name: hubId, listen, keyPair: certificates.keyPair })
    .catch((error: Error) => {
      throw reserve.explain(new CannotStart(`${error.message}. The log has the reason`));
    });
  const direct = { host: LOOPBACK, port: workerd.port };
  workerd.killIfFrozen(direct, FROZEN_AFTER_MS);
  // The supervisor must reach its hub even after the certificate has expired.
  const plain = certificates.keyPair
    ? direct
    : { host: isWildcard(listenHost) ? LOOPBACK : listenHost, port: ports.listen };
  const url = `http://${hostAndPort(plain.host, plain.port)}`;
  const access = { url, token: () => tokenFor("admin") };
  return { url, ended, stop: () => stop(workerd, access, hubId, log.about("shutdown")), kill: () => workerd.kill() };
}

async function configOf(
  { node, home, seedUrls, build, secrets, sites, gateway, mesh }: RuntimeOptions,
  certificates: Certificates,
  storageKey: string,
  { lost, since }: { readonly lost: readonly string[]; readonly since: number },
  outsidePort: number,
): Promise<string> {
  const { hub, settings } = node;
  return workerdConfig({
    ...build,
    authorities: certificates.authorities,
    storageKey,
    outsidePort,
    storageDirectory: "storage",
    diskDirectory: relative(home, diskDirectory(home)),
    relay: await originRelay(certificates.authorities, mesh?.client),
    sites: sites.link,
    tunnels: gateway?.link,
    preventEviction: settings.network.restMs === 0,
    publicClusters: !mayAskPrivately(node),
    vars: {
      MPREG_REGION: hub.region,
      MPREG_FEDERATION: JSON.stringify(federationOf(node)),
      MPREG_HUBS: hub.hubId,
      MPREG_DISK_SINCE: String(since),
      ...(seedUrls.length > 0 && { MPREG_SEED_URLS: seedUrls.join(" ") }),
      ...(certificates.keyPair && {
        MPREG_CERTIFICATE: JSON.stringify(validityOf(new X509Certificate(certificates.keyPair.cert))),
      }),
      MPREG_SELF_HOSTED: "1",
      MPREG_TRUSTED_PROXIES: node.sites.trustedProxies.join(" "),
      CLOUDFLARE_API_BASE_URL: process.env.CLOUDFLARE_API_BASE_URL ?? "",
      MPREG_LOG_LEVEL: settings.monitoring.logLevel,
      ...(lost.length > 0 && { MPREG_LOST_HUBS: lost.join(",") }),
    },
    secrets: Object.keys(secrets()),
  });
}

/**
 * A federation with only this hub, which discovers the others at run time. The URL is set on the hub instead of the
 * region, because the region's other hubs are separate processes.
 */
function federationOf(node: NodeFile): Federation {
  const { hub, settings } = node;
  const proxy = { ...settings.proxy, privateEndpoints: mayAskPrivately(node) };
  const { hubId: id, region, tier, parent, coordinates, address } = hub;
  return {
    name: settings.security.issuer,
    regions: [{ id: region, coordinates, locationHint: null, jurisdiction: null, url: null }],
    hubs: [{ id, region, tier, parent, coordinates, url: address }],
    clusters: [],
    latency: [],
    settings: withoutKeys({ ...settings, proxy }),
  };
}

async function stop(workerd: WorkerdProcess, access: Access, hubId: string, log: TopicLog): Promise<boolean> {
  const deadline = Date.now() + FINISHES_WITHIN_MS;
  const inOrder = await leave(access, hubId, log);
  // Also wait for the edge's requests. Proxied ones do not involve the hub.
  const progress = (requests: number): void => log("info", `${requests} requests wait for their answers`);
  const isAnswered = await answered(access, hubId, { withinMs: deadline - Date.now(), progress });
  // The runtime ends when it has sent the last answer.
  const isSent = await workerd.stop(Math.max(LEAST_GRACE_MS, deadline - Date.now()));
  if (!isAnswered || !isSent) log("warn", `cut off what was still open after ${FINISHES_WITHIN_MS / 1_000} s`);
  return inOrder && isAnswered && isSent;
}

/** Shuts the hub down gracefully. If that fails, the other hubs will detect its absence as a failure. */
async function leave(access: Access, hubId: string, log: TopicLog): Promise<boolean> {
  try {
    const { told, ...rest } = await departed(access, hubId, {
      withinMs: FINISHES_WITHIN_MS,
      keepsDrain: true,
      keepsVote: true,
      progress: (answer) => {
        if (answer.state === "finishing") log("info", `takes no new work; still to finish: ${unfinishedText(answer)}`);
      },
    });
    log("info", `left; told ${told?.join(", ") || "no hub, because none was linked"}`);
    const text = unfinishedText(rest);
    if (text !== "nothing") log("warn", `unfinished: ${text}`);
    return (rest.requests ?? 0) === 0;
  } catch (error) {
    log("warn", `not left: ${messageOf(error)}`);
    return false;
  }
}
