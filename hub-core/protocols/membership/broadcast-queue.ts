/**
 * A bounded queue of membership updates to broadcast. An update is pushed on every link immediately. It is then
 * piggybacked on probes until it expires or has been sent λ·log₁₀(n+1) times (SWIM §4.1). A newer update about a member
 * replaces older ones.
 */

import type { Context } from "../../base/machine/outbox.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { MAX_PIGGYBACK, MAX_UPDATES, type MemberUpdate } from "../../base/wire/membership-messages.ts";

export const MAX_QUEUED = 512;
/** Minimum interval between pushes. The first update is sent immediately, and later ones are batched. */
export const COALESCE_MS: DurationMs = 10;

/** How long an update is piggybacked on probes. After that, only push/pull repairs a lost update. */
export const REPEATED_FOR_MS: DurationMs = 15_000;

interface Item {
  readonly update: MemberUpdate;
  /** For a suspicion, the time at which the suspect went silent. */
  readonly silentSince: Millis;
  /** The peer that sent us the update. It is skipped when the update is pushed. */
  readonly via: HubId | null;
  readonly since: Millis;
  pushed: boolean;
  sent: number;
}

export function subjectOf(update: MemberUpdate): HubId {
  return update.kind === "alive" ? update.hub.hubId : update.hubId;
}

export class BroadcastQueue {
  readonly #drops: Drops | undefined;
  readonly #self: HubId;
  readonly #retransmitMultiplier: number;
  readonly #items = new Map<string, Item>();
  #flushAt: Millis = Number.POSITIVE_INFINITY;
  #lastFlushAt: Millis = Number.NEGATIVE_INFINITY;
  #dropped = 0;

  constructor(self: HubId, retransmitMultiplier: number, drops?: Drops) {
    this.#drops = drops;
    this.#self = self;
    this.#retransmitMultiplier = retransmitMultiplier;
  }

  get size(): number {
    return this.#items.size;
  }

  /** Number of updates evicted from a full queue. Push/pull repairs the loss. */
  get dropped(): number {
    return this.#dropped;
  }

  announce(update: MemberUpdate, silentSince: Millis, via: HubId | null, now: Millis): void {
    const subject = subjectOf(update);
    if (update.kind !== "suspect") this.#supersede(subject);
    this.#items.delete(keyOf(update));
    if (this.#items.size >= MAX_QUEUED) this.#evict();
    this.#items.set(keyOf(update), { update, silentSince, via, since: now, pushed: false, sent: 0 });
    this.#flushAt = Math.min(this.#flushAt, Math.max(now, this.#lastFlushAt + COALESCE_MS));
  }

  nextDeadline(): Millis {
    return this.#flushAt;
  }

  /** Pushes new updates to `peers` if the batching delay has passed. */
  flush(peers: Iterable<HubId>, ctx: Context): void {
    if (ctx.now >= this.#flushAt) this.push(peers, ctx);
  }

  /** Pushes new updates to `peers` immediately. */
  push(peers: Iterable<HubId>, ctx: Context): void {
    this.#flushAt = Number.POSITIVE_INFINITY;
    this.#lastFlushAt = ctx.now;
    const fresh = this.#byUrgency((item) => !item.pushed);
    if (fresh.length === 0) return;
    for (const item of fresh) {
      item.pushed = true;
      item.sent += 1;
    }
    for (const peer of peers) {
      const updates = fresh.filter((item) => item.via !== peer).map((item) => asSent(item, ctx.now));
      for (let from = 0; from < updates.length; from += MAX_UPDATES) {
        ctx.send(peer, { kind: "news", updates: updates.slice(from, from + MAX_UPDATES) });
      }
    }
  }

  /**
   * Picks updates for a ping or ack, most urgent and least sent first. `n` is the group size, which determines the
   * retransmit limit.
   */
  piggyback(n: number, now: Millis): MemberUpdate[] {
    if (this.#items.size === 0) return [];
    const limit = Math.max(2, Math.ceil(this.#retransmitMultiplier * Math.log10(n + 1)));
    this.#expire(now);
    const chosen = this.#byUrgency((item) => item.pushed).slice(0, MAX_PIGGYBACK);
    for (const item of chosen) {
      item.sent += 1;
      if (item.sent >= limit) this.#items.delete(keyOf(item.update));
    }
    return chosen.map((item) => asSent(item, now));
  }

  clear(): void {
    this.#items.clear();
    this.#flushAt = Number.POSITIVE_INFINITY;
  }

  #expire(now: Millis): void {
    for (const [key, item] of this.#items)
      if (item.pushed && now - item.since > REPEATED_FOR_MS) this.#items.delete(key);
  }

  #supersede(subject: HubId): void {
    for (const [key, item] of this.#items) if (subjectOf(item.update) === subject) this.#items.delete(key);
  }

  #evict(): void {
    this.#drops?.dropped("member_updates");
    const least = this.#byUrgency(() => true).at(-1);
    if (!least) return;
    this.#items.delete(keyOf(least.update));
    this.#dropped += 1;
  }

  #byUrgency(isWanted: (item: Item) => boolean): Item[] {
    const wanted = [...this.#items.values()].filter(isWanted);
    return wanted.sort((a, b) => this.#urgency(a) - this.#urgency(b) || a.sent - b.sent);
  }

  /** Send priority, lowest number first. Updates about this hub, such as refutations, come before failures. */
  #urgency({ update }: Item): number {
    if (subjectOf(update) === this.#self) return 0;
    switch (update.kind) {
      case "failed":
        return 1;
      case "suspect":
        return 2;
      case "left":
      case "refused":
        return 3;
      case "alive":
        return 4;
    }
  }
}

/** The queue key. Suspicions are kept per accuser, and other updates per member. */
function keyOf(update: MemberUpdate): string {
  return update.kind === "suspect" ? `${update.hubId} ${update.from}` : subjectOf(update);
}

function asSent({ update, silentSince }: Item, now: Millis): MemberUpdate {
  return update.kind === "suspect" ? { ...update, silentMs: Math.max(0, now - silentSince) } : update;
}
