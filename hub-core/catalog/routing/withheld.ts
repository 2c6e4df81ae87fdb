/**
 * The one rule for versions that must get no clients (ROUTE-64). A cluster is withheld while a cluster of a better
 * version fits the request. The state of that other cluster does not matter, because an order that reaches a bad or
 * unreleased version cannot be taken back, and a refused one can be repeated.
 */
import type { Arm, Splits } from "../../base/config/hub-config.ts";
import type { ClusterSource } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { type Candidate, listCandidates, type TableName } from "./candidate-table.ts";
import { applyFilters, type Filters, namedBy, readTraits } from "./filters.ts";
import { armsOf, CAUSES, causeOf, type Release, type WithheldBy } from "./splits.ts";

/** Returns why each of the releases is withheld from a request, or null. `fits` must not depend on a cluster's state. */
export function findWithheld(
  arms: readonly Arm[],
  releases: readonly Release[],
  fits: (at: number) => boolean = () => true,
): (WithheldBy | null)[] {
  const ranks = releases.map((release) => CAUSES.indexOf(causeOf(arms, release)));
  const best = ranks.reduce((least, rank, at) => (rank < least && fits(at) ? rank : least), Infinity);
  return ranks.map((rank) => (rank > best ? (CAUSES[rank] as WithheldBy) : null));
}

/** The rule by which an explanation names the cause. */
export function ruleOf(cause: WithheldBy): "stopped" | "no_share" {
  return cause === "stopped" ? cause : "no_share";
}

/** The clusters of a service that are withheld from a request with these filters. */
export function withheldIn(
  catalog: Pick<ClusterSource, "clustersOffering">,
  splits: Splits,
  name: TableName,
  filters: Filters = { version: null, tags: [] },
): ReadonlyMap<ClusterId, WithheldBy> {
  const arms = armsOf(splits, name.namespace, name.service);
  const candidates: Candidate[] = arms ? listCandidates(catalog, name) : [];
  const refused = applyFilters(readTraits(candidates), namedBy(filters));
  const releases = candidates.map(({ offered }) => offered);
  const causes = findWithheld(arms ?? [], releases, (at) => refused[at] === null);
  return new Map(
    candidates.flatMap(({ cluster }, at) => (causes[at] ? [[cluster.record.clusterId, causes[at]] as const] : [])),
  );
}

/** Like `withheldIn`, for one cluster. It reads the others only if the cluster's own version gives cause. */
export function withheldBy(
  catalog: Pick<ClusterSource, "cluster" | "clustersOffering">,
  splits: Splits,
  name: TableName,
  id: ClusterId,
  filters?: Filters,
): WithheldBy | null {
  const arms = armsOf(splits, name.namespace, name.service);
  const offered = arms && catalog.cluster(id)?.record.services.find((each) => each.name === name.service);
  return offered && causeOf(arms, offered) ? (withheldIn(catalog, splits, name, filters).get(id) ?? null) : null;
}
