/**
 * A CRDT map, as in Riak DT. Its fields are registers, counters or sets. Removing a field deletes only observed writes,
 * so concurrent writes survive. If concurrent writes give a field several types, the first in `FIELD_TYPES` wins.
 */
import type { Dot } from "../clocks/dot.ts";
import { elements } from "./add-wins-set.ts";
import { isLiveTally, join, type KeyState, replacing } from "./key-state.ts";
import { clear, total } from "./pn-counter.ts";
import { versions } from "./register.ts";

export const FIELD_TYPES = ["set", "counter", "register"] as const;
export type FieldType = (typeof FIELD_TYPES)[number];

/** Returns the names of the map's fields, sorted. */
export function fields(state: KeyState): string[] {
  const found = new Set<string>();
  for (const { slot, field } of state.entries.values()) if (slot === "field" || slot === "field-set") found.add(field);
  for (const tally of state.tallies.values()) if (tally.field !== "" && isLiveTally(tally)) found.add(tally.field);
  return [...found].sort();
}

/** Null when there is no such field. */
export function fieldType(state: KeyState, field: string): FieldType | null {
  if (elements(state, "field-set", field).length > 0) return "set";
  if (total(state, field) !== null) return "counter";
  return versions(state, "field", field).length > 0 ? "register" : null;
}

/** Returns the delta that removes a field from the map. */
export function removeField(state: KeyState, field: string, dot: Dot): KeyState {
  const seen = [...state.entries.values()].filter(
    (entry) => (entry.slot === "field" || entry.slot === "field-set") && entry.field === field,
  );
  return join(replacing(seen, [], dot), clear(state, field, dot));
}
