/** Decides whether a request may use the isolate's replica at once, and how long it waits for a sync otherwise. */
import { MIN_SYNC_INTERVAL_MS, REVOCATION_LEASE_MS, SYNCS_PER_SECOND } from "../../../hub-core/base/time/edge-pace.ts";
import { maxCatalogAgeMs } from "../../../hub-core/base/time/freshness.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../base/awaitable.ts";
import type { Hubs } from "../hub-client/index.ts";
import type { EdgeCopies } from "./edge-copies.ts";
import type { FollowedCatalog } from "./followed-catalog.ts";
import type { Held } from "./held-catalog.ts";
import { type FlagValue, MAX_FLAG_AGE_MS } from "./held-flags.ts";
import type { HeldRevocations, Verdict } from "./held-revocations.ts";
import type { Reports } from "./reports.ts";
import { EMPTY_SYNC, type HubClient } from "./sources.ts";
import { CALL_LOST_MS, Syncer, type SyncOptions } from "./syncer.ts";

/** A request refreshes a mirror at once if it is older than this fraction of the gossip interval. */
const REFRESH_AFTER = 1 / 4;
/** How long a decision waits for a refresh before it uses the old mirror. */
const PATIENCE_MS: DurationMs = 1_000;
/** How long a request with a token waits for the sync alone. Another hub can then still answer within `PATIENCE_MS`. */
const ASK_ALL_AFTER_MS: DurationMs = 400;
/** How long after a new isolate's first decision its decisions wait for the mirror, before they ask a hub instead. */
const FIRST_PATIENCE_MS: DurationMs = 250;
/** How long requests wait before the isolate first uses an expired copy. Three regions are asked within this time. */
const EXPIRED_PATIENCE_MS: DurationMs = 2_000;
/** The client waits a second for a flag. */
const FLAG_PATIENCE_MS: DurationMs = 800;
/** Bounds the requests that an outage of a busy service keeps open. */
export const MAX_AWAITING_SYNC = 64;

/** An attempt to renew the lease on the revocations, which all waiting requests share. */
interface Renewal {
  readonly at: Millis;
  readonly ended: PromiseWithResolvers<unknown>;
}

export class HubSync {
  readonly reports: Reports;
  readonly catalog: FollowedCatalog;
  readonly copies: EdgeCopies;
  readonly #syncer: Syncer;
  readonly #revoked: HeldRevocations;
  readonly #hubCount: number;
  readonly #gossipIntervalMs: DurationMs;
  #renewal: Renewal | null = null;
  /** The callers of `nextSync` since a sync began. */
  #awaiting = { since: -Infinity, count: 0 };
  /** The latest call of `#confirm`. */
  #confirming: Promise<boolean> | null = null;

  constructor(options: SyncOptions) {
    this.#syncer = new Syncer(options, (hasEnded) => {
      if (hasEnded || !this.#isRenewalDue(Date.now())) this.#endRenewal();
    });
    const { replica, reports, copies } = this.#syncer;
    this.reports = reports;
    this.copies = copies;
    this.catalog = replica.catalog;
    this.#revoked = replica.revoked;
    this.#hubCount = options.hubs.length;
    this.#gossipIntervalMs = options.deployment.federation.settings.gossip.intervalMs;
  }

  get held(): Held | null {
    return this.#isAbandoned ? null : this.#syncer.replica.held;
  }

  /** A removed region may never get another update, so its edge uses its copy only while it follows another region. */
  get #isAbandoned(): boolean {
    const { sources, unansweredAt } = this.#syncer;
    return sources.isRemoved && unansweredAt !== null;
  }

  /** Whether the mirror is that of another region's hub. */
  get isFromElsewhere(): boolean {
    return !this.#syncer.sources.isOwn(this.catalog.hubId);
  }

  /** Whether the mirror is older than it gets while hubs answer. */
  isOutdated(now: Millis): boolean {
    return this.#syncer.ageMs(now) > Math.max(this.#syncer.maxAgeMs, maxCatalogAgeMs(0));
  }

  /** Whether the isolate has nothing but an old copy. */
  get isRestored(): boolean {
    return !this.#syncer.hasHeard && this.isOutdated(Date.now());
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
    const now = this.#syncer.now();
    if (!this.#isRenewalDue(now)) return null;
    if (this.#syncer.mayStart(now)) this.#syncer.start(client, now);
    // The hubs have failed a moment ago.
    if (!this.#syncer.running) return null;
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
   * Call this after `refresh`. It waits at most `PATIENCE_MS` for a sync that begins now or later. That sync keeps to its
   * slot. Returns null if the sync is far off or unlikely to succeed.
   */
  nextSync(client: HubClient): Promise<void> | null {
    const { startedAt } = this.#syncer;
    if (this.#awaiting.since !== startedAt) this.#awaiting = { since: startedAt, count: 0 };
    if (!this.wasAnswered || this.isCrowded || ++this.#awaiting.count > MAX_AWAITING_SYNC) return null;
    return this.#syncedSince(this.#syncer.now(), client);
  }

  async #syncedSince(at: Millis, client: HubClient): Promise<void> {
    const left = (until = Infinity): DurationMs => Math.max(0, Math.min(until, at + PATIENCE_MS) - Date.now());
    const isDue = (): boolean => this.#syncer.startedAt < at && !this.#syncer.running;
    if (this.#syncer.running && this.#syncer.startedAt < at) await within(left(), this.#syncer.running);
    if (isDue()) await sleep(left(this.#syncer.slotAt));
    if (isDue() && left() > 0) this.#syncer.start(client, Date.now());
    if (this.#syncer.running) await within(left(), this.#syncer.running);
  }

  #isRenewalDue(now: Millis): boolean {
    // With a pace, the lease lasts as long as the catalog, which `refresh` renews.
    return !this.#syncer.isPaced && this.#revoked.isDue(this.isCrowded ? now - this.#syncer.waitMs : now);
  }

  /** The sync may be waiting for a silent hub, or the platform may have cancelled it, while other calls would succeed. */
  async #askAllIfLate(hubs: Hubs, renewal: Renewal): Promise<void> {
    await within(ASK_ALL_AFTER_MS, renewal.ended.promise);
    if (this.#renewal !== renewal) return;
    const { sources } = this.#syncer;
    const ask = async (hub: HubId): Promise<void> => {
      const { revokedDigest, apply } = this.#revoked.beginUpdate(Date.now(), hub);
      const reply = await sources.sender(hub, hubs)({ ...EMPTY_SYNC, revokedDigest });
      if (!reply.ok || !reply.value.leased) return;
      apply(reply.value);
      if (!this.#isRenewalDue(Date.now())) this.#endRenewal();
    };
    await Promise.all([...this.candidates, ...sources.substitutes].map(ask));
  }

  #endRenewal(): void {
    this.#renewal?.ended.resolve(null);
    this.#renewal = null;
  }

  /** Whether a hub answered the last sync, be it that of the isolate which wrote the shared copy. */
  get wasAnswered(): boolean {
    const { unansweredAt, hasHeard, isPaced } = this.#syncer;
    return unansweredAt === null && (hasHeard || (isPaced && this.held !== null));
  }

  /** Whether a sync has just failed in all regions, or the present one is overdue. */
  get isSilent(): boolean {
    const { unansweredAt, running, startedAt, slotAt } = this.#syncer;
    const isOverdue = running !== null && !this.catalog.isLoading && Date.now() - startedAt >= PATIENCE_MS;
    const hasFailed = unansweredAt !== null && Date.now() < Math.max(unansweredAt, slotAt) + PATIENCE_MS;
    return hasFailed || (isOverdue && !this.isCrowded);
  }

  /** The hubs in the order that syncs try them. Other background requests use it too, to spread their load equally. */
  get candidates(): readonly HubId[] {
    return this.#syncer.sources.own.candidates;
  }

  /** True if the hub serves so many isolates that they should avoid optional requests to it. */
  get isCrowded(): boolean {
    return this.#syncer.isCrowded;
  }

  /**
   * Estimates the number of busy isolates in the region from the wait between syncs, which grows in proportion to it.
   */
  get isolates(): number {
    return this.isCrowded ? (this.#hubCount * this.#syncer.waitMs * SYNCS_PER_SECOND) / 1_000 : 1;
  }

  /** Call this at the end of every request, so that its metrics reach a hub. */
  reportSoon(client: HubClient): void {
    this.#syncer.afterRequest(client);
  }

  /**
   * Call this before using `held` for one service, or for all. Returns a promise only if the mirror is missing or too old
   * to be used at once. A service that the mirror lacks arrives with the next sync.
   */
  refresh(client: HubClient, maxAgeMs: DurationMs | null, service?: string): Promise<unknown> | null {
    this.catalog.need(service);
    return this.#refresh(client, maxAgeMs, this.held?.mirror.covers(service) ?? false);
  }

  #refresh(client: HubClient, maxAgeMs: DurationMs | null, isCovered: boolean): Promise<unknown> | null {
    const syncer = this.#syncer;
    const now = syncer.now();
    const isFirst = syncer.wantedAt === null;
    syncer.wantedAt ??= now;
    syncer.hasClients = true;
    if (syncer.isPaced && !(isCovered && this.isFresh(null, now))) return this.#replaceExpired(client, isFirst, now);
    const isFresh = this.isFresh(maxAgeMs, now);
    const isDue = syncer.isPaced ? !isFresh : now - syncer.startedAt >= this.#gossipIntervalMs * REFRESH_AFTER;
    // The first mirror does not wait for a slot. Until it arrives, every decision needs a request to a hub.
    if (isFirst || (isDue && syncer.mayStart(now))) syncer.start(client, now);
    syncer.plan(client, MIN_SYNC_INTERVAL_MS, now);
    const patienceMs = (this.held ? syncer.startedAt + PATIENCE_MS : syncer.wantedAt + FIRST_PATIENCE_MS) - now;
    if (isFresh || !syncer.running || patienceMs <= 0) return null;
    const { running, startedAt } = syncer;
    // The stored copy may arrive first, while another region is about to answer.
    const hasOnlyCopy = (): boolean => this.held !== null && !syncer.hasHeard;
    return within(patienceMs, running).then(() =>
      hasOnlyCopy() ? within(startedAt + PATIENCE_MS - Date.now(), running) : null,
    );
  }

  /** Waits for the shared copy or a hub. During an outage, only the first requests of a data centre wait. */
  #replaceExpired(client: HubClient, isFirst: boolean, now: Millis, mayRetry = true): Promise<unknown> | null {
    const syncer = this.#syncer;
    if (syncer.isInOutage(now)) return null;
    const patienceMs = syncer.unansweredAt === null ? EXPIRED_PATIENCE_MS : PATIENCE_MS;
    const mayBeLost = now - syncer.startedAt >= patienceMs && this.held !== null && !this.catalog.isLoading;
    if (isFirst || mayBeLost || syncer.mayStart(now, true)) syncer.start(client, now, true);
    if (!syncer.running) return null;
    return within(syncer.startedAt + patienceMs - now, syncer.running).then(() => {
      const later = Date.now();
      if (this.isFresh(null, later) || syncer.isInOutage(later)) return null;
      // The sync that this request has joined late may only have been cancelled.
      if (mayRetry && syncer.running && later - now < patienceMs / 2)
        return this.#replaceExpired(client, false, later, false);
      syncer.unansweredAt = later;
      return null;
    });
  }

  /** Whether a decision may use `held` without waiting for a sync. */
  isFresh(maxAgeMs: DurationMs | null, now: Millis): boolean {
    return this.#syncer.isFresh(maxAgeMs, now);
  }

  /** Like `isFresh` without a pace, for callers who pass the catalog on as new. */
  isRecent(now: Millis): boolean {
    return this.isFresh(this.#gossipIntervalMs + this.#syncer.waitMs, now);
  }

  /** Returns the last known value, and renews the revocations. With null or `needsHub`, the caller asks a hub. */
  async flag(client: HubClient, key: string): Promise<(FlagValue & { readonly needsHub: boolean }) | null> {
    const syncer = this.#syncer;
    const { flags } = syncer.replica;
    const now = syncer.now();
    flags.need(key, now);
    const since = now - Math.min(syncer.maxAgeMs, MAX_FLAG_AGE_MS);
    const isMissing = (): boolean => (flags.get(key)?.askedAt ?? since) < since && !syncer.isInOutage(Date.now());
    const leftMs = (): DurationMs => now + FLAG_PATIENCE_MS - Date.now();
    const waits = [this.#refresh(client, null, true), this.renewed(client)];
    if (waits.some(Boolean)) await within(leftMs(), Promise.all(waits));
    // A sync that began earlier lacks the key.
    for (let syncs = 0; syncs < 2 && isMissing() && leftMs() > 0; syncs++) {
      if (syncer.mayStart(Date.now(), true)) syncer.start(client, Date.now(), true);
      if (syncer.running) await within(leftMs(), syncer.running);
    }
    const { value, isUnconfirmed = false } = flags.get(key) ?? {};
    return value && !this.#isAbandoned ? { ...value, needsHub: isUnconfirmed && this.wasAnswered } : null;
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
    const now = this.#syncer.now();
    const isFirst = this.#syncer.wantedAt === null;
    this.#syncer.wantedAt ??= now;
    if (isFirst || this.#syncer.mayStart(now)) this.#syncer.start(client, now);
    const patienceMs = this.#syncer.startedAt + PATIENCE_MS - now;
    if (this.#syncer.running && patienceMs > 0) await within(patienceMs, this.#syncer.running);
    return this.#covering(client);
  }

  async #covering(client: HubClient, service?: string): Promise<Held | null> {
    const covering = (): Held | null => (this.held?.mirror.covers(service) ? this.held : null);
    if (covering()) return this.held;
    // Like the first mirror, a wider one does not wait for a slot.
    if (this.held && this.wasAnswered && !this.#syncer.running) this.#syncer.start(client, Date.now());
    // The stored copy arrives while the sync still waits for silent hubs.
    if (this.#syncer.running)
      await within(this.#syncer.startedAt + EXPIRED_PATIENCE_MS - Date.now(), this.#syncer.running);
    if (this.#syncer.running && !covering()) await within(CALL_LOST_MS, this.#syncer.running);
    return covering();
  }

  /** Syncs as soon as an edge without a pace would. */
  hurry(client: HubClient): void {
    if (this.#syncer.isPaced) this.reportNext(client);
  }

  /** Takes the next slot, for reports that are urgent. */
  reportNext(client: HubClient): void {
    this.#syncer.callAfter(client, 0);
  }

  /**
   * Returns `held` once it and the revocations have everything that the hub had `maxAgeMs` ago. With 0, that always takes a
   * call. Returns null if the caller has to ask a hub instead.
   */
  recent(client: HubClient, maxAgeMs: DurationMs): Awaitable<Held | null> {
    return andThen(this.refresh(client, maxAgeMs || null), () => {
      const [{ held }, now] = [this, Date.now()];
      if (held && !held.mirror.isWhole) return null;
      if (held && maxAgeMs > 0 && (this.isFresh(maxAgeMs, now) || this.isSilent)) return held;
      // Only this region's hubs are sure to have the writes that this edge has acknowledged.
      const current = this.isFresh(null, now) && !this.isFromElsewhere ? this.#current(client) : null;
      return maxAgeMs === 0
        ? current
        : andThen(current, (confirmed) => confirmed ?? this.#syncedOrLast(client, now - maxAgeMs));
    });
  }

  /** A caller who accepts stale data gets the mirror at any age if no hub answers. */
  async #syncedOrLast(client: HubClient, since: Millis): Promise<Held | null> {
    if (!this.isCrowded && !this.catalog.isLoading) await this.#syncedSince(Date.now(), client);
    const { held } = this;
    return held?.mirror.isWhole && (held.heardAt >= since || this.isSilent) ? held : null;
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
    if (hubId === null || isLoading || this.isFromElsewhere) return false;
    const { request, apply } = this.catalog.beginUpdate();
    const { reply } = await hubs.askAt(hubId, { kind: "mirror", ...request });
    // Leave snapshots to the sync, which prefers a hub that has caught up.
    return (
      reply.ok &&
      reply.value.whole === null &&
      apply(reply.value) &&
      reply.value.revocations === this.#syncer.replica.fingerprint
    );
  }
}
