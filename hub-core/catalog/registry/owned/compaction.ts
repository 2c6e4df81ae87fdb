/**
 * Withdrawals and confirmed tombstones expire, so a hub that was away can miss one and keep the record that it replaced.
 * Once a day, a hub therefore publishes its records again, and then declares all its older ones void (REG-101).
 */

import type { Context } from "../../../base/machine/outbox.ts";
import { hash32 } from "../../../base/random.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import { isStateKey, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import type { RecordRules } from "../../../base/wire/record-kind.ts";
import { COMPACT_EVERY_MS } from "../limits.ts";
import type { Uses } from "./parts.ts";

type Options = Uses<"log" | "owned" | "firstStartedAt">;

/** This pace keeps gossip's queues short. */
const RECORDS_PER_ROUND = 20;
const ROUND_MS: DurationMs = 100;
/** Hubs that were deployed together would otherwise publish the whole catalog within a second, every day. */
const SPREAD_MS: DurationMs = 3_600_000;

export class Compaction {
  readonly #o: Options;
  readonly #everyMs: DurationMs;
  #isHeld = false;
  #toRepeat: string[] = [];
  #repeatAt: Millis = Number.POSITIVE_INFINITY;
  #dueAt: Millis = Number.POSITIVE_INFINITY;
  /** The keys that remain to be published, and the last sequence number from before the first of them. */
  #running: { readonly keys: string[]; readonly upTo: number } | null = null;

  constructor(options: Options) {
    this.#o = options;
    this.#everyMs = COMPACT_EVERY_MS - (hash32(options.self.hubId) % SPREAD_MS);
  }

  start(now: Millis): void {
    const last = this.#o.log.newest(recordKeys.compaction)?.body;
    const lastAt = last?.kind === "compaction" ? last.at : this.#o.firstStartedAt;
    this.#dueAt = Math.min(lastAt, now) + this.#everyMs;
    this.#isHeld = last?.kind === "compaction" && last.upTo === 0;
  }

  /**
   * Publishes the stored contributions to eventual keys again, and voids nothing. If the disk is an earlier copy, peers
   * can only then see and correct them (FENCE-4). The same holds for registered clusters (FENCE-6).
   */
  repeat(withClusters: boolean, now: Millis): void {
    const mayBeDeleted = ({ key, body, expiresAt }: Rumor): boolean =>
      body.kind === "cluster" ? withClusters && body.declaredIn === 0 : isStateKey(key) && !expiresAt;
    this.#toRepeat = this.#o.log.rumors().flatMap((rumor) => (mayBeDeleted(rumor) ? rumor.key : []));
    if (this.#toRepeat.length > 0) this.#repeatAt = now;
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Keeps the records that only peers have from becoming void. An empty range stores this state for the next start. */
  hold(ctx: Context): void {
    if (this.#isHeld) return;
    this.#isHeld = true;
    this.#running = null;
    this.#declareVoid(0, ctx);
  }

  release(now: Millis): void {
    this.#isHeld = false;
    this.hasten(now);
  }

  /** Compacts early, because peers keep the records that this hub has evicted. */
  hasten(now: Millis): void {
    if (this.#running === null) this.#dueAt = now;
  }

  nextDeadline(): Millis {
    return Math.min(this.#repeatAt, this.#isHeld ? Number.POSITIVE_INFINITY : this.#dueAt);
  }

  /** Returns true when a compaction has ended. */
  tick(ctx: Context): boolean {
    const { now } = ctx;
    if (this.#repeatAt <= now) {
      for (const key of this.#toRepeat.splice(0, RECORDS_PER_ROUND)) this.#republish(key, ctx);
      this.#repeatAt = this.#toRepeat.length > 0 ? now + ROUND_MS : Number.POSITIVE_INFINITY;
    }
    if (this.nextDeadline() > now) return false;
    const { log } = this.#o;
    // A key that changes meanwhile is published too, because a change of load leaves the stored record's number as it is.
    this.#running ??= {
      keys: log.rumors().flatMap((rumor) => (isRepeated(rumor, log.kinds.at(rumor.key)) ? [rumor.key] : [])),
      upTo: log.lastSeq,
    };
    const { keys, upTo } = this.#running;
    for (const key of keys.splice(0, RECORDS_PER_ROUND)) this.#republish(key, ctx);
    this.#dueAt = now + (keys.length > 0 ? ROUND_MS : this.#everyMs);
    if (keys.length > 0) return false;
    this.#running = null;
    this.#declareVoid(upTo, ctx);
    return true;
  }

  #declareVoid(upTo: number, ctx: Context): void {
    const { log } = this.#o;
    const body = { kind: "compaction", from: log.firstSeq, upTo, at: ctx.now } as const;
    log.publish({ key: recordKeys.compaction, body, priority: "normal", expiresAt: null, durable: true }, ctx);
  }

  #republish(key: string, ctx: Context): void {
    const { log, owned } = this.#o;
    const rumor = log.newest(key);
    if (rumor?.body.kind === "cluster") owned.republish(rumor.body.clusterId, ctx);
    else if (rumor) log.publish({ ...rumor, priority: "normal", durable: true }, ctx);
  }
}

/** Peers drop all but the history of a hub that has left for a day, so its other stored records are repeated too. */
function isRepeated({ key, expiresAt }: Rumor, { isCompacted, isStored, lifetime }: RecordRules): boolean {
  if (key === recordKeys.hub || key === recordKeys.compaction) return false;
  return isCompacted || (isStored && lifetime !== "history" && expiresAt === null);
}
