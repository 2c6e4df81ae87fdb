/** Carries frames on virtual time, and loses or repeats them. The simulator and the small worlds share it. */
import type { Millis } from "../../../hub-core/base/types.ts";
import type { VirtualClock } from "../clock/virtual-clock.ts";

/** Each method is called once per frame or copy, in this order, so it may draw random numbers. */
export interface TransitRules<Party> {
  lost(from: Party, to: Party): boolean;
  arrivesAt(from: Party, to: Party): Millis;
  duplicated(from: Party, to: Party): boolean;
}

export class TransitCounts {
  framesSent = 0;
  bytesSent = 0;
  framesLost = 0;
  framesRepeated = 0;
}

export class Transit<Party> {
  readonly counts: TransitCounts;
  readonly #clock: VirtualClock;
  readonly #rules: TransitRules<Party>;

  constructor(clock: VirtualClock, rules: TransitRules<Party>, counts = new TransitCounts()) {
    this.#clock = clock;
    this.#rules = rules;
    this.counts = counts;
  }

  /** Calls `arrive` for each copy of the frame that arrives. `size` is only counted. */
  send(from: Party, to: Party, size: number, arrive: () => void): void {
    this.counts.framesSent += 1;
    this.counts.bytesSent += size;
    if (this.#rules.lost(from, to)) {
      this.counts.framesLost += 1;
      return;
    }
    this.#clock.at(this.#rules.arrivesAt(from, to), arrive);
    if (!this.#rules.duplicated(from, to)) return;
    this.counts.framesRepeated += 1;
    this.#clock.at(this.#rules.arrivesAt(from, to), arrive);
  }
}
