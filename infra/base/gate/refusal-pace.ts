/**
 * Holds refusals back when there are very many. Clients that ignore `Retry-After` would otherwise keep the gate busy with
 * refusals, and delay the requests that it admits.
 */

/** At this rate, refusals take about a third of a core. */
const REFUSAL_EVERY_MS = 1 / 5;
const BURST_MS = 250;
const LONGEST_HOLD_MS = 1_000;
/** Refusals share a timer, because objects that live for a second are expensive to collect. */
const BATCH_MS = 10;

export class RefusalPace {
  readonly #release: (send: () => void) => void;
  #pacedUntil = Number.NEGATIVE_INFINITY;
  #batch: { readonly dueAt: number; readonly sends: (() => void)[] } | null = null;

  constructor(release: (send: () => void) => void) {
    this.#release = release;
  }

  /** Releases `send` now, or within a second. */
  add(send: () => void, now: number): void {
    this.#pacedUntil = Math.min(Math.max(this.#pacedUntil, now - BURST_MS) + REFUSAL_EVERY_MS, now + LONGEST_HOLD_MS);
    if (this.#pacedUntil <= now) return this.#release(send);
    if (this.#batch && this.#pacedUntil <= this.#batch.dueAt) return void this.#batch.sends.push(send);
    const batch = { dueAt: this.#pacedUntil + BATCH_MS, sends: [send] };
    this.#batch = batch;
    setTimeout(
      () => {
        if (this.#batch === batch) this.#batch = null;
        for (const each of batch.sends) this.#release(each);
      },
      Math.ceil(batch.dueAt - now),
    );
  }
}
