/** Asks the edge what would be lost if a cluster stopped serving, with the rules of the commands. */
import type { Consequences } from "../../hub-core/services/what-if/index.ts";
import { type Absence, lastCopy, type Offering, type Reads, withOpenServices } from "../../lib/last-copy.ts";
import { isInUse, isLoss, suppositionOfLoss, unknownEffect } from "../../lib/losses.ts";
import { answer, api, type Cluster, hubApi } from "./api.ts";

type Leaving = Offering & Pick<Cluster, "state" | "reason">;

const nothing = (): undefined => undefined;

const READS: Reads = {
  page: (query) => answer(api.clusters.$get({ query })).catch(nothing),
  async readiness(hub, cluster) {
    const use = await answer(hubApi(hub).api.traffic.use.$get({ query: { cluster, hubs: "own" } }));
    return use.views.find((view) => view.readiness)?.readiness;
  },
};

/**
 * Never fails, because an effect that the hubs cannot predict counts as a loss. `simulated` is the running
 * simulation for all the cluster's services, if the caller has one.
 */
export async function lossesWithout(
  cluster: Leaving,
  absence: Absence,
  simulated?: Promise<Consequences>,
): Promise<string[]> {
  if (!isInUse(cluster)) return [];
  const query = { namespace: cluster.namespace, clusters: "count" } as const;
  const open = withOpenServices(cluster, (await answer(api.sites.$get({ query })).catch(nothing))?.sites ?? []);
  if (open.services.length === 0) return [];
  const reused = open.services.length === cluster.services.length ? simulated : undefined;
  const [last, consequences] = await Promise.all([
    lastCopy(READS, open, absence),
    (reused ?? answer(api.simulate.$post({ json: suppositionOfLoss(open) }))).catch(nothing),
  ]);
  const predicted = consequences?.warnings.filter(isLoss).map(({ message }) => message) ?? [unknownEffect()];
  return [...new Set([...last.losses, ...last.unknown, ...predicted, ...last.notes])];
}
