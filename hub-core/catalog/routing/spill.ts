/**
 * Spills clients whose preferred cluster is nearly full, ramping up or unavailable to the nearest clusters with spare
 * capacity. Each of those takes the fraction of all displaced traffic that fits, so independent edges fill it without
 * overloading it. The calculation uses demand, which spilled traffic hardly changes. Using load would make the traffic
 * oscillate (Mitzenmacher 2000, on stale load information).
 */
import type { Millis } from "../../base/types.ts";
import { type Candidate, type CandidateTable, inFlight } from "./candidate-table.ts";
import { type LatencyColumn, slotAt } from "./latency-column.ts";
import { type RuleName, removedBy, type Verdicts } from "./rules.ts";
import type { Shortlist } from "./shortlist.ts";
import { drawOf, rampShare, type SpreadKey, spread, stickyCutoff, tieCutoff } from "./spread.ts";

export type SpillReason = "nearly_full" | "returning" | "owner_away" | RuleName;

export interface Spill {
  /**
   * Table rows of the clusters that are equally near to the client, including unavailable ones. The client prefers one
   * of them. `stickyHomes` is the same for requests with a sticky key.
   */
  readonly homes: readonly number[];
  readonly stickyHomes: readonly number[];
  /** Highest score that counts as tied. */
  readonly cutoff: number;
  readonly stickyCutoff: number;
  readonly lost: ReadonlyMap<number, SpillReason>;
  /** Rows that may receive spilled clients, best first. */
  readonly others: readonly number[];
  /**
   * Number of concurrent requests that must go to another cluster. It excludes clusters that are ramping up
   * (`returning`).
   */
  readonly displaced: number;
  readonly returning: readonly number[];
}

export interface Settled {
  readonly row: number;
  /** `home` means that the client stays with its preferred cluster. */
  readonly by: "home" | "room" | "overflow";
  readonly spilled: { readonly from: number; readonly because: SpillReason } | null;
}

/** Hash salts that make the draws for staying and for being accepted elsewhere independent. */
const STAYS = 0x5bd1e995;
const TAKES = 0x1b873593;

/**
 * Computes how much traffic the client's nearest clusters must shed, and which clusters can take it. Returns null if
 * they shed none. `widely` supplies a ranking that also includes more distant clusters.
 */
export function spillOf(
  table: CandidateTable,
  verdicts: Verdicts,
  latency: LatencyColumn,
  near: Shortlist,
  widely: () => readonly number[],
): Spill | null {
  const lost = new Map<number, SpillReason>();
  const returning: number[] = [];
  let displaced = 0;
  for (const row of table.strained) {
    if (verdicts.byTraits[table.traitsOf[row] as number] !== 0) continue;
    const asked = table.asked[row] as number;
    const reason = lossOf(table, verdicts, row);
    if (reason !== null && asked > 0) {
      lost.set(row, reason);
      displaced += asked;
    } else if (table.rampUntil[row] !== 0) returning.push(row);
    else displaced += inFlight(asked * (1 - (table.keeps[row] as number)));
  }
  const asHome = (row: number) =>
    (latency.terms[slotAt(table, latency, row)] as number) + (table.standing[row] as number);
  let least = near.leastScore;
  for (const row of lost.keys()) least = Math.min(least, asHome(row));
  const within = (cutoff: number) =>
    [
      ...near.within(cutoff).filter((row) => !lost.has(row)),
      ...[...lost.keys()].filter((row) => asHome(row) <= cutoff),
    ].sort((a, b) => a - b);
  const cutoffs = { cutoff: tieCutoff(least, near.strategy), stickyCutoff: stickyCutoff(least) };
  const homes = within(cutoffs.cutoff);
  const stickyHomes = within(cutoffs.stickyCutoff);
  if (![...homes, ...stickyHomes].some((row) => table.strained.has(row))) return null;
  return { homes, stickyHomes, ...cutoffs, lost, others: widely(), displaced, returning };
}

/** Chooses the cluster for `key`, which is either its preferred cluster or a spill target. */
export function settle(table: CandidateTable, spill: Spill, key: SpreadKey, now: Millis): Settled {
  const { lost, others, returning } = spill;
  const home = spread(table, key.sticky ? spill.stickyHomes : spill.homes, key, Infinity);
  const share = (row: number) => rampShare(table.rampFrom[row] as number, table.rampUntil[row] as number, now);
  const draw = drawOf(table, home, key.hash ^ STAYS);
  const keeps = table.keeps[home] as number;
  if (!lost.has(home) && draw < keeps * share(home)) return { row: home, by: "home", spilled: null };
  const because = lost.get(home) ?? (draw < keeps ? "returning" : "nearly_full");
  const away = (row: number) =>
    inFlight((table.asked[row] as number) * (1 - (table.keeps[row] as number) * share(row)));
  let looking = returning.reduce((sum, row) => sum + away(row), spill.displaced);
  for (const row of others) {
    // The owners of all remaining rows are down too, so moving the client would not help.
    if (row === home && because === "owner_away") return { row, by: "overflow", spilled: null };
    const room = row === home || !isVouched(table, row) ? 0 : (table.room[row] as number) * share(row);
    if (room <= 0) continue;
    if (drawOf(table, row, key.hash ^ TAKES) * looking <= room) {
      return { row, by: "room", spilled: { from: home, because } };
    }
    looking -= room;
  }
  // No cluster has spare capacity, so spread the excess in proportion to capacity.
  const vouched = others.filter((row) => isVouched(table, row));
  const row = spread(table, vouched.length > 0 ? vouched : others, { hash: key.hash, sticky: true }, now);
  return { row, by: "overflow", spilled: row === home ? null : { from: home, because } };
}

function lossOf(table: CandidateTable, verdicts: Verdicts, row: number): SpillReason | null {
  const rule = removedBy(table, verdicts, row);
  if (rule !== null) return rule;
  return isVouched(table, row) ? null : "owner_away";
}

export function isVouched(table: CandidateTable, row: number): boolean {
  return (table.candidates[row] as Candidate).cluster.vouched;
}
