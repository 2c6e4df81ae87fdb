/** A lease that renews itself until it is released. */
import { pause } from "../lib/waits.ts";
import { scoped } from "./abort-link.ts";
import { reasonOf, undefinedOn } from "./errors.ts";
import { initOf, type ScopeOptions, scopeOf } from "./state.ts";
import { steadyNow } from "./steady-clock.ts";
import { ANSWER_WITHIN_MS } from "./timeouts.ts";
import type { Call } from "./typed.ts";

const RENEWALS_PER_TTL = 6;
const RETRY_MS = 250;
/** The hubs also grant a lease whose request was aborted, and only their answer has the id for releasing it. */
const LATE_GRANT_MS = 2_000;

export class Lease {
  readonly id: string;
  readonly ttlMs: number;
  /** When the last successful request was sent. The hubs count the TTL from a later moment. */
  renewedAt: number;
  /** Why the renewals since then have failed. */
  failure: string | null = null;
  readonly #call: Call;
  readonly #input: { param: { id: string }; query: { scope: string | undefined }; header: object };
  readonly #over = new AbortController();

  /** May return a lease shortly after the signal has aborted. The caller must release that one too. */
  static async grant(call: Call, ttlMs: number, options: ScopeOptions): Promise<Lease> {
    const { signal } = options;
    signal?.throwIfAborted();
    const requestedAt = steadyNow();
    const json = { ttl_ms: ttlMs, scope: scopeOf(options) };
    const { lease_id } = await scoped(null, (request) => {
      const giveUp = (): void => void pause(LATE_GRANT_MS, request.signal).then(() => request.abort(signal?.reason));
      signal?.addEventListener("abort", giveUp, { signal: request.signal });
      return call(({ api }) => api.leases.$post({ header: {}, json }, initOf(request)));
    });
    return new Lease(call, lease_id, json.scope, ttlMs, requestedAt);
  }

  private constructor(call: Call, id: string, scope: string | undefined, ttlMs: number, requestedAt: number) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.renewedAt = requestedAt;
    this.#call = call;
    this.#input = { param: { id: encodeURIComponent(id) }, query: { scope }, header: {} };
    void this.#keep();
  }

  /** Aborts when the hubs no longer know the lease, or when it is abandoned. */
  get ended(): AbortSignal {
    return this.#over.signal;
  }

  /** The time until this share of the TTL has passed since the last renewal. */
  msUntil(share: number): number {
    return this.renewedAt + share * this.ttlMs - steadyNow();
  }

  abandon(): void {
    this.#over.abort();
  }

  async release(): Promise<void> {
    this.abandon();
    const revoke = (scope: AbortController): Promise<unknown> =>
      this.#call(({ api }) => api.leases[":id"].$delete(this.#input, initOf(scope)));
    await undefinedOn("lease_unknown", scoped(null, revoke, Math.min(ANSWER_WITHIN_MS, this.ttlMs / 2)));
  }

  async #keep(): Promise<void> {
    while (await pause(this.failure === null ? this.msUntil(1 / RENEWALS_PER_TTL) : RETRY_MS, this.ended)) {
      const requestedAt = steadyNow();
      try {
        const renewal = this.#call(({ api }) => api.leases[":id"].$put(this.#input, initOf(this.#over)));
        if (!(await undefinedOn("lease_unknown", renewal))) return this.abandon();
        this.renewedAt = requestedAt;
        this.failure = null;
      } catch (error) {
        this.failure = reasonOf(error);
      }
    }
  }
}
