/** Finds services without a healthy cluster. It reads only a few records, so it also works in a large catalog. */
import { type NamedService, noClusterText } from "../hub-core/base/service-name.ts";

export interface Offering {
  readonly cluster_id: string;
  readonly namespace: string;
  readonly services: readonly { readonly name: string }[];
}

interface Listed extends Pick<Offering, "cluster_id"> {
  readonly services: readonly { readonly name: string; readonly healthy: boolean }[];
  readonly vouched?: boolean;
  readonly endpoints: readonly { readonly url: string }[];
  readonly sick_endpoints?: readonly { readonly service: string; readonly url: string }[] | undefined;
}

interface ListedSite {
  readonly service: string;
  readonly paths: readonly { readonly service: string }[];
  readonly maintenance_since?: unknown;
}

/** Reads the first page of `GET /api/clusters`. Returns undefined if that fails. */
type ReadPage = (
  filter: NamedService & { readonly state: "passing" | "warning" },
) => Promise<{ readonly clusters: readonly Listed[]; readonly next_cursor: string | null } | undefined>;

/** Names each of the cluster's services that has no other healthy cluster. */
export async function lastCopyLosses(read: ReadPage, { cluster_id, namespace, services }: Offering): Promise<string[]> {
  const names = services.map(({ name }) => ({ namespace, service: name }));
  return (await withoutHealthy(read, names, cluster_id)).map(noClusterText);
}

/** Leaves out the services whose sites are all in maintenance. `sites` are those of the cluster's namespace. */
export function withOpenServices<Cluster extends Offering>(cluster: Cluster, sites: readonly ListedSite[]): Cluster {
  const isClosed = ({ name }: { readonly name: string }): boolean => {
    const own = sites.filter((site) => [site, ...site.paths].some(({ service }) => service === name));
    return own.length > 0 && own.every(({ maintenance_since }) => maintenance_since);
  };
  return { ...cluster, services: cluster.services.filter((service) => !isClosed(service)) };
}

/** The services that have no healthy cluster, apart from the one named `except`. */
export async function withoutHealthy(
  read: ReadPage,
  all: readonly NamedService[],
  except?: string,
): Promise<NamedService[]> {
  const found = all.map(async (name) => {
    const counts = (cluster: Listed): boolean => cluster.cluster_id !== except && isHealthyFor(cluster, name.service);
    for (const state of ["passing", "warning"] as const) {
      const page = await read({ ...name, state });
      // Only a complete list shows that there is none.
      if (page?.next_cursor !== null || page.clusters.some(counts)) return [];
    }
    return [name];
  });
  return (await Promise.all(found)).flat();
}

/** A passing cluster does not count if all its endpoints fail visitors, or if no hub has confirmed it since its own failed. */
function isHealthyFor({ services, endpoints, vouched, sick_endpoints: sick = [] }: Listed, service: string): boolean {
  if (vouched === false) return false;
  const isSick = ({ url }: { readonly url: string }): boolean =>
    sick.some((one) => one.url === url && one.service === service);
  return services.some(({ name, healthy }) => name === service && healthy) && !endpoints.every(isSick);
}
