import type { Millis } from "../types.ts";

/** Turns a test's recording outbox into the context of a step at `now`. */
export function contextAt<T extends object>(now: Millis, outbox: T): T & { readonly now: Millis } {
  return Object.assign(outbox, { now });
}
