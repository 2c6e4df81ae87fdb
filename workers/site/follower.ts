/**
 * Keeps an isolate's catalog current, and delivers its traffic with the same call. A Worker has no timer of its own, so
 * requests plan the updates. They wait for one if the catalog has expired, unless no region answers (SITE-30).
 */

import { MIN_FEED_INTERVAL_MS } from "../../hub-core/base/config/proxy-limits.ts";
import type { Log } from "../../hub-core/base/telemetry/log-events.ts";
import { type Backoff, delayOf } from "../../hub-core/base/time/backoff.ts";
import { ClockWatch } from "../../hub-core/base/time/clock-watch.ts";
import { maxCatalogAgeMs } from "../../hub-core/base/time/freshness.ts";
import type { ClusterId, Coordinates, DurationMs, HubId, Millis } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { holdingOf, toStoredSlice } from "../../hub-core/catalog/mirror/index.ts";
import { migrateSlice } from "../../hub-core/migrations/catalog-copies.ts";
import { FEED_PATH, type FeedAnswer, type FeedRequest } from "../../hub-core/services/store/feed.ts";
import { TrafficOutbox } from "../../hub-core/services/traffic/batches.ts";
import type { SiteRegion } from "../../hub-core/sites/site-hosts.ts";
import { withDeadline } from "../../lib/deadline.ts";
import { peerKeysOf } from "../../lib/env.ts";
import { feedToken } from "../../lib/http/feed-token.ts";
import { edgeUrl } from "../../lib/http/peer-address.ts";
import { IsolateClock } from "../../lib/isolate-clock.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { LeaseKeeper } from "../../lib/single-active/lease-keeper.ts";
import { USER_AGENT } from "../../lib/version.ts";
import { sleep, within } from "../../lib/waits.ts";
import { OUTAGE_KEPT_MS, type Outage, READ_TIMEOUT_MS, SharedCopy, StoredCopy } from "../base/following/copies.ts";
import { Pace, pauseAfter, type Reason } from "../base/following/pace.ts";
import { askInTurn } from "../base/following/regions.ts";
import { Timer } from "../base/following/timer.ts";
import { type ServedSite, SiteCatalog } from "./catalog.ts";
import { regionsToCall, type SiteEnv } from "./env.ts";
import { completed, isBehind, type Snapshot, timingOf } from "./snapshot.ts";
import { cacheEntryOf, storeOf } from "./stored-copy.ts";
import type { SiteVisit } from "./visit.ts";

/** The request on whose behalf the follower works. */
export interface Scope {
  readonly env: SiteEnv;
  readonly ctx: Pick<ExecutionContext, "waitUntil">;
  readonly log: Log;
}

const CALL_TIMEOUT_MS: DurationMs = 3_000;
/** The platform may cancel the request that runs an update, without a sign. */
const LOST_AFTER_MS: DurationMs = 20_000;
/** A region that has failed is asked last for this long. */
const AVOID_MS: DurationMs = 30_000;
/** How long a visitor may wait for an update, and for the first catalog of an isolate. */
const UPDATE_MS: DurationMs = 1_500;
const FIRST_CATALOG_MS: DurationMs = 10_000;
/** How long a visitor may wait if the catalog has expired. The second applies if the last update has failed too. */
const EXPIRED_MS: DurationMs = 3_500;
const EXPIRED_AGAIN_MS: DurationMs = 1_000;
/** While visitors wait, the next region is asked too after this time. */
const HEDGE_MS: DurationMs = 750;
const POLLS: Backoff = { firstMs: 2, longestMs: 20 };
const MAX_REPORTS = 128;

export class Follower {
  readonly traffic = new TrafficOutbox(() => crypto.randomUUID());
  readonly clock = new IsolateClock();
  readonly leases = new LeaseKeeper(this.clock);
  #catalog: SiteCatalog | null = null;
  readonly #stored = new StoredCopy<Snapshot>(migrateSlice);
  readonly #shared = new SharedCopy<Snapshot>(migrateSlice);
  #pace = new Pace();
  readonly #steps = new ClockWatch();
  /** When each region has last failed, by its URL. */
  #failedAt = new Map<string, Millis>();
  readonly #unreachable = new Map<ClusterId, HubId>();
  /** No call starts before this time. */
  #pausedUntil: Millis = 0;
  readonly #timer = new Timer();
  /** Updates are numbered from 1. */
  #started = 0;
  #finished = 0;
  /** Consecutive updates in which no region answered. */
  #failures = 0;
  /** When an isolate of this data centre has last asked in vain. Null once a region has answered. */
  #unansweredAt: Millis | null = null;
  #maxAgeMs: DurationMs = maxCatalogAgeMs(0);

  get catalog(): SiteCatalog | null {
    return this.#catalog;
  }

  /** True while no region answers, so that the states of clusters may be outdated. */
  get isCutOff(): boolean {
    return this.#failures > 0;
  }

  /**
   * Plans an update, but not for this moment. It would miss the requests that follow, such as the files of a page, and
   * the last ones before an isolate ends would need a call of their own. Call it again after a response has been counted.
   */
  updateSoon(scope: Scope, from: Coordinates | null, now: Millis = Date.now()): void {
    this.#watchClock();
    this.#pace.noteRequest(this.traffic, now);
    this.#plan(scope, from, MIN_FEED_INTERVAL_MS, now);
  }

  #plan(scope: Scope, from: Coordinates | null, afterMs: DurationMs, now: Millis): void {
    // While an update runs, the end of the pause is not known yet.
    const at = Math.max(now, this.#pace.dueAt(now + afterMs), Math.min(this.#pausedUntil, now + MIN_FEED_INTERVAL_MS));
    const waiting = this.#timer.set(
      at,
      now,
      () => this.#runPlan(scope, from),
      () => (this.#pace.mayTakeShared(at) ? within(READ_TIMEOUT_MS, this.#takeShared(scope)) : null),
    );
    if (waiting) scope.ctx.waitUntil(waiting);
  }

  /** Calls a region, unless the shared copy was sufficient. Plans again until it has called. */
  #runPlan(scope: Scope, from: Coordinates | null): void {
    const now = Date.now();
    this.#watchClock();
    if (now >= this.#pace.dueAt() && now >= this.#pausedUntil) this.#start(scope, from, now);
    else this.#plan(scope, from, 0, now);
  }

  /** Calls a region now, unless the last calls were too recent, and returns the update. Regions near `from` come first. */
  keepFresh(scope: Scope, from: Coordinates | null, reason: Reason = "background"): Promise<void> | null {
    const now = Date.now();
    this.#watchClock();
    return now >= this.#pausedUntil && this.#pace.allowsEarlyCall(reason, now) ? this.#start(scope, from, now) : null;
  }

  #start(scope: Scope, from: Coordinates | null, now: Millis): Promise<void> {
    const regions = this.#inOrder(scope.env, from, now);
    this.#pausedUntil = now + LOST_AFTER_MS;
    this.#timer.clear();
    this.#pace.noteCall();
    const update = this.#update(regions, from, scope);
    scope.ctx.waitUntil(update);
    return update;
  }

  /** Undefined if the visit has to call `awaitSite`. */
  siteOf(host: string): ServedSite | undefined {
    return this.#mustWait() ? undefined : this.#catalog?.siteOf(host);
  }

  #mustWait(): boolean {
    return this.#hasExpired(this.#catalog?.snapshot.asked_at) && this.#hasExpired(this.#unansweredAt);
  }

  /** The distance also catches a clock that was set back. */
  #hasExpired(at: Millis | null | undefined): boolean {
    return Math.abs(Date.now() - (at ?? 0)) >= this.#maxAgeMs;
  }

  /** An unknown host needs an update that starts after the visit, because it may just have been applied. */
  async awaitSite({ host, position }: SiteVisit, scope: Scope): Promise<ServedSite | undefined> {
    const before = this.#started;
    if (this.#mustWait()) await this.#replaceExpired(position, scope);
    await this.#waitUntil(() => this.#finished > before || this.#catalog?.siteOf(host) !== undefined, position, scope);
    return this.#catalog?.siteOf(host);
  }

  async #replaceExpired(position: Coordinates, scope: Scope): Promise<void> {
    if (this.#catalog && !scope.env.MPREG_SELF_HOSTED) await within(READ_TIMEOUT_MS, this.#takeShared(scope));
    const patienceMs = (): DurationMs => (this.#unansweredAt === null ? EXPIRED_MS : EXPIRED_AGAIN_MS);
    await this.#waitUntil(() => !this.#mustWait(), position, scope, patienceMs);
    if (this.#mustWait()) this.#unansweredAt = Date.now();
  }

  /**
   * Waits for an update if the catalog is old, as it is in an isolate that has had no visitors for a while. With
   * `needsNext`, only an update that starts after this call is recent enough.
   */
  awaitRecent(visit: SiteVisit, scope: Scope, needsNext?: boolean): Promise<void> {
    const before = this.#started;
    return this.#waitUntil(
      () => (needsNext ? this.#finished > before : Date.now() < this.#pace.recentUntil + UPDATE_MS),
      visit.position,
      scope,
    );
  }

  /**
   * By default, gives up at once while no region answers. Waiting does not shorten the time between updates.
   * It polls, because a promise of a cancelled request would never settle.
   */
  async #waitUntil(
    isDone: () => boolean,
    position: Coordinates,
    scope: Scope,
    patienceMs = (): DurationMs => (this.isCutOff ? 0 : UPDATE_MS),
  ): Promise<void> {
    for (let polls = 0, waitedMs = 0; !isDone(); polls++) {
      this.keepFresh(scope, position, "awaited");
      if (waitedMs >= (this.#catalog ? patienceMs() : FIRST_CATALOG_MS)) return;
      waitedMs += delayOf(POLLS, polls);
      await sleep(delayOf(POLLS, polls));
    }
  }

  /** The next update asks the cluster's hub to check it. */
  reportUnreachable({ cluster_id, hub_id }: Target): void {
    if (this.#unreachable.size < MAX_REPORTS) this.#unreachable.set(cluster_id, hub_id);
  }

  async #update(regions: readonly SiteRegion[], from: Coordinates | null, scope: Scope): Promise<void> {
    const number = ++this.#started;
    const { env } = scope;
    if (!this.#catalog && (await within(READ_TIMEOUT_MS, this.#restore(scope)))) {
      this.#pausedUntil = 0;
      return;
    }
    const catalog = await this.#askInTurn(regions, scope);
    const now = Date.now();
    const pauseMs = catalog ? MIN_FEED_INTERVAL_MS : pauseAfter(this.#failures);
    this.#failures = catalog ? 0 : this.#failures + 1;
    this.#pausedUntil = now + pauseMs;
    this.#finished = number;
    const endsOutage = this.#unansweredAt !== null && !env.MPREG_SELF_HOSTED;
    // A region may have returned while the last call hung, so the outage counts from that call's earliest start.
    const unansweredAt = now - CALL_TIMEOUT_MS;
    this.#unansweredAt = catalog ? null : unansweredAt;
    if (!catalog) {
      const held = env.MPREG_SELF_HOSTED ? null : this.#catalog?.snapshot;
      if (held) await this.#share({ ...held, unanswered_at: unansweredAt }, scope, now);
      return;
    }
    const { snapshot } = catalog;
    this.#pace.follow(timingOf(snapshot, env));
    if (this.traffic.hasNextBatch && this.#pace.callBy === Infinity) {
      // The rest did not fit into the call, and no later request has planned the next one.
      this.#pace.callNoLaterThan(now);
      this.#plan(scope, from, 0, now);
    }
    if (this.#pace.isShared || endsOutage) await this.#share(snapshot, scope, now);
    const replace = (stored: Snapshot | null): Snapshot | null =>
      stored && isBehind(snapshot, stored) ? null : toStoredSlice(snapshot);
    const store = storeOf(env);
    if (store) await logged(this.#stored.keep({ essence: () => catalog.essence(), replace }, store, now), scope);
  }

  async #share(snapshot: Snapshot & Outage, scope: Scope, now: Millis): Promise<void> {
    const isOutage = snapshot.unanswered_at !== undefined;
    if (!this.#shared.isDue(isOutage, timingOf(snapshot, scope.env).freshnessMs, now)) return;
    const keptMs = isOutage ? OUTAGE_KEPT_MS : this.#maxAgeMs;
    await logged(this.#shared.keep(snapshot, cacheEntryOf(scope.env), keptMs, now), scope);
  }

  /** Gives a new isolate its first catalog. Returns true if that has not expired, so that no call is needed. */
  async #restore(scope: Scope): Promise<boolean> {
    const { env } = scope;
    if (!env.MPREG_SELF_HOSTED && (await this.#takeShared(scope))) return true;
    const store = storeOf(env);
    if (!store) return false;
    // A node drops the previous key within seconds, even if no hub has answered meanwhile.
    const reading = this.#stored
      .read(store, "MPREG_MESH" in env)
      .then((stored) => stored && !this.#catalog && this.#take(stored, env));
    await logged(reading, scope);
    return false;
  }

  /** Returns true if the shared copy has replaced the catalog. */
  async #takeShared(scope: Scope): Promise<boolean> {
    const { env } = scope;
    const reading = this.#shared.read(cacheEntryOf(env)).then((shared) => {
      if (!shared) return false;
      const { unanswered_at: unansweredAt = 0 } = shared;
      if (unansweredAt > (this.#unansweredAt ?? this.#catalog?.snapshot.asked_at ?? 0))
        this.#unansweredAt = unansweredAt;
      if (!this.#pace.accepts(timingOf(shared, env), Date.now())) return false;
      // The clock of its writer may have been ahead (ROUTE-99).
      if ((shared.progress?.at ?? Infinity) < (this.#catalog?.snapshot.progress?.at ?? 0)) return false;
      if (unansweredAt === 0) this.#unansweredAt = null;
      this.#take(completed(shared, this.#catalog?.snapshot ?? null), env);
      this.#pace.follow(timingOf(shared, env));
      return true;
    });
    return (await logged(reading, scope)) ?? false;
  }

  #askInTurn(regions: readonly SiteRegion[], { env, ctx, log }: Scope): Promise<SiteCatalog | null> {
    const hedgeMs = this.#mustWait() ? HEDGE_MS : Infinity;
    let taken: SiteCatalog | null = null;
    let running = 0;
    const ask = async (region: SiteRegion): Promise<SiteCatalog | null> => {
      try {
        const held = this.#catalog?.snapshot ?? null;
        const askedAt = Date.now();
        // Two regions would both count the traffic.
        let answer = await this.#ask(region, held, env, ++running === 1);
        while (answer.sketch_too_small) answer = await this.#ask(region, held, env, false, answer);
        taken ??= this.#take({ ...completed(answer, held), asked_at: askedAt }, env);
        return taken;
      } catch (error) {
        const isNew = !this.#failedAt.has(region.url);
        if (isNew) log("warn", "site_feed_failed", { followed: region.id, error: String(error) });
        this.#failedAt.set(region.url, Date.now());
        return null;
      } finally {
        running -= 1;
      }
    };
    return askInTurn(regions, { ask, hedgeMs: () => hedgeMs, keep: (work) => ctx.waitUntil(work) });
  }

  async #ask(
    { url }: SiteRegion,
    held: Snapshot | null,
    env: SiteEnv,
    withTraffic: boolean,
    refusal?: FeedAnswer,
  ): Promise<FeedAnswer> {
    const unreachable = Array.from(this.#unreachable, ([cluster_id, hub_id]) => ({ cluster_id, hub_id }));
    const request: FeedRequest = {
      protocol_version: NEWEST_VERSION,
      rules_digest: held?.rules_digest ?? null,
      ...holdingOf(held, refusal),
      unreachable,
      traffic: withTraffic ? this.traffic.next() : undefined,
    };
    const authorization = `Bearer ${await feedToken(peerKeysOf(env))}`;
    return withDeadline(CALL_TIMEOUT_MS, async (signal) => {
      const response = await (env.FETCH_REGION ?? fetch)(`${edgeUrl(url)}${FEED_PATH}`, {
        method: "POST",
        headers: { authorization, "content-type": "application/json", "user-agent": USER_AGENT },
        body: JSON.stringify(request),
        redirect: "manual",
        signal,
      });
      const text = await response.text();
      if (response.status !== 200) throw new Error(`the region answered with status ${response.status}`);
      for (const { cluster_id } of unreachable) this.#unreachable.delete(cluster_id);
      const answer = JSON.parse(text) as FeedAnswer;
      this.traffic.acknowledge(request.traffic);
      return answer;
    });
  }

  /** Throws if the snapshot is malformed or behind, and then keeps the catalog. */
  #take(snapshot: Snapshot, env: SiteEnv): SiteCatalog {
    if (this.#catalog && isBehind(snapshot, this.#catalog.snapshot))
      throw new Error("the region has older rules than this Worker");
    this.#catalog = new SiteCatalog(snapshot, env, this.#catalog);
    this.#maxAgeMs = maxCatalogAgeMs(timingOf(snapshot, env).freshnessMs);
    return this.#catalog;
  }

  /** The nearest regions first, and then those that have failed, starting with the one that failed longest ago. */
  #inOrder(env: SiteEnv, from: Coordinates | null, now: Millis): SiteRegion[] {
    this.#failedAt = new Map([...this.#failedAt].filter(([, at]) => now - at < AVOID_MS));
    const failedAt = ({ url }: SiteRegion): Millis => this.#failedAt.get(url) ?? 0;
    return regionsToCall(env, from).sort((a, b) => failedAt(a) - failedAt(b));
  }

  #watchClock(): void {
    if (!this.#steps.hasSteppedBack(this.clock.now())) return;
    this.#pausedUntil = 0;
    this.#timer.clear();
    this.#pace = new Pace();
    this.#failedAt.clear();
    this.#catalog?.forgetOutliers();
  }
}

/** A site works without its copies, so their failures are only logged. */
function logged<T>(work: Promise<T>, { log }: Scope): Promise<T | undefined> {
  return work.catch((error: unknown) => void log("warn", "site_copy_failed", { error: String(error) }));
}
