/**
 * Models the calls that the site script makes to regions, by the rules of workers/base/following/pace.ts. Requests arrive at random
 * and equally in all data centres. `npm run bench -- bill` compares the model with a count.
 */
import type { Federation } from "../../../hub-core/base/config/index.ts";
import { MONTH_MS } from "../../../hub-core/base/config/prices.ts";
import { MIN_FEED_INTERVAL_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import {
  MIN_SHARED_FRESHNESS_MS,
  maxCatalogAgeMs,
  REQUESTS_PER_REPORT,
  reportDelayMs,
  SHARED_REFRESH_AFTER,
} from "../../../hub-core/base/time/freshness.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { renewMsFor } from "../../../hub-core/services/active/timing.ts";
import { BILLED_FRESHNESS_MS } from "../../../hub-core/services/traffic/feed-pace.ts";

/** Assumptions, because Cloudflare does not say how it runs isolates. */
export const SITE_DATA_CENTRES = 100;
export const ISOLATE_LIFE_MS: DurationMs = 300_000;
/** An assumption too. Each error causes a call of its own. */
export const ERROR_RATE = 0.001;
/** The calls for a report and for a new catalog do not always coincide. The count shows this many more. */
const UNSHARED_CALLS = 1.1;

/** All per second, in all data centres together. */
export interface SiteWork {
  readonly calls: number;
  readonly newIsolates: number;
  /** The new isolates of the edges that get the calls. */
  readonly newEdges: number;
  /** New isolates that find no shared copy, and read the stored one. */
  readonly restores: number;
}

/** Assumes three isolates in a data centre, or one for every ten of its requests a second. */
export function siteIsolates(rps: number): number {
  return Math.max(3, Math.ceil(rps / 10));
}

export function siteWork({ settings }: Federation, siteRps: number): SiteWork {
  if (siteRps === 0) return { calls: 0, newIsolates: 0, newEdges: 0, restores: 0 };
  const isolates = siteIsolates(siteRps / SITE_DATA_CENTRES);
  return followingWork(settings.proxy.siteFreshnessMs ?? BILLED_FRESHNESS_MS, siteRps, isolates);
}

/** Edges with `proxy.edge_freshness` have the same pace. `isolates` are those of one data centre. */
export function followingWork(freshnessMs: DurationMs, allRps: number, isolates: number): SiteWork {
  const rps = allRps / SITE_DATA_CENTRES;
  const inEach = (ms: DurationMs): number => inEachIsolate(rps, ms, isolates);
  const newIsolates = inEach(ISOLATE_LIFE_MS);
  const isShared = freshnessMs >= MIN_SHARED_FRESHNESS_MS;
  const sharedSeconds = isShared ? (SHARED_REFRESH_AFTER * freshnessMs) / 1_000 : 0;
  /** The chance that a shared copy gets old without a request. */
  const quiet = Math.exp(-rps * sharedSeconds);
  const refreshes = isShared ? 1 / (sharedSeconds + quiet / rps) : inEach(freshnessMs);
  const reports = Math.max(inEach(reportDelayMs(freshnessMs)), rps / REQUESTS_PER_REPORT);
  const planned = isShared ? UNSHARED_CALLS * Math.max(refreshes, reports) : Math.max(refreshes, reports);
  // The last request has caused one more update, so the catalog expires that much later.
  const lastsSeconds = sharedSeconds + maxCatalogAgeMs(freshnessMs) / 1_000;
  const expired = Math.exp((-rps / (isShared ? 1 : isolates)) * lastsSeconds);
  const restores = newIsolates * (isShared ? expired : 1);
  const awaited = Math.max(restores, rps * expired);
  const calls = Math.min(planned + rps * ERROR_RATE, inEach(MIN_FEED_INTERVAL_MS)) + awaited;
  const everywhere = (rate: number): number => rate * SITE_DATA_CENTRES;
  return {
    calls: everywhere(calls),
    newIsolates: everywhere(newIsolates),
    newEdges: everywhere(inEachIsolate(calls, ISOLATE_LIFE_MS, isolates)),
    restores: everywhere(restores),
  };
}

/** The calls per second for the leases of `single_active` services. */
export function leaseCalls(siteRps: number, leaseMs: DurationMs): number {
  const rps = siteRps / SITE_DATA_CENTRES;
  // A request that finds no lease asks a second region before the first has answered. An isolate gets about half a lease.
  const repeats = rps * Math.exp((-rps / siteIsolates(rps)) * (leaseMs / 2_000));
  return SITE_DATA_CENTRES * (inEachIsolate(rps, renewMsFor(leaseMs)) + repeats);
}

/** The isolates that a month's requests start, if they come from this many data centres. */
export function monthlyStarts(requests: number, dataCentres: number): number {
  if (requests === 0) return 0;
  const seconds = MONTH_MS / 1_000;
  return seconds * dataCentres * inEachIsolate(requests / seconds / dataCentres, ISOLATE_LIFE_MS);
}

/** The rate in one data centre of something that each isolate does `ms` after its next request. */
export function inEachIsolate(rps: number, ms: DurationMs, isolates = siteIsolates(rps)): number {
  return isolates / (ms / 1_000 + isolates / rps);
}
