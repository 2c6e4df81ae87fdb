/** Handles a registration, or redirects it to the hub that should own the cluster. */

import type { Context } from "../../../base/machine/outbox.ts";
import { answered, type Refusal, type Reply, refused } from "../../../base/problem.ts";
import type { HubId } from "../../../base/types.ts";
import { DEFAULT_NAMESPACE } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { withDecisions } from "../conversion/records.ts";
import { formAt } from "../merged/store-view.ts";
import { addReceipt, type Stamp, stampAfter } from "../model/merge.ts";
import { pendingWindows, windowsOf, writeWindows } from "../model/windows.ts";
import { type Applicant, noSpace, tooManyRemovals } from "../owned/capacity.ts";
import { type ClusterPlace, placeOf } from "../owned/cluster-place.ts";
import { definitionOf } from "../owned/definition.ts";
import { spaceOf } from "../owned/occupancy.ts";
import type { Uses } from "../owned/parts.ts";
import { nearestIn, shortageOf, slotAt, withBestSlot } from "../owned/placement.ts";
import { checkSize, inheritedDecisions, recordOf, validateRegistration } from "../owned/registration.ts";
import type { RegistryAnswers } from "./answers.ts";
import { hashRequest } from "./idempotency.ts";
import { contested, MAX_CLOCK_ERROR_MS, replacedIn } from "./identity.ts";
import { redirect } from "./redirect.ts";
import type { ClusterWrite } from "./registry-requests.ts";

export type Registrar = Uses<
  "owned" | "tombstones" | "draining" | "occupancy" | "configured" | "confirmer" | "earlyWithdrawals"
>;
export type Register = Extract<ClusterWrite, { kind: "cluster-register" }>;
export type Restored = NonNullable<Register["restored"]>;

/** Maximum redirects per registration. Hubs could otherwise loop, because their views of each other's capacity lag. */
const MAX_REDIRECTS = 3;

export function register(write: Register, hub: Registrar, ctx: Context): Reply<RegistryAnswers["cluster-register"]> {
  const { self, config, catalog, owned, tombstones, metrics } = hub;
  const { now } = ctx;
  const { cluster, restored } = write;
  const { clusterId, namespace = DEFAULT_NAMESPACE } = cluster;
  // A restored cluster keeps its region, even if that has been removed.
  const mistake = validateRegistration(restored ? { ...cluster, region: undefined } : cluster, hub);
  if (mistake) return mistake;
  // The former owner may have sent the registration here, and must not get it back.
  if (write.redirects) hub.earlyWithdrawals.apply(clusterId, now);
  const known = owned.isOwner(clusterId) ? owned.record(clusterId) : undefined;
  const former = known ?? catalog.cluster(clusterId)?.record;
  const where = placeOf(cluster, former, hub);
  const applicant = { namespace, by: restored ? "restore" : "registration" } as const;
  const refusal =
    (known ? null : elsewhere(write, where, applicant, hub)) ?? (former && replacedIn(write, former, now));
  if (refusal) return refusal;
  if (owned.hasRivalOf(former ?? { clusterId, namespace })) return contested(clusterId);
  const at = Math.max(stampAfter(catalog.claims.entry(clusterId), now), tombstones.removedAt(clusterId) + 1);
  const inherited = inheritedDecisions(catalog, clusterId, former?.namespace ?? namespace, now);
  const { others: foreign, receipts, ...decided } = inherited;
  const others = foreign.filter((other) => other.namespace !== namespace);
  // An unlimited token can move the id to another namespace.
  const moved = { kind: "removed", upTo: at, incarnation: 0, hasLost: false, keptUntil: 0, ...decided } as const;
  if (former && former.namespace !== namespace) others.push({ namespace: former.namespace, ...moved });
  const decisions = { ...decided, others, ...(restored && restoredIn(inherited, restored, self.hubId, at)) };
  const incarnation = known?.incarnation ?? catalog.claims.highestIncarnation(clusterId) + 1;
  const context = { self: self.hubId, ...where, incarnation, known, former, decisions, config: config.registry, now };
  const started = recordOf(cluster, { ...context, registration: ownStampFrom(at, hub) });
  const own = continuedBy(write, started, hub);
  const record = own === null ? started : recordOf(cluster, { ...context, registration: own });
  const oversize = checkSize(record);
  if (oversize) return oversize;
  // This hub may lack the metadata of a registration that is only repeated.
  const replaced = former?.namespace !== namespace ? undefined : former.registeredAt === own ? record : former;
  const growth = spaceOf(record) - (replaced ? spaceOf(replaced) : 0);
  const backlog = former ? null : tooManyRemovals(hub, namespace);
  const full = backlog ?? noSpace(hub, applicant, growth);
  if (full && (backlog || !owned.makeSpace(record, growth, ctx))) {
    metrics.count("registry_registrations_refused_total", 1, { code: full.problem.code });
    return full;
  }
  if (!owned.has(clusterId)) owned.makeRoom(applicant, ctx);
  // Receipts are added last, so that they never make a registration too large.
  const receipted = addReceipt(
    { ...decisions, ...(receipts && { receipts }) },
    hashRequest(write),
    record.registeredAt,
    !former,
  );
  // A hub that is away may hold the registration that a reconnection continues, even if no other hub does.
  owned.register(
    {
      ...withDecisions(record, receipted),
      usedSince: Math.min(record.usedSince, write.ifRegistration ?? Number.POSITIVE_INFINITY),
    },
    ctx,
  );
  metrics.count("registry_registrations_total");
  const answer = { cluster_id: clusterId, hub_id: self.hubId, catalog_version: catalog.version, ttl_ms: record.ttlMs };
  return answered({ ...answer, registration: record.registeredAt }, former ? 200 : 201);
}

/** The hubs take turns with the milliseconds, so that two of them do not give out the same identity. */
function ownStampFrom(at: Stamp, { self, catalog }: Registrar): Stamp {
  const hubs = [...catalog.hubs()];
  const place = hubs.filter(({ hubId }) => hubId < self.hubId).length;
  return at + ((place - (at % hubs.length) + hubs.length) % hubs.length);
}

/** Returns the identity that a reconnection keeps, or the restore of what is registered already. A start gets null. */
function continuedBy(write: Register, started: ClusterRecord, { self, catalog, tombstones }: Registrar): Stamp | null {
  const { clusterId, namespace, registeredAt } = started;
  const view = catalog.cluster(clusterId);
  const own =
    write.ifRegistration ?? (write.restored && view?.record.namespace === namespace ? view.record.registeredAt : 0);
  const last = catalog.claims.entry(clusterId).get(namespace)?.claim;
  const endedUpTo = Math.max(
    tombstones.removedAt(clusterId, namespace),
    (last?.registration ?? 0) - Number(last?.kind !== "removed"),
  );
  if (own <= endedUpTo || own > registeredAt + MAX_CLOCK_ERROR_MS) return null;
  if (!view || view.record.registeredAt !== own) return own;
  // Hubs can differ in the default coordinates, and in how much metadata they hold.
  const { record, owner } = view;
  const { coordinates } = write.cluster.coordinates ? started : record;
  const { metadata } = formAt(self, catalog.hub(owner)) === "whole" ? started : record;
  return definitionOf({ ...started, coordinates, metadata }) === definitionOf(record) ? own : null;
}

/** Returns a redirect or a capacity error, or null if this hub should take the cluster. */
function elsewhere(
  write: Register,
  { region, coordinates }: ClusterPlace,
  applicant: Applicant,
  registrar: Registrar,
): Refusal | null {
  const { catalog, self, owned, occupancy, draining } = registrar;
  const view = catalog.cluster(write.cluster.clusterId);
  const owner = view && catalog.hub(view.owner);
  if (owner && !catalog.directory.isGone(view.owner) && view.owner !== self.hubId) return redirect(owner);
  const slot = draining() ? null : owned.slotFor(applicant);
  if (write.assigned && slot === "free") return null;
  if ((write.redirects ?? 0) >= MAX_REDIRECTS) return slot ? null : noRoom(registrar);
  const open = withBestSlot(catalog.hubs(), (hub) =>
    hub.hubId === self.hubId ? slot : slotAt(hub, occupancy, applicant),
  );
  if (write.assigned && open.some(({ hubId }) => hubId === self.hubId)) return null;
  const nearest = nearestIn(region, open, coordinates);
  if (!nearest) return noRoom(registrar);
  return nearest.hubId === self.hubId ? null : redirect(nearest);
}

export function noRoom({ self, catalog, owned, metrics, draining }: Registrar): Refusal {
  metrics.count("registry_registrations_refused_total", 1, { code: "capacity_exhausted" });
  const here = { clusters: owned.size, capacity: owned.capacity, draining: draining() };
  const { detail, ...limits } = shortageOf(self.hubId, here, [...catalog.hubs()]);
  return refused(507, "capacity_exhausted", detail, { limits: { max_clusters: owned.capacity, ...limits } });
}

/** A backup only adds a drain or a window, because only a person ends one. */
export function restoredIn({ drain, window }: Decisions, backup: Restored, hub: HubId, at: Stamp): Partial<Decisions> {
  const saved = backup.windows ?? windowsOf({ at, period: backup.maintenance });
  const addsWindow = saved.length > 0 && pendingWindows(window, at).length === 0;
  return {
    drain: backup.draining && !drain.isOn ? { at, isOn: true } : drain,
    window: addsWindow ? writeWindows(window, saved, hub, at) : window,
  };
}
