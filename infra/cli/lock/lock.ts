/** A lock is a strong key that exists only as long as its holder renews a lease. See "A lock" in docs/guides/STATE.md. */
import { hostname } from "node:os";
import type { Key } from "../../../client/answers.ts";
import type { BodyOf, EdgeApi } from "../../../client/typed.ts";
import {
  type ApiCall,
  type CallOptions,
  callOk,
  type InputOf,
  keyParam,
  nullOn,
  problemIn,
  segment,
  type Target,
} from "../../base/api.ts";
import { CommandError } from "../../base/errors.ts";

export interface LockOptions {
  /** Called for each request, because a job may outlive a token of the local planet. */
  readonly target: () => Promise<Target>;
  readonly key: string;
  readonly scope: string | undefined;
  readonly ttlMs: number;
}

export type Holder = Pick<Extract<Key, { fencing_token: number }>, "lease" | "fencing_token" | "value">;

export interface Grant {
  readonly lease: string;
  readonly fencingToken: number;
  /** `performance.now()` before the lease was requested. The hubs count its TTL from a later moment. */
  readonly requestedAt: number;
}

const LONGEST_CALL_MS = 15_000;

export class Lock {
  readonly #o: LockOptions;

  constructor(options: LockOptions) {
    this.#o = options;
  }

  /** The current holder, or null if the lock is free. */
  holder(): Promise<Holder | null> {
    const param = keyParam(this.#o.key);
    const query = { scope: this.#o.scope, consistency: "linearizable" } as const;
    // The cast is safe, because a linearizable read returns only strong keys.
    return nullOn(
      "key_unknown",
      this.#call(({ api }) => api.state[":key{[^]+}"].$get({ param, query })) as Promise<Holder>,
    );
  }

  /** Returns null if another process acquired the lock first. */
  async tryAcquire(): Promise<Grant | null> {
    const { key, scope, ttlMs } = this.#o;
    const requestedAt = performance.now();
    const { lease_id: lease } = await this.#call(({ api }) =>
      api.leases.$post({ header: {}, json: { ttl_ms: ttlMs, scope } }),
    );
    try {
      const input = { param: keyParam(key), query: { scope, lease }, header: { "if-none-match": "*" } } as const;
      const value = { host: hostname(), pid: process.pid };
      const written = (await this.#call(({ api }) =>
        api.state[":key{[^]+}"].$put({ ...input, json: value }),
      )) as Holder;
      if (performance.now() - requestedAt > ttlMs / 2)
        throw new CommandError(`acquiring ${key} took more than half of --ttl: try again, or use a longer one`);
      return { lease, fencingToken: written.fencing_token, requestedAt };
    } catch (error) {
      // Release the lease, because a write that timed out may still have acquired the lock. If the release fails too,
      // the lease expires.
      await this.release(lease).catch(() => undefined);
      if (problemIn(error).code === "version_mismatch") return null;
      throw error;
    }
  }

  /** Returns false if the lease has ended. The timeout leaves room for a retry within the TTL. */
  async renew(lease: string): Promise<boolean> {
    const timeoutMs = Math.min(LONGEST_CALL_MS, this.#o.ttlMs / 3);
    const renewal = this.#call(({ api }) => api.leases[":id"].$put(this.#leaseInput(lease)), { timeoutMs });
    return (await nullOn("lease_unknown", renewal)) !== null;
  }

  /** Ends the lease instead of deleting the key, which may belong to the next holder by now. */
  async release(lease: string): Promise<void> {
    await nullOn(
      "lease_unknown",
      this.#call(({ api }) => api.leases[":id"].$delete(this.#leaseInput(lease))),
    );
  }

  #leaseInput(lease: string): InputOf<EdgeApi["api"]["leases"][":id"]["$put"]> {
    return { param: { id: segment(lease) }, query: { scope: this.#o.scope }, header: {} };
  }

  async #call<R>(made: ApiCall<R>, options?: CallOptions): Promise<BodyOf<R>> {
    return callOk(await this.#o.target(), made, options);
  }
}
