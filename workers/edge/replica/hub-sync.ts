/**
 * Gives requests the isolate's replica. Each method that waits does all that its result needs, so callers may use them
 * in any order. The other members report the present state, whatever its age.
 */

import type { ErrorCode } from "../../../hub-core/base/error-codes.ts";
import { RECORDS_MISSING } from "../../../hub-core/base/missing-records.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { SYNCS_PER_SECOND } from "../../../hub-core/base/time/edge-pace.ts";
import { maxCatalogAgeMs } from "../../../hub-core/base/time/freshness.ts";
import { RateLimit } from "../../../hub-core/base/time/rate-limit.ts";
import type { Coordinates, DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { Progress } from "../../../hub-core/base/wire/progress.ts";
import type { RouteQuestion } from "../../../hub-core/catalog/routing/index.ts";
import type { Caller, ReplyTo } from "../../../hub-core/hub/index.ts";
import type { IsolateClock } from "../../../lib/isolate-clock.ts";
import { sleep, within } from "../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../base/awaitable.ts";
import { MirrorConfirmation } from "./confirmation.ts";
import { EagerPolicy } from "./eager-policy.ts";
import { type CopyOptions, EdgeCopies } from "./edge-copies.ts";
import type { FollowedCatalog } from "./followed-catalog.ts";
import type { Held } from "./held-catalog.ts";
import { type FlagValue, MAX_FLAG_AGE_MS } from "./held-flags.ts";
import { isRevocable, type RevocationVerdict } from "./held-revocations.ts";
import { HubContact } from "./hub-contact.ts";
import { LeaseRenewal } from "./lease-renewal.ts";
import { PacedPolicy } from "./paced-policy.ts";
import type { SyncPolicy } from "./policy.ts";
import { Replica } from "./replica.ts";
import { Reports, type SyncPart } from "./reports.ts";
import { type HubClient, Sources } from "./sources.ts";
import { CALL_LOST_MS, EXPIRED_PATIENCE_MS, PATIENCE_MS, Syncer, type SyncerParts } from "./syncer.ts";

/** The client waits a second for a flag. */
const FLAG_PATIENCE_MS: DurationMs = 800;
/** A new isolate's start has taken a part of that time. A client of 0.6.0 then takes its fallback. */
const FIRST_FLAG_PATIENCE_MS: DurationMs = 700;
/** The running sync may lack a new flag, and the next one may be full. */
const FLAG_SYNCS = 3;
/** Visitors may name any number of flags. All that arrive between two syncs share the second one. */
const FLAG_SYNCS_PER_SECOND = 4;
const FLAG_SYNC_BURST_MS: DurationMs = 5_000;
/** Bounds the requests that an outage of a busy service keeps open. */
export const MAX_AWAITING_SYNC = 64;
/** The errors that a newer catalog may turn into a route. */
const NO_CLUSTER: readonly ErrorCode[] = ["service_unknown", "no_eligible_cluster", RECORDS_MISSING];

interface SyncOptions extends CopyOptions {
  /** The hubs of this region, the preferred one first. */
  readonly hubs: readonly HubId[];
  readonly clock: IsolateClock;
  readonly metrics: Metrics;
  readonly feature: SyncPart | null;
  readonly newFeature: () => SyncPart | null;
  /** Returns null until a request has shown where the isolate runs. */
  readonly dataCentre: () => Coordinates | null;
}

export interface MirrorDecision {
  readonly reply: ReplyTo<"route">;
  /**
   * - `none`: the edge answers alone.
   * - `own-write`: the decision is good enough, but a hub that answers soon may have a better one.
   * - `needs-hub`: the decision is only a last resort.
   */
  readonly doubt: "none" | "own-write" | "needs-hub";
}

export interface CheckedMirror {
  /** Null if the caller has to ask a hub instead. */
  readonly held: Held | null;
  readonly verdict: RevocationVerdict;
}

interface CheckedFlag {
  /** The last known value. With null or `needsHub`, the caller asks a hub. */
  readonly held: (FlagValue & { readonly needsHub: boolean }) | null;
  readonly verdict: RevocationVerdict;
}

export class HubSync {
  readonly catalog: FollowedCatalog;
  readonly reports: Reports;
  readonly copies: EdgeCopies;
  readonly #replica: Replica;
  readonly #sources: Sources;
  readonly #contact: HubContact;
  readonly #syncer: Syncer;
  readonly #policy: SyncPolicy;
  readonly #lease: LeaseRenewal;
  readonly #confirmation: MirrorConfirmation;
  readonly #hubCount: number;
  readonly #gossipIntervalMs: DurationMs;
  readonly #flagSyncs = new RateLimit({ perSecond: () => FLAG_SYNCS_PER_SECOND, burstMs: FLAG_SYNC_BURST_MS });
  /** The errors that have waited for a newer catalog since a sync began. */
  #awaiting = { since: -Infinity, count: 0 };

  constructor(options: SyncOptions) {
    const parts = partsOf(options);
    this.catalog = parts.replica.catalog;
    this.reports = parts.reports;
    this.copies = parts.copies;
    this.#replica = parts.replica;
    this.#sources = parts.sources;
    this.#contact = parts.contact;
    this.#syncer = new Syncer(parts, {
      clock: options.clock,
      policy: () => this.#policy,
      onProgress: (hasEnded) => this.#lease.noteProgress(hasEnded),
    });
    this.#policy = choosePolicy(options, this.#syncer, parts);
    this.#lease = new LeaseRenewal(this.#syncer, parts, this.#policy);
    this.#confirmation = new MirrorConfirmation(parts.replica, parts.sources);
    this.#hubCount = options.hubs.length;
    this.#gossipIntervalMs = options.deployment.federation.settings.gossip.intervalMs;
  }

  /**
   * Returns the result of `decide`, which reads `held`. It waits only if the mirror or the revocations are too old, or
   * if the result is an error that a sync may correct. A service that the mirror lacks arrives with the next sync.
   */
  decision<Made extends MirrorDecision>(
    client: HubClient,
    { service, maxAgeMs }: RouteQuestion,
    caller: Caller,
    decide: (verdict: RevocationVerdict) => Made | null,
  ): Awaitable<Made | null> {
    const decideNow = (): Made | null => decide(this.lastVerdict(caller));
    const refreshing = this.#refresh(client, maxAgeMs, this.#need(service));
    const renewing = this.held && isRevocable(caller) ? this.#lease.renew(client) : null;
    if (refreshing || renewing) return Promise.all([refreshing, renewing]).then(decideNow);
    const made = decideNow();
    // Until the next sync, hubs would have to make these decisions.
    if (made?.doubt === "own-write" || this.held?.synced === false) this.#policy.hurry(client);
    if (made?.reply.ok !== false) return made;
    // A cluster may have registered or recovered since the last sync, and a late route is better than a wrong error.
    const mayHaveChanged = made.doubt === "none" && NO_CLUSTER.includes(made.reply.problem.code);
    const resyncing = this.#lease.renew(client) ?? (mayHaveChanged ? this.nextSync(client) : null);
    return resyncing ? resyncing.then(decideNow) : made;
  }

  /**
   * Returns the mirror once it has the service, or else all services. It waits longer than `decision` for the first
   * mirror, because requests such as DNS cannot fall back to a hub.
   */
  async loaded(client: HubClient, service?: string): Promise<Held | null> {
    await this.#refresh(client, null, this.#need(service));
    return this.#covering(client, service);
  }

  /**
   * Returns the whole mirror after a sync, if the hub's slot allows one, and plans no further sync. That suits the site
   * feed, whose callers come rarely, report nothing afterwards, and keep the answer for a while.
   */
  async synced(client: HubClient): Promise<Held | null> {
    const syncer = this.#syncer;
    this.#need();
    const now = syncer.now();
    const isFirst = syncer.addReader("site feed", now);
    if (isFirst || syncer.mayStart(now)) syncer.start(client, now);
    const deadline = syncer.startedAt + PATIENCE_MS;
    if (syncer.isRunning && now < deadline) await syncer.join(deadline);
    return this.#covering(client);
  }

  /**
   * Returns the whole mirror once it has everything that the hub had `maxAgeMs` ago. With 0, that always takes a call.
   * Returns null if the caller has to ask a hub instead.
   */
  recent(client: HubClient, maxAgeMs: DurationMs): Awaitable<Held | null> {
    const syncer = this.#syncer;
    return andThen(this.#refresh(client, maxAgeMs || null, this.#need()), () => {
      const { held } = this;
      const now = Date.now();
      if (held && !held.mirror.isWhole) return null;
      if (held && maxAgeMs > 0 && (syncer.isFresh(maxAgeMs, now) || this.isSilent)) return held;
      // Only this region's hubs are sure to have the writes that this edge has acknowledged.
      const current = syncer.isFresh(null, now) && !this.isFromElsewhere ? this.#confirmed(client) : null;
      return maxAgeMs === 0
        ? current
        : andThen(current, (confirmed) => confirmed ?? this.#syncedOrLast(client, now - maxAgeMs));
    });
  }

  /** Returns the mirror of `recent`, or that of `loaded` if any age will do, with the verdict on the caller's token. */
  checkedMirror(client: HubClient, maxAgeMs: DurationMs | null, caller: Caller): Awaitable<CheckedMirror> {
    const mirror = maxAgeMs === null ? this.loaded(client) : this.recent(client, maxAgeMs);
    // The mirror may be older than the lease on its revocations, unless a hub confirms both.
    const renewing = maxAgeMs !== 0 && isRevocable(caller) ? this.#lease.renew(client) : null;
    const both = renewing ? Promise.all([mirror, renewing]).then(([held]) => held) : mirror;
    return andThen(both, (held) => ({ held, verdict: this.lastVerdict(caller) }));
  }

  /** Returns a flag with the verdict on the caller's token. */
  async checkedFlag(client: HubClient, key: string, caller: Caller): Promise<CheckedFlag> {
    const { flags } = this.#replica;
    const contact = this.#contact;
    const now = this.#syncer.now();
    flags.noteRead(key, now);
    const mayWait = !contact.hasTimedOut(now);
    const deadline = !mayWait ? now : now + (this.#replica.held ? FLAG_PATIENCE_MS : FIRST_FLAG_PATIENCE_MS);
    const since = now - Math.min(this.#policy.maxAgeMs, MAX_FLAG_AGE_MS);
    const isMissing = (): boolean => !flags.need(key, since, Date.now()) && !contact.isInOutage(Date.now());
    flags.need(key, since, now);
    const waits = [this.#refresh(client, null, true), this.#lease.renew(client)];
    if (waits.some(Boolean)) await within(deadline - Date.now(), Promise.all(waits));
    // A slow read of the stored copy is the only source while hubs hang.
    if (mayWait && !this.#replica.held) await this.#syncer.join(now + EXPIRED_PATIENCE_MS);
    // A sync that began earlier lacks the key.
    for (let syncs = 0; syncs < FLAG_SYNCS && isMissing() && Date.now() < deadline; syncs++)
      await this.#syncForFlag(client, deadline);
    // No later sync renews a flag without a place.
    const isLeftBehind = !flags.hasPlace(key) && isMissing();
    const { value, isUnconfirmed = false } = flags.get(key) ?? {};
    const needsHub = (isUnconfirmed || isLeftBehind) && this.wasAnswered;
    return { held: value && !contact.isAbandoned ? { ...value, needsHub } : null, verdict: this.lastVerdict(caller) };
  }

  /** See `HubContact.awaitRead`. */
  awaitFlagRead<T>(read: () => Promise<Reply<T>>): Promise<Reply<T> | null> {
    return this.#contact.awaitRead(read);
  }

  /** Joins the running sync, or else the next one that the limit on such syncs allows. */
  async #syncForFlag(client: HubClient, deadline: Millis): Promise<void> {
    const syncer = this.#syncer;
    const { startedAt } = syncer;
    const allowedAt = syncer.isRunning ? null : this.#flagSyncs.take("", Date.now());
    if (allowedAt !== null) await sleep(Math.min(allowedAt - Date.now(), 1_000 / FLAG_SYNCS_PER_SECOND));
    if (syncer.startedAt === startedAt) {
      if (allowedAt !== null) this.#flagSyncs.take("", Date.now());
      this.#policy.startEarly(client, Date.now());
    }
    if (syncer.isRunning) await syncer.join(deadline);
  }

  /** Counts a request that has ended, and plans the sync that takes its metrics to a hub. */
  reportSoon(client: HubClient): void {
    this.#policy.afterRequest(client, this.#syncer.now());
  }

  /** Takes the next slot after this delay, for reports that are urgent. */
  reportNext(client: HubClient, afterMs: DurationMs = 0): void {
    this.#policy.callAfter(client, afterMs);
  }

  get held(): Held | null {
    return this.#contact.usable;
  }

  /** Checks a token against the revocations of the last sync, however old that is. */
  lastVerdict(caller: Caller): RevocationVerdict {
    const verdict = this.#replica.revoked.verdict(caller, Date.now());
    return verdict === "unnamed" && this.isCrowded ? "valid" : verdict;
  }

  /** The age that the mirror has because the edge saves calls. It is 0 if a sync follows every request. */
  get lagMs(): DurationMs {
    return this.#policy.lagMs(Date.now());
  }

  /** Whether the mirror is no older than a gossip interval and a slot, for callers who pass the catalog on as new. */
  isRecent(now: Millis): boolean {
    return this.#syncer.isFresh(this.#gossipIntervalMs + this.#contact.waitMs, now);
  }

  /** Whether the mirror is older than it gets while hubs answer. */
  isOutdated(now: Millis): boolean {
    return this.#replica.ageMs(now) > Math.max(this.#policy.maxAgeMs, maxCatalogAgeMs(0));
  }

  /** Whether the isolate has nothing but an old copy. */
  get isRestored(): boolean {
    return !this.#contact.hasHeard && this.isOutdated(Date.now());
  }

  /** Describes the hub that has last confirmed the rules which this isolate has. */
  get progress(): Progress | undefined {
    return this.#replica.rulesProgress;
  }

  /** Whether the mirror is that of another region's hub. */
  get isFromElsewhere(): boolean {
    return !this.#sources.isOwn(this.catalog.hubId);
  }

  /** Whether the edge answers alone wherever it can. Otherwise its hub has granted no lease, as during a start. */
  get answersAlone(): boolean {
    return this.#replica.revoked.isLeased || this.isCrowded;
  }

  /** Whether a hub answered the last sync, be it that of the isolate which wrote the shared copy. */
  get wasAnswered(): boolean {
    return this.#contact.unansweredAt === null && this.#policy.hasAnswer;
  }

  /** Whether a sync has just failed in all regions, or the present one is overdue. */
  get isSilent(): boolean {
    return this.#syncer.isSilent;
  }

  /** True if the hub serves so many isolates that they should avoid optional requests to it. */
  get isCrowded(): boolean {
    return this.#contact.isCrowded;
  }

  /** Estimates the number of busy isolates in the region from the wait between syncs, which grows in proportion to it. */
  get isolates(): number {
    return this.isCrowded ? (this.#hubCount * this.#contact.waitMs * SYNCS_PER_SECOND) / 1_000 : 1;
  }

  /** The hubs in the order that syncs try them. Other background requests use it too, to spread their load equally. */
  get candidates(): readonly HubId[] {
    return this.#sources.own.candidates;
  }

  /** Makes all later syncs include the service, or else all services. Returns whether the mirror has that already. */
  #need(service?: string): boolean {
    this.catalog.need(service);
    return this.#covers(service);
  }

  #covers(service?: string): boolean {
    return this.held?.mirror.covers(service) ?? false;
  }

  /** Returns a promise only if the mirror is missing, or too old to be used at once. */
  #refresh(client: HubClient, maxAgeMs: DurationMs | null, isCovered: boolean): Promise<unknown> | null {
    const now = this.#syncer.now();
    const isFirst = this.#syncer.addReader("client", now);
    return this.#policy.refresh(client, { maxAgeMs, isCovered, isFirst }, now);
  }

  /** Waits for a sync that begins now or later. Returns null if that is far off or unlikely to succeed. */
  nextSync(client: HubClient): Promise<void> | null {
    const { startedAt } = this.#syncer;
    if (this.#awaiting.since !== startedAt) this.#awaiting = { since: startedAt, count: 0 };
    if (!this.wasAnswered || this.isCrowded || ++this.#awaiting.count > MAX_AWAITING_SYNC) return null;
    return this.#syncer.joinNext(client, this.#syncer.now());
  }

  /** Waits for a mirror that has the service, or else all services. */
  async #covering(client: HubClient, service?: string): Promise<Held | null> {
    const syncer = this.#syncer;
    if (this.#covers(service)) return this.held;
    // Like the first mirror, a wider one does not wait for a slot.
    if (this.held && this.wasAnswered && !syncer.isRunning) syncer.start(client, Date.now());
    // The stored copy arrives while the sync still waits for silent hubs.
    if (syncer.isRunning) await syncer.join(syncer.startedAt + EXPIRED_PATIENCE_MS);
    if (syncer.isRunning && !this.#covers(service)) await syncer.join(Date.now() + CALL_LOST_MS);
    return this.#covers(service) ? this.held : null;
  }

  async #confirmed(client: HubClient): Promise<Held | null> {
    return (await this.#confirmation.confirm(client)) ? this.held : null;
  }

  /** A caller who accepts stale data gets the mirror at any age if no hub answers. */
  async #syncedOrLast(client: HubClient, since: Millis): Promise<Held | null> {
    if (!this.isCrowded && !this.catalog.isLoading) await this.#syncer.joinNext(client, Date.now());
    const { held } = this;
    return held?.mirror.isWhole && (held.heardAt >= since || this.isSilent) ? held : null;
  }
}

function partsOf(options: SyncOptions): SyncerParts {
  const { hubs, deployment, kv, metrics, feature, newFeature, dataCentre } = options;
  const { limits } = deployment.federation.settings;
  const replica = new Replica(limits, feature, kv !== undefined);
  const sources = new Sources(hubs, options, replica.catalog, dataCentre);
  return {
    replica,
    sources,
    contact: new HubContact(replica, sources),
    reports: new Reports(metrics, feature, sources),
    copies: new EdgeCopies(options, replica, sources, () => new Replica(limits, newFeature(), true)),
  };
}

function choosePolicy(options: SyncOptions, syncer: Syncer, parts: SyncerParts): SyncPolicy {
  const { deployment, isOnCloudflare, peerKeys } = options;
  const { proxy, gossip } = deployment.federation.settings;
  return proxy.edgeFreshnessMs
    ? new PacedPolicy(syncer, parts, { freshnessMs: proxy.edgeFreshnessMs, isOnCloudflare, peerKeys })
    : new EagerPolicy(syncer, parts, gossip.intervalMs);
}
