/** The clusters of all parts of the benchmark. */
import type { Coordinates } from "../../../hub-core/base/types.ts";
import type { ClusterRegistration } from "../../../hub-core/catalog/registry/owned/registration.ts";

export interface Size {
  readonly regions: number;
  /** Local hubs in each region. */
  readonly locals: number;
  /** Clusters at each local hub. */
  readonly each: number;
  /** Clusters at each local hub of the other regions, if that differs. */
  readonly abroad?: number;
}

export const HEARTBEAT_MS = 5_000;
const SERVICES = 50;

export function clusterOf(number: number, coordinates: Coordinates): ClusterRegistration {
  const clusterId = `cluster-${number}`;
  return {
    clusterId,
    coordinates,
    endpoints: [{ url: `http://127.0.0.1:9/${clusterId}` }],
    services: [
      { name: `service-${number % SERVICES}`, version: `1.${number % 7}.0`, tags: ["gpu", "blue"], capacity: 500 },
      { name: `service-${(number + 7) % SERVICES}`, version: `2.${number % 5}.0`, capacity: 100 },
    ],
    metadata: { team: `team-${number % 20}`, rack: `r${number}` },
  };
}
