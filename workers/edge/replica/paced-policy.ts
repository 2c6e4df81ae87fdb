/**
 * The policy with `proxy.edge_freshness`. Syncs have a site's pace, and the isolates of a data centre pass their replica on
 * through the shared copy. Most updates therefore need no call.
 */
import { MIN_FEED_INTERVAL_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import { MIN_SYNC_INTERVAL_MS } from "../../../hub-core/base/time/edge-pace.ts";
import { maxCatalogAgeMs } from "../../../hub-core/base/time/freshness.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { hasRunningSplit } from "../../../hub-core/catalog/routing/index.ts";
import { Pace, pauseAfter } from "../../base/following/pace.ts";
import { Timer } from "../../base/following/timer.ts";
import type { EdgeCopies } from "./edge-copies.ts";
import { MAX_FLAG_AGE_MS } from "./held-flags.ts";
import type { HubContact } from "./hub-contact.ts";
import type { ReplicaRead, SyncPolicy } from "./policy.ts";
import type { Replica } from "./replica.ts";
import type { HubClient, Search } from "./sources.ts";
import { EXPIRED_PATIENCE_MS, PATIENCE_MS, type Syncer, type SyncerParts } from "./syncer.ts";

interface PaceSettings {
  /** The value of `proxy.edge_freshness`. */
  readonly freshnessMs: DurationMs;
  readonly isOnCloudflare: boolean;
  /** The shared copy is encrypted with them. */
  readonly peerKeys: readonly string[];
}

/** The requests of one visit, such as its flag and its page, come within this time. */
const ONE_VISIT_MS: DurationMs = 1_000;

export class PacedPolicy implements SyncPolicy {
  readonly #syncer: Syncer;
  readonly #replica: Replica;
  readonly #contact: HubContact;
  readonly #copies: EdgeCopies;
  readonly #settings: PaceSettings;
  readonly #timer = new Timer();
  #pace = new Pace();
  /** The configured freshness, or a shorter one while a canary runs. */
  #freshnessMs: DurationMs = 0;
  /** The requests since the last call. */
  #requests = 0;
  /** The first and the last of the requests since a pause in which the catalog would have expired. */
  #run = { since: -Infinity, until: -Infinity };

  constructor(syncer: Syncer, { replica, contact, copies }: SyncerParts, settings: PaceSettings) {
    this.#syncer = syncer;
    this.#replica = replica;
    this.#contact = contact;
    this.#copies = copies;
    this.#settings = settings;
    this.#paceFrom(0);
  }

  get maxAgeMs(): DurationMs {
    return maxCatalogAgeMs(this.#freshnessMs);
  }

  /** A copy counts, because a hub has answered the isolate that wrote it. */
  get hasAnswer(): boolean {
    return this.#contact.hasHeard || this.#replica.held !== null;
  }

  lagMs(now: Millis): DurationMs {
    return this.#contact.usable ? this.#replica.ageMs(now) : 0;
  }

  /** The lease lasts as long as the catalog, which `refresh` renews. */
  isRenewalDue(): boolean {
    return false;
  }

  refresh(client: HubClient, read: ReplicaRead, now: Millis): Promise<unknown> | null {
    const syncer = this.#syncer;
    if (!read.isCovered || !syncer.isFresh(null, now)) return this.#replaceExpired(client, read.isFirst, now);
    const isFresh = syncer.isFresh(read.maxAgeMs, now);
    if (!isFresh && syncer.mayStart(now)) syncer.start(client, now);
    this.#plan(client, now);
    return isFresh ? null : syncer.joinBriefly(now);
  }

  /** Waits for the shared copy or a hub. During an outage, only the first requests of a data centre wait. */
  #replaceExpired(client: HubClient, isFirst: boolean, now: Millis, mayRetry = true): Promise<unknown> | null {
    const syncer = this.#syncer;
    const contact = this.#contact;
    if (contact.isInOutage(now)) return null;
    const patienceMs = contact.unansweredAt === null ? EXPIRED_PATIENCE_MS : PATIENCE_MS;
    const mayBeLost = now - syncer.startedAt >= patienceMs && contact.usable && !this.#replica.catalog.isLoading;
    if (isFirst || mayBeLost || syncer.mayStartEarly(now)) this.#startWithShared(client, now);
    if (!syncer.isRunning) return null;
    return syncer.join(syncer.startedAt + patienceMs).then(() => {
      const later = Date.now();
      if (syncer.isFresh(null, later) || contact.isInOutage(later)) return null;
      // The sync that this request has joined late may only have been cancelled.
      if (mayRetry && syncer.isRunning && later - now < patienceMs / 2)
        return this.#replaceExpired(client, false, later, false);
      contact.noteOutage(later);
      return null;
    });
  }

  startEarly(client: HubClient, now: Millis): void {
    if (this.#syncer.mayStartEarly(now)) this.#startWithShared(client, now);
  }

  hurry(client: HubClient): void {
    this.callAfter(client, 0);
  }

  afterRequest(client: HubClient, now: Millis): void {
    this.#requests += 1;
    this.#plan(client, now);
  }

  callAfter(client: HubClient, afterMs: DurationMs): void {
    const now = Date.now();
    this.#pace.callNoLaterThan(now + afterMs);
    this.#schedule(client, now + afterMs, now);
  }

  beforeCall(): void {
    this.#timer.clear();
    this.#pace.noteCall();
    this.#requests = 0;
  }

  search(): Search {
    return { start: this.#settings.isOnCloudflare && !this.#isWatched ? "nearest" : "home", isUrgent: true };
  }

  pauseAfterFailure(failures: number): DurationMs {
    return pauseAfter(failures);
  }

  afterCall(wasAnswered: boolean): Promise<void> | null {
    if (wasAnswered) this.#paceFrom(this.#replica.held?.heardAt ?? 0);
    return this.#syncer.hasClients && this.#pace.isShared ? this.#share(wasAnswered) : null;
  }

  reset(): void {
    this.#timer.clear();
    this.#pace = new Pace();
    this.#paceFrom(0);
  }

  /** Counts the time until the next update from that of a catalog which has just arrived. */
  #paceFrom(askedAt: Millis): void {
    const { freshnessMs, isOnCloudflare, peerKeys } = this.#settings;
    // A canary compares the versions over the same seconds, and its stop must arrive at once.
    this.#freshnessMs = hasRunningSplit(this.#replica.held?.splits ?? {}) ? MIN_FEED_INTERVAL_MS : freshnessMs;
    const mayShare = isOnCloudflare && peerKeys.length > 0;
    this.#pace.follow({ askedAt, freshnessMs: this.#freshnessMs, waitMs: this.#freshnessMs, mayShare });
  }

  /** Plans the update that follows a request. */
  #plan(client: HubClient, now: Millis): void {
    if (Math.abs(now - this.#run.until) > this.maxAgeMs) this.#run.since = now;
    this.#run.until = now;
    const { hasFailure = false, isFailureNew = false } = this.#replica.feature ?? {};
    this.#pace.noteRequest({ requests: this.#requests, hasFailure, isFailureNew }, now);
    this.#schedule(client, this.#dueAt(now + MIN_FEED_INTERVAL_MS), now);
  }

  /** An isolate without clients needs no newer catalog, so it calls only to report. */
  #dueAt(notBefore: Millis): Millis {
    if (!this.#syncer.hasClients) return this.#pace.callBy;
    const dueAt = this.#pace.dueAt(notBefore);
    const isAlone = Math.abs(this.#run.until - this.#run.since) < ONE_VISIT_MS;
    if (!isAlone || dueAt <= notBefore) return dueAt;
    // After a single visit, probably nobody would use the update. The later it is, the longer it serves.
    return this.#pace.dueAt((this.#replica.held?.heardAt ?? 0) + this.maxAgeMs - PATIENCE_MS);
  }

  #schedule(client: HubClient, dueAt: Millis, now: Millis): void {
    const at = Math.max(now, dueAt, this.#syncer.slotAt);
    const waiting = this.#timer.set(
      at,
      now,
      () => this.#onTimer(client),
      () => (!this.#syncer.isRunning && this.#pace.mayTakeShared(at) ? this.#takeShared() : null),
    );
    if (waiting) client.keep(waiting);
  }

  /** Plans again until it has called, because the shared copy delivers no reports. */
  #onTimer(client: HubClient): void {
    const syncer = this.#syncer;
    const now = Date.now();
    const dueAt = this.#dueAt(now);
    const notBefore = syncer.isRunning ? now + MIN_SYNC_INTERVAL_MS : now;
    if (dueAt <= now && syncer.mayStart(now)) syncer.start(client, now);
    else if (dueAt < Infinity) this.#schedule(client, Math.max(dueAt, notBefore), now);
  }

  /** Starts a sync that calls a hub only if the shared copy is not enough. */
  #startWithShared(client: HubClient, now: Millis): void {
    this.#syncer.start(client, now, this.#pace.isShared ? () => this.#takeShared() : null);
  }

  /** Watches poll this region's hubs with the same mirror, so it should not change hubs while there are any. */
  get #isWatched(): boolean {
    return this.#replica.catalog.observer?.isIdle === false;
  }

  /** Returns true if a call would add nothing now. */
  async #takeShared(): Promise<boolean> {
    const syncer = this.#syncer;
    const replica = this.#replica;
    const contact = this.#contact;
    const shared = syncer.hasClients && !this.#isWatched ? await this.#copies.readShared() : null;
    const now = Date.now();
    if (!shared || shared.asked_at > now) return false;
    const { asked_at: askedAt, unanswered_at: unansweredAt = null } = shared;
    const isLater = (unansweredAt ?? askedAt) > (contact.unansweredAt ?? replica.held?.heardAt ?? 0);
    const isTaken = replica.take(shared);
    if (isLater || (isTaken && unansweredAt === null && syncer.isFresh(null, now))) contact.noteOutage(unansweredAt);
    // The stored copy may have a later revocation.
    if (contact.isInOutage(now)) await this.#copies.restore(true);
    const isEnough = isTaken && !replica.catalog.isNarrow && replica.flags.areAskedSince(askedAt);
    if (isEnough) this.#paceFrom(askedAt);
    return (isEnough && syncer.isFresh(MAX_FLAG_AGE_MS, now)) || contact.isInOutage(now);
  }

  async #share(wasAnswered: boolean): Promise<void> {
    // The note of an outage must not replace the newer catalog of another isolate.
    if (!wasAnswered) await this.#takeShared();
    await this.#copies.share(this.#freshnessMs, this.#contact.unansweredAt);
  }
}
