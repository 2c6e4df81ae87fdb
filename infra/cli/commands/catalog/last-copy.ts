/** Finds services without a healthy cluster. It reads only a few records, so it also works in a large catalog. */
import type { Cluster } from "../../../../client/answers.ts";
import { type NamedService, noClusterText, serviceName } from "../../../../hub-core/base/service-name.ts";
import { servicesOf as servicesOfSite } from "../../../../hub-core/services/declaration/service-hosts.ts";
import type { Target } from "../../../base/api.ts";
import { lookUp } from "../look-up.ts";

interface Offering extends Pick<Cluster, "cluster_id" | "namespace"> {
  readonly services: readonly { readonly name: string }[];
}

const PAGE = "20";
const MOST_SERVICES = 20;

/** Names each of the cluster's services that has no other healthy cluster. */
export async function lastCopyLosses(target: Target, cluster: Offering): Promise<string[]> {
  return (await withoutHealthy(target, servicesOf(cluster), cluster.cluster_id)).map(noClusterText);
}

/** Leaves out the services whose sites are all in maintenance, because those expect no visitors. */
export async function withOpenServices(target: Target, cluster: Cluster): Promise<Cluster> {
  const query = { namespace: cluster.namespace, clusters: "count" } as const;
  const list = await lookUp(target, ({ api }) => api.sites.$get({ query }));
  const isClosed = ({ name }: { readonly name: string }): boolean => {
    const sites = list?.sites.filter((site) => servicesOfSite(site).includes(name)) ?? [];
    return sites.length > 0 && sites.every(({ maintenance_since }) => maintenance_since);
  };
  return { ...cluster, services: cluster.services.filter((service) => !isClosed(service)) };
}

/** Looks at the services of the first clusters that are critical or drained. */
export async function unservedServices(target: Target): Promise<NamedService[]> {
  const pages = await Promise.all((["critical", "draining"] as const).map((state) => pageOf(target, { state })));
  const doubtful = pages.flatMap((page) => page?.clusters ?? []).flatMap(servicesOf);
  const distinct = new Map(doubtful.map((each) => [serviceName(each), each]));
  return withoutHealthy(target, [...distinct.values()].slice(0, MOST_SERVICES));
}

async function withoutHealthy(target: Target, all: readonly NamedService[], except?: string): Promise<NamedService[]> {
  const found = all.map(async (name) => {
    const counts = (cluster: Cluster): boolean => cluster.cluster_id !== except && isHealthyFor(cluster, name.service);
    for (const state of ["passing", "warning"] as const) {
      const page = await pageOf(target, { ...name, state });
      // Only a complete list shows that there is none.
      if (page?.next_cursor !== null || page.clusters.some(counts)) return [];
    }
    return [name];
  });
  return (await Promise.all(found)).flat();
}

function pageOf(
  target: Target,
  filter: Partial<NamedService> & Pick<Cluster, "state">,
): Promise<{ readonly clusters: readonly Cluster[]; readonly next_cursor: string | null } | undefined> {
  const query = { ...filter, limit: PAGE };
  return lookUp(target, ({ api }) => api.clusters.$get({ query }));
}

function servicesOf({ namespace, services }: Offering): NamedService[] {
  return services.map(({ name }) => ({ namespace, service: name }));
}

/** A cluster that passes its check does not count if all its endpoints fail visitors. */
function isHealthyFor({ services, endpoints, sick_endpoints: sick = [] }: Cluster, service: string): boolean {
  const isSick = ({ url }: { readonly url: string }): boolean =>
    sick.some((one) => one.url === url && one.service === service);
  return services.some(({ name, healthy }) => name === service && healthy) && !endpoints.every(isSick);
}
