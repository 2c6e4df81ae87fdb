/** Handles writes to clusters. It redirects them to the owner, which orders them, unless that hub cannot be reached. */
import type { ClusterView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import { answered, type Refusal, type Reply, refused } from "../../../base/problem.ts";
import type { ClusterId, Millis } from "../../../base/types.ts";
import { type Decisions, NO_DECISIONS } from "../../../base/wire/decisions.ts";
import { decisionsOf, heldUntil, predatesDecisions } from "../conversion/records.ts";
import type { Catalog } from "../merged/catalog.ts";
import { formAt } from "../merged/store-view.ts";
import { decisionsIn, entryOf, merge, type Stamp, stampAfter } from "../model/merge.ts";
import type { DecisionPublisher } from "../owned/decision-publisher.ts";
import type { DeclaredClusters } from "../owned/declared-clusters.ts";
import { shortfalls, type Withheld } from "../owned/maintenance-safety.ts";
import { clusterAnswer } from "./answers.ts";
import { contested, isOfInstance, replacedIn, unknown } from "./identity.ts";
import { redirect } from "./redirect.ts";
import { noRoom, type Register, type Registrar, type Restored, register, restoredIn } from "./register.ts";
import type { ClusterWrite } from "./registry-requests.ts";

export interface ClusterWritesOptions extends Registrar {
  readonly declared: DeclaredClusters;
  readonly decisions: DecisionPublisher;
  readonly withheld?: Withheld | undefined;
}

type Maintain = Extract<ClusterWrite, { kind: "cluster-maintenance" }>;
type Change = Exclude<ClusterWrite, Register>;

export class ClusterWrites {
  readonly #o: ClusterWritesOptions;

  constructor(options: ClusterWritesOptions) {
    this.#o = options;
  }

  answer(write: ClusterWrite, ctx: Context): Reply {
    const { declared } = this.#o;
    if (write.kind === "cluster-register") {
      const refusal = declared.refusal(write.cluster.clusterId);
      if (!refusal) return register(write, this.#o, ctx);
      return write.restored ? this.#restoreDeclared(write.cluster.clusterId, write.restored, ctx) : refusal;
    }
    const view = this.#o.catalog.cluster(write.clusterId);
    const refusal = write.kind === "cluster-remove" ? declared.refusal(write.clusterId) : null;
    if (refusal || !view) return refusal ?? this.#changeAbsent(write, ctx);
    const place = this.#placeFor(write, view);
    if (typeof place !== "string") return place;
    const mistake =
      replacedIn(write, view.record, ctx.now) ?? this.#late(write, ctx.now) ?? this.#unfit(write, ctx.now);
    if (mistake) return mistake;
    if (this.#o.owned.hasRivalOf(view.record)) return contested(write.clusterId);
    if (place === "take") {
      this.#o.owned.take(view.record, ctx);
      ctx.log("info", "cluster_taken_over", { cluster_id: write.clusterId, from: view.owner });
    }
    return this.#change(write, view, ctx);
  }

  /** Says whether this hub applies the write as it is, or takes the cluster first. Otherwise it returns the reply. */
  #placeFor(write: Change, { owner: ownerId }: ClusterView): "here" | "take" | Reply {
    const { catalog, owned, self } = this.#o;
    if (owned.isOwner(write.clusterId)) return "here";
    const owner = catalog.hub(ownerId);
    if (owner && !catalog.directory.isGone(ownerId) && ownerId !== self.hubId)
      return write.withoutOwner && this.#mayDecide(write.kind) ? "here" : redirect(owner);
    // The hub that adopts the cluster will check it immediately anyway.
    if (write.kind === "cluster-check") return answered(null, 202);
    if (write.kind === "cluster-remove") return "here";
    // A local hub lacks the metadata of other regions' clusters, and must not publish them without it (REG-10).
    const isWhole = formAt(self, owner) === "whole";
    if (isWhole && owned.hasRoom) return "take";
    if (this.#mayDecide(write.kind)) return "here";
    if (isWhole) return noRoom(this.#o);
    const parent = catalog.hub(self.parent ?? "");
    return parent && !catalog.directory.isGone(parent.hubId) ? redirect(parent) : unknown(write);
  }

  #change(write: Change, before: ClusterView, ctx: Context): Reply {
    const { self, catalog, owned, tombstones } = this.#o;
    const { record } = before;
    const { clusterId, namespace } = record;
    switch (write.kind) {
      case "cluster-heartbeat":
        owned.heartbeat(clusterId, write, ctx);
        return answered({ ttl_ms: record.ttlMs });
      case "cluster-check":
        owned.suspect(clusterId, ctx);
        return answered(null, 202);
      case "cluster-remove":
        if (isOfInstance(write)) tombstones.leave(record, write.ifRegistration ?? record.registeredAt, ctx);
        else tombstones.remove(clusterId, namespace, ctx);
        return answered(null, 204);
      default: {
        this.#decide(clusterId, namespace, (at) => decisionOf(write, at, record.registeredAt), ctx);
        // The decision is published, so the answer must not be a refusal.
        const view = catalog.cluster(clusterId) ?? before;
        return answered(clusterAnswer(view, ctx.now, formAt(self, catalog.hub(view.owner))));
      }
    }
  }

  /** An operator can end the drain and the window that a cluster has left behind. */
  #changeAbsent(write: Change, ctx: Context): Reply {
    const { catalog, tombstones } = this.#o;
    const { kind, clusterId } = write;
    const namespace = isOfInstance(write) ? undefined : keptFor(catalog, clusterId, ctx.now);
    if (namespace !== undefined && (kind === "cluster-undrain" || kind === "cluster-maintenance-end")) {
      this.#decide(clusterId, namespace, (at) => decisionOf(write, at, 0), ctx);
      return answered(null, 204);
    }
    if (kind !== "cluster-remove") return unknown(write);
    if (namespace !== undefined) {
      if (!tombstones.hasRoom) return tombstones.refusal() as Refusal;
      tombstones.remove(clusterId, namespace, ctx);
      return answered(null, 204);
    }
    // Another hub, or this hub before a restart, may have performed the first attempt.
    const isRetry = write.idempotencyKey !== undefined && catalog.claims.winner(clusterId)?.body.kind === "tombstone";
    return isRetry ? answered(null, 204) : unknown(write);
  }

  #decide(id: ClusterId, namespace: string, change: (at: Stamp) => Partial<Decisions>, ctx: Context): void {
    const entry = this.#o.catalog.claims.entry(id);
    const decided = entryOf(namespace, { ...NO_DECISIONS, ...change(stampAfter(entry, ctx.now)) });
    this.#o.decisions.publish(id, namespace, decisionsIn(merge(entry, decided), namespace), ctx);
  }

  #late({ kind, clusterId, notAfter }: Change, now: Millis): Refusal | null {
    if (
      notAfter === undefined ||
      !this.#mayDecide(kind) ||
      stampAfter(this.#o.catalog.claims.entry(clusterId), now) < notAfter
    )
      return null;
    return refused(503, "region_unreachable", "The request has arrived too late. Nothing was changed.", {
      reached: false,
    });
  }

  /** True if a hub other than the owner can publish the write. */
  #mayDecide(kind: Change["kind"]): boolean {
    return (
      kind !== "cluster-heartbeat" && kind !== "cluster-check" && ![...this.#o.catalog.hubs()].some(predatesDecisions)
    );
  }

  #unfit(write: Change, now: Millis): Refusal | null {
    if (write.kind === "cluster-remove") return this.#o.tombstones.refusal();
    return write.kind === "cluster-maintenance" ? this.#unsafe(write, now) : null;
  }

  /** The declaration defines the cluster, so a backup adds only its drain and window. */
  #restoreDeclared(clusterId: ClusterId, restored: Restored, ctx: Context): Reply {
    const { self, catalog, owned } = this.#o;
    const view = catalog.cluster(clusterId);
    if (!view)
      return refused(503, "owner_unsettled", `No hub has registered the declared cluster ${clusterId} yet. Retry.`);
    const place = this.#placeFor({ kind: "cluster-drain", clusterId }, view);
    if (typeof place !== "string") return place;
    if (place === "take") owned.take(view.record, ctx);
    this.#decide(clusterId, view.record.namespace, (at) => restoredIn(decisionsOf(view.record), restored, at), ctx);
    return answered({ cluster_id: clusterId, hub_id: self.hubId, catalog_version: catalog.version, ttl_ms: null });
  }

  #unsafe({ clusterId, startsAt, endsAt }: Maintain, now: Millis): Refusal | null {
    if (endsAt <= Math.max(startsAt, now)) {
      return refused(422, "maintenance_over", "ends_at must lie in the future and after starts_at.");
    }
    const { catalog, owned, withheld } = this.#o;
    const short = shortfalls(catalog, clusterId, { startsAt, endsAt }, owned.inFlight(clusterId), withheld);
    if (short.length === 0) return null;
    const names = short.map(({ service }) => service).join(", ");
    const detail = `Without ${clusterId} the other clusters could not carry the load of: ${names}.`;
    return refused(409, "capacity_unsafe", detail, { services: short });
  }
}

/** Returns the namespace of a cluster that has left, while its drain or window is kept for the next registration. */
export function keptFor({ claims }: Catalog, id: ClusterId, now: Millis): string | undefined {
  const last = claims.winner(id)?.body;
  if (last?.kind !== "tombstone" || !last.removal) return undefined;
  const removal = { ...last.removal, ...claims.unabsorbed(id) };
  return heldUntil({ ...last, removal }) > now ? removal.namespace : undefined;
}

function decisionOf(write: Change, at: Stamp, present: Stamp): Partial<Decisions> {
  if (write.kind === "cluster-maintenance")
    return { window: { at, period: { startsAt: write.startsAt, endsAt: write.endsAt } } };
  if (write.kind !== "cluster-drain" && write.kind !== "cluster-undrain") return { window: { at, period: null } };
  const isOn = write.kind === "cluster-drain";
  if (!isOfInstance(write)) return { drain: { at, isOn } };
  return { instanceDrain: { registration: present && (write.ifRegistration ?? present), at, isOn } };
}
