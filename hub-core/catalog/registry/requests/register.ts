/** Handles a registration, or redirects it to the hub that should own the cluster. */

import type { Context } from "../../../base/machine/outbox.ts";
import { answered, type Refusal, type Reply, refused } from "../../../base/problem.ts";
import { DEFAULT_NAMESPACE, type HubId, type Millis } from "../../../base/types.ts";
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

/** A registration, and what this hub knows of its cluster. */
interface Application {
  readonly write: Register;
  readonly applicant: Applicant;
  readonly place: ClusterPlace;
  /** The cluster's record, if this hub owns it. */
  readonly known: ClusterRecord | undefined;
  /** The cluster's record at any owner. */
  readonly former: ClusterRecord | undefined;
}

interface Identified {
  readonly record: ClusterRecord;
  /** The earlier identity that the record keeps, or null if it has a new one. */
  readonly continued: Stamp | null;
}

export function register(write: Register, hub: Registrar, ctx: Context): Reply<RegistryAnswers["cluster-register"]> {
  const { self, catalog, owned, tombstones, metrics } = hub;
  const { now } = ctx;
  const { cluster, restored } = write;
  const { clusterId } = cluster;
  // A restored cluster keeps its region, even if that has been removed.
  const mistake = validateRegistration(restored ? { ...cluster, region: undefined } : cluster, hub);
  if (mistake) return mistake;
  // The former owner may have sent the registration here, and must not get it back.
  if (write.redirects) hub.earlyWithdrawals.apply(clusterId, now);

  const application = applicationOf(write, hub);
  const refusal = ownershipRefusal(application, hub, now);
  if (refusal) return refusal;

  const at = Math.max(stampAfter(catalog.claims.entry(clusterId), now), tombstones.removedAt(clusterId) + 1);
  const decisions = startingDecisions(application, at, hub, now);
  // Receipts are added last, so that they never make a registration too large.
  const { receipts: _, ...withoutReceipts } = decisions;
  const identified = identify(application, withoutReceipts, at, hub, now);
  const { record } = identified;
  const shortage = checkSize(record) ?? claimSpace(application, identified, hub, ctx);
  if (shortage) return shortage;

  const isNew = !application.former;
  const receipted = addReceipt(decisions, hashRequest(write), record.registeredAt, isNew);
  // A hub that is away may hold the registration that a reconnection continues, even if no other hub does.
  const usedSince = Math.min(record.usedSince, write.ifRegistration ?? Number.POSITIVE_INFINITY);
  owned.register({ ...withDecisions(record, receipted), usedSince }, ctx);
  metrics.count("registry_registrations_total");
  const answer = { cluster_id: clusterId, hub_id: self.hubId, catalog_version: catalog.version, ttl_ms: record.ttlMs };
  return answered({ ...answer, registration: record.registeredAt }, isNew ? 201 : 200);
}

function applicationOf(write: Register, hub: Registrar): Application {
  const { clusterId, namespace = DEFAULT_NAMESPACE } = write.cluster;
  const known = hub.owned.isOwner(clusterId) ? hub.owned.record(clusterId) : undefined;
  const former = known ?? hub.catalog.cluster(clusterId)?.record;
  const applicant: Applicant = { namespace, by: write.restored ? "restore" : "registration" };
  return { write, applicant, place: placeOf(write.cluster, former, hub), known, former };
}

/** Returns null unless another hub should own the cluster, or another registration has a claim on its id. */
function ownershipRefusal(application: Application, hub: Registrar, now: Millis): Refusal | null {
  const { write, applicant, place, known, former } = application;
  const { clusterId } = write.cluster;
  const redirection = known ? null : elsewhere(write, place, applicant, hub);
  const refusal = redirection ?? (former && replacedIn(write, former, now));
  if (refusal) return refusal;
  return hub.owned.hasRivalOf(former ?? { clusterId, namespace: applicant.namespace }) ? contested(clusterId) : null;
}

/** The drains, windows and removals that the registration inherits from its id, or gets from a backup. */
function startingDecisions(application: Application, at: Stamp, { self, catalog }: Registrar, now: Millis): Decisions {
  const { write, applicant, former } = application;
  const { namespace } = applicant;
  const inherited = inheritedDecisions(catalog, write.cluster.clusterId, former?.namespace ?? namespace, now);
  const { others: foreign, receipts, ...own } = inherited;
  const others = foreign.filter((other) => other.namespace !== namespace);
  // An unlimited token can move the id to another namespace. That counts as a removal from the former one.
  if (former && former.namespace !== namespace) {
    const removal = { kind: "removed", upTo: at, incarnation: 0, hasLost: false, keptUntil: 0 } as const;
    others.push({ namespace: former.namespace, ...removal, ...own });
  }
  const fromBackup = write.restored && restoredIn(inherited, write.restored, self.hubId, at);
  return { ...own, others, ...fromBackup, ...(receipts && { receipts }) };
}

/** Builds the record. Its identity is a new one from `at` on, unless the registration continues an earlier one. */
function identify(application: Application, decisions: Decisions, at: Stamp, hub: Registrar, now: Millis): Identified {
  const { write, place, known, former } = application;
  const { cluster } = write;
  const { self, config, catalog } = hub;
  const incarnation = known?.incarnation ?? catalog.claims.highestIncarnation(cluster.clusterId) + 1;
  const context = { self: self.hubId, ...place, incarnation, known, former, decisions, config: config.registry, now };
  const started = recordOf(cluster, { ...context, registration: ownStampFrom(at, hub) });
  const continued = continuedBy(write, started, hub);
  const record = continued === null ? started : recordOf(cluster, { ...context, registration: continued });
  return { record, continued };
}

/** Frees the bytes and the slot that the record needs. Returns a refusal if it does not fit. */
function claimSpace(application: Application, identified: Identified, hub: Registrar, ctx: Context): Refusal | null {
  const { applicant, former } = application;
  const { record } = identified;
  const { owned, metrics } = hub;
  const refuse = (refusal: Refusal): Refusal => {
    metrics.count("registry_registrations_refused_total", 1, { code: refusal.problem.code });
    return refusal;
  };
  const backlog = former ? null : tooManyRemovals(hub, applicant.namespace);
  if (backlog) return refuse(backlog);
  const growth = growthOf(application, identified);
  const full = noSpace(hub, applicant, growth);
  if (full && !owned.makeSpace(record, growth, ctx)) return refuse(full);
  if (!owned.has(record.clusterId)) owned.makeRoom(applicant, ctx);
  return null;
}

/** The space that the registration adds to its namespace. */
function growthOf({ applicant, former }: Application, { record, continued }: Identified): number {
  if (former?.namespace !== applicant.namespace) return spaceOf(record);
  // A repeated registration adds nothing. This hub may lack its metadata, so the two sizes cannot be compared.
  return former.registeredAt === continued ? 0 : spaceOf(record) - spaceOf(former);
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
