/** Everything that an isolate gets from syncs. It is updated by a hub's answer, or by the copy of another isolate. */
import type { Settings } from "../../../hub-core/base/config/index.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { toStoredMirror } from "../../../hub-core/catalog/mirror/index.ts";
import { digestOf, essenceOf } from "../../base/following/essence.ts";
import { FollowedCatalog } from "./followed-catalog.ts";
import { type Held, HeldCatalog } from "./held-catalog.ts";
import { type Flag, HeldFlags } from "./held-flags.ts";
import { HeldRevocations } from "./held-revocations.ts";
import { fromJson, type JsonAnswer, type SyncAnswer, toJson } from "./json-answer.ts";
import type { SyncPart, Wanted } from "./reports.ts";

/** The answer that a hub would have given to a new isolate. Later builds must still read this form, because it is stored. */
export interface Copy {
  readonly asked_at: Millis;
  /** The same time for the revocations, which can be newer than the catalog. */
  readonly listed_at: Millis;
  readonly answer: JsonAnswer & { readonly catalog: NonNullable<JsonAnswer["catalog"]> };
  readonly flags: readonly Flag[];
}

/** One call to a hub. */
export interface Update {
  readonly wanted: Wanted;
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
  readonly #routing: HeldCatalog;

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

  beginUpdate(hub: HubId, withCatalog: boolean, askedAt: Millis): Update {
    const mirror = this.catalog.beginUpdate();
    const list = this.revoked.beginUpdate(askedAt, hub);
    const flags = this.flags.beginUpdate(askedAt);
    return {
      wanted: {
        mirror: withCatalog ? mirror.request : null,
        revokedDigest: list.revokedDigest,
        ...(flags.asked.length > 0 && { flags: flags.asked }),
      },
      apply: (answer) => {
        const isBehind = this.revoked.isAheadOf(answer, askedAt);
        list.apply(answer);
        flags.apply(answer, isBehind);
        return this.#follow(answer, askedAt, isBehind, mirror.apply);
      },
    };
  }

  #follow(
    answer: SyncAnswer,
    askedAt: Millis,
    isBehind: boolean,
    apply: (catalog: NonNullable<SyncAnswer["catalog"]>) => boolean,
  ): boolean {
    const { catalog } = answer;
    if (!isBehind || !this.held) this.feature?.receive(answer);
    this.fingerprint = catalog?.revocations;
    if (catalog && !apply(catalog)) return false;
    if (catalog) this.#routing.noteSync(askedAt);
    return true;
  }

  /** Takes the revocations and the flags of a copy, as far as they are newer. */
  takeKeys({ listed_at: askedAt, answer, flags }: Copy): void {
    this.flags.take(flags, this.revoked.isAheadOf(answer, askedAt));
    this.revoked.beginUpdate(Math.min(askedAt, Date.now()), answer.catalog.hub_id).apply(answer);
  }

  /** Returns whether the copy has replaced the catalog too. As a last resort, an older copy does so if it has more services. */
  take(copy: Copy, isLastResort = false): boolean {
    const { asked_at: askedAt, answer } = copy;
    const { catalog, held } = this;
    const { hub_id, version, only, protocol_version } = answer.catalog;
    const isBehind = this.revoked.isAheadOf(answer, askedAt);
    this.takeKeys(copy);
    if (protocol_version > NEWEST_VERSION || catalog.isLoading) return false;
    const gain = catalog.missingIn(held?.mirror.covered ?? null) - catalog.missingIn(only?.services ?? null);
    if (held && !(askedAt > held.heardAt ? gain >= 0 : isLastResort && gain > 0)) return false;
    // An unchanged mirror keeps the router's tables.
    const isSame = held?.mirror.hubId === hub_id && held.mirror.version >= version && !catalog.isNarrow;
    const { only: _, ...unchanged } = answer.catalog;
    const taken = fromJson(isSame ? { ...answer, catalog: { ...unchanged, whole: null } } : answer);
    return this.#follow(taken, Math.min(askedAt, Date.now()), isBehind, (snapshot) => catalog.takeCopy(snapshot));
  }

  /** Null unless the catalog is complete. */
  export(): Copy | null {
    const { held, catalog } = this;
    if (!held?.synced) return null;
    const { mirror, heardAt, splits, hasConsul } = held;
    const { sites, cutOffSince } = catalog;
    const status = {
      synced: true,
      lacks: catalog.inherited,
      missing_hubs: catalog.missingHubs,
      with_consul: hasConsul,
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
      listed_at: Math.max(0, this.revoked.askedAt),
      answer: answer as Copy["answer"],
      flags: this.flags.all,
    };
  }

  essence(): string {
    const { held } = this;
    const { revoked, leased } = this.revoked.received;
    const rest = [held?.splits, this.catalog.sites, revoked, leased, this.flags.essence, held?.mirror.covered];
    const changing = JSON.stringify(rest) + (this.feature?.essence ?? "");
    return digestOf([held ? essenceOf(held.mirror) : "", changing, ...this.catalog.missingHubs]);
  }
}
