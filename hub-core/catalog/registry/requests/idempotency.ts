/**
 * Stores the outcomes of writes by idempotency key. A retry gets the same answer and is not applied again, even after a
 * crash.
 */
import type { Context, Outbox, StoredOutcome } from "../../../base/machine/outbox.ts";
import { type Reply, refused } from "../../../base/problem.ts";
import { hash32 } from "../../../base/random.ts";
import type { Millis } from "../../../base/types.ts";
import { IDEMPOTENCY_TTL_MS, MAX_IDEMPOTENCY_KEYS } from "../limits.ts";
import { redirectedTo } from "./redirect.ts";
import type { WriteOptions } from "./registry-requests.ts";

export class IdempotencyTable {
  /** Outcomes in insertion order, oldest first. */
  readonly #outcomes: Map<string, StoredOutcome>;

  constructor(stored: ReadonlyMap<string, StoredOutcome>) {
    this.#outcomes = new Map([...stored].sort(([, a], [, b]) => a.at - b.at));
  }

  get size(): number {
    return this.#outcomes.size;
  }

  /** Returns the original reply, an error if the key was used for a different request, or undefined for a new key. */
  recall(write: WriteOptions, now: Millis): Reply | undefined {
    if (write.idempotencyKey === undefined) return undefined;
    const outcome = this.#outcomes.get(write.idempotencyKey);
    if (!outcome || now - outcome.at >= IDEMPOTENCY_TTL_MS) return undefined;
    // The hub to which we redirected the request has redirected it back, so handle it again.
    if (write.assigned === true && redirectedTo(outcome.reply) !== null) return undefined;
    if (outcome.request === fingerprint(write)) return outcome.reply;
    const detail = "This Idempotency-Key was already used for a different request. Use a new key for a new request.";
    return refused(422, "idempotency_key_reused", detail);
  }

  /**
   * Server errors are not stored, so that a retry can succeed. Redirects are stored, because only the first attempt's
   * target knows its outcome.
   */
  record(write: WriteOptions, reply: Reply, ctx: Context): void {
    if (write.idempotencyKey === undefined || (!reply.ok && reply.problem.status >= 500)) return;
    this.#forget(write.idempotencyKey, ctx);
    for (const [key, { at }] of this.#outcomes) {
      if (this.#outcomes.size < MAX_IDEMPOTENCY_KEYS && ctx.now - at < IDEMPOTENCY_TTL_MS) break;
      this.#forget(key, ctx);
    }
    const value = { request: fingerprint(write), reply, at: ctx.now };
    this.#outcomes.set(write.idempotencyKey, value);
    ctx.persist({ table: "outcome", key: write.idempotencyKey, value });
  }

  /** Removes expired outcomes and returns their number. */
  cleanUp(ctx: Context): number {
    const before = this.#outcomes.size;
    for (const [key, { at }] of this.#outcomes) {
      if (ctx.now - at < IDEMPOTENCY_TTL_MS) break;
      this.#forget(key, ctx);
    }
    return before - this.#outcomes.size;
  }

  #forget(key: string, out: Outbox): void {
    if (this.#outcomes.delete(key)) out.persist({ table: "outcome", key, value: null });
  }
}

/** Hashes the request without the fields that differ between retries and redirects. */
function fingerprint(write: WriteOptions): string {
  const {
    idempotencyKey: _key,
    assigned: _assigned,
    redirects: _redirects,
    onlyIfSynced: _condition,
    withoutOwner: _owner,
    notAfter: _deadline,
    ...body
  } = write;
  const text = JSON.stringify(body);
  return `${text.length}-${hash32(text).toString(36)}-${hash32(text, 1).toString(36)}`;
}
