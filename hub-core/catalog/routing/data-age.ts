/**
 * Computes how stale a cluster's record may be. A record is current while its owner and the hub that relays it are
 * alive. Otherwise it dates from when contact was lost, which includes our region being cut off. After the owner
 * restarts, a stored record dates from its last update until the owner has had time to check the cluster again.
 */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../../base/types.ts";
import type { ClusterRecord, MemberState } from "../../base/wire/catalog.ts";

/**
 * Time that a restarted hub needs to check all its clusters. The checks are spread over 2 s, and a failed one is
 * retried 1 s later.
 */
const FIRST_CHECKS_MS: DurationMs = 3_000;

/** Returns the last time at which the cluster's record was known to be current. Never later than `now`. */
export function asOf(view: CatalogView, self: HubIdentity, cluster: ClusterView, now: Millis): Millis {
  const { owner, record } = cluster;
  const cutOffSince = cutOffFrom(view, self, owner) ?? Infinity;
  const heard = Math.min(now, cutOffSince, lastContact(view, self, owner, now) ?? record.updatedAt);
  const startedAt = view.hub(owner)?.record?.startedAt ?? 0;
  const stored = record.updatedAt < startedAt && now - startedAt < firstChecksMs(record);
  // An unverified record belongs to an adopted cluster that its new owner has not checked yet.
  return stored || !record.verified ? Math.min(heard, record.updatedAt) : heard;
}

/** Returns the last time at which updates from `owner` could reach this hub, or null if `owner` is unknown. */
function lastContact(view: CatalogView, self: HubIdentity, owner: HubId, now: Millis): Millis | null {
  if (owner === self.hubId) return now;
  const hub = view.hub(owner);
  if (!hub) return null;
  if (!isAlive(hub.state)) return view.hubSince(owner);
  const sharesGroup = hub.hubId === self.parent || hub.parent === self.hubId || hub.parent === self.parent;
  if (sharesGroup) return now;
  const gateway = gatewayOf(view, self);
  // A local hub receives remote updates through its own coordinator. Other hubs receive a local hub's updates through
  // that hub's coordinator or, if it has failed, through the hub that probes the orphaned region.
  const relayId =
    gateway !== self.hubId ? gateway : hub.parent && (view.coordinatorOf(hub.parent)?.hubId ?? hub.parent);
  const relay = relayId === null ? undefined : view.hub(relayId);
  if (!relay || isAlive(relay.state)) return now;
  return gateway !== self.hubId || relay.state === "suspect" ? view.hubSince(relay.hubId) : now;
}

/**
 * Returns the hub through which updates from other regions arrive: the coordinator for a local hub, otherwise the hub
 * itself.
 */
function gatewayOf(view: CatalogView, { tier, hubId, parent }: HubIdentity): HubId {
  if (tier !== "local" || parent === null) return hubId;
  return view.coordinatorOf(parent)?.hubId ?? parent;
}

/** Returns the time since which our region has been cut off from `owner`, or null if it is not. */
function cutOffFrom(view: CatalogView, self: HubIdentity, owner: HubId): Millis | null {
  const gateway = gatewayOf(view, self);
  if (owner === gateway || owner === self.hubId) return null;
  const region = self.tier === "local" ? self.parent : self.hubId;
  const isNear = self.tier !== "global" && (owner === region || view.hub(owner)?.parent === region);
  return isNear ? null : (view.hub(gateway)?.record?.cutOffSince ?? null);
}

function isAlive(state: MemberState): boolean {
  return state === "alive" || state === "joining";
}

/** Time that a restarted owner needs to detect and publish a change in the cluster's health. */
function firstChecksMs({ healthCheck, ttlMs }: ClusterRecord): DurationMs {
  return healthCheck ? FIRST_CHECKS_MS + 2 * healthCheck.timeoutMs : (ttlMs ?? 0);
}
