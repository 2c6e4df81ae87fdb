/** Finds the clusters that the router would choose for clients at any place, for answers that cannot rank them. */
import type { Arm } from "../../base/config/hub-config.ts";
import type { ClusterSource } from "../../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { admit, ELIGIBLE, lastingRule, RULES, type RuleName, stateRule, type Verdict } from "./admission.ts";
import { type Candidate, candidateOf, type TableName } from "./candidate-table.ts";
import { rankOf } from "./score.ts";
import { fallbacksOf, isOn, sidesOf, unheldSide } from "./splits.ts";

/** Why a cluster is no first choice. A `reserve` is eligible, but ranks after others at every place. */
export type Obstacle = RuleName | "reserve";

interface Clients {
  readonly arms: readonly Arm[];
  readonly active: ClusterId | null | undefined;
  /** Null leaves out what changes by the second: loads, ejections, and windows that no state shows yet. */
  readonly now: Millis | null;
  /** True if the clients ask for a version or tags, so that no split assigns them a side. */
  readonly areSelective?: boolean;
  readonly canUse?: (row: number) => boolean;
}

export function listCandidates(catalog: Pick<ClusterSource, "clustersOffering">, name: TableName): Candidate[] {
  return [...catalog.clustersOffering(name.service)].flatMap((cluster) => candidateOf(cluster, name) ?? []);
}

/** Takes all clusters of a service, and returns the obstacle of each. A first choice has none. */
export function findObstacles(candidates: Candidate[], clients: Clients): (Obstacle | null)[] {
  const { arms, active, now, areSelective, canUse = () => true } = clients;
  const service = {
    candidates,
    stateRule: Uint8Array.from(candidates, (each) => (now === null ? lastingRule(each) : stateRule(each))),
    windowed: candidates.flatMap(({ cluster }, row) => (cluster.record.maintenance ? row : [])),
  };
  const usable = candidates.map((_, row) => canUse(row));
  const states = admit(service, { active, canUse: (row) => usable[row] === true }, now ?? -Infinity);
  const eligible = candidates.filter((_, row) => usable[row] && states[row] === ELIGIBLE);
  const obstacles = new Map<Candidate, Obstacle | null>(eligible.map((each) => [each, "split"]));
  for (const side of areSelective ? [unheldSide(arms)] : sidesOf(arms).map((each) => each.side)) {
    const used = [side, ...fallbacksOf(arms)].find((each) => eligible.some(({ offered }) => isOn(each, offered)));
    const peers = used ? eligible.filter(({ offered }) => isOn(used, offered)) : eligible;
    const best = peers.reduce((least, each) => Math.min(least, rankOf(each)), Infinity);
    for (const each of peers) if (obstacles.get(each)) obstacles.set(each, rankOf(each) === best ? null : "reserve");
  }
  return candidates.map((each, row) => {
    const obstacle = obstacles.get(each);
    return obstacle === undefined ? (RULES[(states[row] as Verdict) - 1] ?? "excluded") : obstacle;
  });
}
