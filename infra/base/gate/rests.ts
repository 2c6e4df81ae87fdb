/**
 * Lets the gate sleep between the turns of its event loop while it refuses a flood (LOAD-5), as a network card coalesces
 * interrupts. Otherwise each request would wake the gate, and interrupt a runtime on the same core.
 */
import { Budget, type BudgetOptions } from "../../../hub-core/base/load/budget.ts";

const REST_MS = 8;
/** So few refusals are not worth delaying the admitted requests. */
export const FEW_REFUSALS: BudgetOptions = { max: 100, perSecond: 200 };
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

/** A timer would not do, because the event loop reads its sockets while it waits for one. */
function block(): void {
  Atomics.wait(NEVER_NOTIFIED, 0, 0, REST_MS);
}

export class Rests {
  readonly #few = new Budget(FEW_REFUSALS);
  readonly #accepts: { readonly areWaiting: boolean };
  readonly #rest: () => void;
  #isPlanned = false;

  constructor(accepts: { readonly areWaiting: boolean }, rest = block) {
    this.#accepts = accepts;
    this.#rest = rest;
  }

  refused(now: number): void {
    if (this.#few.take(now) || this.#isPlanned) return;
    this.#isPlanned = true;
    setImmediate(() => {
      this.#isPlanned = false;
      // Node accepts only one connection in each turn.
      if (!this.#accepts.areWaiting) this.#rest();
    });
  }
}
