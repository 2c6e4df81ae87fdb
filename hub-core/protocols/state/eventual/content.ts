/**
 * Converts between a key's CRDT state and its content, which is the form in a backup. The content has no clocks or hub
 * ids, so it fits any federation. Unlike a read, it keeps concurrent versions and the types of a map's fields.
 */

import { canonical } from "../../../base/json/canonical-json.ts";
import { parseExactly } from "../../../base/json/exact-json.ts";
import { type Contribution, MAX_CONTRIBUTION_BYTES } from "../../../base/wire/state-records.ts";
import { CausalContext } from "../clocks/causal-context.ts";
import { actorOf, compareDots } from "../clocks/dot.ts";
import type { Stamp } from "../clocks/hybrid-logical-clock.ts";
import type { ContentPart } from "../requests.ts";
import { BACKUP } from "../types/generations.ts";
import { type Entry, isLiveTally, type KeyState, type Slot, stateOf, type Tally } from "../types/key-state.ts";
import { toContribution } from "./contribution.ts";
import { bytesOf } from "./operations.ts";

type ValueType = Exclude<ContentPart["type"], "counter">;

const TYPE_OF: Readonly<Record<Slot, ValueType>> = {
  lww: "lww",
  mv: "mv",
  set: "set",
  field: "lww",
  "field-set": "set",
};

/** Upper bounds on the encoded size of an entry or tally without its texts, and of an empty contribution. */
const ITEM_BYTES = 32;
const HEADER_BYTES = 256;

/** Returns equal parts in the same order for states that differ only in their history. */
export function contentOf({ entries, tallies }: KeyState): ContentPart[] {
  const oldestFirst = [...entries.values()].sort((a, b) => compareDots(a.dot, b.dot));
  const slots = Map.groupBy(oldestFirst, ({ slot, field }) => `${slot}/${field}`);
  const counters = Map.groupBy([...tallies.values()].filter(isLiveTally), ({ field }) => field);
  const parts: ContentPart[] = [];
  for (const same of slots.values()) {
    const [{ slot, field }] = same as [Entry];
    const type = TYPE_OF[slot];
    const texts = same.map(({ value }) => value);
    const values = (type === "set" ? [...new Set(texts)].sort() : texts).map(parseExactly);
    parts.push({ type, ...(field !== "" && { field }), values });
  }
  for (const [field, same] of counters)
    parts.push({ type: "counter", ...(field !== "" && { field }), values: summandsOf(same) });
  const nameOf = ({ type, field = "" }: ContentPart): string => `${field}/${type}`;
  return parts.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
}

/** Returns the counter's total, or the hubs' shares if their sum would lose digits. */
function summandsOf(tallies: readonly Tally[]): number[] {
  const shares = tallies.map(({ added, addedGone, taken, takenGone }) => added - addedGone - (taken - takenGone));
  const total = Number(shares.reduce((sum, share) => sum + BigInt(share), 0n));
  return Number.isSafeInteger(total) ? [total] : shares.sort((a, b) => a - b);
}

/** A part of a restored key, with the replica id under which it is published. */
export interface Piece {
  readonly replica: number;
  readonly contribution: Contribution;
}

/**
 * Builds contributions that merge to `content`. There can be several, because a key that many hubs wrote may not fit
 * into one. Their actors follow from `seed` alone. If two hubs restore with the same seed, the merge therefore has
 * every value and count once.
 */
export function piecesOf(content: readonly ContentPart[], seed: number, tick: () => Stamp): Piece[] {
  const batches: Item[][] = [];
  let free = 0;
  for (const item of itemsOf(content)) {
    const bytes = ITEM_BYTES + bytesOf(item.field) + ("value" in item ? bytesOf(item.value) : 0);
    // An actor has only one tally per counter.
    if (bytes > free || ("count" in item && !item.isFirst)) {
      batches.push([]);
      free = MAX_CONTRIBUTION_BYTES - HEADER_BYTES;
    }
    batches.at(-1)?.push(item);
    free -= bytes;
  }
  return batches.map((items, i) => pieceOf(items, seed + i, tick));
}

type Item = Omit<Entry, "dot"> | { readonly field: string; readonly count: number; readonly isFirst: boolean };

function itemsOf(content: readonly ContentPart[]): Item[] {
  return content.flatMap((part): Item[] => {
    const { field = "" } = part;
    if (part.type === "counter") return part.values.map((count, i) => ({ field, count, isFirst: i === 0 }));
    const slot = field === "" ? part.type : part.type === "set" ? "field-set" : "field";
    return part.values.map((value) => ({ slot, field, value: canonical(value) }));
  });
}

function pieceOf(items: readonly Item[], replica: number, tick: () => Stamp): Piece {
  const actor = actorOf(BACKUP, replica);
  const entries: Entry[] = [];
  const tallies: Tally[] = [];
  for (const item of items) {
    if ("value" in item) entries.push({ ...item, dot: { actor, stamp: tick() } });
    else {
      // A counter at zero exists only if something was counted.
      const [added, taken] = item.count === 0 ? [1, 1] : [Math.max(0, item.count), Math.max(0, -item.count)];
      tallies.push({ field: item.field, actor, added, taken, addedGone: 0, takenGone: 0 });
    }
  }
  const context = new CausalContext([[actor, tick()]]);
  return { replica, contribution: toContribution(stateOf(context, entries, tallies)) };
}
