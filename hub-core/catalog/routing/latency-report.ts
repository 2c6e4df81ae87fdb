/** Validates externally reported round-trip times and converts them to records, which the caller publishes. */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { fibreRttMs } from "../../base/network/great-circle.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { ID_BYTES, type LatencyRecord, recordKeys } from "../../base/wire/catalog.ts";
import { positionOf } from "../view/position-of.ts";
import type { LatencyObservation } from "./question.ts";

/** Maximum observations per report. */
export const MAX_OBSERVED = 1_000;
export const MAX_RTT_MS = 60_000;

export interface LatencyReport {
  readonly publications: readonly LatencyPublication[];
  /** Well-formed observations that were ignored because they are faster than light in fibre. */
  readonly ignored: readonly { readonly path: string; readonly message: string }[];
}

export interface LatencyPublication {
  readonly key: string;
  readonly record: LatencyRecord;
}

/**
 * If any observation is invalid, rejects the whole report with 400 `invalid_observation` and lists the errors by index.
 */
export function latencyRecords(
  observations: readonly LatencyObservation[],
  view: CatalogView,
  now: Millis,
): Reply<LatencyReport> {
  if (observations.length === 0 || observations.length > MAX_OBSERVED) {
    return refused(400, "invalid_observation", `a report must contain 1 to ${MAX_OBSERVED} observations`, {
      max: MAX_OBSERVED,
    });
  }
  const errors = observations.flatMap((one, i) =>
    faults(one, view).map((fault) => ({ path: `[${i}].${fault.field}`, message: fault.message })),
  );
  if (errors.length > 0) return refused(400, "invalid_observation", "nothing was recorded", { errors });
  const publications: LatencyPublication[] = [];
  const ignored: { path: string; message: string }[] = [];
  for (const [i, one] of observations.entries()) {
    const record: LatencyRecord = {
      kind: "latency",
      from: sourceName(one, view),
      coordinates: one.coordinates ?? positionOf(one.from, view),
      to: one.to,
      rttMs: Math.round(one.rttMs * 10) / 10,
      observedAt: now,
      callers: 0,
    };
    const least = leastMs(record, view);
    if (record.rttMs >= least) publications.push({ key: recordKeys.latency(record.from, one.to), record });
    else {
      const needed = Math.ceil(least * 10) / 10;
      ignored.push({
        path: `[${i}].rtt_ms`,
        message: `light in fibre needs ${needed} ms for a round trip between these locations`,
      });
    }
  }
  return answered({ publications, ignored });
}

/**
 * The routes of any namespace may show a report's source, so it must not be a cluster's id. The hash keeps the clusters
 * of one region apart.
 */
function sourceName({ from, coordinates }: LatencyObservation, view: CatalogView): string {
  const source = coordinates ? undefined : view.cluster(from)?.record;
  return source ? `cluster #${hash32(from).toString(16)} in ${source.region}`.slice(0, ID_BYTES) : from;
}

function faults(one: LatencyObservation, view: CatalogView): { field: string; message: string }[] {
  const found: { field: string; message: string }[] = [];
  if (one.from.length === 0 || new TextEncoder().encode(one.from).length > ID_BYTES) {
    found.push({ field: "from", message: `1 to ${ID_BYTES} bytes` });
  } else if (one.coordinates === null && !positionOf(one.from, view) && !isRegion(one.from, view)) {
    found.push({ field: "from", message: `no position, region, hub or cluster is known as ${one.from}` });
  }
  if (!positionOf(one.to, view)) found.push({ field: "to", message: `no hub or cluster is named ${one.to}` });
  if (one.to === one.from) found.push({ field: "to", message: "must differ from `from`" });
  if (!(one.rttMs > 0 && one.rttMs <= MAX_RTT_MS)) {
    found.push({ field: "rtt_ms", message: `must be more than 0 and at most ${MAX_RTT_MS}` });
  }
  return found;
}

/** Returns the physical minimum round-trip time, or 0 if either position is unknown. */
function leastMs({ coordinates, to }: LatencyRecord, view: CatalogView): DurationMs {
  const target = positionOf(to, view);
  return coordinates && target ? fibreRttMs(coordinates, target) : 0;
}

function isRegion(id: string, view: CatalogView): boolean {
  for (const region of view.regions()) if (region === id) return true;
  return false;
}
