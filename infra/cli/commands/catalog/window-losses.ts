/** Finds the clients whose filters no other cluster would meet during a maintenance window. */
import type { Cluster } from "../../../../client/answers.ts";
import { declaredRestrictions, unmetRestrictions } from "../../../../hub-core/base/restrictions.ts";
import type { Target } from "../../../base/api.ts";
import { mustRead } from "../look-up.ts";
import type { Window } from "./cluster-text.ts";

/**
 * A cluster's region does not count. Most clusters are alone in theirs, so every window would need `--yes`, which also
 * answers the other questions. Throws if a look-up fails.
 */
export async function filterLosses(target: Target, cluster: Cluster, window: Window): Promise<string[]> {
  if (cluster.state === "draining") return [];
  const losses: string[] = [];
  for (const { name: service } of cluster.services) {
    const metBy = (one: Cluster): string[] =>
      declaredRestrictions(one.services.find(({ name }) => name === service) ?? {}, (label) => one[label]);
    const own = metBy(cluster);
    if (own.length === 0) continue;
    const others = (await clustersOf(target, cluster.namespace, service)).filter(
      (other) => other.cluster_id !== cluster.cluster_id && servesThroughout(other, service, window),
    );
    // The hub refuses the window of a service's last cluster.
    const unmet = others.length > 0 ? unmetRestrictions(own, others, metBy) : [];
    if (unmet.length > 0)
      losses.push(
        `during the window, clients of ${service} would get no cluster if they require ${unmet.join(", or ")}`,
      );
  }
  return losses;
}

async function clustersOf(target: Target, namespace: string, service: string): Promise<Cluster[]> {
  const all: Cluster[] = [];
  let cursor: string | undefined;
  do {
    const query = { namespace, service, limit: "1000", cursor };
    const page = await mustRead(target, ({ api }) => api.clusters.$get({ query }));
    all.push(...page.clusters);
    cursor = page.next_cursor ?? undefined;
  } while (cursor);
  return all;
}

function servesThroughout({ state, services, windows = [] }: Cluster, service: string, window: Window): boolean {
  const start = Date.parse(window.starts_at);
  const end = Date.parse(window.ends_at);
  if (windows.some(({ starts_at, ends_at }) => Date.parse(starts_at) < end && start < Date.parse(ends_at)))
    return false;
  // Its present window ends in time, and its application may be stopped until then.
  if (state === "maintenance") return windows.length > 0;
  return (
    (state === "passing" || state === "warning") && services.some(({ name, healthy }) => name === service && healthy)
  );
}
