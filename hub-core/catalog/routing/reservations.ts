/**
 * Divides the room of each cluster among the locations that spill clients, so that a failure in Tokyo does not take
 * the room in Paris that London needs. Every edge computes the same division, and the parts of a cluster add up to its
 * room. No cluster is therefore overfilled, even if clients are far from the cluster that spills them.
 */
import type { Coordinates } from "../../base/types.ts";
import { geographicMs, pathSourceOf } from "./cable-distance.ts";
import type { CandidateTable } from "./candidate-table.ts";
import { type Location, locationOf } from "./latency-model.ts";

/** The division is repeated for each client position, so it is limited to this many pairs of location and cluster. */
export const MAX_PAIRS = 2_048;

/** The clusters of one location that spill clients. */
export interface Source {
  /** The concurrent requests that they spill, from clients at all places. */
  requests: number;
  /** Their weight among the spilled clients of the position that is being routed. */
  weight: number;
}

interface Target {
  readonly location: number;
  /** The part of the score that does not depend on the source. */
  readonly fixed: number;
  readonly rows: number[];
  room: number;
  taken: number;
  /** The sum of the weights by which the sources divide the room that is not taken. */
  claims: number;
}

/**
 * Returns the fraction of a position's spilled clients that each of `rows` may take. `sources` is keyed by location.
 * The result is empty if there is only one source, if the room does not suffice for all, or if there are too many pairs.
 */
export function reservedParts(
  table: CandidateTable,
  sources: ReadonlyMap<number, Source>,
  rows: readonly number[],
): Map<number, number> {
  const parts = new Map<number, number>();
  const allWeight = [...sources.values()].reduce((sum, { weight }) => sum + weight, 0);
  if (sources.size < 2 || sources.size * table.size > MAX_PAIRS || allWeight === 0) return parts;
  const { locations, room, steady } = table;
  const ends = locations.map(locationOf);
  // Equal clusters at one location are one target, and positions break ties, so that cluster ids decide nothing.
  const byPosition = (a: number, b: number): number => {
    const one = locations[a] as Coordinates;
    const other = locations[b] as Coordinates;
    return one.latitude - other.latitude || one.longitude - other.longitude;
  };
  const targets = new Map<string, Target>();
  for (const row of rows) {
    const location = table.locationOf[row] as number;
    const fixed = steady[row] as number;
    const key = `${location}/${fixed}`;
    const target = targets.get(key) ?? { location, fixed, rows: [], room: 0, taken: 0, claims: 0 };
    target.rows.push(row);
    target.room += room[row] as number;
    if (target.room > 0) targets.set(key, target);
  }
  const pairs = [...sources].flatMap(([location, { requests, weight }]) => {
    const from = pathSourceOf(ends[location] as Location);
    const source = { location, left: requests, partPerRequest: weight / allWeight / requests };
    return Array.from(targets.values(), (target) => {
      const ms = geographicMs(from, ends[target.location] as Location);
      const claim = requests / ms ** 2;
      target.claims += claim;
      return { source, target, claim, score: ms + target.fixed, reserved: 0 };
    });
  });
  pairs.sort(
    (a, b) =>
      a.score - b.score ||
      byPosition(a.source.location, b.source.location) ||
      byPosition(a.target.location, b.target.location),
  );
  // The best pairs reserve first. If the room suffices in total, every source gets all that it needs.
  for (const pair of pairs) {
    const { source, target } = pair;
    pair.reserved = Math.min(source.left, target.room - target.taken);
    source.left -= pair.reserved;
    target.taken += pair.reserved;
  }
  // A general shortage must affect all sources alike.
  if (pairs.some(({ source }) => source.left > 0)) return parts;
  // The remaining room goes mostly to nearby sources, so that their clients can spread over equally near clusters.
  for (const { source, target, claim, reserved } of pairs) {
    const requests = reserved + ((target.room - target.taken) * claim) / target.claims;
    const partPerRoom = (requests * source.partPerRequest) / target.room;
    for (const row of target.rows) parts.set(row, (parts.get(row) ?? 0) + partPerRoom * (room[row] as number));
  }
  return parts;
}
