/**
 * A PN-counter (Shapiro 2011 §3.1.3). Each actor has one total of increments and one of decrements, which merge by
 * maximum. A deletion cancels the totals that it has observed, so concurrent changes survive.
 */
import { CausalContext } from "../clocks/causal-context.ts";
import type { Actor, Dot } from "../clocks/dot.ts";
import type { Stamp } from "../clocks/hybrid-logical-clock.ts";
import { generationOf, nameGeneration, prunedAt, writerOf } from "./generations.ts";
import { isLiveTally, type KeyState, stateOf, type Tally } from "./key-state.ts";

/**
 * Returns the delta that adds `by`, which may be negative. Returns null if the actor's total would exceed the safe
 * integer range.
 */
export function count(state: KeyState, field: string, by: number, dot: Dot): KeyState | null {
  const before = findOwnTally(state, field, dot);
  const added = before.added + Math.max(0, by);
  const taken = before.taken + Math.max(0, -by);
  if (!Number.isSafeInteger(added) || !Number.isSafeInteger(taken)) return null;
  return stateOf(new CausalContext([], [dot]), [], [{ ...before, added, taken }]);
}

/** Returns the delta that resets one counter, or all counters of the key if `field` is null. */
export function clear(state: KeyState, field: string | null, dot: Dot): KeyState {
  const seen = field === null ? [...state.tallies.values()] : talliesOf(state, field);
  const gone = seen.map((tally) => ({ ...tally, addedGone: tally.added, takenGone: tally.taken }));
  return stateOf(new CausalContext([], [dot]), [], gone);
}

/** Returns the counter's value, or null if it was never changed or has been deleted. */
export function total(state: KeyState, field = ""): number | null {
  const tallies = talliesOf(state, field);
  if (!tallies.some(isLiveTally)) return null;
  return tallies.reduce(
    (sum, { added, addedGone, taken, takenGone }) => sum + added - addedGone - taken + takenGone,
    0,
  );
}

/** Returns the delta that forgets the removed counters of these writers. `stamp` must follow all of `state`. */
export function prune(state: KeyState, writers: readonly Actor[], stamp: Stamp): KeyState {
  const remaining = [...state.tallies.values()].filter(
    (each) => isLiveTally(each) && writers.includes(writerOf(each.actor)),
  );
  return stateOf(new CausalContext(writers.map((writer) => [writer, stamp])), [], remaining);
}

/** Returns `part` without the tallies that were pruned from `whole`, which must cover it. */
export function dropPruned(part: KeyState, whole: KeyState): KeyState {
  return { ...part, tallies: new Map([...part.tallies].filter(([key]) => whole.tallies.has(key))) };
}

/** A new tally in a map joins the writer's open generation, so that no removal of a pruned tally can cancel it. */
function findOwnTally(state: KeyState, field: string, { actor, stamp }: Dot): Tally {
  const writer = writerOf(actor);
  const own = [...state.tallies.values()].filter((each) => writerOf(each.actor) === writer);
  const known = own.find((each) => each.field === field);
  if (known || field === "") return known ?? nothing(field, actor);
  const open = own.find((each) => (generationOf(each.actor) ?? 0) > prunedAt(state.context, actor));
  return nothing(field, open?.actor ?? nameGeneration(actor, stamp));
}

function talliesOf(state: KeyState, field: string): Tally[] {
  return [...state.tallies.values()].filter((tally) => tally.field === field);
}

function nothing(field: string, actor: Actor): Tally {
  return { field, actor, added: 0, taken: 0, addedGone: 0, takenGone: 0 };
}
