/**
 * Reads the federation, the locally hosted hubs and the regions' URLs from the environment. Used by the edge and the
 * hubs.
 */

import {
  type Federation,
  type FederationRegion,
  type HubConfig,
  hubConfigOf,
  isLoopback,
} from "../../hub-core/base/config/index.ts";
import { leanHubsOf } from "../../hub-core/base/config/lean-hubs.ts";
import type { HubId, RegionId } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION, OLDEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { type OutgoingCalls, outgoingCallsOf } from "../../lib/outgoing-calls.ts";
import { DeploymentError, type Env, jsonVariable } from "./env.ts";
import { defaultOutgoingCalls, federationOf } from "./federation.ts";

export interface Deployment {
  readonly federation: Federation;
  readonly region: FederationRegion;
  /** Ids of the hubs that this deployment hosts, in the order of the federation file. */
  readonly hosted: readonly HubId[];
  /** The hosted hubs that hold only their region's clusters while all hubs run. */
  readonly lean: ReadonlySet<HubId>;
  /** True if the hubs are billed for the time in which they are awake, and their profile lets them hibernate. */
  readonly avoidsOpenCalls: boolean;
  /** Base URL of each region's edge. For a region without an entry, its hubs' advertised addresses are used. */
  readonly regionUrls: ReadonlyMap<RegionId, string>;
  readonly outgoingCalls: OutgoingCalls;
  /** Highest wire protocol version that the hubs of this deployment use. */
  readonly protocolVersion: number;
  /** Returns null if the hub is not in the federation file. */
  hubConfig(id: HubId): HubConfig | null;
}

/** Call it after `loadParserFor`. Throws `DeploymentError` if the environment is invalid. */
export function readDeployment(env: Env): Deployment {
  const federation = federationOf(env);
  const region = federation.regions.find(({ id }) => id === env.MPREG_REGION);
  if (!region) {
    const known = federation.regions.map(({ id }) => id).join(", ");
    throw new DeploymentError(
      `MPREG_REGION is ${env.MPREG_REGION ?? "not set"}; the federation's regions are ${known}`,
    );
  }
  const regionUrls = urlsOf(federation, env);
  refuseOpen(federation, regionUrls);
  const only = env.MPREG_HUBS ? new Set(env.MPREG_HUBS.split(",").map((id) => id.trim())) : null;
  const hosted = federation.hubs
    .filter((hub) => hub.region === region.id && (only === null || only.has(hub.id)))
    .map((hub) => hub.id);
  return {
    federation,
    region,
    hosted,
    lean: new Set(only === null ? hosted.flatMap((id) => leanHubsOf(federation, id)) : []),
    avoidsOpenCalls: !env.MPREG_SELF_HOSTED && federation.settings.network.restMs > 0,
    regionUrls,
    outgoingCalls: outgoingCallsOf(env.MPREG_OUTGOING_CALLS, defaultOutgoingCalls()),
    protocolVersion: protocolVersionOf(env),
    hubConfig: (id) => {
      const config = hubConfigOf(federation, id, (regionId) => regionUrls.get(regionId) ?? "");
      return (
        config && {
          ...config,
          // Each edge needs a full hub of its own.
          ...(only !== null && { hasLeanHubs: false }),
          ...(env.MPREG_SEED_URLS && { seedUrls: env.MPREG_SEED_URLS.split(" ") }),
          ...(env.MPREG_DISK_SINCE && { diskSince: Number(env.MPREG_DISK_SINCE) }),
        }
      );
    },
  };
}

function urlsOf(federation: Federation, env: Env): Map<RegionId, string> {
  const urls = new Map<RegionId, string>();
  for (const region of federation.regions) if (region.url) urls.set(region.id, region.url);
  const given = env.MPREG_REGION_URLS ? jsonVariable("MPREG_REGION_URLS", env.MPREG_REGION_URLS) : {};
  for (const [region, url] of Object.entries(given)) {
    if (typeof url !== "string" || !URL.canParse(url))
      throw new DeploymentError(`MPREG_REGION_URLS: ${region} has no URL`);
    urls.set(region, url.replace(/\/+$/, ""));
  }
  return urls;
}

/**
 * Rejects public URLs when authentication is off. The file was already validated, but the environment can override its
 * URLs.
 */
function refuseOpen({ settings }: Federation, regionUrls: ReadonlyMap<RegionId, string>): void {
  if (settings.security.method !== "none") return;
  for (const url of regionUrls.values()) {
    if (isLoopback(new URL(url).hostname)) continue;
    throw new DeploymentError(`security.authentication.method none would let anyone who reaches ${url} write: use jwt`);
  }
}

function protocolVersionOf({ MPREG_PROTOCOL_VERSION: text }: Env): number {
  if (text === undefined || text === "") return NEWEST_VERSION;
  const version = /^\d{1,4}$/.test(text) ? Number(text) : Number.NaN;
  if (version >= OLDEST_VERSION && version <= NEWEST_VERSION) return version;
  throw new DeploymentError(
    `MPREG_PROTOCOL_VERSION is ${text}; this software speaks versions ${OLDEST_VERSION} to ${NEWEST_VERSION}`,
  );
}
