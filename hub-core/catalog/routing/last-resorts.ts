/**
 * The clusters that a visit may still try when the router has no other (ROUTE-96). Their checks may be wrong, or they may
 * have recovered since the last one. Only their state is judged differently, so filters and the ranking hold as usual.
 */
import type { ClusterId, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { ELIGIBLE, isFull, isInAbsoluteWindow, isWindowOpen } from "./admission.ts";
import type { Candidate, CandidateTable } from "./candidate-table.ts";
import { routingOf } from "./score.ts";
import { causeOf, type Side } from "./splits.ts";

/**
 * - `checked`: only a hub's check or probe speaks against the cluster. An operator may fail a heartbeat on purpose.
 * - `open`: no operator has closed the cluster.
 */
export type LastResorts = "checked" | "open";

interface Asker {
  readonly lastResorts?: LastResorts | undefined;
  readonly active?: ClusterId | null;
  readonly side?: Side | null;
}

/** Returns the verdicts of `admit`, with the last resorts as eligible. */
export function withLastResorts(admitted: Uint8Array, table: CandidateTable, asker: Asker, now: Millis): Uint8Array {
  const { lastResorts, active, side } = asker;
  const mayTry = (candidate: Candidate): boolean => {
    const { cluster, offered } = candidate;
    const { record } = cluster;
    const isOpen = lastResorts === "open";
    // The active cluster gets requests even while it fails, because only the hubs may choose another.
    if (active !== undefined) return isOpen && record.clusterId === active && !isInAbsoluteWindow(record, now);
    // The window counts instead of the state, because no hub may be there to report its start or its end.
    if (record.draining || record.state === "draining" || isWindowOpen(record, now)) return false;
    if (!isOpen) return isLastResort(candidate) && !(side && causeOf(side.arms, offered) === "stopped");
    return offered.capacity !== 0 && !(hasOptedOut(candidate) && (record.state === "critical" || !offered.healthy));
  };
  return admitted.map((rule, row) => (mayTry(table.candidates[row] as Candidate) ? ELIGIBLE : rule));
}

/** True if the cluster's own record makes it a `checked` last resort. */
export function isLastResort(candidate: Candidate): boolean {
  const { record } = candidate.cluster;
  if (!failsOnlyChecks(record) || record.draining) return false;
  return candidate.offered.healthy && !isFull(candidate) && !hasOptedOut(candidate);
}

/** True if the next check of the cluster's hub could bring it back. */
export function failsOnlyChecks({ state, cause }: ClusterRecord): boolean {
  return state === "critical" && (cause === "check" || cause === "probe");
}

/** `routing.last_resort` in the metadata is `false`, or a map with `false` for this service. */
function hasOptedOut({ cluster, offered }: Candidate): boolean {
  const value = routingOf(cluster, "last_resort");
  return [value, Object(value)[offered.name]].some((each) => each === false || each === "false");
}
