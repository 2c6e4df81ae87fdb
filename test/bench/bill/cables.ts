import { fibreRttMs } from "../../../hub-core/base/network/great-circle.ts";
import type { Coordinates, DurationMs } from "../../../hub-core/base/types.ts";

/** Cables are about 1.7 times as long as the great circle. Each direction takes whole milliseconds. */
export function cableRoundTripMs(from: Coordinates, to: Coordinates, detourMs: DurationMs = 0): DurationMs {
  return 2 * Math.round(2 + (1.7 * fibreRttMs(from, to) + detourMs) / 2);
}
