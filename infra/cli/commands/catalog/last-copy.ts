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
const MOST_ASKED = 3;
const NEW_FOR_MS = 60_000;
const SOON_MS = 15 * 60_000;

/**
 * A new cluster is passing until several checks have failed, so the hubs of a few other clusters are asked too.
 * A cluster whose maintenance window begins within `absentMs` does not count either.
 */
export async function lastCopyLosses(target: Target, cluster: rule.Offering, absentMs = SOON_MS): Promise<string[]> {
  const unready = new Map<string, string>();
  const losses = await rule.lastCopyLosses(async (filter) => {
    const page = await pageOf(target, filter);
    const others = page?.clusters.filter(({ cluster_id }) => cluster_id !== cluster.cluster_id) ?? [];
    if (!page) return page;
    const examine = async (other: Cluster): Promise<void> => {
      const { cluster_id: id, maintenance: window } = other;
      if (window && Date.parse(window.starts_at) < Date.now() + absentMs && Date.parse(window.ends_at) > Date.now())
        unready.set(id, `its maintenance window begins at ${window.starts_at}`);
      else if (others.length <= MOST_ASKED && (await isUnready(target, other)))
        unready.set(id, "it has not passed its last check");
    };
    await Promise.all(others.map(examine));
    return { ...page, clusters: others.filter(({ cluster_id }) => !unready.has(cluster_id)) };
  }, cluster);
  if (losses.length > 0)
    for (const [id, reason] of unready) progress(`note: ${id} does not count as healthy, because ${reason}`);
  return losses;
}

async function isUnready(target: Target, cluster: Cluster): Promise<boolean> {
  const { cluster_id, hub_id, health_check, failing_endpoints = [], state_since_at, updated_at, age_ms } = cluster;
  // The other endpoints of such a cluster work.
  if (!health_check || failing_endpoints.length > 0) return false;
  const readiness = await readinessOf(target, hub_id, cluster_id);
  // A hub that has restarted has no result for any cluster, so a missing one counts only against a new cluster.
  const isNew = Date.parse(updated_at) + age_ms - Date.parse(state_since_at) < NEW_FOR_MS;
  return Boolean(readiness?.failed_check ?? (isNew && readiness?.fault));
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
