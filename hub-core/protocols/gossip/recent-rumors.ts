/**
 * A bounded cache of recent rumors, with each one's sender, hop count and known holders. At the limit the oldest is
 * evicted, and only anti-entropy can repair its loss.
 */

import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { isDetailKey, type Rumor } from "../../base/wire/catalog.ts";
import type { Priority } from "../../base/wire/record-kind.ts";
import { type RoutineFor, routineFor } from "./pacing.ts";
import { keyOf, type RumorId, type RumorKey } from "./rumor-id.ts";

export interface RecentRumor extends RumorId {
  readonly key: RumorKey;
  readonly priority: Priority;
  readonly isDetail: boolean;
  readonly routineFor: RoutineFor;
  readonly hops: number;
  /** The sender, or null if the rumor is our own or was relayed from this hub's other group. */
  readonly from: HubId | null;
  readonly at: Millis;
  /** Peers known to have the rumor, because they sent, announced or acknowledged it. */
  holders: readonly HubId[];
  /** Repair announcements made so far. */
  repairs: number;
}

/** Retention time. It exceeds the one-minute lifetime of a test message, so that its hop count stays available. */
const REMEMBER_MS: DurationMs = 75_000;

export class RecentRumors {
  readonly #drops: Drops | undefined;
  readonly #limit: number;
  readonly #byKey = new Map<RumorKey, RecentRumor>();
  /** The next rumors to forget, oldest last. Finding the first entry of a `Map` is slow after many deletions. */
  #evictable: RecentRumor[] = [];
  readonly #unsettled = new Set<RecentRumor>();
  #unsettledBulk = 0;

  constructor(limit: number, drops?: Drops) {
    this.#drops = drops;
    this.#limit = limit;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get(id: RumorId): RecentRumor | undefined {
    return this.#byKey.get(keyOf(id));
  }

  /** Remembers a rumor. If `spreading` is true, repair rounds track it until every peer has confirmed it. */
  add(
    rumor: Rumor,
    hops: number,
    from: HubId | null,
    holders: readonly HubId[],
    now: Millis,
    spreading: boolean,
  ): RecentRumor {
    this.#expire(now);
    const key = keyOf(rumor);
    const entry: RecentRumor = {
      key,
      origin: rumor.origin,
      seq: rumor.seq,
      priority: rumor.priority,
      isDetail: isDetailKey(rumor.key),
      routineFor: routineFor(rumor),
      hops,
      from,
      at: now,
      holders: holders.length < 2 ? holders : [...new Set(holders)].slice(),
      repairs: 0,
    };
    this.#byKey.set(key, entry);
    if (spreading) this.#unsettled.add(entry);
    if (spreading && entry.priority === "bulk") this.#unsettledBulk += 1;
    this.#drops?.dropped("gossip_tracking", this.#byKey.size - this.#limit);
    if (this.#byKey.size > this.#limit) this.#forgetOldest();
    return entry;
  }

  heldBy(key: RumorKey, peer: HubId): void {
    const known = this.#byKey.get(key);
    if (!known || known.holders.includes(peer)) return;
    // Unlike `push` and spread, this allocates no spare capacity, which matters with thousands of these arrays. `concat`
    // takes several times as long.
    known.holders = known.holders.toSpliced(known.holders.length, 0, peer);
  }

  get hasUnsettled(): boolean {
    return this.#unsettled.size > 0;
  }

  get isOnlyBulkUnsettled(): boolean {
    return this.#unsettled.size === this.#unsettledBulk;
  }

  unsettled(): readonly RecentRumor[] {
    return [...this.#unsettled];
  }

  settle(entry: RecentRumor): void {
    if (this.#unsettled.delete(entry) && entry.priority === "bulk") this.#unsettledBulk -= 1;
    // The store recognizes a late duplicate. Thousands of these entries in each hub would crowd a region's isolate.
    if (entry.isDetail && this.#byKey.get(entry.key) === entry) this.#byKey.delete(entry.key);
    if (this.#evictable.length > 2 * this.#byKey.size) this.#evictable = [];
  }

  #expire(now: Millis): void {
    while ((this.#oldest()?.at ?? now) + REMEMBER_MS <= now) this.#forgetOldest();
  }

  #oldest(): RecentRumor | undefined {
    const isKept = (entry: RecentRumor): boolean => this.#byKey.get(entry.key) === entry;
    this.#evictable.length = this.#evictable.findLastIndex(isKept) + 1;
    if (this.#evictable.length === 0) this.#evictable = [...this.#byKey.values()].reverse();
    return this.#evictable.at(-1);
  }

  #forgetOldest(): void {
    const oldest = this.#oldest();
    if (!oldest) return;
    this.#evictable.pop();
    this.#byKey.delete(oldest.key);
    this.settle(oldest);
  }
}
