/**
 * A PN-counter (Shapiro 2011 §3.1.3). Each actor has one total of increments and one of decrements, which merge by
 * maximum. A deletion cancels the totals that it has observed, so concurrent changes survive.
 */
import { CausalContext } from "../clocks/causal-context.ts";
import type { Actor, Dot } from "../clocks/dot.ts";
import { isLiveTally, type KeyState, stateOf, type Tally, tallyKey } from "./key-state.ts";

/**
 * Returns the delta that adds `by`, which may be negative. Returns null if the actor's total would exceed the safe
 * integer range.
 */
export function count(state: KeyState, field: string, by: number, dot: Dot): KeyState | null {
  const before = state.tallies.get(tallyKey({ field, actor: dot.actor })) ?? nothing(field, dot.actor);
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

function talliesOf(state: KeyState, field: string): Tally[] {
  return [...state.tallies.values()].filter((tally) => tally.field === field);
}

function nothing(field: string, actor: Actor): Tally {
  return { field, actor, added: 0, taken: 0, addedGone: 0, takenGone: 0 };
}
