/** Decides what a request does to the windows that a cluster already has (REG-161). */
import { isoTime } from "../../../base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import type { Window } from "../../../base/wire/decisions.ts";
import { isOpen } from "../model/windows.ts";
import { overlaps } from "../owned/maintenance-safety.ts";
import type { ClusterWrite } from "./registry-requests.ts";

export type Maintain = Extract<ClusterWrite, { kind: "cluster-maintenance" }>;

export interface WindowChange {
  /** All windows after the change. A new one comes first. */
  readonly windows: readonly Window[];
  readonly warnings: readonly string[];
}

/** A start this soon means "now", because the caller's clock may be ahead. */
const SOON_MS: DurationMs = 5_000;
const NO_LONGER_ABSOLUTE = " Without force, the cluster can now get requests as a last resort.";

/** If the answer cannot carry a warning, a planned window is replaced only by one with the same start. */
export function addWindow(pending: readonly Window[], write: Maintain, now: Millis, canWarn: boolean): WindowChange {
  const { endsAt, isAbsolute = false, replaces } = write;
  const isNow = write.startsAt <= now + SOON_MS;
  const isChanged = (old: Window): boolean =>
    overlaps(old, write) && (old.startsAt === write.startsAt || (isOpen(old, now) ? isNow : canWarn && !isNow));
  const replaced = pending.filter((old) => replaces || isChanged(old));
  // The cluster must not return to service between an open window and its extension.
  const continues = isNow && replaced.some((old) => isOpen(old, now));
  const startsAt = continues ? Math.min(write.startsAt, Math.floor(now)) : write.startsAt;
  const reduced = replaced.filter(
    (old) => startsAt > Math.max(old.startsAt, now) || endsAt < old.endsAt || (old.isAbsolute && !isAbsolute),
  );
  return {
    windows: [{ startsAt, endsAt, isAbsolute }, ...pending.filter((old) => !replaced.includes(old))],
    warnings: reduced.map(
      (old) => `This replaces the ${describe(old)}.${old.isAbsolute && !isAbsolute ? NO_LONGER_ABSOLUTE : ""}`,
    ),
  };
}

/** Ends the open windows. If none is open, it cancels the planned ones. */
export function endWindows(pending: readonly Window[], now: Millis): WindowChange {
  const later = pending.filter(({ startsAt }) => startsAt > now + SOON_MS);
  if (later.length < pending.length) return { windows: later, warnings: [] };
  return { windows: [], warnings: later.map((old) => `This cancels the ${describe(old)}.`) };
}

function describe({ startsAt, endsAt, isAbsolute }: Window): string {
  return `${isAbsolute ? "absolute " : ""}window from ${isoTime(startsAt)} until ${isoTime(endsAt)}`;
}
