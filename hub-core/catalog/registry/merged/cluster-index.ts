/**
 * Resolves conflicting records of one cluster. The highest incarnation wins. At equal incarnations a tombstone beats a
 * record, which beats a withdrawal, and then the higher origin id wins. The order is total, so hubs with the same
 * records agree.
 *
 * A cluster's view is that of the winning claim, except while a live owner has yet to answer a blind adoption (REG-151).
 */

import type { ClusterView } from "../../../base/machine/catalog-view.ts";
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import type { ClusterRecord, ClusterTombstone, Withdrawal } from "../../../base/wire/catalog.ts";
import { IdLists } from "../../view/id-lists.ts";
import { endOfLifetime, isEndOfLifetime } from "./lifetime.ts";

export interface Claim {
  readonly origin: HubId;
  readonly body: ClusterRecord | ClusterTombstone | Withdrawal;
}

export class ClusterIndex {
  readonly #views = new Map<ClusterId, ClusterView>();
  /** A cluster's claims, with the winner first. The usual cluster has one record, and its view stands for that claim. */
  readonly #disputed = new Map<ClusterId, readonly Claim[]>();
  readonly #ownedBy = new IdLists();
  readonly #self: HubId;
  readonly #isGone: (hub: HubId) => boolean;

  constructor(self: HubId, isGone: (hub: HubId) => boolean) {
    this.#self = self;
    this.#isGone = isGone;
  }

  /** The clusters whose winning claim is a record. */
  get views(): ReadonlyMap<ClusterId, ClusterView> {
    return this.#views;
  }

  /** Returns true if the winning claim or the view has changed. */
  set(origin: HubId, clusterId: ClusterId, body: Claim["body"] | null): boolean {
    const former = this.of(clusterId);
    const claims = former.filter((claim) => claim.origin !== origin).concat(body ? [{ origin, body }] : []);
    if (claims.length > 1) claims.sort((a, b) => (beats(a, b) ? -1 : 1));
    if (claims.length > (claims[0]?.body.kind === "cluster" ? 1 : 0)) this.#disputed.set(clusterId, claims);
    else this.#disputed.delete(clusterId);
    return this.review(clusterId, claims) || former[0] !== claims[0];
  }

  /** Updates the cluster's view, and returns true if it has changed. Call when its owner has gone or returned. */
  review(clusterId: ClusterId, claims = this.of(clusterId)): boolean {
    const held = this.#views.get(clusterId);
    const shown = this.#awaitedOwner(held, claims) ?? claims[0];
    const view = shown?.body.kind === "cluster" ? this.#viewOf(shown.origin, shown.body) : undefined;
    if (view?.record === held?.record && view?.owner === held?.owner && view?.vouched === held?.vouched) return false;
    if (view) this.#views.set(clusterId, view);
    else this.#views.delete(clusterId);
    this.#move(clusterId, held?.owner, view?.owner);
    return true;
  }

  /** Returns the claim of the owner in `held`, if that owner is about to withdraw it or to reclaim the cluster. */
  #awaitedOwner(held: ClusterView | undefined, claims: readonly Claim[]): Claim | undefined {
    const [best] = claims;
    if (claims.length < 2 || !held?.vouched || this.#isGone(held.owner) || best?.origin === this.#self)
      return undefined;
    return claims.find((claim) => claim.origin === held.owner && isBlindTo(best, claim));
  }

  /** Returns the winning record, if it is a blind adoption of a cluster that is in service at this hub. */
  blindAdoption(clusterId: ClusterId): ClusterRecord | undefined {
    const [best, ...beaten] = this.of(clusterId);
    const isBlind = beaten.some((claim) => claim.origin === this.#self && isBlindTo(best, claim));
    return isBlind && best?.body.kind === "cluster" ? best.body : undefined;
  }

  winner(clusterId: ClusterId): Claim | undefined {
    return this.of(clusterId)[0];
  }

  /** Returns 0 for an unknown cluster. */
  highestIncarnation(clusterId: ClusterId): number {
    return this.of(clusterId)[0]?.body.incarnation ?? 0;
  }

  /** Returns the time of the latest registration, drain, maintenance request or removal of the cluster, or 0. */
  latestDirection(clusterId: ClusterId): Millis {
    const claims = this.of(clusterId);
    return claims.reduce((latest, { body }) => Math.max(latest, directedAt(body)), 0);
  }

  /**
   * True if the hub's losing record contains a later client request than the winning record of the same lifetime or
   * the winning deregistration, or was registered after a user's removal or after the winning record of a newer
   * lifetime, or comes from a newer declaration.
   */
  shouldReclaim(hub: HubId, clusterId: ClusterId): boolean {
    const claims = this.of(clusterId);
    const own = claims.find(({ origin }) => origin === hub)?.body;
    const best = claims[0]?.body;
    if (own?.kind !== "cluster") return false;
    if (best?.kind === "tombstone")
      return (isEndOfLifetime(best.incarnation) ? own.registeredAt : own.directedAt) > best.deletedAt;
    if (best?.kind !== "cluster") return false;
    if (hasLaterRequest(own, best) || hasLaterRegistration(own, best)) return true;
    return own.declaredIn > best.declaredIn && own.directedAt >= best.directedAt;
  }

  /**
   * Returns the claim of the same lifetime with the latest client request, if that is later than the one in `record`.
   */
  claimWithLaterRequest(record: ClusterRecord): { readonly origin: HubId; readonly body: ClusterRecord } | undefined {
    let latest: { readonly origin: HubId; readonly body: ClusterRecord } | undefined;
    for (const { origin, body } of this.of(record.clusterId)) {
      if (body.kind === "cluster" && hasLaterRequest(body, latest?.body ?? record)) latest = { origin, body };
    }
    return latest;
  }

  /** True if some hub's record would be in service without this tombstone. */
  suppresses({ clusterId, incarnation }: ClusterTombstone): boolean {
    const claims = this.of(clusterId);
    return claims.some(({ body }) => body.kind === "cluster" && body.incarnation <= incarnation);
  }

  /** True if one of these hubs has a claim that suppresses everything that this tombstone does. */
  isCovered({ clusterId, incarnation }: ClusterTombstone, by: (hub: HubId) => boolean): boolean {
    return this.of(clusterId).some(
      ({ origin, body }) => by(origin) && body.incarnation >= incarnation + (body.kind === "tombstone" ? 0 : 1),
    );
  }

  /** Returns the hubs whose records say that they own the cluster. */
  claimants(clusterId: ClusterId): HubId[] {
    return this.of(clusterId).flatMap(({ origin, body }) => (body.kind === "cluster" ? [origin] : []));
  }

  /** Returns the hubs that have a record of the cluster which another hub's claim beats. */
  losers(clusterId: ClusterId): HubId[] {
    const beaten = this.#disputed.get(clusterId)?.slice(1) ?? [];
    return beaten.flatMap(({ origin, body }) => (body.kind === "cluster" ? [origin] : []));
  }

  ownedBy(hub: HubId): readonly ClusterId[] {
    return this.#ownedBy.of(hub);
  }

  owners(): IterableIterator<HubId> {
    return this.#ownedBy.names();
  }

  /** Returns the cluster's claims, with the winner first. */
  of(clusterId: ClusterId): readonly Claim[] {
    const view = this.#views.get(clusterId);
    return this.#disputed.get(clusterId) ?? (view ? [{ origin: view.owner, body: view.record }] : []);
  }

  #viewOf(owner: HubId, record: ClusterRecord): ClusterView {
    const vouched = !this.#isGone(owner) && record.verified;
    const shared = sharedViews.get(record);
    if (shared?.owner === owner && shared.vouched === vouched) return shared;
    const view = { owner, record, vouched };
    sharedViews.set(record, view);
    return view;
  }

  #move(clusterId: ClusterId, from: HubId | undefined, to: HubId | undefined): void {
    if (from === to) return;
    if (from !== undefined) this.#ownedBy.remove(from, clusterId);
    if (to !== undefined) this.#ownedBy.add(to, clusterId);
  }
}

/** The hubs of an isolate share equal records (see `SharedValues`), and so can share equal views of them. */
const sharedViews = new WeakMap<ClusterRecord, ClusterView>();

export function beats(a: Claim, b: Claim): boolean {
  if (a.body.incarnation !== b.body.incarnation) return a.body.incarnation > b.body.incarnation;
  if (a.body.kind !== b.body.kind) return RANK[a.body.kind] < RANK[b.body.kind];
  return a.origin > b.origin;
}

const RANK = { tombstone: 0, cluster: 1, withdrawn: 2 } as const;

/** True if `best` has taken a working cluster from `former` without a client's request, and has not seen it work. */
function isBlindTo(best: Claim | undefined, { body: former }: Claim): boolean {
  const adopted = best?.body;
  if (adopted?.kind !== "cluster" || former.kind !== "cluster" || !works(former) || works(adopted)) return false;
  const isSameLife = endOfLifetime(adopted.incarnation) === endOfLifetime(former.incarnation);
  return isSameLife && adopted.directedAt <= former.directedAt && adopted.declaredIn <= former.declaredIn;
}

function works({ verified, state }: ClusterRecord): boolean {
  return verified && (state === "passing" || state === "warning");
}

function hasLaterRequest(a: ClusterRecord, b: ClusterRecord): boolean {
  // 0 means unknown: the record passed through a hub of an older version, which drops this field.
  if (b.directedAt === 0) return false;
  return a.directedAt > b.directedAt && endOfLifetime(a.incarnation) === endOfLifetime(b.incarnation);
}

/** A registration that follows `b`'s also follows the removal that began `b`'s lifetime, so lifetimes do not matter. */
function hasLaterRegistration(a: ClusterRecord, b: ClusterRecord): boolean {
  // Declarations decide about their own clusters. A record from an older build has no time of registration.
  if (a.declaredIn > 0 || b.declaredIn > 0 || b.registeredAt === 0) return false;
  return a.registeredAt > b.registeredAt && a.directedAt > b.directedAt;
}

function directedAt(body: Claim["body"]): Millis {
  if (body.kind === "tombstone") return body.deletedAt;
  return body.kind === "cluster" ? body.directedAt : 0;
}
