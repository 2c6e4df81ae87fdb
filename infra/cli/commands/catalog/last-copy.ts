/** Reads the records from which lib/last-copy.ts finds the services without a healthy cluster. */
import type { Cluster } from "../../../../client/answers.ts";
import { type NamedService, serviceName } from "../../../../hub-core/base/service-name.ts";
import type { UseView } from "../../../../hub-core/services/traffic/answers.ts";
import * as rule from "../../../../lib/last-copy.ts";
import type { Target } from "../../../base/api.ts";
import { progress } from "../../output.ts";
import { lookUp, mayView } from "../look-up.ts";

const PAGE = "20";
const MOST_SERVICES = 20;

/** Names each of the cluster's services that has no other healthy cluster. */
export async function lastCopyLosses(
  target: Target,
  cluster: rule.Offering,
  absence?: rule.Absence,
): Promise<string[]> {
  const reads: rule.Reads = {
    page: (filter) => pageOf(target, filter),
    readiness: (hub, id) => readinessOf(target, hub, id),
  };
  const { losses, notes } = await rule.lastCopy(reads, cluster, absence);
  for (const note of notes) progress(`note: ${note}`);
  return losses;
}

/** The latest checks of a cluster, which only its own hub knows. */
export async function readinessOf(target: Target, hub: string, id: string): Promise<UseView["readiness"]> {
  if (!mayView(target)) return undefined;
  const query = { cluster: id, hubs: "own" } as const;
  const use = await lookUp(target, ({ api }) => api.traffic.use.$get({ query }), hub);
  return use?.views.find((view) => view.readiness)?.readiness;
}

export async function withOpenServices(target: Target, cluster: Cluster): Promise<Cluster> {
  if (!mayView(target)) return cluster;
  const query = { namespace: cluster.namespace, clusters: "count" } as const;
  const list = await lookUp(target, ({ api }) => api.sites.$get({ query }));
  return rule.withOpenServices(cluster, list?.sites ?? []);
}

/** Looks at the services of the first clusters that are critical or drained. */
export async function unservedServices(target: Target): Promise<NamedService[]> {
  const pages = await Promise.all((["critical", "draining"] as const).map((state) => pageOf(target, { state })));
  const doubtful = pages
    .flatMap((page) => page?.clusters ?? [])
    .flatMap(({ namespace, services }) => services.map(({ name }) => ({ namespace, service: name })));
  const distinct = new Map(doubtful.map((each) => [serviceName(each), each]));
  return rule.withoutHealthy((filter) => pageOf(target, filter), [...distinct.values()].slice(0, MOST_SERVICES));
}

function pageOf(
  target: Target,
  filter: Partial<NamedService> & Pick<Cluster, "state">,
): Promise<{ readonly clusters: readonly Cluster[]; readonly next_cursor: string | null } | undefined> {
  const query = { ...filter, limit: PAGE };
  return lookUp(target, ({ api }) => api.clusters.$get({ query }));
}
