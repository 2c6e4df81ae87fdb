/** Searches the clusters for words, and counts them by service, so that a caller needs no copy of the catalog (REG-172). */
import type { ClusterView } from "../../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../../base/namespaces.ts";
import { type ClusterId, DEFAULT_NAMESPACE } from "../../../base/types.ts";
import type { OfferedService } from "../../../base/wire/catalog.ts";
import { isServing } from "../owned/summary.ts";
import type { ClusterTotals } from "./answers.ts";
import type { ClusterFilter } from "./registry-requests.ts";

const MOST_SERVICES = 100;
/** A shorter word must be a whole state, because `de` is more likely part of a name than of `degraded`. */
const SHORTEST_PREFIX = 3;

/** Returns the services of a cluster that have each word of the search, in their name or in a field of the cluster. */
export type Search = (cluster: ClusterView) => readonly OfferedService[];

export function searchOf({ search = "", sickStates }: ClusterFilter): Search {
  const words = [...new Set(search.toLowerCase().match(/[^\s,]+/g))];
  if (words.length === 0) return ({ record }) => record.services;
  return (cluster) => {
    const { clusterId, namespace, region, endpoints, services, state } = cluster.record;
    const text = `${clusterId} ${namespace} ${region} ${endpoints.map(({ url }) => url).join(" ")}`.toLowerCase();
    const sick = sickStates?.get(clusterId);
    const states = ` ${state} ${cluster.vouched ? "" : "unverified"} ${sick ? `${sick} degraded` : ""} `;
    const open = words.filter((word) => !text.includes(word) && !isState(word, states));
    return services.filter((service) => {
      const health = isServing(cluster, service) ? " healthy up " : " unhealthy down degraded ";
      return open.every((word) => service.name.toLowerCase().includes(word) || isState(word, health));
    });
  };
}

/** Only the beginning of a state counts, so that `healthy` does not find `unhealthy`. */
function isState(word: string, states: string): boolean {
  return states.includes(word.length < SHORTEST_PREFIX ? ` ${word} ` : ` ${word}`);
}

type Count = { -readonly [Field in keyof ClusterTotals["services"][number]]: ClusterTotals["services"][number][Field] };

interface Counted {
  /** The clusters found, so that a page needs no second search. */
  readonly ids: ReadonlySet<ClusterId>;
  readonly totals: ClusterTotals;
}

/** A service is listed if `found` has it for any cluster. Its figures count all its clusters, so they show its health. */
export function totalsOf(all: Iterable<ClusterView>, found: Search, within: Namespaces): Counted {
  const totals = { clusters: 0, unhealthy: 0, has_namespaces: false };
  const counts = new Map<string, Count>();
  const ids = new Set<ClusterId>();
  const listed = new Set<Count>();
  for (const cluster of all) {
    const { clusterId, namespace, services } = cluster.record;
    if (!covers(within, namespace)) continue;
    const matching = found(cluster);
    totals.clusters += 1;
    if (matching.length > 0) ids.add(clusterId);
    if (!services.every((service) => isServing(cluster, service))) totals.unhealthy += 1;
    totals.has_namespaces ||= namespace !== DEFAULT_NAMESPACE;
    for (const service of services) {
      const key = `${namespace} ${service.name}`;
      const count = counts.getOrInsertComputed(key, () => ({ namespace, name: service.name, clusters: 0, healthy: 0 }));
      count.clusters += 1;
      if (isServing(cluster, service)) count.healthy += 1;
      if (matching.includes(service)) listed.add(count);
    }
  }
  const services = [...listed].sort(worstFirst).slice(0, MOST_SERVICES);
  return { ids, totals: { ...totals, found: ids.size, found_services: listed.size, services } };
}

function worstFirst(a: Count, b: Count): number {
  const rank = ({ clusters, healthy }: Count): number => (healthy === 0 ? 0 : healthy < clusters ? 1 : 2);
  return rank(a) - rank(b) || ((a.name === b.name ? a.namespace < b.namespace : a.name < b.name) ? -1 : 1);
}
