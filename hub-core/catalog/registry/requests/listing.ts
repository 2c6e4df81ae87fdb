/** Filtering and pagination. The cursor is an id, so it stays valid while clusters are added and removed. */
import type { ClusterView } from "../../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../../base/namespaces.ts";
import { MAX_PAGE, pageSize } from "../../../base/page-size.ts";
import { answered, type Reply, refused } from "../../../base/problem.ts";
import type { HubIdentity, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { sizeOf } from "../../view/size-of.ts";
import { countLeading } from "../../view/sorted-list.ts";
import type { Catalog } from "../merged/catalog.ts";
import { formAt } from "../merged/store-view.ts";
import {
  clusterAnswer,
  type RegistryAnswers,
  type ServiceDetail,
  serviceAnswer,
  serviceDetail,
  withSecrets,
} from "./answers.ts";
import type { ClusterFilter } from "./registry-requests.ts";
import { type Search, searchOf, totalsOf } from "./search.ts";

/** A page of large records ends early. As JSON it is several times as large, and a call carries 32 MiB. */
const MAX_PAGE_BYTES = 4 * 1_048_576;

export function listClusters(
  catalog: Catalog,
  self: HubIdentity,
  filter: ClusterFilter,
  now: Millis,
): Reply<RegistryAnswers["cluster-list"]> {
  const search = searchOf(filter);
  const found: Search = (view) =>
    matches(view.record, filter) ? search(view).filter(({ name }) => name === (filter.service ?? name)) : [];
  const counted = filter.totals && totalsOf(catalog.clusters(), found, filter.within ?? null);
  const { ids, next } = page(
    filter.service === undefined
      ? catalog.sortedClusterIds()
      : [...catalog.clustersOffering(filter.service)].map(({ record }) => record.clusterId).sort(),
    filter,
    (id) => {
      if (counted) return counted.ids.has(id);
      const view = catalog.cluster(id);
      return view !== undefined && (filter.search ? found(view).length > 0 : matches(view.record, filter));
    },
    (id) => sizeOf(catalog.cluster(id) as ClusterView),
  );
  const clusters = ids.flatMap((id) => {
    const view = catalog.cluster(id);
    if (!view) return [];
    const answer = clusterAnswer(view, now, formAt(self, catalog.hub(view.owner)));
    return [filter.withSecrets ? withSecrets(answer, view.record) : answer];
  });
  return answered({
    clusters,
    next_cursor: next,
    ...(counted && { totals: counted.totals }),
    catalog_version: catalog.version,
  });
}

export function listServices(
  catalog: Catalog,
  { within = null, ...asked }: Pick<ClusterFilter, "cursor" | "limit" | "within">,
): Reply<RegistryAnswers["service-list"]> {
  const isVisible = (name: string): boolean =>
    within === null || [...catalog.clustersOffering(name)].some(({ record }) => covers(within, record.namespace));
  const { ids, next } = page([...catalog.services()].sort(), { limit: MAX_PAGE, ...asked }, isVisible);
  const services = ids.map((name) => serviceAnswer(catalog, name, within));
  return answered({ services, next_cursor: next, catalog_version: catalog.version });
}

export function getService(catalog: Catalog, name: string, within: Namespaces = null): Reply<ServiceDetail> {
  const detail = serviceDetail(catalog, name, within);
  if (detail.clusters > 0) return answered(detail);
  return refused(404, "service_unknown", `No cluster offers a service named "${name}".`);
}

function page(
  sorted: readonly string[],
  { cursor, limit }: Pick<ClusterFilter, "cursor" | "limit">,
  wanted: (id: string) => boolean,
  bytesOf: (id: string) => number = () => 0,
): { ids: string[]; next: string | null } {
  const size = pageSize(limit);
  const ids: string[] = [];
  let bytes = 0;
  for (let at = cursor === undefined ? 0 : countLeading(sorted, (id) => id <= cursor); at < sorted.length; at++) {
    const id = sorted[at] as string;
    if (!wanted(id)) continue;
    if (ids.length === size || bytes >= MAX_PAGE_BYTES) return { ids, next: ids.at(-1) ?? null };
    ids.push(id);
    bytes += bytesOf(id);
  }
  return { ids, next: null };
}

function matches(record: ClusterRecord, filter: ClusterFilter): boolean {
  const { service, region, state, tag, namespace, within = null } = filter;
  if (!covers(within, record.namespace)) return false;
  if (filter.among && !filter.among.has(record.clusterId)) return false;
  if (region !== undefined && record.region !== region) return false;
  if (state !== undefined && record.state !== state) return false;
  if (namespace !== undefined && record.namespace !== namespace) return false;
  if (filter.agent_token !== undefined && record.expiringToken === null) return false;
  // If a service is specified, that service must have the tag.
  return (
    tag === undefined ||
    record.services.some(({ name, tags }) => (service === undefined || name === service) && tags.includes(tag))
  );
}
