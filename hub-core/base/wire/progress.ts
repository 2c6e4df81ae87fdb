import type { Millis } from "../types.ts";

/** Comes with each answer to a sync, so that an edge can tell which of two answers knows more. */
export interface Progress {
  /** False while the hub is starting, or does not reach most regions. */
  readonly is_current: boolean;
  /** The hub's replica of the global keys. Null for a local hub. A federation that is set up again has another id. */
  readonly log: { readonly id: number; readonly revision: number } | null;
  /** The hub's clock. A copy that 0.5.0 has stored lacks it. */
  readonly at?: Millis | undefined;
}
