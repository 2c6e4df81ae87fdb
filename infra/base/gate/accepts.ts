/**
 * Keeps the turns of the event loop short while connections wait to be accepted (LOAD-5).
 *
 * Node accepts one connection in each turn. A turn that answers a thousand busy connections makes them all send again, so
 * a new connection would wait for many seconds in the kernel's queue, even if it carries a heartbeat.
 */

/** The requests that may start in a turn after an accepted connection, and the refusals that may be sent. */
export const AFTER_ACCEPT = 2;

export class Accepts {
  #hasAccepted = false;
  /** Infinite unless a connection was accepted in this turn or in the previous one. */
  #startsLeft = Number.POSITIVE_INFINITY;
  readonly #resumes = new Set<() => void>();
  /** Oldest first. */
  readonly #refusals = new Set<() => void>();

  /** Whether further connections are likely to wait in the kernel. */
  get areWaiting(): boolean {
    return this.#startsLeft !== Number.POSITIVE_INFINITY;
  }

  accepted(): void {
    this.#hasAccepted = true;
    if (this.#startsLeft === Number.POSITIVE_INFINITY) this.#limitTurn();
  }

  /** If this returns false, `resume` is called after this turn. */
  mayStart(resume: () => void): boolean {
    if (this.#startsLeft <= 0) this.#resumes.add(resume);
    return this.#startsLeft > 0;
  }

  started(): void {
    this.#startsLeft -= 1;
  }

  /** Calls `send` now, or in a later turn. */
  refuse(send: () => void): void {
    if (this.#startsLeft === Number.POSITIVE_INFINITY) send();
    else this.#refusals.add(send);
  }

  #limitTurn(): void {
    this.#startsLeft = AFTER_ACCEPT;
    setImmediate(() => this.#endTurn());
  }

  #endTurn(): void {
    if (this.#hasAccepted) this.#limitTurn();
    else this.#startsLeft = Number.POSITIVE_INFINITY;
    this.#hasAccepted = false;
    let refusalsLeft = this.#startsLeft;
    for (const send of this.#refusals) {
      if (refusalsLeft-- === 0) break;
      this.#refusals.delete(send);
      send();
    }
    const resumes = [...this.#resumes];
    this.#resumes.clear();
    for (const resume of resumes) resume();
  }
}

/** All ports of the gate share its event loop. */
export const accepts = new Accepts();
