/**
 * Limits the number of concurrent health checks. The hub observes the same limit, but can exceed it, for example when a
 * cluster is removed during its check. Excess checks are queued, and a newer check replaces a queued one for the same
 * cluster and URL.
 */
import { type Check, MAX_CHECKS_AT_ONCE } from "../../hub-core/base/machine/outbox.ts";
import type { CheckOutcome } from "../../hub-core/hub/contract.ts";

/** Maximum number of queued health checks. When the queue is full, a new check is reported as timed out. */
export const MAX_CHECKS_WAITING = 1_024;

/** Calls `done` exactly once. It takes a callback so that the simulator can run the queue on virtual time. */
export type CheckRunner = (check: Check, done: (outcome: CheckOutcome) => void) => void;

export class CheckQueue {
  readonly #waiting = new Map<string, Check>();
  readonly #run: CheckRunner;
  readonly #report: (check: Check, outcome: CheckOutcome) => void;
  #running = 0;

  constructor(run: CheckRunner, report: (check: Check, outcome: CheckOutcome) => void) {
    this.#run = run;
    this.#report = report;
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  submit(check: Check): void {
    const key = check.isForDns ? String(check.token) : `${check.clusterId} ${check.url}`;
    if (!this.#waiting.has(key) && this.#waiting.size >= MAX_CHECKS_WAITING) {
      this.#report(check, { kind: "timeout" });
      return;
    }
    this.#waiting.set(key, check);
    this.#pump();
  }

  #pump(): void {
    for (const [key, check] of this.#waiting) {
      if (this.#running >= MAX_CHECKS_AT_ONCE) return;
      this.#waiting.delete(key);
      this.#running += 1;
      this.#run(check, (outcome) => {
        this.#running -= 1;
        this.#report(check, outcome);
        this.#pump();
      });
    }
  }
}
