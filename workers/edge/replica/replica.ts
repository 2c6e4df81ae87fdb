/** Everything that an isolate gets from syncs. It is updated by a hub's answer, or by the copy of another isolate. */
import type { Settings } from "../../../hub-core/base/config/index.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { Progress } from "../../../hub-core/base/wire/progress.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { MAX_LEAD, toStoredMirror } from "../../../hub-core/catalog/mirror/index.ts";
import { digestOf, essenceOf } from "../../base/following/essence.ts";
import {
  type AnswerStamp,
  isOfOtherLog,
  leadOf,
  outlasts,
  timeBetween,
  VALUES_LAG_MS,
} from "../../base/following/order.ts";
import { type Copy, inPast, originOf, stampOf, united, withFlagTimes } from "./copy.ts";
import { FollowedCatalog } from "./followed-catalog.ts";
import { type Held, HeldCatalog } from "./held-catalog.ts";
import { HeldFlags, withoutValue } from "./held-flags.ts";
import { HeldRevocations } from "./held-revocations.ts";
import { fromJson, type SyncAnswer, toJson } from "./json-answer.ts";
import type { SyncNeeds, SyncPart } from "./reports.ts";

/** One call to a hub. */
export interface Update {
  readonly wanted: SyncNeeds;
  /** Returns false if the catalog needs another call. */
  apply(answer: SyncAnswer): boolean;
}

export class Replica {
  readonly catalog: FollowedCatalog;
  readonly revoked = new HeldRevocations();
  readonly flags = new HeldFlags();
  readonly feature: SyncPart | null;
  /** The fingerprint of the revocations in `revoked`. */
  fingerprint: number | undefined;
  /** Describes the hub that has last confirmed what `feature` has. */
  rulesProgress: Progress | undefined;
  readonly #routing: HeldCatalog;
  /** Describes the hub that has last confirmed the catalog. */
  #progress: Progress | undefined;
  /** The same for the latest hub that had a log, which a local or starting one lacks. */
  #logged: Progress | undefined;

  constructor(limits: Settings["limits"], feature: SyncPart | null, hasStore: boolean) {
    this.catalog = new FollowedCatalog(hasStore);
    this.feature = feature;
    this.#routing = new HeldCatalog(this.catalog, limits);
  }

  get held(): Held | null {
    return this.#routing.held;
  }

  /** The time since the start of the last complete sync. Infinity without a mirror. */
  ageMs(now: Millis): DurationMs {
    return now - (this.held?.heardAt ?? -Infinity);
  }

  /** When a hub has last confirmed the catalog. */
  get stamp(): AnswerStamp {
    return { askedAt: this.held?.heardAt ?? 0, progress: this.#progress };
  }

  beginUpdate(hub: HubId, withCatalog: boolean, askedAt: Millis): Update {
    const mirror = this.catalog.beginUpdate();
    const list = this.revoked.beginUpdate(askedAt, hub);
    const flags = this.flags.beginUpdate(askedAt);
    return {
      wanted: { mirror: withCatalog ? mirror.request : null, revokedDigest: list.revokedDigest, ...flags.wanted },
      apply: (answer) => {
        const stamp = { askedAt, progress: answer.progress };
        const isBehind = this.revoked.isAheadOf(stamp, VALUES_LAG_MS);
        this.#enterLog(stamp);
        list.apply(answer);
        flags.apply(answer, isBehind);
        return this.#follow(answer, stamp, isBehind, mirror.apply);
      },
    };
  }

  /** Nothing that a destroyed federation had may fill the gaps of a new one. */
  #enterLog({ progress }: AnswerStamp): void {
    if (isOfOtherLog(this.#logged, progress)) {
      this.catalog.outlive();
      this.flags.forgetValues();
    }
    if (progress?.log) this.#logged = progress;
  }

  #follow(
    answer: SyncAnswer,
    { askedAt, progress }: AnswerStamp,
    isBehind: boolean,
    apply: (catalog: NonNullable<SyncAnswer["catalog"]>) => boolean,
  ): boolean {
    const { catalog } = answer;
    if (!isBehind || !(this.held || this.rulesProgress)) this.#takeRules(answer);
    this.fingerprint = catalog?.revocations;
    if (!catalog) return true;
    if (!apply(catalog)) return false;
    this.#progress = progress && { ...progress, log: this.#logged?.log ?? null };
    this.#routing.noteSync(askedAt);
    return true;
  }

  takeRules({ answer }: Copy): void {
    this.#takeRules(fromJson(answer));
  }

  #takeRules(answer: SyncAnswer): void {
    this.feature?.receive(answer);
    this.rulesProgress = answer.progress;
  }

  /** Takes the revocations and the flags of a copy, as far as they are newer. */
  takeKeys(copy: Copy): void {
    const stamp = stampOf(copy);
    const origin = originOf(copy);
    const own = this.revoked.origin;
    const now = Date.now();
    if (!this.#logged || timeBetween(this.stamp, stamp, now) > 0) this.#enterLog(stamp);
    const isAhead = (leadOf(own?.progress, origin.progress) ?? 0) > 0;
    const knowsMore = own !== null && isAhead && !outlasts(own, origin, VALUES_LAG_MS);
    const follows = own !== null && timeBetween(own, origin, now) >= 0;
    const isLater = !own || (!this.revoked.isAheadOfCopy(origin, VALUES_LAG_MS) && (isAhead || follows));
    // The writer's clock may be wrong. But if its answer followed ours, the flags in that answer are at least as new.
    const earliest = (at: Millis): Millis => (follows && at >= origin.askedAt ? inPast(own.askedAt, now) : 0);
    const flags = isOfOtherLog(this.#logged, stamp.progress) ? copy.flags.map(withoutValue) : copy.flags;
    // The copy's revision says nothing about the flags that its writer has only inherited from an older copy.
    const heard = flags.filter(({ value }) => value && value.heardAt >= origin.askedAt).map(({ key }) => key);
    this.flags.take(
      flags.map((flag) => withFlagTimes(flag, (at) => Math.max(inPast(at, now), earliest(at)))),
      isLater,
      knowsMore ? heard : [],
    );
    // This isolate has asked a hub that lags, and must not store its older rules.
    if (knowsMore && !follows) this.takeRules(copy);
    this.revoked.takeCopy(copy.answer, origin, copy.listed_at);
  }

  /**
   * Takes what a copy has that is newer. Returns true if that is everything, so that a hub would add nothing. As a last
   * resort, the replica gets the services that only one of the two has.
   */
  take(copy: Copy, isLastResort = false): boolean {
    const { catalog, held } = this;
    const { only, protocol_version } = copy.answer.catalog;
    const isBehind = this.revoked.isAheadOfCopy(originOf(copy), VALUES_LAG_MS);
    const isLater = !held || timeBetween(this.stamp, stampOf(copy), Date.now()) > 0;
    const isOfOtherFederation = isOfOtherLog(this.#logged, stampOf(copy).progress);
    this.takeKeys(copy);
    if (protocol_version > NEWEST_VERSION || catalog.isLoading) return false;
    const gain = catalog.missingIn(held?.mirror.covered ?? null) - catalog.missingIn(only?.services ?? null);
    if (isLater && (!held || gain >= 0 || isOfOtherFederation)) return this.#takeCatalog(copy, isBehind) && !isBehind;
    if (!isLastResort || isOfOtherFederation || (!isLater && gain <= 0)) return false;
    // The mirror of a starting hub cannot be exported, and is not worth keeping.
    const own = this.export();
    this.#takeCatalog(!own ? copy : isLater ? united(copy, own) : united(own, copy), isLater && isBehind);
    return false;
  }

  #takeCatalog(copy: Copy, isBehind: boolean): boolean {
    const { catalog, held } = this;
    const { answer } = copy;
    const { only: _, ...unchanged } = answer.catalog;
    // An unchanged mirror keeps the router's tables.
    const lead = held?.mirror.hubId === unchanged.hub_id ? held.mirror.version - unchanged.version : -1;
    const isSame = lead >= 0 && lead < MAX_LEAD && unchanged.version > 0 && !catalog.isNarrow;
    const taken = fromJson(isSame ? { ...answer, catalog: { ...unchanged, whole: null } } : answer);
    const stamp = { ...stampOf(copy), askedAt: inPast(copy.asked_at, Date.now()) };
    return this.#follow(taken, stamp, isBehind, (snapshot) => catalog.takeCopy(snapshot));
  }

  /** Null unless the catalog is complete. */
  export(): Copy | null {
    const { held, catalog } = this;
    if (!held?.synced) return null;
    const { mirror, heardAt, splits } = held;
    const { sites, cutOffSince } = catalog;
    const status = {
      synced: true,
      lacks: catalog.inherited,
      missing_hubs: catalog.missingHubs,
      // An edge of 0.6.0 answers Consul's look-ups only from a copy that says so.
      with_consul: true,
      splits,
      revocations: this.fingerprint ?? 0,
    };
    const answer = toJson({
      ...this.feature?.received,
      ...this.revoked.received,
      catalog: {
        ...toStoredMirror(mirror),
        ...status,
        ...(sites && { sites }),
        ...(cutOffSince !== null && { cut_off_since: cutOffSince }),
      },
      wait_ms: 0,
    });
    return {
      asked_at: heardAt,
      progress: this.#progress,
      listed_at: Math.max(0, this.revoked.askedAt),
      confirmed_at: this.revoked.origin?.askedAt,
      answer: answer as Copy["answer"],
      flags: this.flags.all,
    };
  }

  essence(): string {
    const mirror = this.held?.mirror;
    return digestOf([mirror ? essenceOf(mirror) : "", JSON.stringify(mirror?.covered), this.essenceOfRest()]);
  }

  /** Leaves out the clusters. */
  essenceOfRest(): string {
    const { revoked, leased } = this.revoked.received;
    const rest = [this.#logged?.log?.id, this.held?.splits, this.catalog.sites, revoked, leased, this.flags.essence];
    return digestOf([JSON.stringify(rest), this.feature?.essence ?? "", ...this.catalog.missingHubs]);
  }
}
