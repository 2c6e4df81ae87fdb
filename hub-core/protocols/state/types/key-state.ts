/**
 * The CRDT state of one key, a join-semilattice shared by all key types (Almeida 2018, "Delta state replicated data
 * types", §7). Entries form a dot store with a causal context, and counter tallies merge by maximum. A delta is also a
 * state, so deltas can be joined in any order and more than once.
 */
import { CausalContext } from "../clocks/causal-context.ts";
import { type Actor, compareDots, type Dot, dotKey } from "../clocks/dot.ts";
import { generationOf, prunedAt } from "./generations.ts";

/**
 * The data type that an entry belongs to. `field` is a register in a map, and `field-set` is an element of a set in a
 * map.
 */
export const SLOTS = ["lww", "mv", "set", "field", "field-set"] as const;
export type Slot = (typeof SLOTS)[number];

export interface Entry {
  readonly dot: Dot;
  readonly slot: Slot;
  /** The name of the map field, or "" if the key is not a map. */
  readonly field: string;
  /** Canonical JSON, so that equal values are equal texts. */
  readonly value: string;
}

/**
 * One actor's total increments (`added`) and decrements (`taken`), and the part of each that a deletion has cancelled.
 */
export interface Tally {
  /** The name of the map field, or "" if the key itself is a counter. */
  readonly field: string;
  readonly actor: Actor;
  readonly added: number;
  readonly taken: number;
  readonly addedGone: number;
  readonly takenGone: number;
}

export interface KeyState {
  readonly context: CausalContext;
  /** Live entries, keyed by `dotKey`. */
  readonly entries: ReadonlyMap<string, Entry>;
  /** Counter totals, keyed by `tallyKey`. */
  readonly tallies: ReadonlyMap<string, Tally>;
}

export const EMPTY: KeyState = { context: new CausalContext(), entries: new Map(), tallies: new Map() };

export function tallyKey({ field, actor }: Pick<Tally, "field" | "actor">): string {
  return `${actor}/${field}`;
}

export function stateOf(context: CausalContext, entries: Iterable<Entry>, tallies: Iterable<Tally> = []): KeyState {
  return {
    context,
    entries: new Map([...entries].map((entry) => [dotKey(entry.dot), entry])),
    tallies: new Map([...tallies].map((tally) => [tallyKey(tally), tally])),
  };
}

export function join(a: KeyState, b: KeyState): KeyState {
  const entries = new Map<string, Entry>();
  // If the other state has seen an entry but no longer holds it, the entry was removed.
  for (const [key, entry] of a.entries) if (b.entries.has(key) || !b.context.has(entry.dot)) entries.set(key, entry);
  for (const [key, entry] of b.entries) if (a.entries.has(key) || !a.context.has(entry.dot)) entries.set(key, entry);
  const tallies = new Map<string, Tally>();
  for (const [key, tally] of a.tallies) if (b.tallies.has(key) || !isPruned(tally, a, b)) tallies.set(key, tally);
  for (const [key, tally] of b.tallies)
    if (a.tallies.has(key) || !isPruned(tally, b, a)) tallies.set(key, higher(tally, tallies.get(key)));
  return { context: a.context.join(b.context), entries, tallies };
}

/** True if `a` already includes `b`, so that joining them gives `a`. */
export function covers(a: KeyState, b: KeyState): boolean {
  if (!a.context.covers(b.context)) return false;
  for (const [key, entry] of a.entries) if (!b.entries.has(key) && b.context.has(entry.dot)) return false;
  for (const [key, tally] of a.tallies) if (!b.tallies.has(key) && isPruned(tally, a, b)) return false;
  for (const [key, tally] of b.tallies) {
    const here = a.tallies.get(key);
    if (here === undefined ? !isPruned(tally, b, a) : !sameTally(higher(tally, here), here)) return false;
  }
  return true;
}

export function isLiveTally({ added, taken, addedGone, takenGone }: Tally): boolean {
  return added > addedGone || taken > takenGone;
}

/** True if the state is a tombstone, with causal history but no value. */
export function isDead(state: KeyState): boolean {
  return state.entries.size === 0 && ![...state.tallies.values()].some(isLiveTally);
}

/** Returns the entries of one slot and field, oldest first. */
export function entriesIn(state: KeyState, slot: Slot, field = ""): Entry[] {
  return [...state.entries.values()]
    .filter((entry) => entry.slot === slot && entry.field === field)
    .sort((a, b) => compareDots(a.dot, b.dot));
}

/** Returns a delta that replaces the `removed` entries with `made`. `dot` identifies the write. */
export function replacing(removed: readonly Entry[], made: readonly Entry[], dot: Dot): KeyState {
  const dots = [...removed, ...made].map((entry) => entry.dot);
  return stateOf(new CausalContext([], [...dots, dot]), made);
}

/**
 * Marks all of `actor`'s writes up to `stamp` as seen. Only that actor may do this, on a state that includes them all.
 */
export function withVectorEntry(state: KeyState, actor: Actor, stamp: number): KeyState {
  return { ...state, context: state.context.join(new CausalContext([[actor, stamp]])) };
}

/** True if `lacking` has pruned the tally that `holder` has. Otherwise it has not received that tally yet. */
function isPruned({ field, actor }: Tally, holder: KeyState, lacking: KeyState): boolean {
  // After a rollback, a writer adds tallies without a generation again. Only a later pruning applies to those.
  return field !== "" && prunedAt(lacking.context, actor) > (generationOf(actor) ?? prunedAt(holder.context, actor));
}

function higher(a: Tally, b: Tally | undefined): Tally {
  if (b === undefined) return a;
  return {
    field: a.field,
    actor: a.actor,
    added: Math.max(a.added, b.added),
    taken: Math.max(a.taken, b.taken),
    addedGone: Math.max(a.addedGone, b.addedGone),
    takenGone: Math.max(a.takenGone, b.takenGone),
  };
}

function sameTally(a: Tally, b: Tally): boolean {
  return a.added === b.added && a.taken === b.taken && a.addedGone === b.addedGone && a.takenGone === b.takenGone;
}
