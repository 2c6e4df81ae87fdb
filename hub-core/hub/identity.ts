import type { Outbox, StoredIdentity } from "../base/machine/outbox.ts";
import type { Random } from "../base/random.ts";
import type { Millis } from "../base/types.ts";

/**
 * The hub's persistent counters: its incarnation, which increases on every start (SWIM §4.2), and its sequence number
 * ceiling. Each change is stored in the same step, before any peer can see it.
 */
export class Identity {
  #value: StoredIdentity;
  #out: Outbox | null = null;

  constructor(stored: StoredIdentity | null, random: Random, now: Millis) {
    this.#value = {
      incarnation: (stored?.incarnation ?? 0) + 1,
      seqCeiling: stored?.seqCeiling ?? 0,
      firstStartedAt: stored?.firstStartedAt ?? now,
      replica: stored?.replica || random.uint48(),
    };
  }

  get incarnation(): number {
    return this.#value.incarnation;
  }

  get replica(): number {
    return this.#value.replica;
  }

  get seqCeiling(): number {
    return this.#value.seqCeiling;
  }

  get firstStartedAt(): Millis {
    return this.#value.firstStartedAt;
  }

  /** Sets the outbox of the current step, through which changes are persisted. Null between steps. */
  attach(out: Outbox | null): void {
    this.#out = out;
  }

  persist(): void {
    this.#out?.persist({ table: "identity", value: this.#value });
  }

  /** Raises the incarnation to at least `atLeast` and returns the resulting value. */
  raiseIncarnation(atLeast: number): number {
    if (atLeast > this.#value.incarnation) {
      this.#value = { ...this.#value, incarnation: atLeast };
      this.persist();
    }
    return this.#value.incarnation;
  }

  reserveSeq(upTo: number): void {
    this.#value = { ...this.#value, seqCeiling: upTo };
    this.persist();
  }
}
