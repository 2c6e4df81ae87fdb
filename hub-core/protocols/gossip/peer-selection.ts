/**
 * Selects the peers for a repair round. Every strategy gives each peer some chance, so that no strategy can partition
 * the group.
 */
import type { GossipStrategy } from "../../base/config/hub-config.ts";
import type { Random } from "../../base/random.ts";
import { type HubId, type RegionId, unreachable } from "../../base/types.ts";

export interface PeerCandidate {
  readonly hubId: HubId;
  readonly region: RegionId;
  readonly rttMs: number | null;
}

/** Fraction of picks that the `proximity` strategy makes at random. */
const RANDOM_FLOOR = 0.25;

/** Returns up to `fanout` distinct candidates. */
export function selectPeers<T extends PeerCandidate>(
  strategy: GossipStrategy,
  candidates: readonly T[],
  fanout: number,
  self: { readonly region: RegionId },
  random: Random,
): T[] {
  if (candidates.length <= fanout) return [...candidates];
  switch (strategy) {
    case "random":
      return random.sample(candidates, fanout);
    case "proximity":
      return nearest(candidates, fanout, random);
    case "topology_aware":
      return regionsFirst(random.shuffle([...candidates]), fanout);
    case "hybrid":
      return hybrid(candidates, fanout, self.region, random);
    default:
      return unreachable(strategy);
  }
}

/** Picks the lowest round-trip times, except that each pick is random with probability `RANDOM_FLOOR`. */
function nearest<T extends PeerCandidate>(candidates: readonly T[], fanout: number, random: Random): T[] {
  const ordered = candidates.toSorted((a, b) => roundTrip(a) - roundTrip(b) || (a.hubId < b.hubId ? -1 : 1));
  const picked: T[] = [];
  while (picked.length < fanout && ordered.length > 0) {
    const at = random.float() < RANDOM_FLOOR ? random.below(ordered.length) : 0;
    picked.push(...ordered.splice(at, 1));
  }
  return picked;
}

/** Picks one candidate per region first, and then the others in the given order. */
function regionsFirst<T extends PeerCandidate>(ordered: readonly T[], fanout: number): T[] {
  const seen = new Set<RegionId>();
  const firsts: T[] = [];
  const others: T[] = [];
  for (const candidate of ordered) {
    if (seen.has(candidate.region)) others.push(candidate);
    else firsts.push(candidate);
    seen.add(candidate.region);
  }
  return [...firsts, ...others].slice(0, fanout);
}

/** Picks a third of the peers from other regions, a third by proximity and the rest at random. */
function hybrid<T extends PeerCandidate>(candidates: readonly T[], fanout: number, own: RegionId, random: Random): T[] {
  const foreign = candidates.filter(({ region }) => region !== own);
  const picked = regionsFirst(random.shuffle([...foreign]), Math.ceil(fanout / 3));
  const rest = candidates.filter((candidate) => !picked.includes(candidate));
  picked.push(...nearest(rest, Math.min(Math.ceil(fanout / 3), fanout - picked.length), random));
  const left = rest.filter((candidate) => !picked.includes(candidate));
  return [...picked, ...random.sample(left, fanout - picked.length)];
}

function roundTrip({ rttMs }: PeerCandidate): number {
  return rttMs ?? Number.MAX_VALUE;
}
