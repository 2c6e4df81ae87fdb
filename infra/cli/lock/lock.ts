/** A lock is a strong key that exists only as long as its holder renews a lease. See "A lock" in docs/STATE.md. */
import { hostname } from "node:os";
import { type CallOptions, callOk, nullOn, problemIn } from "../api.ts";
import { keyPath, withQuery } from "../commands/values.ts";
import { CommandError } from "../errors.ts";
import type { Target } from "../target.ts";

export interface LockOptions {
  /** Called for each request, because a job may outlive a token of the local planet. */
  readonly target: () => Promise<Target>;
  readonly key: string;
  readonly scope: string | undefined;
  readonly ttlMs: number;
}

export interface Holder {
  /** Null: the key is an ordinary one, which never expires. */
  readonly lease: string | null;
  readonly fencing_token: number;
  readonly value: unknown;
}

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
    const path = withQuery(keyPath(this.#o.key), { scope: this.#o.scope, consistency: "linearizable" });
    return nullOn("key_unknown", this.#call<Holder>("GET", path));
  }

  /** Returns null if another process acquired the lock first. */
  async tryAcquire(): Promise<Grant | null> {
    const { key, scope, ttlMs } = this.#o;
    const requestedAt = performance.now();
    const { lease_id: lease } = await this.#call<{ lease_id: string }>("POST", "/api/leases", { ttl_ms: ttlMs, scope });
    try {
      const path = withQuery(keyPath(key), { scope, lease });
      const value = { host: hostname(), pid: process.pid };
      const written = await this.#call<Holder>("PUT", path, value, { headers: { "if-none-match": "*" } });
      if (performance.now() - requestedAt > ttlMs / 2)
        throw new CommandError(`acquiring ${key} took more than half of --ttl: try again, or use a longer one`);
      return { lease, fencingToken: written.fencing_token, requestedAt };
    } catch (error) {
      // A write without an answer may have been applied. If this fails too, the lease expires.
      await this.release(lease).catch(() => undefined);
      if (problemIn(error).code === "version_mismatch") return null;
      throw error;
    }
  }

  /** Returns false if the lease has ended. The timeout leaves room for a retry within the TTL. */
  async renew(lease: string): Promise<boolean> {
    const timeoutMs = Math.min(LONGEST_CALL_MS, this.#o.ttlMs / 3);
    const renewal = this.#call("PUT", this.#leasePath(lease), undefined, { timeoutMs });
    return (await nullOn("lease_unknown", renewal)) !== null;
  }

  /** Ends the lease instead of deleting the key, which may belong to the next holder by now. */
  async release(lease: string): Promise<void> {
    await nullOn("lease_unknown", this.#call("DELETE", this.#leasePath(lease)));
  }

  #leasePath(lease: string): string {
    return withQuery(`/api/leases/${encodeURIComponent(lease)}`, { scope: this.#o.scope });
  }

  async #call<T>(method: string, path: string, body?: unknown, options?: CallOptions): Promise<T> {
    return callOk<T>(await this.#o.target(), method, path, body, options);
  }
}
