/** Simulates a change, and reports how traffic, loads and latencies would differ. */

import { NEARLY_FULL } from "../../base/load/nearly-full.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { answered, type Refusal, type Reply, refused } from "../../base/problem.ts";
import {
  type ClusterId,
  type Coordinates,
  DEFAULT_NAMESPACE,
  type DurationMs,
  type HubIdentity,
  type Millis,
} from "../../base/types.ts";
import type { Share } from "../../catalog/routing/index.ts";
import { OWN_UP_TO } from "../../catalog/view/fullness.ts";
import { batchesOf, clustersIn, survey } from "./batches.ts";
import { CatalogCopy } from "./copy.ts";
import { carriedBy, type Distribution, type Flow, flow, offerKey } from "./flow.ts";
import { effortOf, MOST_EFFORT, MOST_PRESENT_EFFORT, Pace, totalEffort } from "./pace.ts";
import type { Policy } from "./policy.ts";
import { type Supposition, suppose } from "./supposed.ts";
import { type ClientGroup, type Counted, clientGroupsOf, presentTraffic, type Stream } from "./traffic.ts";
import { type Warning, warningsOf, worstFirst } from "./warnings.ts";

/** The federation as it is now. */
export interface Present {
  readonly catalog: CatalogView;
  readonly self: HubIdentity;
  readonly policy: Policy;
  readonly now: Millis;
}

/** The traffic to simulate. Without `streams`, it is the current one. */
export interface Scope {
  readonly streams?: readonly Stream[] | undefined;
  readonly counted?: readonly Counted[];
  readonly services?: readonly string[] | undefined;
  readonly within?: Namespaces | undefined;
}

export interface BeforeAndAfter<T> {
  readonly before: T;
  readonly after: T;
}

/** The traffic of one service at one cluster. `load` is a fraction of the capacity, and can exceed 1. */
export interface Load {
  readonly cluster_id: ClusterId;
  readonly namespace: string;
  readonly service: string;
  readonly in_flight: BeforeAndAfter<number>;
  readonly rps: BeforeAndAfter<number>;
  /** Null without a known capacity. */
  readonly load: BeforeAndAfter<number> | null;
}

export interface Latency {
  readonly mean: DurationMs | null;
  readonly p95: DurationMs | null;
}

export interface Consequences {
  readonly catalog_version: number;
  readonly moves: readonly {
    readonly from: string;
    readonly position: Coordinates;
    readonly service: string;
    readonly in_flight: number;
    /** Null for clients that no edge counts, because they only ask for routes. */
    readonly rps: number | null;
    /** True if no traffic is known, and one request is assumed. */
    readonly is_assumed: boolean;
    /** The change of the mean round trip. Null if no cluster serves the clients before or after. */
    readonly added_ms: DurationMs | null;
    /**
     * Each cluster's share of the stream, from 0 to 1. Only the largest shares are listed, so the sum can be below 1.
     */
    readonly before: Readonly<Record<ClusterId, number>>;
    readonly after: Readonly<Record<ClusterId, number>>;
    /** How the stream is divided among the clusters; null if no cluster serves it. */
    readonly by: { readonly before: Share["by"] | null; readonly after: Share["by"] | null };
  }[];
  /** Clusters that are fuller than before, the fullest first. `load`: 0…1 of capacity. */
  readonly filled: readonly {
    readonly cluster_id: ClusterId;
    readonly service: string;
    readonly load_before: number;
    readonly load_after: number;
    readonly overloaded: boolean;
  }[];
  /** Clusters whose traffic changes, the fullest first. */
  readonly loads: readonly Load[];
  readonly warnings: readonly Warning[];
  /** Requests in flight for which no cluster has room. */
  readonly unserved: { readonly before: number; readonly after: number };
  readonly latency_ms: { readonly before: Latency; readonly after: Latency };
  /** Set if there were too many places, so that clients up to this distance apart were routed from one of them. */
  readonly merged_within_km?: number | undefined;
}

/** Above this load a cluster spills clients to others. See `fullness.ts`. */
const OVERLOADED = OWN_UP_TO;
/** A stream is reported only if more than this fraction of it moves. A split often moves exactly 5 %, or less. */
const MOVED = { byLoad: 0.05, bySplit: 0.000_05 };
/** A smaller relative change of a cluster's traffic is noise of the rounds. */
const CHANGED = 0.005;
/**
 * Maximum clusters listed per stream, before and after. Without a limit, the response could reach tens of megabytes.
 */
const MOST_NAMED = 10;
/** Maximum number of traffic shifts in a result. Each adds a few hundred bytes to the response. */
const MOST_MOVES = 20_000;
/** Shares below 0.1 % of the largest share are omitted from the report. */
const NEGLIGIBLE = 0.001;
/** Latency histogram buckets per millisecond. */
const LATENCY_STEPS = 10;
/** The distances within which clients are merged, until the effort is within its limit. */
const MERGED_KM = [0, 25, 50, 100, 200, 400, 800, 1_600, 3_200];

/** Runs the simulation on copies of the catalog, and yields every few milliseconds. Fails with 422. */
export function* whatIf(
  { catalog, self, policy, now }: Present,
  supposition: Supposition,
  { streams, counted = [], services, within = null }: Scope,
): Generator<void, Reply<Consequences>> {
  const pace = new Pace();
  const { named, sizes, owned } = yield* survey(catalog, supposition, pace);
  const before = new CatalogCopy(catalog, self).hold(named);
  const after = new CatalogCopy(catalog, self).hold(named);
  const supposed = suppose(after, policy, supposition);
  if (!supposed.ok) return supposed;
  const changed = new Map(Array.from(after.clusters(), (cluster) => [cluster.record.clusterId, cluster]));
  const used = new Set([...(streams ? [] : sizes.keys()), ...(streams ?? counted).map(({ service }) => service)]);
  const asked = [...used].filter((service) => services?.includes(service) ?? true);
  const least = supposition.splits ? MOVED.bySplit : MOVED.byLoad;
  const moves: Consequences["moves"][number][] = [];
  const loads: Load[][] = [];
  const warnings: Warning[][] = [];
  const served = { before: new Served(), after: new Served() };
  const spent = { effort: 0, share: 0, mergedKm: 0 };
  const unmerged = { effort: 0, groups: 0 };
  const mostEffort = streams ? MOST_EFFORT : MOST_PRESENT_EFFORT;
  for (const batch of batchesOf(asked, sizes)) {
    for (const { router } of [before, after]) {
      router.clear();
      yield;
    }
    const clusters = clustersIn(batch, catalog);
    before.hold(clusters);
    after.hold(clusters);
    for (const [id, cluster] of changed)
      if (after.cluster(id) || cluster.record.services.some(({ name }) => batch.services.has(name)))
        after.putCluster(cluster);
    const traffic = (streams ?? presentTraffic(clusters, counted, supposition.undrain)).filter(
      ({ service, namespace }) => batch.services.has(service) && covers(within, namespace ?? DEFAULT_NAMESPACE),
    );
    spent.share += batch.share;
    const exact = clientGroupsOf(traffic, after);
    unmerged.groups += exact.length;
    unmerged.effort += totalEffort(exact);
    // The remaining batches are only counted, because a refusal describes the whole question.
    if (spent.effort > mostEffort) continue;
    const { groups, km } = groupsWithin(
      streams ? Infinity : spent.share * mostEffort - spent.effort,
      exact,
      traffic,
      after,
    );
    spent.mergedKm = Math.max(spent.mergedKm, km);
    spent.effort += totalEffort(groups);
    if (spent.effort > mostEffort) continue;
    const past = yield* flow(before, policy, groups, null, pace, now);
    const future = yield* flow(after, supposed.value, groups, past, pace, now);
    for (const [i, group] of groups.entries()) {
      const more = movesOf(group, past.distributions[i], future.distributions[i], least);
      if (moves.length + more.length > MOST_MOVES) return tooManyMoves();
      moves.push(...more);
      served.before.add(group, past.distributions[i] as Distribution);
      served.after.add(group, future.distributions[i] as Distribution);
      yield* pace.did(effortOf(group));
    }
    const sides = {
      before: { view: before, policy, flow: past, owned },
      after: { view: after, policy: supposed.value, flow: future, owned },
    };
    loads.push(loadsOf(groups, past, future));
    warnings.push(warningsOf(groups, sides));
  }
  if (spent.effort > mostEffort) return tooLarge(unmerged.groups, unmerged.effort);
  const sorted = fullestFirst(loads.flat());
  return answered({
    catalog_version: catalog.version,
    moves,
    filled: filledOf(sorted),
    loads: sorted,
    warnings: worstFirst(warnings.flat(), sorted),
    unserved: { before: rounded(served.before.unserved), after: rounded(served.after.unserved) },
    latency_ms: { before: latencyOf(served.before), after: latencyOf(served.after) },
    ...(spent.mergedKm > 0 && { merged_within_km: spent.mergedKm }),
  });
}

/** Groups the streams as finely as the effort allows. `exact` are their groups without merging. */
function groupsWithin(
  effort: number,
  exact: ClientGroup[],
  streams: readonly Stream[],
  view: CatalogView,
): { groups: ClientGroup[]; km: number } {
  for (let i = 0; ; i++) {
    const km = MERGED_KM[i] as number;
    const groups = km === 0 ? exact : clientGroupsOf(streams, view, km);
    if (totalEffort(groups) <= effort || i === MERGED_KM.length - 1) return { groups, km };
  }
}

function movesOf(
  { streams, service }: ClientGroup,
  past: Distribution | undefined,
  future: Distribution | undefined,
  least: number,
): Consequences["moves"] {
  const was = partsOf(past);
  const will = partsOf(future);
  if (partMoved(was, will) <= least) return [];
  // List the same clusters before and after. Otherwise a cluster omitted from one list would appear to be new.
  const named = new Set([...largest(was), ...largest(will)]);
  const [before, after] = [was, will].map((parts) => reported(parts, named)) as [Parts, Parts];
  const by = { before: past?.shares[0]?.by ?? null, after: future?.shares[0]?.by ?? null };
  const added_ms = was.size > 0 && will.size > 0 ? rounded(meanMs(future) - meanMs(past)) : null;
  return streams.map(({ from, position: { latitude, longitude }, inFlight, rps, isAssumed = false }) => {
    const amount = { in_flight: rounded(inFlight), rps: rps ? rounded(rps) : null, is_assumed: isAssumed };
    return { from, position: { latitude, longitude }, service, ...amount, added_ms, before, after, by };
  });
}

function meanMs(distribution: Distribution | undefined): DurationMs {
  return (distribution?.shares ?? []).reduce((sum, { ms, part }) => sum + ms * part, 0);
}

type Parts = Readonly<Record<ClusterId, number>>;

function partsOf(distribution: Distribution | undefined): ReadonlyMap<ClusterId, number> {
  return new Map(distribution?.shares.map(({ to, part }) => [to, part]));
}

/** Fraction of the traffic that moves. The sum of differences counts each move twice, as a loss and as a gain. */
function partMoved(was: ReadonlyMap<ClusterId, number>, will: ReadonlyMap<ClusterId, number>): number {
  let differences = 0;
  for (const id of new Set([...was.keys(), ...will.keys()]))
    differences += Math.abs((was.get(id) ?? 0) - (will.get(id) ?? 0));
  return differences / 2;
}

function largest(parts: ReadonlyMap<ClusterId, number>): ClusterId[] {
  const sorted = [...parts].sort(([, a], [, b]) => b - a);
  const [, most] = sorted[0] ?? ["", 0];
  return sorted.slice(0, MOST_NAMED).flatMap(([id, part]) => (part > most * NEGLIGIBLE ? [id] : []));
}

function reported(parts: ReadonlyMap<ClusterId, number>, named: ReadonlySet<ClusterId>): Parts {
  const all = [...named].map((id) => [id, Number((parts.get(id) ?? 0).toPrecision(3))] as const);
  return Object.fromEntries(all.filter(([, part]) => part > 0));
}

function tooLarge(groups: number, effort: number): Refusal {
  const limit = Math.floor((groups * MOST_EFFORT) / effort);
  const detail = `${groups} combinations of place and service are too many to simulate with this many clusters. List at most ${limit} in "demand"`;
  return refused(422, "question_too_large", detail, { limit });
}

function tooManyMoves(): Refusal {
  const detail = `the result would list more than ${MOST_MOVES} moves. Restrict the simulated traffic with "demand"`;
  return refused(422, "question_too_large", detail, { limit: MOST_MOVES });
}

function loadsOf(groups: readonly ClientGroup[], past: Flow, future: Flow): Load[] {
  const ratesOf = ({ distributions }: Flow): ReadonlyMap<string, number> =>
    carriedBy(
      groups,
      distributions.map(({ shares }) => shares),
      ({ rps }) => rps,
    );
  const ratesBefore = ratesOf(past);
  const ratesAfter = ratesOf(future);
  const loads: Load[] = [];
  for (const { record } of future.clusters.values()) {
    for (const { name: service, capacity } of record.services) {
      const key = offerKey(record.clusterId, service);
      const before = past.carried.get(key) ?? 0;
      const after = future.carried.get(key) ?? 0;
      const rps = { before: rounded(ratesBefore.get(key) ?? 0), after: rounded(ratesAfter.get(key) ?? 0) };
      // Requests that take less than a millisecond have a rate, but none is in flight.
      if (!differs({ before, after }) && !differs(rps)) continue;
      loads.push({
        cluster_id: record.clusterId,
        namespace: record.namespace,
        service,
        in_flight: { before: rounded(before), after: rounded(after) },
        rps,
        load: capacity ? { before: rounded(before / capacity), after: rounded(after / capacity) } : null,
      });
    }
  }
  return loads;
}

function fullestFirst(loads: Load[]): Load[] {
  const fullness = ({ load }: Load): number => load?.after ?? 0;
  return loads.sort(
    (a, b) =>
      fullness(b) - fullness(a) || b.in_flight.after - a.in_flight.after || (a.cluster_id < b.cluster_id ? -1 : 1),
  );
}

function differs({ before, after }: BeforeAndAfter<number>): boolean {
  return Math.abs(after - before) > CHANGED * Math.max(before, after);
}

function filledOf(loads: readonly Load[]): Consequences["filled"] {
  return loads.flatMap(({ cluster_id, service, load }) => {
    if (!load) return [];
    const load_before = Math.min(NEARLY_FULL, load.before);
    const load_after = Math.min(NEARLY_FULL, load.after);
    const overloaded = load_after > OVERLOADED;
    return load_after > load_before ? [{ cluster_id, service, load_before, load_after, overloaded }] : [];
  });
}

/** Adds up the requests of all batches. */
class Served {
  readonly inFlightBy = new Map<DurationMs, number>();
  unserved = 0;

  add({ inFlight }: ClientGroup, { shares, unserved }: Distribution): void {
    this.unserved += unserved;
    for (const { ms, part } of shares) {
      const about = Math.round(ms * LATENCY_STEPS) / LATENCY_STEPS;
      this.inFlightBy.set(about, (this.inFlightBy.get(about) ?? 0) + part * inFlight);
    }
  }
}

function latencyOf({ inFlightBy }: Served): Latency {
  const all = [...inFlightBy].sort(([a], [b]) => a - b);
  const whole = all.reduce((sum, [, inFlight]) => sum + inFlight, 0);
  if (whole === 0) return { mean: null, p95: null };
  const mean = all.reduce((sum, [ms, inFlight]) => sum + ms * inFlight, 0) / whole;
  let left = 0.95 * whole;
  let at = 0;
  while (at < all.length - 1 && left > (all[at]?.[1] ?? 0)) left -= all[at++]?.[1] ?? 0;
  return { mean: rounded(mean), p95: all[at]?.[0] ?? 0 };
}

function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000;
}
