/** The ring of a hub's latest audit records, and the records that it has lost. */
import type { DurationMs, Millis } from "../../base/types.ts";
import { type AuditRecord, MAX_AUDITED } from "../../base/wire/audit-records.ts";

/** The first 8 equal actions of a caller per window get a record each. After them, a repeat raises its record's count. */
export const RECORDS_PER_WINDOW = 8;
/** A caller's action names this many targets per window. One further record counts the rest, so that a flood is cheap. */
export const NAMED_PER_WINDOW = 16;
/** The target of that further record. */
export const OTHER_TARGETS = "(other targets)";
export const WINDOW_MS: DurationMs = 60_000;

export function namesNoTarget({ target }: Pick<AuditRecord, "target">): boolean {
  return target.endsWith(OTHER_TARGETS);
}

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
