/**
 * An add-wins set without tombstones (ORSWOT, Bieniusa 2012). A removal deletes only the adds that it has observed, so
 * a concurrent add survives.
 */
import type { Dot } from "../clocks/dot.ts";
import { entriesIn, type KeyState, replacing, type Slot } from "./key-state.ts";

export type SetSlot = Extract<Slot, "set" | "field-set">;

/** Returns the delta that adds `values`. `dots` has one dot per value. */
export function add(
  state: KeyState,
  slot: SetSlot,
  field: string,
  values: readonly string[],
  dots: readonly [Dot, ...Dot[]],
): KeyState {
  const wanted = new Set(values);
  const before = entriesIn(state, slot, field).filter(({ value }) => wanted.has(value));
  const made = [...wanted].map((value, i) => ({ dot: dots[i] ?? dots[0], slot, field, value }));
  return replacing(before, made, dots[0]);
}

/** Returns the delta that removes `values` from the set. */
export function remove(state: KeyState, slot: SetSlot, field: string, values: readonly string[], dot: Dot): KeyState {
  const unwanted = new Set(values);
  return replacing(
    entriesIn(state, slot, field).filter(({ value }) => unwanted.has(value)),
    [],
    dot,
  );
}

/** Returns the distinct elements, sorted. */
export function elements(state: KeyState, slot: SetSlot, field = ""): string[] {
  return [...new Set(entriesIn(state, slot, field).map(({ value }) => value))].sort();
}
