/** Lists the first request that a visitor would send to each copy of a site's services. */
import type { CatalogView } from "../base/machine/catalog-view.ts";
import { isHttp, isTunnel } from "../base/network/endpoint-address.ts";
import type { ClusterId } from "../base/types.ts";
import { clustersServing } from "../catalog/view/service-health.ts";
import type { Declaration } from "../services/declaration/declaration.ts";
import { type ServiceHost, serviceHostsOf } from "../services/declaration/service-hosts.ts";

export interface HomePage extends ServiceHost {
  readonly cluster_id: ClusterId;
  readonly endpoint: string;
  /** The visitor's path, and the part of it that the copy does not get. */
  readonly path: string;
  readonly stripped: string;
  /** Secret. */
  readonly headers: Readonly<Record<string, string>>;
}

const MAX_PAGES = 100;

/** A standby gets no request. Changed clusters come first, because the list is bounded. */
export function homePagesOf(
  declaration: Declaration,
  catalog: CatalogView,
  activeOf: (service: string) => ClusterId | null | undefined,
  changed: ReadonlySet<string>,
): HomePage[] {
  const { namespace, services } = declaration;
  const hosts = serviceHostsOf(declaration);
  const sites = new Map(declaration.sites.flatMap((site) => site.hosts.map((host) => [host, site] as const)));
  const pages = services.flatMap(({ name, clusters, failover, request_headers: headers }) => {
    const host = hosts.get(name);
    const site = host && sites.get(host.site);
    if (!site) return [];
    const below = site.service === name ? undefined : site.paths.find(({ service }) => service === name);
    const page = { ...host, headers, path: `${below?.prefix ?? ""}/`, stripped: below?.strip ? below.prefix : "" };
    // Only the applied file may decide which secrets the clusters of agents get.
    const registered =
      changed.has(name) && Object.keys(headers).length > 0 ? [] : clustersServing(catalog, namespace, name);
    const others = registered.flatMap(({ record }) =>
      record.declaredIn > 0 ? [] : { ...record, id: record.clusterId },
    );
    return [...clusters, ...others]
      .filter(({ id }) => failover !== "single_active" || id === activeOf(name))
      .flatMap(({ id, endpoints }) => endpoints.map(({ url }) => ({ ...page, cluster_id: id, endpoint: url })))
      .filter(({ endpoint }) => isHttp(endpoint) || isTunnel(endpoint));
  });
  const isChanged = ({ cluster_id, service }: HomePage): number =>
    Number(changed.has(cluster_id) || changed.has(service));
  return pages.sort((a, b) => isChanged(b) - isChanged(a)).slice(0, MAX_PAGES);
}
