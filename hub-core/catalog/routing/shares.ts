/** Computes analytically how `spread` and `settle` distribute many identical requests over the clusters. */
import type { Millis } from "../../base/types.ts";
import type { CandidateTable } from "./candidate-table.ts";
import type { Ranking } from "./decide.ts";
import { isVouched, type Spill } from "./spill.ts";
import { LEAST_SHARE, rampShare } from "./spread.ts";

/** Each row's share of the clients without a sticky key. Empty if no cluster is eligible. */
export type Shares = ReadonlyMap<number, number>;

export function sharesOf(table: CandidateTable, { best, tied, spill }: Ranking, now: Millis): Shares {
  const shares = new Shared();
  if (best.length === 0) return shares;
  const back = (row: number) => rampShare(table.rampFrom[row] as number, table.rampUntil[row] as number, now);
  if (!spill) return shares.divide(1, tied, (row) => (table.freeShare[row] as number) * back(row));
  const homes = new Shared().divide(1, spill.homes, (row) => table.freeShare[row] as number);
  // Traffic from clusters without spare capacity all spills to the same targets, so it is distributed in one pass.
  let alike = 0;
  for (const [home, part] of homes) {
    const stay = spill.lost.has(home) ? 0 : part * (table.keeps[home] as number) * back(home);
    if (stay > 0) shares.more(home, stay);
    if (stay === part) continue;
    if (isVouched(table, home) && table.room[home] === 0) alike += part - stay;
    else passOn(table, spill, shares, { part: part - stay, home }, back);
  }
  if (alike > 0) passOn(table, spill, shares, { part: alike, home: null }, back);
  return shares;
}

function passOn(
  table: CandidateTable,
  { lost, others, displaced, returning }: Spill,
  shares: Shared,
  { part, home }: { readonly part: number; readonly home: number | null },
  back: (row: number) => number,
): void {
  const away = (row: number) => (table.asked[row] as number) * (1 - (table.keeps[row] as number) * back(row));
  let looking = returning.reduce((sum, row) => sum + away(row), displaced);
  let left = part;
  for (const row of others) {
    if (row === home && lost.get(row) === "owner_away") return shares.more(row, left);
    const room = row === home || !isVouched(table, row) ? 0 : (table.room[row] as number) * back(row);
    if (room <= 0) continue;
    if (looking <= room) return shares.more(row, left);
    const taken = (left * room) / looking;
    shares.more(row, taken);
    left -= taken;
    looking -= room;
  }
  const vouched = others.filter((row) => isVouched(table, row));
  shares.divide(left, vouched.length > 0 ? vouched : others, (row) => (table.share[row] as number) * back(row));
}

class Shared extends Map<number, number> {
  more(row: number, part: number): void {
    this.set(row, (this.get(row) ?? 0) + part);
  }

  /** Divides `part` in proportion to the weights, as weighted rendezvous hashing does. */
  divide(part: number, rows: readonly number[], weightOf: (row: number) => number): this {
    const weights = rows.map((row) => Math.max(weightOf(row), LEAST_SHARE));
    const all = weights.reduce((sum, weight) => sum + weight, 0);
    for (const [i, row] of rows.entries()) this.more(row, (part * (weights[i] as number)) / all);
    return this;
  }
}
