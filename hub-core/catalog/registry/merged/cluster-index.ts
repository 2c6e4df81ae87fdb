/**
 * Resolves conflicting records of one cluster. The highest incarnation wins. At equal incarnations a tombstone beats a
 * record, which beats a withdrawal, and then the higher origin id wins. The order is total, so hubs with the same
 * records agree.
 */

import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import type { ClusterRecord, ClusterTombstone, Withdrawal } from "../../../base/wire/catalog.ts";
import { endOfLifetime, isEndOfLifetime } from "./lifetime.ts";

export interface Claim {
  readonly origin: HubId;
  readonly body: ClusterRecord | ClusterTombstone | Withdrawal;
}

export interface Ruling {
  readonly before: Claim | undefined;
  readonly after: Claim | undefined;
}

export class ClusterIndex {
  /** All claims per cluster, with the winner first. */
  readonly #claims = new Map<ClusterId, Claim[]>();
  /** Ids of the clusters that each hub owns. */
  readonly #ownedBy = new Map<HubId, Set<ClusterId>>();

  set(origin: HubId, clusterId: ClusterId, body: Claim["body"] | null): Ruling {
    const claims = this.#claims.get(clusterId) ?? [];
    const before = claims[0];
    // Unlike `push`, `concat` allocates no spare capacity. That saves memory with one array per cluster.
    const rest = claims.filter((claim) => claim.origin !== origin).concat(body ? [{ origin, body }] : []);
    rest.sort((a, b) => (beats(a, b) ? -1 : 1));
    if (rest.length > 0) this.#claims.set(clusterId, rest);
    else this.#claims.delete(clusterId);
    const after = rest[0];
    this.#move(clusterId, ownerOf(before), ownerOf(after));
    return { before, after };
  }

  winner(clusterId: ClusterId): Claim | undefined {
    return this.#claims.get(clusterId)?.[0];
  }

  /** Returns 0 for an unknown cluster. */
  highestIncarnation(clusterId: ClusterId): number {
    return this.#claims.get(clusterId)?.[0]?.body.incarnation ?? 0;
  }

  /** Returns the time of the latest registration, drain, maintenance request or removal of the cluster, or 0. */
  latestDirection(clusterId: ClusterId): Millis {
    const claims = this.#claims.get(clusterId) ?? [];
    return claims.reduce((latest, { body }) => Math.max(latest, directedAt(body)), 0);
  }

  /**
   * True if the hub's losing record contains a later client request than the winning record of the same lifetime or
   * the winning deregistration, or was registered after a user's removal, or comes from a newer declaration.
   */
  shouldReclaim(hub: HubId, clusterId: ClusterId): boolean {
    const claims = this.#claims.get(clusterId) ?? [];
    const own = claims.find(({ origin }) => origin === hub)?.body;
    const best = claims[0]?.body;
    if (own?.kind !== "cluster") return false;
    if (best?.kind === "tombstone")
      return (isEndOfLifetime(best.incarnation) ? own.registeredAt : own.directedAt) > best.deletedAt;
    if (best?.kind !== "cluster") return false;
    return hasLaterRequest(own, best) || (own.declaredIn > best.declaredIn && own.directedAt >= best.directedAt);
  }

  /**
   * Returns the claim of the same lifetime with the latest client request, if that is later than the one in `record`.
   */
  claimWithLaterRequest(record: ClusterRecord): { readonly origin: HubId; readonly body: ClusterRecord } | undefined {
    let latest: { readonly origin: HubId; readonly body: ClusterRecord } | undefined;
    for (const { origin, body } of this.#claims.get(record.clusterId) ?? []) {
      if (body.kind === "cluster" && hasLaterRequest(body, latest?.body ?? record)) latest = { origin, body };
    }
    return latest;
  }

  /** True if some hub's record would be in service without this tombstone. */
  suppresses({ clusterId, incarnation }: ClusterTombstone): boolean {
    const claims = this.#claims.get(clusterId) ?? [];
    return claims.some(({ body }) => body.kind === "cluster" && body.incarnation <= incarnation);
  }

  /** True if one of these hubs has a claim that suppresses everything that this tombstone does. */
  isCovered({ clusterId, incarnation }: ClusterTombstone, by: (hub: HubId) => boolean): boolean {
    return (this.#claims.get(clusterId) ?? []).some(
      ({ origin, body }) => by(origin) && body.incarnation >= incarnation + (body.kind === "tombstone" ? 0 : 1),
    );
  }

  /** Returns the hubs whose records say that they own the cluster. */
  claimants(clusterId: ClusterId): HubId[] {
    return (this.#claims.get(clusterId) ?? []).flatMap(({ origin, body }) => (body.kind === "cluster" ? [origin] : []));
  }

  /** Whether the hub has a record of the cluster that another hub's claim beats. */
  loses(hub: HubId, clusterId: ClusterId): boolean {
    const claims = this.#claims.get(clusterId);
    return (
      claims?.[0]?.origin !== hub && !!claims?.some(({ origin, body }) => origin === hub && body.kind === "cluster")
    );
  }

  ownedBy(hub: HubId): ReadonlySet<ClusterId> {
    return this.#ownedBy.get(hub) ?? NONE;
  }

  owners(): IterableIterator<HubId> {
    return this.#ownedBy.keys();
  }

  #move(clusterId: ClusterId, from: HubId | undefined, to: HubId | undefined): void {
    if (from === to) return;
    if (from !== undefined) {
      const owned = this.#ownedBy.get(from);
      owned?.delete(clusterId);
      if (owned?.size === 0) this.#ownedBy.delete(from);
    }
    if (to === undefined) return;
    const owned = this.#ownedBy.get(to);
    if (owned) owned.add(clusterId);
    else this.#ownedBy.set(to, new Set([clusterId]));
  }
}

const NONE: ReadonlySet<ClusterId> = new Set();

export function beats(a: Claim, b: Claim): boolean {
  if (a.body.incarnation !== b.body.incarnation) return a.body.incarnation > b.body.incarnation;
  if (a.body.kind !== b.body.kind) return RANK[a.body.kind] < RANK[b.body.kind];
  return a.origin > b.origin;
}

const RANK = { tombstone: 0, cluster: 1, withdrawn: 2 } as const;

function hasLaterRequest(a: ClusterRecord, b: ClusterRecord): boolean {
  // 0 means unknown: the record passed through a hub of an older version, which drops this field.
  if (b.directedAt === 0) return false;
  return a.directedAt > b.directedAt && endOfLifetime(a.incarnation) === endOfLifetime(b.incarnation);
}

function directedAt(body: Claim["body"]): Millis {
  if (body.kind === "tombstone") return body.deletedAt;
  return body.kind === "cluster" ? body.directedAt : 0;
}

function ownerOf(claim: Claim | undefined): HubId | undefined {
  return claim?.body.kind === "cluster" ? claim.origin : undefined;
}
