/**
 * Schedules an isolate's calls to its hub. An isolate has no timers of its own, so client requests start the calls, and an idle isolate
 * makes none. No call starts before the slot that the hub assigned in its last answer.
 */

import type { Settings } from "../../../../hub-core/base/config/index.ts";
import type { Metrics } from "../../../../hub-core/base/telemetry/metrics.ts";
import {
  CROWDED_WAIT_MS,
  MIN_SYNC_INTERVAL_MS,
  REVOCATION_LEASE_MS,
  SYNCS_PER_SECOND,
} from "../../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs, HubId, Millis } from "../../../../hub-core/base/types.ts";
import type { MirrorRequest } from "../../../../hub-core/catalog/mirror/index.ts";
import type { AnswerTo, Caller } from "../../../../hub-core/hub/index.ts";
import { sleep, within } from "../../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../../base/awaitable.ts";
import type { Hubs } from "../index.ts";
import { FollowedCatalog } from "./followed-catalog.ts";
import { type Held, HeldCatalog } from "./held-catalog.ts";
import { HeldRevocations, type ListUpdate, type Verdict } from "./held-revocations.ts";
import { HubChoice } from "./hub-choice.ts";
import { Reports, type SyncPart } from "./reports.ts";

/** One client request's access to the region's hubs. Workers cannot share it between requests. */
export interface HubClient {
  readonly hubs: Hubs;
  /** Keeps work running after the response is sent (`waitUntil`). */
  keep(work: Promise<unknown>): void;
}

/** A request refreshes a mirror at once if it is older than this fraction of the gossip interval. */
const REFRESH_AFTER = 1 / 4;
/** Delay before a sync that only delivers metrics. They are not urgent, so many requests can share one sync. */
const REPORT_WITHIN_MS: DurationMs = 2_000;
/** How long a decision waits for a refresh before it uses the old mirror. */
const PATIENCE_MS: DurationMs = 1_000;
/** How long a request with a token waits for the sync alone. Another hub can then still answer within `PATIENCE_MS`. */
const ASK_ALL_AFTER_MS: DurationMs = 400;
/** Each request has its own reading of the clock, so a smaller step back means nothing. */
const CLOCK_STEP_MS: DurationMs = 100;
/** How long after a new isolate's first decision its decisions wait for the mirror, before they ask a hub instead. */
const FIRST_PATIENCE_MS: DurationMs = 250;
/**
 * A sync or its timer is started again after these timeouts, because the platform may silently cancel background work.
 */
const CALL_LOST_MS: DurationMs = 10_000;
const TIMER_LOST_MS: DurationMs = 1_000;
/** Bounds the requests that an outage of a busy service keeps open. */
export const MAX_AWAITING_SYNC = 64;
const NO_COUNTS = { counters: [], histograms: [] } as const;

interface Heard {
  readonly answer: AnswerTo<"edge-sync">;
  readonly list: ListUpdate;
}

/** An attempt to renew the lease on the revocations, which all waiting requests share. */
interface Renewal {
  readonly at: Millis;
  readonly ended: PromiseWithResolvers<unknown>;
}

export class HubSync {
  readonly reports: Reports;
  readonly catalog = new FollowedCatalog();
  readonly #routing: HeldCatalog;
  readonly #choice: HubChoice;
  readonly #feature: SyncPart | null;
  readonly #hubCount: number;
  readonly #gossipIntervalMs: DurationMs;
  readonly #revoked = new HeldRevocations();
  #renewal: Renewal | null = null;
  /** Time of the isolate's first routing request. Until then, syncs send metrics but fetch no catalog. */
  #wantedAt: Millis | null = null;
  #running: Promise<void> | null = null;
  #startedAt: Millis = -Infinity;
  #slotAt: Millis = -Infinity;
  #timerAt: Millis = Infinity;
  #waitMs: DurationMs = 0;
  #wasAnswered = false;
  /** The callers of `nextSync` since the last sync began. */
  #awaiting = 0;
  /** The fingerprint of the revocations in `#revoked`. */
  #revocations: number | undefined;
  /** The latest call of `#confirm`. */
  #confirming: Promise<boolean> | null = null;

  /** `hubs` are the hubs of this region, the preferred one first. */
  constructor(
    hubs: readonly HubId[],
    { gossip, limits }: Pick<Settings, "gossip" | "limits">,
    metrics: Metrics,
    feature: SyncPart | null,
  ) {
    this.reports = new Reports(metrics, feature);
    this.#feature = feature;
    this.#routing = new HeldCatalog(this.catalog, limits);
    this.#choice = new HubChoice(hubs);
    this.#hubCount = hubs.length;
    this.#gossipIntervalMs = gossip.intervalMs;
  }

  get held(): Held | null {
    return this.#routing.held;
  }

  /** Whether the edge answers alone wherever it can. Otherwise a hub is starting, or an older one runs somewhere. */
  get answersAlone(): boolean {
    return this.#revoked.isLeased || this.isCrowded;
  }

  /** Checks a token against the revocations of the last sync. Call `renewed` first, unless that sync is known to be recent. */
  verdict(caller: Caller): Verdict {
    const verdict = this.#revoked.verdict(caller, Date.now());
    return verdict === "unnamed" && this.isCrowded ? "valid" : verdict;
  }

  /**
   * Call this after `refresh`. If the lease on the revocations has ended, it syncs, and returns a promise that waits at most
   * `PATIENCE_MS` for the result. A crowded hub's lease lasts longer, by the wait for a slot.
   */
  renewed(client: HubClient): Promise<unknown> | null {
    const now = this.#now();
    if (!this.#isRenewalDue(now)) return null;
    if (this.#mayStart(now)) this.#start(client, now);
    // The hubs have failed a moment ago.
    if (!this.#running) return null;
    // While the hubs are silent, most requests should not wait.
    if (!this.#renewal || now >= this.#renewal.at + REVOCATION_LEASE_MS) {
      this.#renewal = { at: now, ended: Promise.withResolvers() };
      // A promise cannot be resolved after the request that made it has ended, so that request stays until it is.
      client.keep(within(PATIENCE_MS, this.#renewal.ended.promise).then(this.#renewal.ended.resolve));
      if (this.#revoked.isLeased && !this.isCrowded) client.keep(this.#askAllIfLate(client.hubs, this.#renewal));
    }
    const patienceMs = this.#renewal.at + PATIENCE_MS - now;
    return patienceMs > 0 ? within(patienceMs, this.#renewal.ended.promise) : null;
  }

  /**
   * Call this after `refresh`. It waits at most `PATIENCE_MS` for a sync that begins now or later. That is the one which
   * `refresh` has planned, so the hub gets no more calls. Returns null if the sync is far off or unlikely to succeed.
   */
  nextSync(client: HubClient): Promise<void> | null {
    if (!this.#wasAnswered || this.isCrowded || ++this.#awaiting > MAX_AWAITING_SYNC) return null;
    return this.#syncedSince(this.#now(), client);
  }

  async #syncedSince(at: Millis, client: HubClient): Promise<void> {
    const left = (until = Infinity): DurationMs => Math.max(0, Math.min(until, at + PATIENCE_MS) - Date.now());
    const isDue = (): boolean => this.#startedAt < at && !this.#running;
    if (this.#running && this.#startedAt < at) await within(left(), this.#running);
    if (isDue()) await sleep(left(this.#slotAt));
    if (isDue() && left() > 0) this.#start(client, Date.now());
    if (this.#running) await within(left(), this.#running);
  }

  #isRenewalDue(now: Millis): boolean {
    return this.#revoked.isDue(this.isCrowded ? now - this.#waitMs : now);
  }

  /** The sync may be waiting for a silent hub, or the platform may have cancelled it, while other calls would succeed. */
  async #askAllIfLate(hubs: Hubs, renewal: Renewal): Promise<void> {
    await within(ASK_ALL_AFTER_MS, renewal.ended.promise);
    if (this.#renewal !== renewal) return;
    const { revokedDigest, apply } = this.#revoked.beginUpdate(Date.now());
    const request = { kind: "edge-sync", counts: NO_COUNTS, decisions: [], mirror: null, revokedDigest } as const;
    const ask = async (hub: HubId): Promise<void> => {
      const { reply } = await hubs.askAt(hub, request);
      if (!reply.ok || !reply.value.leased) return;
      apply(reply.value);
      if (!this.#isRenewalDue(Date.now())) this.#endRenewal();
    };
    await Promise.all(this.candidates.map(ask));
  }

  #endRenewal(): void {
    this.#renewal?.ended.resolve(null);
    this.#renewal = null;
  }

  /** Workers have no monotonic clock. After a step back, all deadlines would be too far away, so they end at once. */
  #now(): Millis {
    const now = Date.now();
    if (now >= this.#startedAt - CLOCK_STEP_MS) return now;
    this.#startedAt = -Infinity;
    this.#slotAt = -Infinity;
    this.#timerAt = Infinity;
    this.#revoked.endLease();
    this.#endRenewal();
    return now;
  }

  /** Whether a hub answered the last sync. */
  get wasAnswered(): boolean {
    return this.#wasAnswered;
  }

  /** The hubs in the order that syncs try them. Other background requests use it too, to spread their load equally. */
  get candidates(): readonly HubId[] {
    return this.#choice.candidates;
  }

  /** True if the hub serves so many isolates that they should avoid optional requests to it. */
  get isCrowded(): boolean {
    return this.#waitMs > CROWDED_WAIT_MS;
  }

  /**
   * Estimates the number of busy isolates in the region from the wait between syncs, which grows in proportion to it.
   */
  get isolates(): number {
    return this.isCrowded ? (this.#hubCount * this.#waitMs * SYNCS_PER_SECOND) / 1_000 : 1;
  }

  /** Call this at the end of every request, so that its metrics reach a hub. */
  reportSoon(client: HubClient): void {
    this.#schedule(client, REPORT_WITHIN_MS, this.#now());
  }

  /**
   * Call this before using `held` for one service, or for all. Returns a promise only if the mirror is missing or too old
   * to be used at once. A service that the mirror lacks arrives with the next sync.
   */
  refresh(client: HubClient, maxAgeMs: DurationMs | null, service?: string): Promise<unknown> | null {
    this.catalog.need(service);
    const now = this.#now();
    this.keepFresh(client, now);
    const patienceMs = (this.held ? this.#startedAt + PATIENCE_MS : (this.#wantedAt ?? now) + FIRST_PATIENCE_MS) - now;
    return !this.isFresh(maxAgeMs, now) && this.#running && patienceMs > 0 ? within(patienceMs, this.#running) : null;
  }

  /** Whether a decision may use `held` without waiting for a sync. */
  isFresh(maxAgeMs: DurationMs | null, now: Millis): boolean {
    const ageMs = now - (this.held?.heardAt ?? -Infinity);
    return ageMs >= -CLOCK_STEP_MS && ageMs <= Math.min(this.#gossipIntervalMs + this.#waitMs, maxAgeMs ?? Infinity);
  }

  /** Starts or schedules the next sync, in the background. */
  keepFresh(client: HubClient, now: Millis): void {
    // Fetch the first mirror immediately, ignoring the hub's pacing. Until it arrives, every decision needs a request
    // to a hub.
    const isFirst = this.#wantedAt === null;
    this.#wantedAt ??= now;
    const isDue = now - this.#startedAt >= this.#gossipIntervalMs * REFRESH_AFTER;
    if (isFirst || (isDue && this.#mayStart(now))) this.#start(client, now);
    this.#schedule(client, MIN_SYNC_INTERVAL_MS, now);
  }

  /**
   * Like `refresh`, but waits longer for the first mirror. Used for requests such as DNS, which cannot fall back to a
   * hub.
   */
  async loaded(client: HubClient, service?: string): Promise<Held | null> {
    await this.refresh(client, null, service);
    return this.#covering(client, service);
  }

  /**
   * Like `loaded`, but always syncs if the hub's slot allows it, and plans no further sync. That suits the site feed,
   * whose callers come rarely, report nothing afterwards, and keep the answer for a while.
   */
  async synced(client: HubClient): Promise<Held | null> {
    this.catalog.need();
    const now = this.#now();
    const isFirst = this.#wantedAt === null;
    this.#wantedAt ??= now;
    if (isFirst || this.#mayStart(now)) this.#start(client, now);
    const patienceMs = this.#startedAt + PATIENCE_MS - now;
    if (this.#running && patienceMs > 0) await within(patienceMs, this.#running);
    return this.#covering(client);
  }

  async #covering(client: HubClient, service?: string): Promise<Held | null> {
    const covering = (): Held | null => (this.held?.mirror.covers(service) ? this.held : null);
    if (covering()) return this.held;
    // Like the first mirror, a wider one does not wait for a slot.
    if (this.held && this.#wasAnswered && !this.#running) this.#start(client, Date.now());
    if (this.#running) await within(CALL_LOST_MS, this.#running);
    return covering();
  }

  /** Takes the next slot, for reports that are urgent. */
  reportNext(client: HubClient): void {
    this.#schedule(client, 0, Date.now());
  }

  /**
   * Returns `held` once it and the revocations have everything that the hub had `maxAgeMs` ago. With 0, that always takes a
   * call. Returns null if the caller has to ask a hub instead.
   */
  recent(client: HubClient, maxAgeMs: DurationMs): Awaitable<Held | null> {
    return andThen(this.refresh(client, maxAgeMs || null), () => {
      if (!this.held?.mirror.isWhole) return null;
      const now = Date.now();
      if (maxAgeMs > 0 && this.isFresh(maxAgeMs, now)) return this.held;
      return this.isFresh(null, now) ? this.#current(client) : null;
    });
  }

  /** Concurrent requests share one call, so that their number does not add to the hub's load. */
  async #current({ hubs, keep }: HubClient): Promise<Held | null> {
    // The hub may have answered an earlier call before this request arrived, so only a later one counts.
    const earlier = this.#confirming;
    if (earlier) await within(PATIENCE_MS, earlier);
    if (this.#confirming === null || this.#confirming === earlier) {
      this.#confirming = this.#confirm(hubs);
      keep(this.#confirming);
    }
    return (await within(PATIENCE_MS, this.#confirming)) ? this.held : null;
  }

  /** Fetches the latest changes outside the slots. Returns whether the mirror and the revocations are now current. */
  async #confirm(hubs: Hubs): Promise<boolean> {
    const { hubId, isLoading } = this.catalog;
    if (hubId === null || isLoading) return false;
    const { request, apply } = this.catalog.beginUpdate();
    const { reply } = await hubs.askAt(hubId, { kind: "mirror", ...request });
    // Leave snapshots to the sync, which prefers a hub that has caught up.
    return (
      reply.ok && reply.value.whole === null && apply(reply.value) && reply.value.revocations === this.#revocations
    );
  }

  #mayStart(now: Millis): boolean {
    return this.#running ? now - this.#startedAt >= CALL_LOST_MS : now >= this.#slotAt;
  }

  #schedule(client: HubClient, afterMs: DurationMs, now: Millis): void {
    const at = Math.max(now + afterMs, this.#slotAt);
    if (this.#timerAt <= at && now < this.#timerAt + TIMER_LOST_MS) return;
    this.#timerAt = at;
    client.keep(sleep(at - now).then(() => this.#onTimer(client, at)));
  }

  #onTimer(client: HubClient, at: Millis): void {
    if (this.#timerAt !== at) return;
    this.#timerAt = Infinity;
    const now = Date.now();
    if (this.#mayStart(now)) this.#start(client, now);
    else this.#schedule(client, this.#running ? MIN_SYNC_INTERVAL_MS : 0, now);
  }

  #start(client: HubClient, now: Millis): void {
    const { hubs, keep } = client;
    this.#startedAt = now;
    this.#timerAt = Infinity;
    this.#awaiting = 0;
    const running = this.#sync(hubs, this.#wantedAt !== null, now).finally(() => {
      if (this.#running !== running) return;
      this.#running = null;
      this.#endRenewal();
      this.#slotAt = Math.max(this.#startedAt + MIN_SYNC_INTERVAL_MS, Date.now() + this.#waitMs);
      if (this.#feature?.hasMore) this.reportSoon(client);
    });
    this.#running = running;
    keep(running);
  }

  /**
   * Runs one sync. That takes one request, or several for a full snapshot. If no hub answers, the mirror stays as it
   * is.
   */
  async #sync(hubs: Hubs, withCatalog: boolean, startedAt: Millis): Promise<void> {
    for (;;) {
      const askedAt = Date.now();
      const update = this.catalog.beginUpdate();
      const heard = await this.#ask(hubs, withCatalog ? update.request : null);
      this.#wasAnswered = heard !== null;
      if (heard === null || this.#startedAt !== startedAt) return;
      const { answer, list } = heard;
      const { catalog, wait_ms: waitMs } = answer;
      this.#waitMs = waitMs;
      list.apply(answer);
      // The rest of a snapshot may take long.
      if (!this.#isRenewalDue(Date.now())) this.#endRenewal();
      this.#feature?.receive(answer);
      this.#revocations = catalog?.revocations;
      const isComplete = catalog === null || update.apply(catalog);
      // Hubs of older builds do not send splits.
      if (catalog && isComplete) this.#routing.noteSync(askedAt, catalog.splits ?? {});
      const hasMoved = this.isCrowded && this.#choice.spread(askedAt);
      if (isComplete && !hasMoved && !this.catalog.isNarrow) return;
    }
  }

  /** Prefers a hub that has caught up since its start to one that has not. */
  async #ask(hubs: Hubs, mirror: MirrorRequest | null): Promise<Heard | null> {
    let best: Heard | null = null;
    for (const hub of this.#choice.candidates) {
      const list = this.#revoked.beginUpdate(Date.now());
      const reply = await this.reports.sendWith({ mirror, revokedDigest: list.revokedDigest }, hub, hubs);
      if (!reply.ok) continue;
      const isSynced = reply.value.catalog?.synced ?? true;
      if (isSynced || best === null) {
        best = { answer: reply.value, list };
        this.#choice.answeredBy(hub);
      }
      if (isSynced) break;
    }
    return best;
  }
}
