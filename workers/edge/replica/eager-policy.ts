/** The policy without `proxy.edge_freshness`. A sync follows every request, as often as the hub's slots allow. */
import { MIN_SYNC_INTERVAL_MS } from "../../../hub-core/base/time/edge-pace.ts";
import { maxCatalogAgeMs } from "../../../hub-core/base/time/freshness.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { Timer } from "../../base/following/timer.ts";
import type { HubContact } from "./hub-contact.ts";
import type { ReplicaRead, SyncPolicy } from "./policy.ts";
import type { Replica } from "./replica.ts";
import type { HubClient, Search } from "./sources.ts";
import { REPORT_WITHIN_MS, type Syncer, type SyncerParts } from "./syncer.ts";

/** A request starts a sync at once if the last one began longer ago than this fraction of the gossip interval. */
const REFRESH_AFTER = 1 / 4;

export class EagerPolicy implements SyncPolicy {
  readonly #syncer: Syncer;
  readonly #replica: Replica;
  readonly #contact: HubContact;
  readonly #gossipIntervalMs: DurationMs;
  readonly #timer = new Timer();

  constructor(syncer: Syncer, { replica, contact }: SyncerParts, gossipIntervalMs: DurationMs) {
    this.#syncer = syncer;
    this.#replica = replica;
    this.#contact = contact;
    this.#gossipIntervalMs = gossipIntervalMs;
  }

  get maxAgeMs(): DurationMs {
    return this.#gossipIntervalMs + this.#contact.waitMs;
  }

  get hasAnswer(): boolean {
    return this.#contact.hasHeard;
  }

  lagMs(): DurationMs {
    return 0;
  }

  /** A crowded hub's lease lasts longer, by the wait for a slot. */
  isRenewalDue(now: Millis): boolean {
    const { isCrowded, waitMs } = this.#contact;
    return this.#replica.revoked.isDue(isCrowded ? now - waitMs : now);
  }

  refresh(client: HubClient, { maxAgeMs, isFirst }: ReplicaRead, now: Millis): Promise<unknown> | null {
    const syncer = this.#syncer;
    const isDue = now - syncer.startedAt >= this.#gossipIntervalMs * REFRESH_AFTER;
    // The first mirror does not wait for a slot. Until it arrives, every decision needs a request to a hub.
    if (isFirst || (isDue && syncer.mayStart(now))) syncer.start(client, now);
    this.#schedule(client, MIN_SYNC_INTERVAL_MS, now);
    return syncer.isFresh(maxAgeMs, now) ? null : syncer.joinBriefly(now);
  }

  startEarly(client: HubClient, now: Millis): void {
    if (this.#syncer.mayStartEarly(now)) this.#syncer.start(client, now);
  }

  hurry(): void {
    // Every read has planned a sync already.
  }

  afterRequest(client: HubClient, now: Millis): void {
    this.#schedule(client, REPORT_WITHIN_MS, now);
  }

  callAfter(client: HubClient, afterMs: DurationMs): void {
    this.#schedule(client, afterMs, Date.now());
  }

  beforeCall(): void {
    this.#timer.clear();
  }

  search(now: Millis): Search {
    return { start: "home", isUrgent: this.#replica.ageMs(now) > maxCatalogAgeMs(0) };
  }

  pauseAfterFailure(): DurationMs {
    return this.#contact.waitMs;
  }

  afterCall(): null {
    return null;
  }

  reset(): void {
    this.#timer.clear();
  }

  #schedule(client: HubClient, afterMs: DurationMs, now: Millis): void {
    const waiting = this.#timer.set(Math.max(now + afterMs, this.#syncer.slotAt), now, () => this.#onTimer(client));
    if (waiting) client.keep(waiting);
  }

  #onTimer(client: HubClient): void {
    const syncer = this.#syncer;
    const now = Date.now();
    if (syncer.mayStart(now)) syncer.start(client, now);
    else this.#schedule(client, syncer.isRunning ? MIN_SYNC_INTERVAL_MS : 0, now);
  }
}
