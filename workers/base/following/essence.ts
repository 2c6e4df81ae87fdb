/** Digests that change only if a catalog is worth storing again. */
import { usableEndpoints } from "../../../hub-core/base/checks/endpoints.ts";
import { mayServeInWindow } from "../../../hub-core/base/checks/window.ts";
import type { ClusterView } from "../../../hub-core/base/machine/catalog-view.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import { tierOf } from "../../../hub-core/catalog/routing/index.ts";

/** Leaves out loads and measurements. */
export function essenceOf(clusters: Iterable<ClusterView>): string {
  return digestOf(
    Array.from(clusters, (cluster) => {
      const { clusterId, namespace, coordinates, services, state, maintenance } = cluster.record;
      const endpoints = usableEndpoints(cluster.record);
      const offers = services.map(({ load: _, demand: __, ...offer }) => offer);
      const lasting = [clusterId, namespace, coordinates, endpoints, offers, state, maintenance, tierOf(cluster)];
      return services.length === 0 ? "" : JSON.stringify([...lasting, mayServeInWindow(cluster.record)]);
    }).sort(),
  );
}

export function digestOf(parts: readonly string[]): string {
  const text = parts.join("");
  return `${hash32(text)}-${hash32(text, text.length)}`;
}
