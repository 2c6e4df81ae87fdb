/** Summarizes a region's services in one record. */
import type { CatalogView, ClusterView } from "../../../base/machine/catalog-view.ts";
import type { Drops } from "../../../base/telemetry/drops.ts";
import type { Millis, RegionId } from "../../../base/types.ts";
import { isGone, type OfferedService, type SummaryRecord } from "../../../base/wire/catalog.ts";
import { carries } from "./owned-cluster.ts";

/**
 * Maximum services in a region's summary. With names of at most 128 bytes, this keeps a summary below the record size
 * limit.
 */
const MAX_SUMMARY_SERVICES = 128;

export type Offer = { readonly cluster: ClusterView; readonly service: OfferedService };

export interface ServiceTotals {
  readonly clusters: number;
  readonly healthy: number;
  /** Total capacity of the healthy clusters in concurrent requests; null if one of them is unlimited. */
  readonly capacity: number | null;
  /** Mean load of the healthy clusters from 0 to 1, weighted by capacity if all declare one. */
  readonly load: number;
}

export function isServing({ record, vouched }: ClusterView, service: OfferedService): boolean {
  return vouched && carries(record.state) && service.healthy;
}

export function serviceTotals(offers: readonly Offer[]): ServiceTotals {
  const healthy = offers.filter(({ cluster, service }) => isServing(cluster, service));
  const sum = (of: (offer: Offer) => number): number => healthy.reduce((total, offer) => total + of(offer), 0);
  const loadOf = ({ cluster, service }: Offer): number => Math.max(service.load, cluster.record.load);
  const isUnlimited = healthy.some(({ service }) => service.capacity === null);
  const capacity = isUnlimited ? null : sum(({ service }) => service.capacity ?? 0);
  const used = sum((offer) => loadOf(offer) * (offer.service.capacity ?? 0));
  const load = capacity ? used / capacity : sum(loadOf) / Math.max(1, healthy.length);
  return { clusters: offers.length, healthy: healthy.length, capacity, load: Math.round(load * 100) / 100 };
}

/** Builds a region's summary. If there are too many services, keeps those with the most clusters. */
export function summaryOf(catalog: CatalogView, region: RegionId, now: Millis, drops?: Drops): SummaryRecord {
  const clusters = [...catalog.clusters()].filter(({ record }) => record.region === region);
  const offers = clusters.flatMap((cluster) => cluster.record.services.map((service) => ({ cluster, service })));
  const services = [...Map.groupBy(offers, ({ service }) => service.name)].map(([name, list]) => {
    const totals = serviceTotals(list);
    return { ...totals, name, capacity: totals.capacity ?? 0 };
  });
  services.sort((a, b) => b.clusters - a.clusters || (a.name < b.name ? -1 : 1));
  drops?.dropped("summary_services", services.length - MAX_SUMMARY_SERVICES);
  return {
    kind: "summary",
    region,
    hubs: [...catalog.hubs()].filter((hub) => hub.region === region && !isGone(hub.state)).length,
    clusters: clusters.length,
    healthy: clusters.filter(({ record, vouched }) => vouched && carries(record.state)).length,
    services: services.slice(0, MAX_SUMMARY_SERVICES),
    updatedAt: now,
    catalog: null,
  };
}

/** Compares two summaries, ignoring timestamps and load differences below 0.1. */
export function sameSummary(a: SummaryRecord, b: SummaryRecord): boolean {
  if (a.hubs !== b.hubs || a.clusters !== b.clusters || a.healthy !== b.healthy) return false;
  if (a.services.length !== b.services.length || JSON.stringify(a.catalog) !== JSON.stringify(b.catalog)) return false;
  return a.services.every((service, i) => {
    const other = b.services[i];
    return (
      other?.name === service.name &&
      other.clusters === service.clusters &&
      other.healthy === service.healthy &&
      other.capacity === service.capacity &&
      Math.abs(other.load - service.load) < 0.1
    );
  });
}
