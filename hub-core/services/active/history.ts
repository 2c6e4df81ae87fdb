/**
 * Remembers which clusters of a service have been its primary. A former primary no longer follows the active cluster,
 * so it is no standby until an operator readmits it (ACTIVE-13 to ACTIVE-15).
 */
import { z } from "zod";
import { idSchema } from "../../base/input/schemas.ts";
import type { ClusterId } from "../../base/types.ts";

/** The limit of each list. A cluster that drops out of a list counts as a former primary. */
export const MAX_REMEMBERED = 32;

export const historySchema = z.object({
  /** The epoch up to which the lists were maintained. */
  epoch: z.int().min(0),
  /** The clusters that became active, or whose promotion began, since their last readmission. The oldest is first. */
  primaries: z.array(idSchema).max(MAX_REMEMBERED),
  /** The clusters that were readmitted, and have not been the primary since. */
  readmitted: z.array(idSchema).max(MAX_REMEMBERED),
  /** The clusters that were known to be other servers than the primary when that was replaced. */
  standbys: z.array(idSchema).max(MAX_REMEMBERED).optional(),
  /** False if `primaries` may lack a cluster. Only the readmitted clusters are standbys then. */
  is_complete: z.boolean(),
});
export type PrimaryHistory = Readonly<z.output<typeof historySchema>>;

/** The fields that a decision and its copy in a backup have in common. */
export interface Designation {
  readonly cluster_id: ClusterId | null;
  readonly epoch: number;
  readonly previous?: ClusterId | null | undefined;
  readonly change: { readonly to: ClusterId; readonly attempt?: number | undefined } | null;
  /** Read it with `historyOf`, because it may be behind the other fields. */
  readonly history?: PrimaryHistory | undefined;
}

/** The first active cluster has the epoch 1, so no cluster can be a former primary before the epoch 2. */
const NO_HISTORY: PrimaryHistory = { epoch: 1, primaries: [], readmitted: [], is_complete: true };

/**
 * Returns the history up to the present epoch. If a decision has changed without its history, any cluster may have been
 * the primary. `previous` does not close that gap, because its cluster may have another id by now.
 */
export function historyOf({ cluster_id, epoch, previous, change, history }: Designation): PrimaryHistory {
  const known = history ?? NO_HISTORY;
  if (epoch === 0 || (cluster_id === null && change === null)) return { ...known, epoch };
  // There is no primary after an operator has replaced a promotion, until the next one begins.
  const primary = cluster_id ?? (change?.attempt ? change.to : null);
  // A history that lacks the primary of its own epoch has missed a rename.
  if (history?.epoch === epoch && (primary === null || history.primaries.includes(primary))) return history;
  const isFirst = history === undefined && epoch === 1 && primary !== null;
  const base = isFirst ? known : { ...known, readmitted: [], is_complete: false };
  return withPrimaries(base, [previous, primary], epoch);
}

/** Records that the clusters have been the primary, in this order. Missing ids are skipped. */
export function withPrimaries(
  history: PrimaryHistory,
  ids: readonly (ClusterId | null | undefined)[],
  epoch: number,
): PrimaryHistory {
  const added = new Set(ids.flatMap((id) => id ?? []));
  const primaries = [...history.primaries.filter((id) => !added.has(id)), ...added];
  return bounded({ ...history, epoch, primaries });
}

export function withReadmitted(history: PrimaryHistory, cluster: ClusterId): PrimaryHistory {
  const primaries = history.primaries.filter((id) => id !== cluster);
  return bounded({ ...history, primaries, readmitted: [...history.readmitted, cluster] });
}

export function withStandbys(history: PrimaryHistory, ids: readonly ClusterId[]): PrimaryHistory {
  return bounded({ ...history, standbys: [...(history.standbys ?? []).filter((id) => !ids.includes(id)), ...ids] });
}

/** Keeps the primaries of both histories. Only the readmissions of the later one count. */
export function merged(earlier: PrimaryHistory, later: PrimaryHistory): PrimaryHistory {
  const known = new Set([...later.primaries, ...later.readmitted]);
  const primaries = [...earlier.primaries.filter((id) => !known.has(id)), ...later.primaries];
  return bounded({ ...later, primaries, is_complete: earlier.is_complete && later.is_complete });
}

/** Applies the limits. A cluster that is in both lists counts as a primary. */
export function bounded(history: PrimaryHistory): PrimaryHistory {
  const primaries = new Set(history.primaries);
  const standbys = [...new Set(history.standbys).difference(primaries)].slice(-MAX_REMEMBERED);
  return {
    epoch: history.epoch,
    primaries: [...primaries].slice(-MAX_REMEMBERED),
    readmitted: [...new Set(history.readmitted).difference(primaries)].slice(-MAX_REMEMBERED),
    ...(standbys.length > 0 && { standbys }),
    is_complete: history.is_complete && primaries.size <= MAX_REMEMBERED,
  };
}

export function isSameHistory(a: PrimaryHistory, b: PrimaryHistory): boolean {
  return JSON.stringify(bounded(a)) === JSON.stringify(bounded(b));
}

/**
 * Returns the former primaries among `clusters`, followed by those that are not registered now but may return. While a
 * former primary waits, an unknown cluster may be its server with a new id and address. Only the `declared` clusters are
 * exempt, because an apply compares their addresses.
 */
export function formerPrimariesOf(
  designation: Designation,
  clusters: readonly ClusterId[],
  declared: readonly ClusterId[] = clusters,
): ClusterId[] {
  const { primaries, readmitted, standbys = [], is_complete } = historyOf(designation);
  const current = designation.cluster_id ?? designation.change?.to;
  const isAnyWaiting = primaries.some((id) => id !== current);
  const known = new Set([...declared, ...standbys]);
  const isDoubtful = (id: ClusterId): boolean => !is_complete || (isAnyWaiting && !known.has(id));
  const present = clusters.filter((id) => primaries.includes(id) || (isDoubtful(id) && !readmitted.includes(id)));
  return [...new Set([...present, ...primaries.toReversed()])].filter((id) => id !== current);
}
