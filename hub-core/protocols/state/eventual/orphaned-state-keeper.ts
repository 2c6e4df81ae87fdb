/**
 * Keeps a hub's writes to eventual keys alive after that hub is gone, by republishing its contributions. Also retires
 * contributions that are no longer needed. Changed keys are reviewed in small batches.
 */
import type { Context } from "../../../base/machine/outbox.ts";
import { hash32 } from "../../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import { isGone, recordKeys } from "../../../base/wire/catalog.ts";
import { MAX_CONTRIBUTION_BYTES } from "../../../base/wire/state-records.ts";
import { covers, join, type KeyState } from "../types/key-state.ts";
import { sizeOf, toContribution } from "./contribution.ts";
import type { DeletedKeys } from "./deleted-keys.ts";
import { type EventualKey, isOnBehalf, joinSources, type Source } from "./eventual-key.ts";
import type { KeyTable } from "./key-table.ts";
import { KEYS_PER_ROUND, ROUND_MS } from "./limits.ts";
import type { EventualOptions } from "./options.ts";
import type { Presence } from "./presence.ts";
import { findPrunable, RECOVERED_AFTER_MS } from "./pruning.ts";
import { noteAbsentCopies, rememberDeletion, tombstoneFor } from "./revivals.ts";
import type { Writer } from "./writer.ts";

/**
 * Delay before a failed hub's contributions are republished. The hub may return soon, and all hubs still hold its
 * records.
 */
const TAKE_OVER_AFTER_MS: DurationMs = 30_000;
/** Time allowed for a hub that lost its storage to recover and republish its own contributions. */
const LOST_AFTER_MS: DurationMs = 2_000;
/** Stagger between successive takeover candidates. It gives the previous candidate's record time to arrive. */
const RANK_MS: DurationMs = 3_000;
const MAX_RANK = 40;
/**
 * How long a hub must be back before copies of its contributions are retired. Its replica id may have changed, and that
 * update arrives later.
 */
const SETTLED_AFTER_MS: DurationMs = 10_000;
/** Delay before a deleted key is garbage-collected, in case it is written again soon. */
const COLLECT_AFTER_MS: DurationMs = 20_000;

export class OrphanedStateKeeper {
  readonly #options: EventualOptions;
  readonly #table: KeyTable;
  readonly #tombstones: DeletedKeys;
  readonly #presence: Presence;
  readonly #writer: Writer;
  /** The time at which each key is due for review. */
  readonly #due = new Map<string, Millis>();
  #nextAt: Millis = Number.POSITIVE_INFINITY;
  #nextRoundAt: Millis = 0;

  constructor(options: EventualOptions, table: KeyTable, tombstones: DeletedKeys, presence: Presence, writer: Writer) {
    this.#writer = writer;
    this.#options = options;
    this.#presence = presence;
    this.#table = table;
    this.#tombstones = tombstones;
  }

  nextDeadline(): Millis {
    return Math.max(this.#nextAt, this.#nextRoundAt);
  }

  scheduleReview(key: string, at: Millis): void {
    this.#due.set(key, Math.min(at, this.#due.get(key) ?? Number.POSITIVE_INFINITY));
    this.#nextAt = Math.min(this.#nextAt, at);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.nextDeadline() > now) return;
    this.#nextRoundAt = now + ROUND_MS;
    const due = [...this.#due].filter(([, at]) => at <= now).slice(0, KEYS_PER_ROUND);
    for (const [key] of due) {
      this.#due.delete(key);
      const found = this.#table.get(key);
      if (!found) continue;
      this.#keepDeleted(found, ctx);
      if (!this.#tombstones.isConfirmed(found)) {
        if (!found.isForgotten) this.#writer.tidy(found, ctx);
        if (findPrunable(found.state, this.#options, null).length > 0)
          this.scheduleReview(key, now + RECOVERED_AFTER_MS);
        this.#republishOrphans(found, ctx);
      }
      if (found.isDead) this.#collect(found, ctx);
      this.#retireCopies(found, ctx);
      if (!found.isForgotten) continue;
      this.#table.forget(key);
      this.#options.confirmer.changed(now);
    }
    this.#nextAt = Math.min(...this.#due.values(), Number.POSITIVE_INFINITY);
  }

  /** Republishes a removed hub's contributions without waiting, because the operator may restart this hub next. */
  takeOver(removed: HubId, ctx: Context): void {
    for (const key of [...this.#table.all()]) {
      if ([...key.sources].some(({ origin }) => origin === removed)) this.#republishOrphans(key, ctx, removed);
    }
  }

  rescue(key: EventualKey | undefined, recordKey: string, state: KeyState, ctx: Context): void {
    if (key && covers(joinSources(key.sources), state)) return;
    const own = key?.source(this.#options.self, recordKey);
    if (this.#publishState(recordKey, own ? join(joinSources([own]), state) : state, ctx))
      this.#options.metrics.count("state_words_taken_over_total");
  }

  #keepDeleted(key: EventualKey, ctx: Context): void {
    noteAbsentCopies(this.#options, key, ctx);
    if (key.isDead) rememberDeletion(this.#options, key, ctx);
    for (const source of [...key.sources]) {
      const tombstone = tombstoneFor(this.#options, key, source);
      if (tombstone) this.rescue(key, source.recordKey, tombstone, ctx);
    }
  }

  /** Republishes contributions that only departed hubs provide, unless a higher-ranked hub does so first. */
  #republishOrphans(key: EventualKey, ctx: Context, removed?: HubId): void {
    const { self } = this.#options;
    const sources = [...key.sources].map((source) => ({ source, gone: this.#presence.goneSince(source) }));
    const away = sources.flatMap(({ source, gone }) => (gone === null ? [] : [{ source, gone }]));
    if (away.length === 0) return this.#republishRemembered(key, ctx);
    const present = joinSources(sources.filter(({ gone }) => gone === null).map(({ source }) => source));
    for (const { source, gone } of away) {
      if (covers(present, joinSources([source]))) continue;
      const ownTurn = gone + this.#grace(source) + this.#rank(key.key) * RANK_MS;
      if (ownTurn > ctx.now && source.origin !== removed) {
        this.scheduleReview(key.key, ownTurn);
        continue;
      }
      const before = key.source(self, source.recordKey);
      const merged = before ? joinSources([before, source]) : joinSources([source]);
      if (this.#publishState(source.recordKey, merged, ctx))
        this.#options.metrics.count("state_words_taken_over_total");
    }
    this.#republishRemembered(key, ctx);
  }

  /** Republishes state that this hub still has in memory but no published contribution contains any more. */
  #republishRemembered(key: EventualKey, ctx: Context): void {
    if (key.isForgotten || covers(joinSources(key.sources), key.state)) return;
    const { replica } = this.#options;
    const recordKey = recordKeys.state(replica.toString(36), key.key);
    const ownTurn = key.changedAt + TAKE_OVER_AFTER_MS + this.#rank(key.key) * RANK_MS;
    if (ownTurn > ctx.now) return this.scheduleReview(key.key, ownTurn);
    this.#publishState(recordKey, key.state, ctx);
  }

  /**
   * Replaces this hub's contributions to a deleted key with the full tombstone, and retires them once all hubs confirm
   * that tombstone.
   */
  #collect(key: EventualKey, ctx: Context): void {
    const { now } = ctx;
    const { self, config } = this.#options;
    if (now < key.deadSince + COLLECT_AFTER_MS) return this.scheduleReview(key.key, key.deadSince + COLLECT_AFTER_MS);
    const own = [...key.sources].filter(({ origin }) => origin === self);
    for (const source of own) {
      if (!covers(joinSources([source]), key.state)) this.#publishState(source.recordKey, key.state, ctx);
    }
    if (!this.#tombstones.isConfirmed(key)) return this.#options.confirmer.changed(now);
    if (own.length === 0) return;
    for (const { recordKey } of own) this.#retire(recordKey, now + config.registry.tombstoneTtlMs, ctx);
    this.#options.metrics.count("state_keys_forgotten_total");
  }

  /**
   * Retires contributions published on behalf of another hub once their writer, or a hub with a lower id, publishes the
   * same data.
   */
  #retireCopies(key: EventualKey, ctx: Context): void {
    const { now } = ctx;
    const { self, config } = this.#options;
    const copies = [...key.sources].filter((source) => source.origin === self && isOnBehalf(source));
    if (copies.length === 0) return;
    const better = [...key.sources].filter(
      (source) => this.#presence.goneSince(source) === null && (!isOnBehalf(source) || source.origin < self),
    );
    const settledAt = (source: Source): Millis => this.#presence.hereSince(source.origin) + SETTLED_AFTER_MS;
    const settled = better.filter((source) => settledAt(source) <= now);
    const together = joinSources(settled);
    if (settled.length < better.length)
      this.scheduleReview(key.key, Math.min(...better.map(settledAt).filter((at) => at > now)));
    for (const copy of copies) {
      if (!covers(together, joinSources([copy]))) continue;
      this.#retire(copy.recordKey, now + config.registry.tombstoneTtlMs, ctx);
    }
  }

  #publishState(recordKey: string, state: KeyState, ctx: Context): boolean {
    const contribution = toContribution(state);
    const { replica: saidIn } = this.#options;
    if ((sizeOf(contribution) ?? Number.POSITIVE_INFINITY) > MAX_CONTRIBUTION_BYTES) {
      this.#options.metrics.count("state_words_too_large_total");
      return false;
    }
    this.#options.publish(recordKey, { kind: "state", contribution, saidIn }, "normal", null, ctx);
    return true;
  }

  #retire(recordKey: string, expiresAt: Millis, ctx: Context): void {
    const body = { kind: "state", contribution: null, saidIn: this.#options.replica } as const;
    this.#options.publish(recordKey, body, "normal", expiresAt, ctx);
  }

  /** Returns how long to wait for the original hub to publish the contribution itself. */
  #grace({ origin }: Source): DurationMs {
    const state = this.#options.catalog.hub(origin)?.state;
    if (state === "left") return 0;
    return state === undefined || isGone(state) ? TAKE_OVER_AFTER_MS : LOST_AFTER_MS;
  }

  /** This hub's position in the takeover order of the live hubs. The order is hashed per key to spread the work. */
  #rank(key: string): number {
    const { self, catalog } = this.#options;
    const own = hash32(`${self}/${key}`);
    let before = 0;
    for (const { hubId, state } of catalog.hubs()) {
      if (hubId !== self && !isGone(state) && hash32(`${hubId}/${key}`) < own) before += 1;
    }
    return Math.min(MAX_RANK, before);
  }
}
