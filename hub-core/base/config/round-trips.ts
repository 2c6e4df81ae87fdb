/** Round-trip times between the regions of a federation file. */
import { fibreRttMs } from "../network/great-circle.ts";
import { type DurationMs, invariant, type RegionId } from "../types.ts";
import type { Federation } from "./federation-file.ts";

/** Ratio of actual to great-circle distance. It is the median for `infra/topologies/planet.yaml`. */
const DETOUR = 1.7;
/** Fixed part of a round trip, for the access network and switching. */
const LEAST_MS = 3;

/** The `rtt_ms` that the file gives for the two regions. Without one, an estimate from their places. Both regions must be in the file. */
export function roundTripMs(
  { latency, regions }: Pick<Federation, "latency" | "regions">,
  a: RegionId,
  b: RegionId,
): DurationMs {
  const written = latency.find(({ between }) => between.includes(a) && between.includes(b));
  if (written) return written.rttMs;
  const from = regions.find(({ id }) => id === a);
  const to = regions.find(({ id }) => id === b);
  invariant(from !== undefined && to !== undefined, "round trips are asked for regions of the federation");
  return LEAST_MS + Math.round(DETOUR * fibreRttMs(from.coordinates, to.coordinates));
}
