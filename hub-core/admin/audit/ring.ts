/** The ring of a hub's latest audit records, and the records that it has lost. */
import type { DurationMs, Millis } from "../../base/types.ts";
import { type AuditRecord, MAX_AUDITED } from "../../base/wire/audit-records.ts";

/**
 * The first 8 identical actions of a caller per window get a record each. Later ones only increment the last record's
 * count.
 */
export const RECORDS_PER_WINDOW = 8;
export const WINDOW_MS: DurationMs = 60_000;

/** Returns the time before which changes may have been overwritten, or null if the ring has never been full. */
export function overwrittenBefore(ring: readonly AuditRecord[]): Millis | null {
  const byAge = ring.toSorted((a, b) => a.number - b.number);
  const newest = byAge.at(-1);
  if (!newest || newest.number <= MAX_AUDITED) return null;
  // A slot keeps a record of an earlier round if the request that should have replaced it was rejected.
  const oldest = byAge.find(({ number }) => number > newest.number - MAX_AUDITED) ?? newest;
  // An overwritten record may have counted further changes until the end of its window.
  return Math.min(oldest.at + WINDOW_MS, newest.until);
}
