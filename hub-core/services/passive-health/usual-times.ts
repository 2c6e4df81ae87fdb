/** Sums up how long the requests of each service usually take, so that edges take no slow page for a fault (PASSIVE-12). */

import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { UsualTimes } from "../traffic/findings.ts";
import { firstNameOf, isFile } from "../traffic/kinds.ts";
import { LATE_MS } from "../traffic/samples.ts";
import { type Judged, MAX_REPEATS, WINDOW_MS } from "./history.ts";
import { byNamespace, serviceOf, type WatchedEndpoint } from "./watched.ts";

/** A proxy that knows nothing about a service expects its responses within twice this time. */
const QUICK_MS: DurationMs = 250;
const MAX_SERVICES = 32;
const MAX_SLOW_KINDS = 8;
const MAX_LAST_RESORTS = 8;
/** One client must not end the retries of the others. */
const LEAST_CLIENTS = 2;

/** Quick services are left out, and so are endpoints without recent samples. */
export function usualTimesOf(endpoints: readonly WatchedEndpoint[], now: Millis): UsualTimes[] {
  const current = endpoints.filter(({ sampledAt = 0 }) => Math.abs(now - sampledAt) < WINDOW_MS);
  const services = Map.groupBy(current, ({ name }) => serviceOf(name)).values();
  const slow = [...services].flatMap((all): UsualTimes[] => {
    const byKind = Map.groupBy(
      all.flatMap(({ history }) => history.times),
      ([kind]) => kind,
    );
    const medians = Array.from(byKind, ([kind, lists]) => ({
      kind,
      ms: medianOf(lists.flatMap(([, times]) => times)),
    }));
    // While all endpoints are slow, hedges and early reports would only add to the load. One that is quick ends that.
    const latest = all.reduce((a, b) => ((b.sampledAt ?? 0) > (a.sampledAt ?? 0) ? b : a));
    const presentMs = latest.excusedMs ?? 0;
    const typicalMs = Math.max(medianOf(medians.map(({ ms }) => ms)), presentMs);
    const slowKinds = medians.filter(({ ms }) => ms > 2 * Math.max(QUICK_MS, typicalMs)).map(({ kind }) => kind);
    const lastResorts = lastResortsOf(all, now);
    const futile = futileOf(all, now);
    if (typicalMs <= QUICK_MS && slowKinds.length === 0 && futile === undefined && lastResorts.length === 0) return [];
    const { namespace, service } = (all[0] as WatchedEndpoint).name;
    const ms = typicalMs > QUICK_MS ? Math.round(typicalMs) : 0;
    return [
      {
        namespace,
        service,
        ms,
        slowKinds: slowKinds.slice(-MAX_SLOW_KINDS),
        ...(presentMs >= LATE_MS && { areAllSlow: true }),
        ...(futile !== undefined && { futile }),
        ...(lastResorts.length > 0 && { lastResorts }),
      },
    ];
  });
  return byNamespace(slow).slice(0, MAX_SERVICES);
}

function lastResortsOf(endpoints: readonly WatchedEndpoint[], now: Millis): ClusterId[] {
  const serving = endpoints.filter(
    ({ located, history }) => located.inUseSince === null && history.recent(now).at(-1)?.isBad === false,
  );
  return [...new Set(serving.map(({ name }) => name.cluster))].slice(-MAX_LAST_RESORTS);
}

/** Finds out whether requests mostly fail again when they are repeated at another endpoint (PASSIVE-17). */
function futileOf(endpoints: readonly WatchedEndpoint[], now: Millis): UsualTimes["futile"] {
  const repeats = endpoints
    .flatMap(({ history }) => history.repeats.filter(({ at }) => Math.abs(now - at) < WINDOW_MS))
    .sort((a, b) => a.at - b.at);
  const futile = futileAmong(repeats);
  if (futile === undefined) return undefined;
  // A service that has recovered makes no retries, so their old failures would deny those of its next fault.
  const requests = endpoints
    .flatMap(({ history }) => history.recent(now))
    .filter(({ kind }) => (futile === "all" ? !isFile(kind) : firstNameOf(kind) === futile))
    .sort((a, b) => a.at - b.at);
  const recovery = requests.findLast(
    (_, at) => at + 1 >= MAX_REPEATS && requests.slice(at + 1 - MAX_REPEATS, at + 1).every(({ isBad }) => !isBad),
  );
  return recovery ? futileAmong(repeats.filter(({ at }) => at > recovery.at)) : futile;
}

/** Only the latest retry of each client counts. */
function futileAmong(repeats: readonly Judged[]): UsualTimes["futile"] {
  const newestFirst = Map.groupBy(repeats.toReversed(), ({ client }) => client).values();
  const latest = Array.from(newestFirst.take(MAX_REPEATS), ([first]) => first as Judged);
  const failed = latest.filter(({ result }) => result === "failed");
  if (failed.length < LEAST_CLIENTS || 2 * failed.length <= latest.length) return undefined;
  const [route, other] = new Set(failed.map(({ kind }) => firstNameOf(kind)));
  return other === undefined ? route : "all";
}

/** The lower one of two middle values, and 0 for none. */
export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;
}
