/**
 * Keeps a lock, and reports its loss early enough that the job has ended before the lease expires.
 *
 *   0          1/6                       2/3            9/10      1 × TTL
 *   renewal    next renewal, retries …   SIGTERM        SIGKILL   another process can acquire the lock
 */
import type { Grant, Lock } from "./lock.ts";

const RENEW_AT = 1 / 6;
const GIVE_UP_AT = 2 / 3;
const KILL_AT = 9 / 10;
const RETRY_MS = 250;
const VERIFY_EVERY_MS = 1_000;
/** The most time that a job gets between SIGTERM and SIGKILL. */
export const GRACE_MS = 5_000;

export interface Loss {
  readonly reason: string;
  /** How long the job may take to stop. */
  readonly graceMs: number;
}

type RenewedLock = Pick<Lock, "renew" | "holder">;

export class Renewal {
  readonly #lock: RenewedLock;
  readonly #grant: Grant;
  readonly #ttlMs: number;
  readonly #lost: (loss: Loss) => void;
  readonly #timers = new Map<string, NodeJS.Timeout>();
  #renewedAt = 0;
  #failure: string | null = null;
  #isStopped = false;

  /** `lost` is called once at most, and never after `stop`. */
  constructor(lock: RenewedLock, grant: Grant, ttlMs: number, lost: (loss: Loss) => void) {
    this.#lock = lock;
    this.#grant = grant;
    this.#ttlMs = ttlMs;
    this.#lost = lost;
    this.#renewed(grant.requestedAt);
    this.#schedule("verify", VERIFY_EVERY_MS, () => this.#verify());
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  #renewed(requestedAt: number): void {
    this.#renewedAt = requestedAt;
    this.#failure = null;
    this.#schedule("renew", this.#msUntil(RENEW_AT), () => this.#renew());
    this.#schedule("give up", this.#msUntil(GIVE_UP_AT), () =>
      this.#lose(`its lease could not be renewed in time (${this.#failure ?? "no answer"})`),
    );
  }

  async #renew(): Promise<void> {
    const requestedAt = performance.now();
    try {
      if (await this.#lock.renew(this.#grant.lease)) this.#renewed(requestedAt);
      else this.#lose("its lease has expired or was revoked");
    } catch (error) {
      this.#failure = error instanceof Error ? error.message : String(error);
      this.#schedule("renew", RETRY_MS, () => this.#renew());
    }
  }

  /**
   * Checks that the lock's key is still ours. Renewals cannot show that, because they succeed even after an operator
   * has deleted or overwritten the key.
   */
  async #verify(): Promise<void> {
    const isTaken = await this.#lock.holder().then(
      (holder) => holder?.lease !== this.#grant.lease,
      // A failed read does not mean that the lock is lost. Failing renewals will detect an outage.
      () => false,
    );
    if (isTaken) this.#lose("its key was deleted or replaced");
    else this.#schedule("verify", VERIFY_EVERY_MS, () => this.#verify());
  }

  #lose(reason: string): void {
    if (this.#isStopped) return;
    this.stop();
    this.#lost({ reason, graceMs: Math.min(GRACE_MS, this.#msUntil(KILL_AT)) });
  }

  #msUntil(shareOfTtl: number): number {
    return Math.max(0, this.#renewedAt + shareOfTtl * this.#ttlMs - performance.now());
  }

  #schedule(name: "renew" | "verify" | "give up", ms: number, action: () => unknown): void {
    clearTimeout(this.#timers.get(name));
    if (!this.#isStopped) this.#timers.set(name, setTimeout(action, ms));
  }
}
