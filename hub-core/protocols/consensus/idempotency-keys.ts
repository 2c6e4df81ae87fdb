/**
 * Stores the first result for each Idempotency-Key, so that a retry gets the same reply from every hub of the group.
 */

import { EvictedKeys } from "../../base/evicted-keys.ts";
import { type Reply, refused } from "../../base/problem.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { Millis } from "../../base/types.ts";
import type { Reader, Writer } from "../../base/wire/bytes.ts";
import { list, struct, text, uint } from "../../base/wire/codec.ts";
import type { Command } from "../../base/wire/log.ts";
import { IDEMPOTENCY_TTL_MS, MAX_IDEMPOTENCY_BYTES, MAX_IDEMPOTENCY_KEYS } from "./limits.ts";
import { REPLY_BYTES } from "./sessions.ts";

type Idempotency = NonNullable<Command["idempotency"]>;

interface Outcome {
  readonly key: string;
  readonly request: string;
  /** The reply, encoded as JSON. */
  readonly reply: string;
  readonly at: Millis;
}

interface Held extends Outcome {
  /** The value of `#turnover` after this outcome was added. */
  readonly turnover: number;
}

const stored = list(
  struct({ key: text(255), request: text(128), reply: text(REPLY_BYTES), at: uint }),
  MAX_IDEMPOTENCY_KEYS,
);

export class IdempotencyKeys {
  /** Insertion order is oldest first, because log time is monotonic. */
  #outcomes = new Map<string, Held>();
  #bytes = 0;
  /** The next outcomes to evict, oldest last. Finding the first entry of a Map is slow after many deletions. */
  #evictable: Outcome[] = [];
  readonly #evicted = new EvictedKeys();
  /** All outcomes ever added, as a multiple of the table's capacity. An outcome stays until this has grown by 1. */
  #turnover = 0;
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  get size(): number {
    return this.#outcomes.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns the stored reply, 422 `idempotency_key_reused` if the key was used for a different request, or undefined
   * for a new key.
   */
  recall({ key, request }: Idempotency, at: Millis): Reply | undefined {
    const outcome = this.#outcomes.get(key);
    if (!outcome || at - outcome.at >= IDEMPOTENCY_TTL_MS) return undefined;
    if (outcome.request === request) return JSON.parse(outcome.reply) as Reply;
    const detail = "This Idempotency-Key was already used for a different request. Use a new key for a new request.";
    return refused(422, "idempotency_key_reused", detail);
  }

  /**
   * Returns the reply to a retry that must stay out of the log, because its key is evicted or could be before the retry
   * is applied. Half of the table is four times as many commands as can be uncommitted.
   */
  recallLate(idempotency: Idempotency, at: Millis): Reply | undefined {
    const held = this.#outcomes.get(idempotency.key);
    if (held) return this.#turnover - held.turnover > 1 / 2 ? this.recall(idempotency, at) : undefined;
    if (!this.#evicted.has(idempotency.key, at)) return undefined;
    const detail =
      "An earlier request used this Idempotency-Key, and its result is no longer stored. This request was not applied again. Read the key to check the outcome.";
    return refused(504, "outcome_unknown", detail);
  }

  /** Stores a reply. Transient errors (429, 5xx) are not stored, so that a retry runs again. */
  record({ key, request }: Idempotency, reply: Reply, json: string, at: Millis): void {
    if (!reply.ok && (reply.problem.status >= 500 || reply.problem.status === 429)) return;
    this.#forget(key);
    this.#hold({ key, request, reply: json, at });
    for (let oldest = this.#oldest(); oldest; oldest = this.#oldest()) {
      if (!this.#isFull() && at - oldest.at < IDEMPOTENCY_TTL_MS) return;
      if (this.#isFull()) this.#drops?.dropped("consensus_outcomes");
      this.#forget(oldest.key);
      this.#evicted.add(oldest.key, oldest.at, at);
    }
  }

  write(writer: Writer): void {
    stored.write(writer, [...this.#outcomes.values()]);
  }

  read(reader: Reader): () => void {
    const outcomes = stored.read(reader);
    return () => {
      this.#outcomes = new Map();
      this.#evictable = [];
      this.#bytes = 0;
      for (const outcome of outcomes) this.#hold(outcome);
    };
  }

  #hold(outcome: Outcome): void {
    const { key, request, reply, at } = outcome;
    this.#bytes += sizeOf(outcome);
    this.#turnover += Math.max(1 / MAX_IDEMPOTENCY_KEYS, sizeOf(outcome) / MAX_IDEMPOTENCY_BYTES);
    this.#outcomes.set(key, { key, request, reply, at, turnover: this.#turnover });
  }

  #oldest(): Outcome | undefined {
    for (let next = this.#evictable.at(-1); next; next = this.#evictable.at(-1)) {
      if (this.#outcomes.get(next.key) === next) return next;
      this.#evictable.pop();
    }
    this.#evictable = [...this.#outcomes.values()].reverse();
    return this.#evictable.at(-1);
  }

  #isFull(): boolean {
    return this.#outcomes.size > MAX_IDEMPOTENCY_KEYS || this.#bytes > MAX_IDEMPOTENCY_BYTES;
  }

  #forget(key: string): void {
    const outcome = this.#outcomes.get(key);
    if (!outcome) return;
    this.#outcomes.delete(key);
    this.#bytes -= sizeOf(outcome);
  }
}

function sizeOf({ key, request, reply }: Outcome): number {
  return key.length + request.length + reply.length;
}
