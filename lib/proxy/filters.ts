/** Finds what the filter of a request means for its samples and for the traffic figures. */
import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { Splits } from "../../hub-core/base/config/hub-config.ts";
import type { Mirror } from "../../hub-core/catalog/mirror/index.ts";
import { armsOf } from "../../hub-core/catalog/routing/index.ts";
import { cohortOf } from "../../hub-core/services/canary/marks.ts";
import { reachesBoth } from "../../hub-core/services/canary/reach.ts";
import { isServed, ServiceClusters } from "../../hub-core/services/serving/serving.ts";
import { filterOf, NO_FILTER, type VisitorFilter } from "../../hub-core/services/serving/visitor-filter.ts";
import type { Sample } from "../../hub-core/services/traffic/samples.ts";
import { constraintsIn, type RouteQuery } from "../http/route-query.ts";
import type { Trail } from "./trail.ts";

type ServiceName = Pick<Trail, "namespace" | "service">;

interface Catalog {
  readonly mirror: Mirror;
  readonly splits: Splits;
}

export interface CanaryMarks {
  readonly isSteered: boolean;
  readonly cohort: number;
}

const MAX_FILTERS = 256;

/** The filters of one service's visits. `canary` is the catalog while a canary of the service runs, and otherwise null. */
export class VisitFilters {
  #known?: {
    readonly basis: readonly unknown[];
    readonly clusters: ServiceClusters;
    /** Whether each filter allows both versions. */
    readonly byFilter: BoundedMap<string, boolean>;
  };

  /** Undefined for a visit without a filter. */
  restrictionOf(query: RouteQuery, name: ServiceName, canary: Catalog | null): Pick<Sample, "isSteered"> | undefined {
    const filter = filterOf(constraintsIn(query));
    if (filter.length === 0) return undefined;
    return canary && !this.#reachesBoth(filter, name, canary) ? { isSteered: true } : {};
  }

  marksOf(method: string, query: RouteQuery, name: ServiceName, canary: Catalog): CanaryMarks {
    const isSteered = this.restrictionOf(query, name, canary)?.isSteered ?? false;
    return { isSteered, cohort: cohortOf(method, query.sticky) };
  }

  #reachesBoth(filter: VisitorFilter, name: ServiceName, catalog: Catalog): boolean {
    const { mirror, splits } = catalog;
    const basis = [mirror, mirror.version, splits];
    if (!this.#known?.basis.every((part, at) => part === basis[at]))
      this.#known = { basis, clusters: clustersOf(name, catalog), byFilter: new BoundedMap(MAX_FILTERS) };
    const { clusters, byFilter } = this.#known;
    return byFilter.getOrInsertComputed(JSON.stringify(filter), () =>
      reachesBoth(armsOf(splits, name.namespace, name.service) ?? [], clusters.serversFor(filter)),
    );
  }
}

/**
 * Whether some of the clusters that a query allows are `serving`, all are `down`, or its filter fits `none`. Without a query,
 * all clusters count. Null if the catalog lacks the service.
 */
export function supplyOf(
  query: RouteQuery | null,
  name: ServiceName,
  catalog: Catalog,
): "serving" | "down" | "none" | null {
  const clusters = clustersOf(name, catalog);
  const servers = clusters.serversFor(query ? filterOf(constraintsIn(query)) : NO_FILTER);
  if (servers.length > 0) return isServed(servers) ? "serving" : "down";
  return clusters.allowedBy(NO_FILTER).length > 0 ? "none" : null;
}

function clustersOf({ namespace, service }: ServiceName, { mirror, splits }: Catalog): ServiceClusters {
  return new ServiceClusters({ catalog: mirror, splits, activeOf: () => undefined }, namespace, service);
}
