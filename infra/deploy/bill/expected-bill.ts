/** Estimates a federation's monthly bill from idle hub activity and client traffic. */

import { OBJECTS } from "../../../addons/tunnels/protocol/limits.ts";
import {
  type Bill,
  type Federation,
  type HubWork,
  hubUsage,
  monthlyBill,
  type Observability,
  resolveObservability,
  summedUsage,
  type Usage,
} from "../../../hub-core/base/config/index.ts";
import { profileValues } from "../../../hub-core/base/config/resolve-settings.ts";
import type { ClusterShape } from "../../../hub-core/services/files/cluster-shape.ts";
import { withAgents } from "./agent-work.ts";
import { missesPerSecond } from "./cached-reads.ts";
import { type Checks, checkUsage } from "./check-usage.ts";
import { CPU_TIMES, paceFactor, type RoleTimes } from "./cpu-times.ts";
import { type ClientTraffic, edgeWorkOf, hubCalls, modelOf } from "./hub-calls.ts";
import { type BilledProfile, idleWork } from "./idle-work.ts";
import { leaseUsage } from "./lease-usage.ts";
import { monthlyStarts, paceOf, requestsUsage, SITE_DATA_CENTRES, siteWork } from "./site-calls.ts";

const HOUR_MS = 3_600_000;
const MONTH_HOURS = 30 * 24;
const MONTH_SECONDS = MONTH_HOURS * 3_600;
const MONTH_MS = MONTH_HOURS * HOUR_MS;
/** A cautious assumption. The call itself is short, but the gossip that it causes can hold timers and sockets. */
const AWAKE_MS_PER_CALL = 1_000;
/** Also an assumption. Hubs log changes, but not their periodic work. */
const LINES_PER_HUB_HOUR = 60;
/** Cron invocations per month (see `crons` in wrangler.toml). Each one calls every hub of the region. */
const WAKING_CALLS = MONTH_SECONDS / 300;
/** A sync starts no gossip. It is a `fetch`, which unlike an RPC keeps a hub awake only until its response. */
export const AWAKE_MS_PER_SYNC = 5;
/** A cautious assumption: a cluster changes its state every five minutes, which rewrites the stored copy. */
const SITE_CHANGES = MONTH_SECONDS / 300;
/** An assumption: the combinations of site, service and cluster that get requests. */
const SERIES = 3;
/** A series has a row for its minute, hour and day. Late reports write them a second time, and an old row is deleted. */
const ROWS_PER_SERIES_MINUTE = 7;
/** A hub that never rests saves its unstored figures this often. */
const JOURNAL_SECONDS = 2;
/** An assumption: a response through a tunnel has up to 128 KB, which the agent sends as two messages. */
const MESSAGES_PER_RESPONSE = 2;
/** A visit renews the flags of its Worker. Only after a pause this long does `state.flag` make a call of its own. */
const FLAG_CARRIED_SECONDS = 5;
/** A busy tunnel object asks an edge this often whether its agents' tokens are still valid. */
const TOKEN_CHECK_SECONDS = 5;

/**
 * Assumed size of one log line or span. A line of MPREG has 200 to 400 bytes, and Cloudflare adds the invocation's
 * metadata.
 */
const GB_PER_EVENT = 1e-6;
/** Assumed trace spans per invocation: one for the handler, and one for a call or a storage operation. */
const SPANS_PER_INVOCATION = 2;
const RETENTION_MONTHS = 7 / 30;

/** External load on a federation. */
export interface Traffic extends ClientTraffic, Checks {
  /** Prometheus scrape interval in seconds. 0 means no scraping. */
  readonly scrapeInterval: number;
  /** Checked clusters, spread evenly over the hubs. They replace those of the federation file. */
  readonly clusters?: number | undefined;
  readonly like?: ClusterShape | undefined;
  /** Clusters whose agents report over their sockets, spread evenly over the lowest hubs. */
  readonly agents?: number;
  /** Clusters behind tunnels. If there are any, they share all of `siteRps`. */
  readonly tunnels?: number;
  /** True if a site has a `single_active` service. */
  readonly hasLeases?: boolean;
  /** True if each new edge parses the federation file, because the file has variables. */
  readonly isParsed?: boolean;
}

export function expectedBill(federation: Federation, profile: BilledProfile, traffic: Traffic): Bill {
  return monthlyBill(expectedUsage(federation, profile, traffic));
}

export function expectedUsage(federation: Federation, profile: BilledProfile, traffic: Traffic): Usage {
  const { regions, hubs, observability } = federation;
  const usages = [
    waking(regions.length, hubs.length),
    scraped(regions.length, hubs.length, traffic.scrapeInterval),
    asked(federation, traffic),
    followed(federation, traffic),
    visited(federation, traffic),
    tunnelled(traffic),
    checkUsage(federation, profile, traffic, modelOf(traffic)),
    traffic.hasLeases ? leaseUsage(federation, profile, traffic.siteRps ?? 0, modelOf(traffic), parseMs(traffic)) : {},
  ];
  let invocations = usages.reduce(
    (sum, { edge_requests = 0, hub_requests = 0 }) => sum + edge_requests + hub_requests,
    boundRequests(traffic),
  );
  const allCalls = hubCalls(federation, traffic, "bill");
  const clustersEach = traffic.clusters === undefined ? undefined : traffic.clusters / hubs.length;
  let betweenRegions = 0;
  for (const hub of hubs) {
    const idle = idleWork(federation, hub, profile, clustersEach, traffic.like);
    const { calls_per_second: calls = 0, syncs_per_second: syncs = 0 } = allCalls.find((it) => it.hub === hub.id) ?? {};
    const reporting = withAgents(idle, federation, hub, profile, traffic.agents ?? 0);
    const work = withTraffic(withCalls(reporting, calls - syncs, AWAKE_MS_PER_CALL), syncs, profile);
    // Requests from other regions pass through the edge. A local hub has no peers in other regions.
    const outside = hub.tier === "local" || regions.length === 1 ? 0 : idle.requests * MONTH_HOURS;
    usages.push({ ...hubUsage(work, HOUR_MS), edge_requests: outside });
    betweenRegions += outside;
    invocations += outside + (work.requests + work.alarmsRung + work.messagesReceived) * MONTH_HOURS;
  }
  usages.push(started(regions.length, betweenRegions, traffic));
  const lines = hubs.length * LINES_PER_HUB_HOUR * MONTH_HOURS + (traffic.hubRps ?? 0) * MONTH_SECONDS;
  return summedUsage([...usages, telemetryUsage(resolveObservability(observability), lines, invocations)]);
}

/** Adds the calls of edges to an idle hour. */
function withCalls(idle: HubWork, perSecond: number, awakeMsEach: number): HubWork {
  const calls = perSecond * 3_600;
  return {
    ...idle,
    requests: idle.requests + calls,
    awakeMs: Math.min(HOUR_MS, idle.awakeMs + calls * awakeMsEach),
  };
}

/** Adds the syncs that carry the traffic of sites and of the proxy, and the rows that store it. */
function withTraffic(work: HubWork, perSecond: number, profile: BilledProfile): HubWork {
  const syncs = perSecond * 3_600;
  const stored = Math.min(syncs, 60) * SERIES * ROWS_PER_SERIES_MINUTE;
  const journal = profileValues(profile).network.restMs === 0 ? Math.min(syncs, 3_600 / JOURNAL_SECONDS) : 0;
  return { ...withCalls(work, perSecond, AWAKE_MS_PER_SYNC), rowsWritten: work.rowsWritten + stored + journal };
}

function waking(regions: number, hubs: number): Usage {
  return { edge_requests: regions * WAKING_CALLS, hub_requests: hubs * WAKING_CALLS };
}

/** The CPU time of the isolates that other requests than routes start. A Worker runs in the data centre of its caller. */
function started(regions: number, betweenRegions: number, traffic: Traffic): Usage {
  const { scrapeInterval, heartbeatRps = 0 } = traffic;
  const { http, relay } = CPU_TIMES;
  const model = modelOf(traffic);
  const ofClients = (requests: number): number => monthlyStarts(requests, SITE_DATA_CENTRES, model);
  // Reads share their edges with the routes, whose starts `followed` has.
  const ofReads = ofClients(clientRequests(traffic)) - ofClients(traffic.rps * MONTH_SECONDS);
  const edges =
    regions * (WAKING_CALLS + monthlyStarts(scrapes(scrapeInterval), 1, model)) +
    monthlyStarts(heartbeatRps * MONTH_SECONDS, heartbeatCentres(traffic), model);
  // Hubs call each other region from the data centre of their own.
  const relays = monthlyStarts(betweenRegions, regions * (regions - 1), model);
  return {
    edge_cpu_ms:
      ofReads * startMs(clientTimes(traffic), traffic) +
      edges * startMs(http, traffic) +
      relays * startMs(relay, traffic) +
      betweenRegions * relay.callMs,
  };
}

function heartbeatCentres({ clusters }: Traffic): number {
  return Math.min(SITE_DATA_CENTRES, clusters || Infinity);
}

function scrapes(interval: number): number {
  return interval === 0 ? 0 : MONTH_SECONDS / interval;
}

/** Usage from scrapes: an edge queries each of its hubs, and each hub persists its counters. */
function scraped(regions: number, hubs: number, interval: number): Usage {
  const times = scrapes(interval);
  return { edge_requests: regions * times, hub_requests: hubs * times, rows_written: hubs * times };
}

function clientRequests(traffic: ClientTraffic): number {
  return (traffic.rps + missesPerSecond(traffic.cachedReads, modelOf(traffic))) * MONTH_SECONDS;
}

/** These invocations have logs and traces, but no request fee. */
function boundRequests(traffic: ClientTraffic): number {
  return traffic.isBound ? clientRequests(traffic) : 0;
}

function clientTimes({ isBound }: ClientTraffic): RoleTimes {
  const { bound, http, clientStartMs } = CPU_TIMES;
  return isBound ? { ...bound, startMs: bound.startMs + clientStartMs } : http;
}

/** The factor for the CPU times of the edges that clients call. */
function clientPace({ regions }: Federation, traffic: ClientTraffic): number {
  const times = clientTimes(traffic);
  const rps = clientRequests(traffic) / MONTH_SECONDS;
  if (traffic.isolates === undefined) return paceOf(times, rps, modelOf(traffic));
  return paceFactor(times, (1_000 * traffic.isolates * regions.length) / rps);
}

function asked(federation: Federation, traffic: Traffic): Usage {
  const { heartbeatRps = 0, hubRps = 0 } = traffic;
  const { http } = CPU_TIMES;
  const heartbeats = heartbeatRps * MONTH_SECONDS;
  return {
    edge_requests: clientRequests(traffic) + heartbeats - boundRequests(traffic),
    edge_cpu_ms:
      clientRequests(traffic) * clientTimes(traffic).callMs * clientPace(federation, traffic) +
      heartbeats *
        (http.callMs + http.syncMs) *
        paceOf(http, heartbeatRps, modelOf(traffic), heartbeatCentres(traffic)),
    rows_written: hubRps * MONTH_SECONDS,
  };
}

/**
 * Usage with which edges follow the catalog, apart from the calls at the hubs. Each new isolate compares
 * its catalog with the stored copy.
 */
function followed(federation: Federation, traffic: Traffic): Usage {
  const { isolates, remoteSyncs, newIsolates, newRemoteIsolates } = edgeWorkOf(federation, traffic);
  const { regions } = federation;
  const { relay, flagCallMs } = CPU_TIMES;
  const times = clientTimes(traffic);
  // A Worker is assumed to read one flag. The edge answers from its copy, so that costs only CPU time.
  const flagCalls = traffic.isBound ? traffic.rps * Math.exp((-FLAG_CARRIED_SECONDS * traffic.rps) / isolates) : 0;
  const ofClients = hubCalls(federation, { ...traffic, siteRps: 0, heartbeatRps: 0 }, "bill");
  const calls = ofClients.reduce((sum, hub) => sum + hub.calls_per_second, 0);
  const ownMs = (calls * times.syncMs + flagCalls * flagCallMs) * clientPace(federation, traffic);
  const startsMs = newIsolates * startMs(times, traffic) + newRemoteIsolates * startMs(relay, traffic);
  return {
    edge_requests: remoteSyncs * MONTH_SECONDS,
    edge_cpu_ms: (ownMs + remoteSyncs * relay.callMs + startsMs) * MONTH_SECONDS,
    kv_reads: newIsolates * MONTH_SECONDS,
    kv_writes: Math.min(traffic.rps * MONTH_SECONDS, regions.length * SITE_CHANGES),
  };
}

/**
 * Usage of the site script, and of the edges that it calls. Each new isolate of an edge needs a second sync. A site's
 * isolate reads the stored copy after its first call, and after a change.
 */
function visited(federation: Federation, traffic: Traffic): Usage {
  const { siteRps = 0 } = traffic;
  const { site, feed } = CPU_TIMES;
  const model = modelOf(traffic);
  const { calls, newIsolates, newEdges, restores } = siteWork(federation, siteRps, model);
  const callMs = feed.callMs + site.syncMs * paceOf(site, siteRps, model);
  return summedUsage([
    requestsUsage(site, siteRps, model),
    {
      edge_requests: calls * MONTH_SECONDS,
      edge_cpu_ms: (calls * callMs + newEdges * startMs(feed, traffic)) * MONTH_SECONDS,
      hub_requests: newIsolates * MONTH_SECONDS,
      kv_reads: (2 * newIsolates + restores) * MONTH_SECONDS,
      kv_writes: Math.min(siteRps * MONTH_SECONDS, SITE_CHANGES),
    },
  ]);
}

/** The CPU time of a new isolate of a region's script. */
function startMs(times: RoleTimes, traffic: Traffic): number {
  return times.startMs + parseMs(traffic);
}

function parseMs({ isParsed }: Traffic): number {
  return isParsed ? CPU_TIMES.parseMs : 0;
}

/**
 * Usage of the gateway. Idle objects hibernate, and the platform answers their pings. The call from the site script is a
 * service binding, which is billed for its CPU time only.
 */
function tunnelled(traffic: Traffic): Usage {
  const { siteRps = 0, tunnels = 0 } = traffic;
  if (tunnels === 0) return {};
  const objects = tunnels * OBJECTS;
  const requests = siteRps * MONTH_SECONDS;
  const tokenChecks = Math.min(requests, (objects * MONTH_SECONDS) / TOKEN_CHECK_SECONDS);
  const work = {
    requests: requests + tokenChecks,
    messagesReceived: requests * MESSAGES_PER_RESPONSE,
    awakeMs: Math.min(objects * MONTH_MS, requests * AWAKE_MS_PER_CALL),
    ...{ alarmsRung: 0, alarmsSet: 0, rowsRead: 0, rowsWritten: 0 },
  };
  // The gateway has not been measured. It only passes a request on, like the forwarder.
  const { forwarder, http } = CPU_TIMES;
  const cpuMs = requests * forwarder.callMs * paceOf(forwarder, siteRps, modelOf(traffic)) + tokenChecks * http.callMs;
  return { ...hubUsage(work, MONTH_MS), edge_requests: tokenChecks, edge_cpu_ms: cpuMs };
}

/**
 * Estimates the monthly volume of logs and traces. The sizes are assumptions, because only Cloudflare can measure them.
 * `lines` counts MPREG's own log lines in a month, and `invocations` all requests, alarms and socket messages.
 */
export function telemetryUsage(
  { logs, traces, invocationLogs }: Observability,
  lines: number,
  invocations: number,
): Usage {
  const logEvents = (lines + (invocationLogs ? invocations : 0)) * logs.samplingRate;
  const spans = invocations * SPANS_PER_INVOCATION * traces.samplingRate;
  const ingested = ((logs.persist ? logEvents : 0) + (traces.persist ? spans : 0)) * GB_PER_EVENT;
  return {
    log_gb: ingested,
    log_stored_gb: ingested * RETENTION_MONTHS,
    exported_logs: logEvents * logs.destinations.length,
    exported_spans: spans * traces.destinations.length,
  };
}
