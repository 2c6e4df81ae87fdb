/** Reads the records from which lib/last-copy.ts finds the services without a healthy cluster. */
import type { Cluster } from "../../../../client/answers.ts";
import { type NamedService, serviceName } from "../../../../hub-core/base/service-name.ts";
import type { UseView } from "../../../../hub-core/services/traffic/answers.ts";
import * as rule from "../../../../lib/last-copy.ts";
import type { Target } from "../../../base/api.ts";
import { progress } from "../../output.ts";
import { lookUp, mayView, mustRead, mustView } from "../look-up.ts";

const PAGE = "20";
const MOST_SERVICES = 20;

/** Names each of the cluster's services that has no other healthy cluster, or for which that is unknown. */
export async function lastCopyLosses(
  target: Target,
  cluster: rule.Offering,
  absence?: rule.Absence,
): Promise<string[]> {
  const { losses, unknown } = await lastCopy(target, cluster, absence);
  return [...losses, ...unknown];
}

/** Prints the notes of the result. */
export async function lastCopy(target: Target, cluster: rule.Offering, absence?: rule.Absence): Promise<rule.LastCopy> {
  const reads: rule.Reads = {
    page: pageAt(target),
    readiness: (hub, id) => readinessOf(target, hub, id),
  };
  const found = await rule.lastCopy(reads, cluster, absence);
  for (const note of found.notes) progress(`note: ${note}`);
  return found;
}

function pageAt(target: Target): rule.Reads["page"] {
  return (query) => lookUp(target, ({ api }) => api.clusters.$get({ query }));
}

/** The latest checks of a cluster, which only its own hub knows. Throws if they cannot be read. */
export async function readinessOf(target: Target, hub: string, id: string): Promise<UseView["readiness"]> {
  mustView(target);
  const query = { cluster: id, hubs: "own" } as const;
  const use = await mustRead(target, ({ api }) => api.traffic.use.$get({ query }), hub);
  return use.views.find((view) => view.readiness)?.readiness;
}

export async function withOpenServices(target: Target, cluster: Cluster): Promise<Cluster> {
  if (!mayView(target)) return cluster;
  const query = { namespace: cluster.namespace, clusters: "count" } as const;
  const list = await lookUp(target, ({ api }) => api.sites.$get({ query }));
  return rule.withOpenServices(cluster, list?.sites ?? []);
}

/** Looks at the services of the first clusters that are critical or drained. */
export async function unservedServices(target: Target): Promise<NamedService[]> {
  const pages = await Promise.all(
    (["critical", "draining"] as const).map((state) =>
      lookUp(target, ({ api }) => api.clusters.$get({ query: { state, limit: PAGE } })),
    ),
  );
  const doubtful = pages
    .flatMap((page) => page?.clusters ?? [])
    .flatMap(({ cluster_id, namespace, services }) =>
      services.map(({ name }) => ({ name: { namespace, service: name }, cluster_id })),
    );
  const distinct = [...new Map(doubtful.map((each) => [serviceName(each.name), each])).values()].slice(
    0,
    MOST_SERVICES,
  );
  const found = await Promise.all(
    distinct.map(({ name, cluster_id }) => rule.readReplacements(pageAt(target), name, cluster_id)),
  );
  return distinct.flatMap(({ name }, i) => (found[i]?.[0]?.clusters.length === 0 ? name : []));
}
