/**
 * When a cluster moves, its former owner withdraws its record and the new owner publishes one. The two travel separately, so a third
 * hub may have neither record for a moment (REG-98).
 */
import type { ClusterId, DurationMs, Millis } from "../../../base/types.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import type { UpkeepOptions } from "./upkeep.ts";

/** Time allowed for the new owner's record to arrive, including 10 s of clock skew. */
export const ARRIVES_WITHIN_MS: DurationMs = 15_000;

/**
 * True if the cluster is probably moving between hubs: its former owner has just withdrawn its record, and it was not
 * deleted. Call it for a cluster that is missing from the catalog.
 */
export function isChangingOwner(id: ClusterId, { config, catalog, store }: UpkeepOptions, now: Millis): boolean {
  if (catalog.claims.winner(id)?.body.kind === "tombstone") return false;
  return [...catalog.hubs()].some(({ hubId }) => {
    const rumor = store.newest(hubId, recordKeys.cluster(id));
    if (rumor?.body.kind !== "withdrawn" || rumor.expiresAt === null) return false;
    const withdrawnAt = rumor.expiresAt - config.registry.tombstoneTtlMs;
    return now - withdrawnAt < ARRIVES_WITHIN_MS;
  });
}
