/**
 * Decides whether the catalog has space for a registration (REG-105), and whether a hub has a slot for it (REG-106).
 * Refusing early keeps the stores from filling up, so that everything about an accepted cluster reaches every hub.
 */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { adviceOn } from "../../../base/machine/tombstones.ts";
import { type Refusal, refused } from "../../../base/problem.ts";
import type { ClusterRecord, OccupancyRecord } from "../../../base/wire/catalog.ts";
import { CATALOG_BYTES, LEAST_CATALOG_BYTES, MAX_UNCONFIRMED, PARTITIONED_CATALOG_BYTES, RESERVE } from "../limits.ts";
import { amountsIn } from "./occupancy.ts";
import type { Uses } from "./parts.ts";

type Counts = Uses<"occupancy" | "configured" | "confirmer">;
type Limit = { readonly used: number; readonly max: number };

/** A namespace is small while it has at most this fraction of what all reserves have left. */
const SMALL_SHARE = 1 / 256;

/** A restore may fill the reserves, because its namespaces arrive in another order than they once did. */
export interface Applicant {
  readonly namespace: string;
  readonly by: "registration" | "restore" | "adoption";
}

export function adopterOf({ namespace }: ClusterRecord): Applicant {
  return { namespace, by: "adoption" };
}

export type Slot = "free" | "expired" | "reserve";

function reserveOf(limit: number): number {
  return Math.ceil(limit * RESERVE);
}

/**
 * A namespace may grow while it has less than four times what is still free, counting the reserve. So all can grow
 * below the limit, one alone stops exactly there, and each leaves some room for the smaller ones.
 */
function mayGrow(own: number, all: number, limit: number): boolean {
  const reserve = reserveOf(limit);
  return own * reserve < limit * (limit + reserve - all);
}

/** The most clusters that a hub owns: its limit with the reserve, and as many again for hubs that are gone. */
export function mostOwned(capacity: number): number {
  return 2 * (capacity + reserveOf(capacity));
}

/** Returns the slot that a hub without a free one can give. `promised` clusters are on their way to it. */
export function spareSlot(
  occupancy: OccupancyRecord,
  capacity: number,
  { namespace, by }: Applicant,
  promised = 0,
): Slot | null {
  const own = amountsIn(occupancy, namespace);
  const all = amountsIn(occupancy);
  const most = mostOwned(capacity);
  if (all.clusters + all.adopted > most || (by === "adoption" && all.adopted + promised >= most / 2)) return null;
  // The clusters of a region that is down must not keep deployments out of the other regions.
  const more = promised + (by === "adoption" ? own.adopted : 0);
  const fitsWithout = (evicted: number): boolean =>
    all.clusters + all.adopted - evicted < most &&
    mayGrow(by === "restore" ? 0 : own.clusters + more, all.clusters + more - evicted, capacity);
  // A restored instance may have expired only because its agent has not found the hub yet.
  if (by !== "restore" && (own.expired > promised || (all.expired > promised && fitsWithout(all.expired))))
    return "expired";
  return fitsWithout(0) ? "reserve" : null;
}

/** Returns the limits that the whole federation shares. */
export function sharedLimits(
  counts: Counts,
): Record<"catalog_space" | "cluster_slots" | "unconfirmed_removals", Limit> {
  const { bytes, removals } = counts.occupancy.total();
  const slots = { used: 0, max: 0 };
  for (const { state, record } of counts.catalog.hubs()) {
    if (state === "failed" || state === "left" || !record) continue;
    slots.used += record.clusters;
    slots.max += record.capacity;
  }
  return {
    catalog_space: { used: bytes, max: spaceLimit(counts) },
    cluster_slots: slots,
    unconfirmed_removals: { used: removals, max: MAX_UNCONFIRMED },
  };
}

/** Failed hubs may be accepting registrations beyond a partition, so this side keeps to its regions' share of the space. */
function spaceLimit({ catalog, configured, occupancy }: Counts): number {
  const unseen = configured.filter(({ hubId, region }) => !catalog.hub(hubId) && !catalog.directory.isRemoved(region));
  const stateOf = ({ hubId }: Pick<HubView, "hubId">): string => catalog.directory.stateOf(hubId);
  const hubs = [...catalog.hubs(), ...unseen].filter((hub) => stateOf(hub) !== "left");
  const regions = [...Map.groupBy(hubs, ({ region }) => region).values()];
  const reached = regions.reduce(
    (sum, all) => sum + all.filter((hub) => stateOf(hub) !== "failed").length / all.length,
    0,
  );
  const { bytes, adoptedBytes } = occupancy.ofFailed();
  const least = LEAST_CATALOG_BYTES - Math.max(0, bytes - adoptedBytes);
  const share = Math.floor((PARTITIONED_CATALOG_BYTES * reached) / regions.length);
  return Math.min(CATALOG_BYTES, Math.max(least, share + adoptedBytes));
}

/** Returns 507 if the namespace may not use another id, because too many of its removals are unconfirmed. */
export function tooManyRemovals({ occupancy, confirmer }: Counts, namespace: string): Refusal | null {
  const used = occupancy.total().removals;
  const max = MAX_UNCONFIRMED;
  if (used < max || mayGrow(occupancy.total(namespace).removals, used - occupancy.excess("removals", max), max))
    return null;
  const detail = `${used} removals are unconfirmed, and the limit is ${max}. ${adviceOn(confirmer.awaited())}`;
  return refused(507, "capacity_exhausted", detail, { limits: { unconfirmed_removals: { used, max } } });
}

/** Returns 507 if the namespace may not take `growth` more bytes. */
export function noSpace(counts: Counts, { namespace, by }: Applicant, growth: number): Refusal | null {
  if (growth <= 0) return null;
  const { occupancy } = counts;
  const all = occupancy.total();
  const max = spaceLimit(counts);
  if (all.bytes + growth <= max) return null;
  const own = occupancy.total(namespace);
  // In a partition, large namespaces can pass the limit. That must not use up the reserve of the small ones.
  const counted = all.bytes - occupancy.excess("bytes", max);
  const left = PARTITIONED_CATALOG_BYTES * (1 + RESERVE) - all.bytes - growth;
  const isSmall = own.bytes <= left * SMALL_SHARE;
  if (left >= 0 && (by === "restore" || isSmall || mayGrow(own.bytes + growth - 1, counted + growth - 1, max)))
    return null;
  const use = `The catalog is full: its clusters take ${inMiB(all.bytes)} of ${inMiB(max)}, and those of the namespace ${namespace} take ${inMiB(own.bytes)}.`;
  const lowered =
    max < CATALOG_BYTES
      ? ` The limit is ${inMiB(CATALOG_BYTES)} again once the failed hubs are back, or were removed with "mpreg hubs remove".`
      : "";
  const others = Math.max(0, counted - Math.min(own.bytes, max));
  const share =
    others > 0 ? ` Beside the other namespaces, it can have ${inMiB(Math.max(0, max - others / (1 + RESERVE)))}.` : "";
  const detail = `${use}${share} Remove clusters, or shorten their metadata and endpoints.${lowered}`;
  return refused(507, "capacity_exhausted", detail, { limits: { catalog_space: { used: all.bytes, max } } });
}

function inMiB(bytes: number): string {
  return `${(bytes / 1_048_576).toFixed(1)} MiB`;
}
