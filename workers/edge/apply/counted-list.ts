/** The short form of the list of sites, which the console polls. */
import type { SiteList } from "../../../hub-core/apply/answers.ts";

/** Keeps the clusters with failing endpoints, because no other answer has the verdicts of passive health. */
export function withCounts(list: SiteList): SiteList {
  const services = list.services.map((service) => ({
    ...service,
    clusters: service.clusters.filter(({ failing_endpoints }) => failing_endpoints),
    cluster_count: service.clusters.length,
  }));
  return { ...list, services };
}
