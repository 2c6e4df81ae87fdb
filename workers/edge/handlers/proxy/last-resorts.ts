/** Offers a visit the clusters that fail only their checks, and asks their hubs to check them again (ROUTE-97, ROUTE-98). */

import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import type { ClusterView } from "../../../../hub-core/base/machine/catalog-view.ts";
import { type Backoff, delayOf } from "../../../../hub-core/base/time/backoff.ts";
import type { ClusterId, DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import { failsOnlyChecks } from "../../../../hub-core/catalog/routing/index.ts";
import { clustersServing } from "../../../../hub-core/catalog/view/service-health.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import type { AttemptEnd } from "../../../../lib/proxy/failover.ts";
import type { Trail } from "../../../../lib/proxy/trail.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import type { Destinations } from "./destinations.ts";

/** The parts of a visit's source that this file reads. */
interface Visited {
  readonly trail: Trail;
  /** Undefined until the router has named a cluster. */
  readonly destinations: Destinations | undefined;
}

/** A health page can stay broken for days while the pages work, so an isolate repeats its request ever more seldom. */
const AFTER_ANSWER: Backoff = { firstMs: 60_000, longestMs: 600_000 };
/** Most restarts are short. The pause after a refused visit is this part of the time for which the cluster has failed. */
const PART_OF_FAILURE = 0.1;
const LONGEST_PAUSE_MS: DurationMs = 60_000;
/** One cluster that returns ends the refusals. */
const MAX_CHECKS_PER_VISIT = 3;
const MAX_CLUSTERS = 1_024;

/** The checks that an isolate has requested during one failure of a cluster. */
interface Requested {
  readonly failedAt: Millis;
  readonly at: Millis;
  readonly count: number;
}

/** The key is the isolate's replica. */
const requested = new WeakMap<object, BoundedMap<ClusterId, Requested>>();

export function mayResort({ feature }: EdgeBindings, { namespace, service }: Trail): boolean {
  const rules = feature?.rules;
  return rules?.declared(namespace, service)?.last_resorts !== false && !rules?.isSingleActive(namespace, service);
}

/** The list begins with the eligible clusters that the visit has passed over, because they refused an earlier request. */
export function lastResortsOf(
  env: EdgeBindings,
  { trail, destinations }: Visited,
  tried: readonly ClusterId[],
  active?: ClusterId,
): Target[] {
  if (!destinations || active || !mayResort(env, trail)) return [];
  const passed = destinations.othersAtOnce(tried);
  const failing = destinations.lastResorts([...tried, ...passed.map(({ cluster_id }) => cluster_id)]);
  return destinations.withSiblings([...passed, ...failing]);
}

/** A decision that finds no other cluster waits for a sync. That is worth its time only after the last resorts. */
export function areLastResortsNext(
  env: EdgeBindings,
  visited: Visited,
  than: readonly ClusterId[],
  active?: ClusterId,
): boolean {
  const { attempts } = visited.trail;
  const tried = attempts.map(({ target }) => target.cluster_id);
  return visited.destinations?.othersAtOnce(than).length === 0 && lastResortsOf(env, visited, tried, active).length > 0;
}

/** Returns false if the cluster is no last resort. Only an answer is news to the hub of one. */
export function judgeLastResort(env: EdgeBindings, id: ClusterId, { ending }: AttemptEnd): boolean {
  // `forRouting` spares every attempt the decoding of a record.
  const mirror = env.sync.held?.mirror;
  const cluster = (mirror?.forRouting ?? mirror)?.cluster(id);
  if (!cluster || !failsOnlyChecks(cluster.record)) return false;
  if (ending === "answered") requestCheck(env, cluster, ({ count }) => delayOf(AFTER_ANSWER, count - 1));
  return true;
}

/** Call for a refused visit. The next regular check of a cluster that has restarted may be half a minute away. */
export function requestChecks(env: EdgeBindings, { namespace, service }: Trail): void {
  const mirror = env.sync.held?.mirror;
  const pauseMs = ({ at, failedAt }: Requested): DurationMs =>
    Math.min(LONGEST_PAUSE_MS, PART_OF_FAILURE * (at - failedAt));
  const failing = mirror ? clustersServing(mirror, namespace, service) : [];
  const latest = failing
    .filter(({ record }) => failsOnlyChecks(record))
    .sort((a, b) => b.record.stateSince - a.record.stateSince);
  for (const cluster of latest.slice(0, MAX_CHECKS_PER_VISIT)) requestCheck(env, cluster, pauseMs);
}

function requestCheck(
  { sync, reporter }: EdgeBindings,
  { record: { clusterId, stateSince: failedAt }, owner }: ClusterView,
  pauseMs: (last: Requested) => DurationMs,
): void {
  const all = requested.get(sync) ?? new BoundedMap(MAX_CLUSTERS);
  requested.set(sync, all);
  const known = all.get(clusterId);
  const at = Date.now();
  const last = known?.failedAt === failedAt ? known : undefined;
  // The distance also ends the pause if the clock was set back.
  if (last && Math.abs(at - last.at) < pauseMs(last)) return;
  all.set(clusterId, { failedAt, at, count: (last?.count ?? 0) + 1 });
  reporter.unreachable(clusterId, owner);
}
