/** Sums up how long the requests of each service usually take, so that edges take no slow page for a fault (PASSIVE-12). */

import type { DurationMs, Millis } from "../../base/types.ts";
import type { UsualTimes } from "../traffic/findings.ts";
import { LATE_MS } from "../traffic/samples.ts";
import { WINDOW_MS } from "./history.ts";
import { byNamespace, serviceOf, type Watched } from "./watched.ts";

/** A proxy that knows nothing about a service expects its responses within twice this time. */
const QUICK_MS: DurationMs = 250;
const MAX_SERVICES = 32;
const MAX_SLOW_KINDS = 8;

/** Quick services are left out, and so are endpoints without recent samples. */
export function usualTimesOf(endpoints: readonly Watched[], now: Millis): UsualTimes[] {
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
    if (typicalMs <= QUICK_MS && slowKinds.length === 0) return [];
    const { namespace, service } = (all[0] as Watched).name;
    const ms = typicalMs > QUICK_MS ? Math.round(typicalMs) : 0;
    return [
      {
        namespace,
        service,
        ms,
        slowKinds: slowKinds.slice(-MAX_SLOW_KINDS),
        ...(presentMs >= LATE_MS && { areAllSlow: true }),
      },
    ];
  });
  return byNamespace(slow).slice(0, MAX_SERVICES);
}

/** The lower one of two middle values, and 0 for none. */
export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;
}
