/**
 * Stores the outcomes of writes by idempotency key. A retry gets the same answer and is not applied again, even after a
 * crash.
 */

import { EvictedKeys } from "../../../base/evicted-keys.ts";
import type { Context, Outbox, StoredOutcome } from "../../../base/machine/outbox.ts";
import { type Reply, refused } from "../../../base/problem.ts";
import { hash32 } from "../../../base/random.ts";
import type { Drops } from "../../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import { IDEMPOTENCY_TTL_MS, MAX_IDEMPOTENCY_KEYS } from "../limits.ts";
import { redirectedTo } from "./redirect.ts";
import type { WriteOptions } from "./registry-requests.ts";

/** The edge repeats a request within this time if its 404 has `may_be_new` (REG-76). */
const PROVISIONAL_MS: DurationMs = 2_000;

/** Returns the reply to a write that another hub has applied, if this hub knows of that. */
type Replay = (write: WriteOptions, now: Millis) => Reply | undefined;

export class IdempotentWrites {
  /** Outcomes in insertion order, oldest first. */
  readonly #outcomes: Map<string, StoredOutcome>;
  readonly #drops: Drops;
  readonly #replay: Replay;
  readonly #isGone: (hub: HubId) => boolean;
  /** The keys of stored outcomes that `strictlyOnce` must recognise after their eviction. */
  readonly #strict = new Set<string>();
  readonly #evicted = new EvictedKeys();

  constructor(
    stored: ReadonlyMap<string, StoredOutcome>,
    isGone: (hub: HubId) => boolean,
    drops: Drops,
    replay: Replay,
  ) {
    this.#replay = replay;
    this.#drops = drops;
    this.#isGone = isGone;
    this.#outcomes = new Map([...stored].sort(([, a], [, b]) => a.at - b.at));
    // Storage does not say which writes were strict.
    for (const [key, { reply }] of stored) if (reply.ok) this.#strict.add(key);
  }

  /** Number of stored idempotency keys. */
  get keys(): number {
    return this.#outcomes.size;
  }

  /** Runs `act` at most once per idempotency key. */
  once(write: WriteOptions, act: () => Reply, ctx: Context): Reply {
    const first = this.#recall(write, ctx.now);
    const to = first ? redirectedTo(first) : null;
    if (first && (to === null || !this.#isGone(to))) return first;
    const replayed = this.#replay(write, ctx.now);
    if (replayed) return replayed;
    const reply = act();
    this.#record(write, reply, ctx);
    return reply;
  }

  /** Like `once`, for a write that has another effect when it is repeated, such as an increment. */
  strictlyOnce(write: WriteOptions, act: () => Reply, ctx: Context): Reply {
    const key = write.idempotencyKey;
    if (key === undefined) return act();
    if (!this.#outcomes.has(key) && this.#evicted.has(key, ctx.now)) {
      const detail =
        "A request with this Idempotency-Key was applied, and its result is no longer stored. This one was not applied. Read the key to check its value.";
      return refused(409, "already_applied", detail);
    }
    const reply = this.once(write, act, ctx);
    if (reply.ok) this.#strict.add(key);
    return reply;
  }

  /** True if the write has succeeded before, so that it gets the stored reply and changes nothing. */
  isRepeated(write: WriteOptions, now: Millis): boolean {
    return this.#recall(write, now)?.ok === true || this.#replay(write, now) !== undefined;
  }

  /** Returns the original reply, an error if the key was used for a different request, or undefined for a new key. */
  #recall(write: WriteOptions, now: Millis): Reply | undefined {
    if (write.idempotencyKey === undefined) return undefined;
    const outcome = this.#outcomes.get(write.idempotencyKey);
    if (!outcome || now - outcome.at >= IDEMPOTENCY_TTL_MS) return undefined;
    // The hub to which we redirected the request has redirected it back, so handle it again.
    if (write.assigned === true && redirectedTo(outcome.reply) !== null) return undefined;
    const { reply, at } = outcome;
    const isProvisional = !reply.ok && reply.problem.extra?.may_be_new === true && now - at < PROVISIONAL_MS;
    if (outcome.request === fingerprint(write)) return isProvisional ? undefined : reply;
    const detail = "This Idempotency-Key was already used for a different request. Use a new key for a new request.";
    return refused(422, "idempotency_key_reused", detail);
  }

  /**
   * Server errors are not stored, so that a retry can succeed. Redirects are stored, because only the first attempt's
   * target knows its outcome.
   */
  #record(write: WriteOptions, reply: Reply, ctx: Context): void {
    if (write.idempotencyKey === undefined || (!reply.ok && reply.problem.status >= 500)) return;
    // The edge repeats this request with the same key (REG-98).
    if (!reply.ok && reply.problem.extra?.changing_owner === true) return;
    // The caller may get this as a 503, and then retries until the hub has learned of the region (REG-71).
    if (!reply.ok && reply.problem.code === "region_unknown") return;
    this.#forget(write.idempotencyKey, ctx);
    this.cleanUp(ctx, MAX_IDEMPOTENCY_KEYS - 1);
    const value = { request: fingerprint(write), reply, at: ctx.now };
    this.#outcomes.set(write.idempotencyKey, value);
    ctx.persist({ table: "outcome", key: write.idempotencyKey, value });
  }

  /** Removes the expired outcomes and the oldest ones beyond `most`, and returns their number. */
  cleanUp(ctx: Context, most = Number.POSITIVE_INFINITY): number {
    const before = this.#outcomes.size;
    for (const [key, { at }] of this.#outcomes) {
      if (this.#outcomes.size <= most && ctx.now - at < IDEMPOTENCY_TTL_MS) break;
      if (ctx.now - at < IDEMPOTENCY_TTL_MS) this.#drops.dropped("idempotency_keys");
      if (this.#strict.has(key)) this.#evicted.add(key, at, ctx.now);
      this.#forget(key, ctx);
    }
    return before - this.#outcomes.size;
  }

  #forget(key: string, out: Outbox): void {
    this.#strict.delete(key);
    if (this.#outcomes.delete(key)) out.persist({ table: "outcome", key, value: null });
  }
}

/** The fields that differ between retries and redirects. */
const DELIVERY = ["idempotencyKey", "assigned", "redirects", "onlyIfSynced", "withoutOwner", "notAfter", "byAgent"];

function fingerprint(write: WriteOptions): string {
  const body = Object.entries(write).filter(([name]) => !DELIVERY.includes(name));
  const text = JSON.stringify(Object.fromEntries(body));
  return `${text.length}-${hash32(text).toString(36)}-${hash32(text, 1).toString(36)}`;
}

/** Returns 53 bits that are the same for all retries of a write, or undefined if it has no key. */
export function hashRequest(write: WriteOptions): number | undefined {
  if (write.idempotencyKey === undefined) return undefined;
  const text = `${write.idempotencyKey} ${fingerprint(write)}`;
  return (hash32(text, 1) & 0x1f_ffff) * 0x1_0000_0000 + hash32(text, 2);
}
