/** Handles writes to clusters. It redirects them to the owner, which orders them, unless that hub cannot be reached. */
import type { HubConfig } from "../../../base/config/hub-config.ts";
import type { ClusterView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import { answered, type Refusal, type Reply, refused } from "../../../base/problem.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type HubIdentity, type Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { decisionsOf, heldUntil, predatesDecisions } from "../conversion/records.ts";
import type { Catalog } from "../merged/catalog.ts";
import { formAt } from "../merged/store-view.ts";
import { decisionsIn, isSamePeriod, type Stamp, stampAfter } from "../model/merge.ts";
import { type ClusterPlace, placeOf } from "../owned/cluster-place.ts";
import type { ClusterTombstones } from "../owned/cluster-tombstones.ts";
import type { DecisionPublisher } from "../owned/decision-publisher.ts";
import { type DeclaredClusters, definitionOf } from "../owned/declared-clusters.ts";
import { shortfalls, type Withheld } from "../owned/maintenance-safety.ts";
import type { OwnedClusters } from "../owned/owned-clusters.ts";
import { hasRoom, nearestFirst, shortageOf } from "../owned/placement.ts";
import { checkSize, inheritedDecisions, recordOf, validateRegistration } from "../owned/registration.ts";
import { clusterAnswer, type RegistryAnswers } from "./answers.ts";
import { redirect } from "./redirect.ts";
import type { ClusterWrite } from "./registry-requests.ts";

export interface ClusterWritesOptions {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly catalog: Catalog;
  readonly owned: OwnedClusters;
  readonly declared: DeclaredClusters;
  readonly decisions: DecisionPublisher;
  readonly tombstones: ClusterTombstones;
  readonly metrics: Metrics;
  readonly withheld?: Withheld | undefined;
  draining(): boolean;
}

type Register = Extract<ClusterWrite, { kind: "cluster-register" }>;
type Maintain = Extract<ClusterWrite, { kind: "cluster-maintenance" }>;
type Change = Exclude<ClusterWrite, Register>;
type Restored = NonNullable<Register["restored"]>;

/** Maximum redirects per registration. Hubs could otherwise loop, because their views of each other's capacity lag. */
const MAX_REDIRECTS = 3;
/** No hub has given out an identity that lies further in the future. */
const MAX_CLOCK_ERROR_MS = 60_000;

export class ClusterWrites {
  readonly #o: ClusterWritesOptions;

  constructor(options: ClusterWritesOptions) {
    this.#o = options;
  }

  answer(write: ClusterWrite, ctx: Context): Reply {
    const { declared } = this.#o;
    if (write.kind === "cluster-register") {
      const refusal = declared.refusal(write.cluster.clusterId);
      if (!refusal) return this.#register(write, ctx);
      return write.restored ? this.#restoreDeclared(write.cluster.clusterId, write.restored, ctx) : refusal;
    }
    const view = this.#o.catalog.cluster(write.clusterId);
    const refusal = write.kind === "cluster-remove" ? declared.refusal(write.clusterId) : null;
    if (refusal || !view) return refusal ?? this.#changeAbsent(write, ctx);
    const place = this.#placeFor(write, view);
    if (typeof place !== "string") return place;
    const mistake = replacedIn(write, view.record) ?? this.#unfit(write, ctx.now);
    if (mistake) return mistake;
    if (place === "take") {
      this.#o.owned.take(view.record, ctx);
      ctx.log("info", "cluster_taken_over", { cluster_id: write.clusterId, from: view.owner });
    }
    return this.#change(write, view.record, ctx);
  }

  /** Says whether this hub applies the write as it is, or takes the cluster first. Otherwise it returns the reply. */
  #placeFor(write: Change, { owner: ownerId }: ClusterView): "here" | "take" | Reply {
    const { catalog, owned, self } = this.#o;
    if (owned.isOwner(write.clusterId)) return "here";
    const owner = catalog.hub(ownerId);
    const needsOwner = write.kind === "cluster-heartbeat" || write.kind === "cluster-check";
    const mayDecide = (): boolean => !needsOwner && ![...catalog.hubs()].some(predatesDecisions);
    if (owner && !catalog.directory.isGone(ownerId) && ownerId !== self.hubId)
      return write.withoutOwner && mayDecide() ? "here" : redirect(owner);
    // The hub that adopts the cluster will check it immediately anyway.
    if (write.kind === "cluster-check") return answered(null, 202);
    if (write.kind === "cluster-remove") return "here";
    // A local hub lacks the metadata of other regions' clusters, and must not publish them without it (REG-10).
    const isWhole = formAt(self, owner) === "whole";
    if (isWhole && owned.hasRoom) return "take";
    if (mayDecide()) return "here";
    if (isWhole) return this.#noRoom();
    const parent = catalog.hub(self.parent ?? "");
    return parent && !catalog.directory.isGone(parent.hubId) ? redirect(parent) : unknown(write);
  }

  #change(write: Change, record: ClusterRecord, ctx: Context): Reply {
    const { self, catalog, owned, tombstones } = this.#o;
    const { clusterId, namespace } = record;
    switch (write.kind) {
      case "cluster-heartbeat":
        owned.heartbeat(clusterId, write, ctx);
        return answered({ ttl_ms: record.ttlMs });
      case "cluster-check":
        owned.suspect(clusterId, ctx);
        return answered(null, 202);
      case "cluster-remove":
        if (isOfInstance(write)) tombstones.leave(record, write.ifRegistration ?? identityOf(record), ctx);
        else tombstones.remove(clusterId, namespace, ctx);
        return answered(null, 204);
      default: {
        this.#decide(clusterId, namespace, (at) => decisionOf(write, at, identityOf(record)), ctx);
        const view = catalog.cluster(clusterId);
        return view ? answered(clusterAnswer(view, ctx.now, formAt(self, catalog.hub(view.owner)))) : unknown(write);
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
    const decisions = { ...decisionsIn(entry, namespace), ...change(stampAfter(entry, ctx.now)) };
    this.#o.decisions.publish(id, namespace, decisions, ctx);
  }

  #unfit(write: Change, now: Millis): Refusal | null {
    if (write.kind === "cluster-remove") return this.#o.tombstones.refusal();
    return write.kind === "cluster-maintenance" ? this.#unsafe(write, now) : null;
  }

  #register(write: Register, ctx: Context): Reply<RegistryAnswers["cluster-register"]> {
    const { self, config, catalog, owned, tombstones } = this.#o;
    const { now } = ctx;
    const { cluster, restored } = write;
    const { clusterId, namespace = DEFAULT_NAMESPACE } = cluster;
    // A restored cluster keeps its region, even if that has been removed.
    const checked = restored ? { ...cluster, region: undefined } : cluster;
    const mistake = validateRegistration(checked, { self, config, catalog });
    if (mistake) return mistake;
    const known = owned.isOwner(clusterId) ? owned.record(clusterId) : undefined;
    const view = catalog.cluster(clusterId);
    const former = known ?? view?.record;
    const where = placeOf(cluster, former, { self, config, catalog });
    const refusal = (known ? null : this.#elsewhere(write, where)) ?? (former && replacedIn(write, former));
    if (refusal) return refusal;
    const entry = catalog.claims.entry(clusterId);
    const at = Math.max(stampAfter(entry, now), tombstones.removedAt(clusterId) + 1);
    const inherited = inheritedDecisions(catalog, clusterId, former?.namespace ?? namespace, now);
    // An unlimited token can move the id to another namespace.
    const moved =
      former && former.namespace !== namespace ? [{ namespace: former.namespace, upTo: at, hasLost: false }] : [];
    const others = [...moved, ...inherited.others.filter((other) => other.namespace !== namespace)];
    const decisions = { ...inherited, others, ...(restored && restoredIn(inherited, restored, at)) };
    const incarnation = known?.incarnation ?? catalog.claims.highestIncarnation(clusterId) + 1;
    const context = { self: self.hubId, ...where, incarnation, known, former, decisions, config: config.registry, now };
    const started = recordOf(cluster, { ...context, registration: at });
    // A reconnection is no start, and neither is the restore of what is registered already.
    const own = write.ifRegistration ?? (restored && former ? identityOf(former) : 0);
    const last = entry.get(namespace)?.claim;
    const isWhole = formAt(self, catalog.hub(view?.owner ?? "")) === "whole";
    const isChanged =
      former !== undefined && identityOf(former) === own && isWhole && definitionOf(former) !== definitionOf(started);
    const hasEnded =
      Math.max(tombstones.removedAt(clusterId) + 1, (last?.registration ?? 0) + Number(last?.kind === "removed")) > own;
    const isStart = isChanged || hasEnded || moved.length > 0 || own > Math.max(at, now + MAX_CLOCK_ERROR_MS);
    const record = isStart ? started : recordOf(cluster, { ...context, registration: own });
    const oversize = checkSize(record);
    if (oversize) return oversize;
    owned.register(record, ctx);
    this.#o.metrics.count("registry_registrations_total");
    return answered(
      {
        cluster_id: clusterId,
        hub_id: self.hubId,
        catalog_version: catalog.version,
        ttl_ms: record.ttlMs,
        registration: identityOf(record),
      },
      former ? 200 : 201,
    );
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

  /** Returns a redirect or a capacity error, or null if this hub should take the cluster. */
  #elsewhere(write: Register, { region, coordinates }: ClusterPlace): Refusal | null {
    const { catalog, self } = this.#o;
    const view = catalog.cluster(write.cluster.clusterId);
    const owner = view && catalog.hub(view.owner);
    if (owner && !catalog.directory.isGone(view.owner) && view.owner !== self.hubId) return redirect(owner);
    const room = this.#hasRoomHere();
    if (write.assigned && room) return null;
    if ((write.redirects ?? 0) >= MAX_REDIRECTS) return room ? null : this.#noRoom();
    const open = [...catalog.hubs()].filter((hub) => (hub.hubId === self.hubId ? room : hasRoom(hub)));
    const preferred = open.filter((hub) => hub.region === region);
    const nearest = nearestFirst(preferred.length > 0 ? preferred : open, coordinates)[0];
    if (!nearest) return this.#noRoom();
    return nearest.hubId === self.hubId ? null : redirect(nearest);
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

  #hasRoomHere(): boolean {
    return this.#o.owned.hasRoom && !this.#o.draining();
  }

  #noRoom(): Refusal {
    const { self, catalog, owned, metrics } = this.#o;
    metrics.count("registry_registrations_refused_total", 1, { code: "capacity_exhausted" });
    const here = { used: owned.size, capacity: owned.capacity, draining: this.#o.draining() };
    const { detail, ...limits } = shortageOf(self.hubId, here, catalog.hubs());
    return refused(507, "capacity_exhausted", detail, { limits: { max_clusters: owned.capacity, ...limits } });
  }
}

/** Returns the namespace of a cluster that has left, while its drain or window is kept for the next registration. */
export function keptFor({ claims }: Catalog, id: ClusterId, now: Millis): string | undefined {
  const last = claims.winner(id)?.body;
  if (last?.kind !== "tombstone" || !last.removal) return undefined;
  const removal = { ...last.removal, ...claims.unabsorbed(id) };
  return heldUntil({ ...last, removal }) > now ? removal.namespace : undefined;
}

/** True if the namespace has registered the id at the same time as the record's namespace. */
export function hasLostTo(record: ClusterRecord, isMeant: (namespace: string) => boolean): boolean {
  return record.decisions?.others.some(({ namespace, hasLost }) => hasLost && isMeant(namespace)) ?? false;
}

export function idTaken(id: ClusterId): Refusal {
  return refused(409, "id_taken", `Another namespace has registered ${id} first. Choose another cluster_id.`);
}

function identityOf({ registeredAt }: ClusterRecord): Stamp {
  return Math.floor(registeredAt);
}

function isOfInstance(write: ClusterWrite): boolean {
  return (
    ("byAgent" in write && write.byAgent === true) || ("ifRegistration" in write && write.ifRegistration !== undefined)
  );
}

/** Refuses a request that means another registration than the record's. */
function replacedIn(write: ClusterWrite, record: ClusterRecord): Refusal | null {
  const own = "ifRegistration" in write ? write.ifRegistration : undefined;
  const { clusterId } = record;
  if (write.kind === "cluster-register") {
    const { namespace = DEFAULT_NAMESPACE } = write.cluster;
    const isForeign = own !== undefined && namespace !== record.namespace;
    if (isForeign || hasLostTo(record, (other) => other === namespace)) return idTaken(clusterId);
  }
  // A record from an older build has no identity.
  if (own === undefined || own === identityOf(record) || record.registeredAt === 0) return null;
  if (
    write.kind !== "cluster-register" &&
    record.decisions?.others.some(({ upTo, hasLost }) => hasLost && own <= upTo && own > identityOf(record))
  )
    return idTaken(clusterId);
  // This hub has not received the caller's registration yet. Another one would bring it here.
  if (own > identityOf(record)) return write.kind === "cluster-heartbeat" ? unknown(write) : null;
  const detail = `${clusterId} was registered again since, so nothing was changed. Omit If-Match to act on the present registration.`;
  return refused(412, "version_mismatch", detail);
}

/** An operator's undrain ends the instance's drain too. */
function decisionOf(write: Change, at: Stamp, present: Stamp): Partial<Decisions> {
  if (write.kind === "cluster-maintenance")
    return { window: { at, period: { startsAt: write.startsAt, endsAt: write.endsAt } } };
  if (write.kind !== "cluster-drain" && write.kind !== "cluster-undrain") return { window: { at, period: null } };
  const isOn = write.kind === "cluster-drain";
  const instanceDrain = { registration: present && (write.ifRegistration ?? present), at, isOn };
  if (isOfInstance(write)) return { instanceDrain };
  return { drain: { at, isOn }, ...(!isOn && { instanceDrain }) };
}

/** A backup decides only what differs, so that it overrides as little as it can. */
function restoredIn({ drain, window }: Decisions, { draining, maintenance }: Restored, at: Stamp): Partial<Decisions> {
  return {
    drain: drain.isOn === draining ? drain : { at, isOn: draining },
    window: isSamePeriod(window.period, maintenance) ? window : { at, period: maintenance },
  };
}

function unknown({ kind, clusterId }: Change): Refusal {
  const advice = kind === "cluster-heartbeat" ? " Register it again." : "";
  return refused(404, "cluster_unknown", `No cluster "${clusterId}" is registered.${advice}`);
}
