/** Small federations for the tests of previews and weak spots. */
import type { Splits } from "../../base/config/index.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterRecord, HubRecord, OfferedService } from "../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { clusterView, hubView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { type Active, type Present, policyOf } from "./index.ts";

export const PLACES = {
  london: { region: "eu-west", at: { latitude: 51.5, longitude: -0.1 } },
  dublin: { region: "eu-west", at: { latitude: 53.3, longitude: -6.3 } },
  virginia: { region: "us-east", at: { latitude: 39, longitude: -77.5 } },
  tokyo: { region: "ap-east", at: { latitude: 35.7, longitude: 139.7 } },
} as const;
export type Place = keyof typeof PLACES;

/** The cluster `web-london`, or that of another service or place. */
export function at(
  place: Place,
  offer: Partial<OfferedService> = {},
  record: Partial<ClusterRecord> = {},
): ClusterView {
  const { region, at } = PLACES[place];
  const service = { name: "web", ...offer };
  return clusterView(`${service.name}-${place}`, { owner: region, at, service, record: { region, ...record } });
}

/** Each region has one hub of the same name, with room for 100 clusters. */
export function catalogOf(clusters: readonly ClusterView[]): MemoryCatalog {
  const catalog = new MemoryCatalog();
  for (const { region, at } of [PLACES.london, PLACES.virginia, PLACES.tokyo]) {
    const owned = clusters.filter(({ owner }) => owner === region).length;
    const record = { protocol: NEWEST_VERSION, startedAt: 0, clusters: owned, capacity: 100 } as HubRecord;
    catalog.putHub({ ...hubView({ hubId: region, region, at, tier: "regional" }), record });
  }
  for (const cluster of clusters) catalog.putCluster(cluster);
  return catalog;
}

export function presentOf(clusters: readonly ClusterView[], splits: Splits = {}, actives: Active[] = []): Present {
  const self = hubView({ hubId: "eu-west", at: PLACES.london.at });
  return { catalog: catalogOf(clusters), self, policy: policyOf(splits, actives), now: 1_000_000 };
}

export function finished<T>(steps: Generator<void, T>): { readonly value: T; readonly pauses: number } {
  for (let pauses = 0; ; pauses++) {
    const { done, value } = steps.next();
    if (done) return { value, pauses };
  }
}
