/** Asks the edge what would be lost if a cluster stopped serving, with the rules of the commands. */
import type { Consequences } from "../../hub-core/services/what-if/index.ts";
import { lastCopyLosses, withOpenServices } from "../../lib/last-copy.ts";
import { isInUse, isLoss, suppositionOfLoss } from "../../lib/losses.ts";
import { answer, api, type Cluster } from "./api.ts";

type Leaving = Parameters<typeof lastCopyLosses>[1] & Pick<Cluster, "state" | "reason">;

const nothing = (): undefined => undefined;

/**
 * Never fails, because a change must be possible while the hubs cannot predict it. `simulated` is the running
 * simulation for all the cluster's services, if the caller has one.
 */
export async function lossesWithout(cluster: Leaving, simulated?: Promise<Consequences>): Promise<string[]> {
  if (!isInUse(cluster)) return [];
  const query = { namespace: cluster.namespace, clusters: "count" } as const;
  const open = withOpenServices(cluster, (await answer(api.sites.$get({ query })).catch(nothing))?.sites ?? []);
  if (open.services.length === 0) return [];
  const reused = open.services.length === cluster.services.length ? simulated : undefined;
  const [last, consequences] = await Promise.all([
    lastCopyLosses((filter) => answer(api.clusters.$get({ query: { ...filter, limit: "20" } })).catch(nothing), open),
    (reused ?? answer(api.simulate.$post({ json: suppositionOfLoss(open) }))).catch(nothing),
  ]);
  return [...new Set([...last, ...(consequences?.warnings.filter(isLoss).map(({ message }) => message) ?? [])])];
}
