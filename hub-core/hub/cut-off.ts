/** Detects that this hub is cut off from the global group, which makes its data about other regions stale. */
import type { MembershipConfig } from "../base/config/hub-config.ts";
import type { DurationMs, Millis } from "../base/types.ts";
import type { Group } from "./group.ts";

/** Messages normally arrive in every probe interval, so this many silent intervals indicate a partition. */
const PROBES_MISSED = 4;
const MARGIN_MS: DurationMs = 1_000;

/**
 * Returns the time of the last message from the global group if the next is overdue. Returns null otherwise, or if this
 * hub is not a member or is alone.
 */
export function cutOffSince(
  groups: readonly Pick<Group, "id" | "membership">[],
  { probeIntervalMs }: Pick<MembershipConfig, "probeIntervalMs">,
  now: Millis,
): Millis | null {
  const heardAt = groups.find(({ id }) => id === "global")?.membership.lastHeardAt() ?? null;
  return heardAt !== null && now - heardAt > PROBES_MISSED * probeIntervalMs + MARGIN_MS ? heardAt : null;
}

/** True if a message from another region has arrived recently. */
export function hearsOtherRegions(
  groups: readonly Pick<Group, "membership">[],
  { probeIntervalMs }: Pick<MembershipConfig, "probeIntervalMs">,
  now: Millis,
): boolean {
  return groups.some(
    ({ membership }) => now - membership.heardOtherRegionAt <= PROBES_MISSED * probeIntervalMs + MARGIN_MS,
  );
}
