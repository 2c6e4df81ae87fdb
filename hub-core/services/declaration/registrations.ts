/** Turns declared clusters into registrations, so that the registry treats them like all others. */
import { byLabel, type GivenLabels } from "../../base/cluster-labels.ts";
import { type HealthCheck, healthCheckOf } from "../../base/config/keys/health-check.ts";
import type { Coordinates } from "../../base/types.ts";
import type { Declaration, DeclaredCluster } from "./declaration.ts";

export { healthCheckOf };

export interface Offer extends Pick<DeclaredCluster, "version" | "tags" | "weight" | "capacity"> {
  readonly name: string;
}

/** A body of `POST /api/clusters`. */
export interface Registration extends GivenLabels {
  readonly cluster_id: string;
  readonly region?: string | undefined;
  readonly coordinates?: Coordinates | undefined;
  readonly endpoints: DeclaredCluster["endpoints"];
  readonly services: readonly Offer[];
  readonly health_check?: HealthCheck | undefined;
  readonly ttl_ms?: number | undefined;
  readonly deregister_after_ms?: number | undefined;
  readonly metadata?: { readonly routing: { readonly priority: number } } | undefined;
  readonly namespace?: string | undefined;
}

/**
 * Declared clusters need no heartbeat and are never removed for being down. A cluster without a check gets none,
 * because no path and no status suit every application. Its hub probes its endpoints once a request has failed.
 */
export function registrationsOf({ namespace, services }: Declaration): Registration[] {
  return services.flatMap(({ name, check, clusters }) =>
    clusters.map((cluster) => ({
      ...clusterRegistration({ ...cluster, check: cluster.check ?? check }, [{ name }]),
      deregister_after_ms: 0,
      namespace,
    })),
  );
}

/** The cluster's version, tags, weight and capacity apply to each service that has none of its own. */
export function clusterRegistration(cluster: DeclaredCluster, offers: readonly Offer[]): Registration {
  const { id, region, coordinates, endpoints, check, priority, version, tags, weight, capacity } = cluster;
  const urls = endpoints.map(({ url }) => url);
  return {
    cluster_id: id,
    region,
    coordinates,
    endpoints,
    services: offers.map((offer) => ({ version, tags, weight, capacity, ...offer })),
    health_check: check && healthCheckOf(check, urls),
    metadata: priority === undefined ? undefined : { routing: { priority } },
    ...byLabel((name) => cluster[name]),
  };
}
