/**
 * A ramp-up lasts as long as the absence before it, because caches and connections stay warm during a short one. An
 * absence can span several states and owners. So `rampUntil` holds its start while the cluster is out of use.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";

/** The rest of an interrupted ramp-up counts as absence, because a relapse must not shorten it. */
export function absenceStart({ rampUntil }: ClusterRecord, now: Millis): Millis {
  return Math.max(0, now - Math.max(0, (rampUntil ?? 0) - now));
}

/** A stored record may lack the start. It gets a longer ramp-up, never a shorter one. */
export function rampEnd(absent: ClusterRecord, returnsAt: Millis, limitMs: DurationMs): Millis {
  const { rampUntil: start, stateSince } = absent;
  const isKnown = start !== null && start <= Math.min(stateSince, returnsAt);
  return returnsAt + (isKnown ? Math.min(limitMs, returnsAt - start) : limitMs);
}
