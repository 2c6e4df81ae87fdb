/**
 * A CRDT register. A write replaces the versions that it has observed. Concurrent versions are all kept until a later
 * write replaces them.
 */
import type { Dot } from "../clocks/dot.ts";
import { type Entry, entriesIn, type KeyState, replacing, type Slot } from "./key-state.ts";

export type RegisterSlot = Extract<Slot, "lww" | "mv" | "field">;

/** Returns the delta for a write. `seen` selects the versions to replace, by default all of them. */
export function assign(
  state: KeyState,
  slot: RegisterSlot,
  field: string,
  value: string,
  dot: Dot,
  seen: (entry: Entry) => boolean = () => true,
): KeyState {
  return replacing(entriesIn(state, slot, field).filter(seen), [{ dot, slot, field, value }], dot);
}

/** Returns the concurrent versions, oldest first. Dots are totally ordered, so all hubs agree on the last writer. */
export function versions(state: KeyState, slot: RegisterSlot, field = ""): Entry[] {
  return entriesIn(state, slot, field);
}
