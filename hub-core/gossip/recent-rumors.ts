/**
 * A bounded cache of recent rumors, with each one's sender, hop count and known holders. At the limit the oldest is
 * evicted, and only anti-entropy can repair its loss.
 */
import type { DurationMs, HubId, Millis } from "../common/types.ts";
import type { Priority, Rumor } from "../wire/catalog.ts";
import { keyOf, type RumorId, type RumorKey } from "./rumor-id.ts";

export interface RecentRumor extends RumorId {
  readonly key: RumorKey;
  readonly priority: Priority;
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
  readonly #limit: number;
  readonly #byKey = new Map<RumorKey, RecentRumor>();
  /** Oldest first. Finding the first entry of a `Map` is slow after many deletions. */
  readonly #byAge: RecentRumor[] = [];
  readonly #unsettled = new Map<RumorKey, RecentRumor>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get(id: RumorId): RecentRumor | undefined {
    return this.#byKey.get(keyOf(id));
  }

  /** Remembers a rumor. If `spreading` is true, repair rounds track it until every peer has confirmed it. */
  add(rumor: Rumor, hops: number, from: HubId | null, holders: Iterable<HubId>, now: Millis, spreading: boolean): void {
    this.#expire(now);
    const key = keyOf(rumor);
    const entry: RecentRumor = {
      key,
      origin: rumor.origin,
      seq: rumor.seq,
      priority: rumor.priority,
      hops,
      from,
      at: now,
      holders: [...new Set(holders)].slice(),
      repairs: 0,
    };
    this.#byKey.set(key, entry);
    this.#byAge.push(entry);
    if (spreading) this.#unsettled.set(key, entry);
    if (this.#byKey.size > this.#limit) this.#forgetOldest();
  }

  heldBy(key: RumorKey, peer: HubId): void {
    const known = this.#byKey.get(key);
    // Unlike `push` and spread, `concat` allocates no spare capacity. That matters with thousands of these arrays.
    if (known && !known.holders.includes(peer)) known.holders = known.holders.concat(peer);
  }

  get hasUnsettled(): boolean {
    return this.#unsettled.size > 0;
  }

  unsettled(): readonly RecentRumor[] {
    return [...this.#unsettled.values()];
  }

  settle(entry: RecentRumor): void {
    this.#unsettled.delete(entry.key);
  }

  #expire(now: Millis): void {
    while ((this.#byAge[0]?.at ?? now) + REMEMBER_MS <= now) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const oldest = this.#byAge.shift();
    if (!oldest) return;
    this.#byKey.delete(oldest.key);
    this.#unsettled.delete(oldest.key);
  }
}
