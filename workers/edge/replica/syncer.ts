/**
 * Makes an isolate's calls to hubs. An isolate has no timers of its own, so client requests start the calls, and an idle
 * isolate makes none. Calls keep to the slot that the hub has assigned. With `proxy.edge_freshness`, they have a site's pace.
 */
import { MIN_FEED_INTERVAL_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import type { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { CROWDED_WAIT_MS, MIN_SYNC_INTERVAL_MS } from "../../../hub-core/base/time/edge-pace.ts";
import { maxCatalogAgeMs } from "../../../hub-core/base/time/freshness.ts";
import type { Coordinates, DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import { hasRunningSplit } from "../../../hub-core/catalog/routing/index.ts";
import { within } from "../../../lib/waits.ts";
import { Pace, pauseAfter } from "../../base/following/pace.ts";
import { Timer } from "../../base/following/timer.ts";
import { type CopyOptions, EdgeCopies } from "./edge-copies.ts";
import { MAX_FLAG_AGE_MS } from "./held-flags.ts";
import { Replica } from "./replica.ts";
import { Reports, type SyncPart } from "./reports.ts";
import { EMPTY_SYNC, HEDGE_MS, type HubClient, type Search, Sources } from "./sources.ts";

export interface SyncOptions extends CopyOptions {
  /** The hubs of this region, the preferred one first. */
  readonly hubs: readonly HubId[];
  readonly metrics: Metrics;
  readonly feature: SyncPart | null;
  readonly newFeature: () => SyncPart | null;
  /** Returns null until a request has shown where the isolate runs. */
  readonly dataCentre: () => Coordinates | null;
}

/** Delay before a sync that only delivers metrics. They are not urgent, so many requests can share one sync. */
const REPORT_WITHIN_MS: DurationMs = 2_000;
/** Each request has its own reading of the clock, so a smaller step back means nothing. */
const CLOCK_STEP_MS: DurationMs = 100;
/** Longer than a sync that gets no answer and the pause after it, so that requests do not wait between two of them. */
const OUTAGE_MS: DurationMs = 12_000;
/** A sync is started again after this timeout, because the platform may silently cancel background work. */
export const CALL_LOST_MS: DurationMs = 10_000;

export class Syncer {
  readonly replica: Replica;
  readonly sources: Sources;
  readonly reports: Reports;
  readonly copies: EdgeCopies;
  /** Time of the first request that needed the catalog. Until then, syncs only send metrics. */
  wantedAt: Millis | null = null;
  /** Whether clients use the catalog. The site feed does not count, because its callers have copies and other regions. */
  hasClients = false;
  /** False while the isolate has only the copies of others. */
  hasHeard = false;
  /** When an isolate of this data centre has last waited in vain. Null once a hub has answered. */
  unansweredAt: Millis | null = null;
  running: Promise<void> | null = null;
  startedAt: Millis = -Infinity;
  slotAt: Millis = -Infinity;
  /** The pause between syncs that the hub asks for. */
  waitMs: DurationMs = 0;
  readonly #o: SyncOptions;
  readonly #onProgress: (hasEnded: boolean) => void;
  readonly #timer = new Timer();
  /** Null without `proxy.edge_freshness`. A sync then follows every request. */
  #pace: Pace | null = null;
  #freshnessMs: DurationMs = 0;
  /** The requests since the last call. */
  #requests = 0;
  /** Consecutive syncs in which no hub answered. */
  #failures = 0;

  /** `onProgress` is called after each answer, and when nothing more can be expected of a sync. */
  constructor(options: SyncOptions, onProgress: (hasEnded: boolean) => void) {
    const { hubs, deployment, metrics, feature, newFeature, dataCentre } = options;
    const { limits } = deployment.federation.settings;
    this.#o = options;
    this.#onProgress = onProgress;
    this.replica = new Replica(limits, feature, options.kv !== undefined);
    this.sources = new Sources(hubs, options, this.replica.catalog, dataCentre);
    this.reports = new Reports(metrics, feature, this.sources);
    this.copies = new EdgeCopies(options, this.replica, this.sources, () => new Replica(limits, newFeature(), true));
    this.#setPace(0);
  }

  get isPaced(): boolean {
    return this.#pace !== null;
  }

  get isCrowded(): boolean {
    return this.waitMs > CROWDED_WAIT_MS;
  }

  /** The age at which requests wait for a newer catalog. */
  get maxAgeMs(): DurationMs {
    const { gossip } = this.#o.deployment.federation.settings;
    return this.#pace ? maxCatalogAgeMs(this.#freshnessMs) : gossip.intervalMs + this.waitMs;
  }

  ageMs(now: Millis): DurationMs {
    return now - (this.replica.held?.heardAt ?? -Infinity);
  }

  isFresh(maxAgeMs: DurationMs | null, now: Millis): boolean {
    const ageMs = this.ageMs(now);
    return ageMs >= -CLOCK_STEP_MS && ageMs <= Math.min(this.maxAgeMs, maxAgeMs ?? Infinity);
  }

  /** Whether the hubs have failed so recently that a request should use the last copy at once. */
  isInOutage(now: Millis): boolean {
    return this.replica.held !== null && Math.abs(now - (this.unansweredAt ?? -Infinity)) < OUTAGE_MS;
  }

  /** Workers have no monotonic clock. After a step back, all deadlines would be too far away, so they end at once. */
  now(): Millis {
    const now = Date.now();
    if (now >= this.startedAt - CLOCK_STEP_MS) return now;
    this.startedAt = -Infinity;
    this.slotAt = -Infinity;
    this.#timer.clear();
    this.#pace = null;
    this.#setPace(0);
    this.replica.revoked.endLease();
    this.#onProgress(true);
    return now;
  }

  /** A sync that `isNeeded` for an answer does not wait for a slot, unless the last one has failed. */
  mayStart(now: Millis, isNeeded = false): boolean {
    if (this.running) return now - this.startedAt >= CALL_LOST_MS;
    return now >= this.slotAt || (isNeeded && this.#failures === 0);
  }

  start(client: HubClient, now: Millis, mayTakeShared = false): void {
    this.startedAt = now;
    const update = async (): Promise<void> => {
      if (!(mayTakeShared && this.#pace?.isShared && (await this.#takeShared()))) await this.#call(client, now);
    };
    const running = update().finally(() => {
      if (this.running !== running) return;
      this.running = null;
      this.#onProgress(true);
    });
    this.running = running;
    client.keep(running);
  }

  afterRequest(client: HubClient): void {
    this.#requests += 1;
    this.plan(client, REPORT_WITHIN_MS, this.now());
  }

  /** Plans the sync that follows a request. `afterMs` applies without a pace. */
  plan(client: HubClient, afterMs: DurationMs, now: Millis): void {
    const pace = this.#pace;
    pace?.noteRequest({ requests: this.#requests, hasFailure: this.#o.feature?.hasFailure ?? false }, now);
    this.#schedule(client, pace ? this.#dueAt(pace, now + MIN_FEED_INTERVAL_MS) - now : afterMs, now);
  }

  /** Plans a call, whatever the pace. */
  callAfter(client: HubClient, afterMs: DurationMs): void {
    const now = Date.now();
    this.#pace?.callNoLaterThan(now + afterMs);
    this.#schedule(client, afterMs, now);
  }

  /** Call with the time of each catalog that makes a call unnecessary for a while. */
  #setPace(askedAt: Millis): void {
    const { deployment, isOnCloudflare, peerKeys } = this.#o;
    const chosenMs = deployment.federation.settings.proxy.edgeFreshnessMs;
    if (!chosenMs) return;
    // A canary compares the versions over the same seconds, and its stop must arrive at once.
    this.#freshnessMs = hasRunningSplit(this.replica.held?.splits ?? {}) ? MIN_FEED_INTERVAL_MS : chosenMs;
    const mayShare = isOnCloudflare && peerKeys.length > 0;
    this.#pace ??= new Pace();
    this.#pace.follow({ askedAt, freshnessMs: this.#freshnessMs, waitMs: this.#freshnessMs, mayShare });
  }

  #dueAt(pace: Pace, notBefore: Millis): Millis {
    return this.hasClients ? pace.dueAt(notBefore) : pace.callBy;
  }

  #schedule(client: HubClient, afterMs: DurationMs, now: Millis): void {
    const at = Math.max(now, now + afterMs, this.slotAt);
    const waiting = this.#timer.set(
      at,
      now,
      () => this.#onTimer(client),
      () => (!this.running && this.#pace?.mayTakeShared(at) ? this.#takeShared() : null),
    );
    if (waiting) client.keep(waiting);
  }

  /** Plans again until it has called, because the shared copy delivers no reports. */
  #onTimer(client: HubClient): void {
    const now = Date.now();
    const restMs = this.#pace ? this.#dueAt(this.#pace, now) - now : 0;
    if (restMs <= 0 && this.mayStart(now)) this.start(client, now);
    else if (restMs < Infinity) this.#schedule(client, Math.max(restMs, this.running ? MIN_SYNC_INTERVAL_MS : 0), now);
  }

  /** Watches poll this region's hubs with the same mirror, so it should not change hubs while there are any. */
  get #isWatched(): boolean {
    return this.replica.catalog.observer?.isIdle === false;
  }

  /** Returns true if a call would add nothing now. */
  async #takeShared(): Promise<boolean> {
    const { replica } = this;
    const shared = this.hasClients && !this.#isWatched ? await this.copies.readShared() : null;
    const now = Date.now();
    if (!shared || shared.asked_at > now) return false;
    const { asked_at: askedAt, unanswered_at: unansweredAt = null } = shared;
    const isLater = (unansweredAt ?? askedAt) > (this.unansweredAt ?? replica.held?.heardAt ?? 0);
    const isTaken = replica.take(shared);
    if (isLater || (isTaken && unansweredAt === null && this.isFresh(null, now))) this.unansweredAt = unansweredAt;
    // The stored copy may have a later revocation.
    if (this.isInOutage(now)) await this.copies.restore(true);
    const isEnough = isTaken && !replica.catalog.isNarrow && replica.flags.areAskedSince(askedAt);
    if (isEnough) this.#setPace(askedAt);
    return (isEnough && this.isFresh(MAX_FLAG_AGE_MS, now)) || this.isInOutage(now);
  }

  async #call(client: HubClient, startedAt: Millis): Promise<void> {
    this.#timer.clear();
    this.#pace?.noteCall();
    this.#requests = 0;
    const syncing = this.#sync(client, this.wantedAt !== null, startedAt);
    // The stored copy should be there when the waiting requests give up.
    const early = this.hasClients && this.#o.kv ? await within(HEDGE_MS, syncing) : true;
    const restoring =
      early || this.copies.restore(early === false || this.#failures > 0 || !this.isFresh(null, Date.now()));
    const wasAnswered = await syncing;
    if (!wasAnswered) await restoring;
    if (this.startedAt !== startedAt) return;
    const now = Date.now();
    const pauseMs = this.#pace && !wasAnswered ? pauseAfter(this.#failures) : this.waitMs;
    this.slotAt = Math.max(startedAt + MIN_SYNC_INTERVAL_MS, now + pauseMs);
    this.#failures = wasAnswered ? 0 : this.#failures + 1;
    this.unansweredAt = wasAnswered ? null : now;
    if (wasAnswered) this.#setPace(this.replica.held?.heardAt ?? 0);
    if (this.#o.feature?.hasMore) this.callAfter(client, REPORT_WITHIN_MS);
    if (this.hasClients) client.keep(this.#keepCopies(client, wasAnswered));
  }

  async #keepCopies(client: HubClient, wasAnswered: boolean): Promise<void> {
    if (this.#pace?.isShared) {
      // The note of an outage must not replace the newer catalog of another isolate.
      if (!wasAnswered) await this.#takeShared();
      await this.copies.share(this.#freshnessMs, this.unansweredAt);
    }
    if (wasAnswered) await this.copies.keep(client);
  }

  /** Makes one call, or several for a large snapshot. Returns false if no hub answers. The mirror then stays as it is. */
  async #sync(client: HubClient, withCatalog: boolean, startedAt: Millis): Promise<boolean> {
    const { replica, sources } = this;
    for (;;) {
      const askedAt = Date.now();
      let open = 0;
      let isOver = false;
      const heard = await sources.ask(client, this.#search(askedAt), async (hub, send) => {
        const { wanted, apply } = replica.beginUpdate(hub, withCatalog, Date.now());
        // Two regions would both count the reports.
        const reply = await (open++ === 0 && !isOver
          ? this.reports.sendWith(wanted, hub, send, client.hubs)
          : send({ ...EMPTY_SYNC, ...this.#o.feature?.outgoing(false), ...wanted }));
        open -= 1;
        if (!reply.ok) return null;
        const { synced = true, lacks } = reply.value.catalog ?? {};
        const mayKnowLess = !synced || lacks || reply.value.progress?.is_current === false;
        if (mayKnowLess && this.hasClients && this.#o.kv) {
          if (!replica.held) await this.copies.restore(true);
          // With the catalog of a starting hub, each route would wait for hubs.
          if (!synced && replica.held?.synced) return null;
        }
        return { answer: reply.value, apply };
      });
      isOver = true;
      if (heard === null || this.startedAt !== startedAt) return heard !== null;
      this.hasHeard = true;
      this.unansweredAt = null;
      this.waitMs = heard.answer.wait_ms;
      const isComplete = heard.apply(heard.answer);
      // The rest of a snapshot may take long.
      this.#onProgress(false);
      if (!heard.answer.flags && replica.flags.all.length > 0) sources.own.returnSoon(askedAt);
      const hasMoved = this.isCrowded && sources.isOwn(replica.catalog.hubId) && sources.own.spread(askedAt);
      if (isComplete && !hasMoved && !replica.catalog.isNarrow) return true;
    }
  }

  #search(now: Millis): Search {
    const mayBeFar = this.isPaced && this.#o.isOnCloudflare && !this.#isWatched;
    const isAwaited = this.isPaced || this.ageMs(now) > maxCatalogAgeMs(0);
    return {
      start: !this.hasClients ? "here" : mayBeFar ? "nearest" : "home",
      isUrgent: isAwaited && !this.isCrowded && !this.replica.catalog.isLoading,
    };
  }
}
