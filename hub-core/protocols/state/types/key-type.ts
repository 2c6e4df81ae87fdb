/**
 * A key's type follows from its contents. If concurrent writes give it several types, the first in `KEY_TYPES` wins.
 */
import type { Dot } from "../clocks/dot.ts";
import { fields } from "./field-map.ts";
import { join, type KeyState, replacing } from "./key-state.ts";
import { clear, total } from "./pn-counter.ts";

export const KEY_TYPES = ["map", "set", "counter", "mv", "lww"] as const;
export type KeyType = (typeof KEY_TYPES)[number];

/** Returns the key's types in order of precedence. There are several only after concurrent first writes. */
export function typesIn(state: KeyState): KeyType[] {
  const slots = new Set([...state.entries.values()].map(({ slot }) => slot));
  return KEY_TYPES.filter((type) => {
    if (type === "map") return fields(state).length > 0;
    if (type === "counter") return total(state) !== null;
    return slots.has(type);
  });
}

/** Returns the delta that removes everything observed in `state`. */
export function removeAll(state: KeyState, dot: Dot): KeyState {
  return join(replacing([...state.entries.values()], [], dot), clear(state, null, dot));
}
