/** Finds the clusters that the router would choose for clients at any place, for answers that cannot rank them. */
import type { Arm } from "../../base/config/hub-config.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { admit, ELIGIBLE, type Eligibility, lastingRule, RULES, type RuleName, stateRule } from "./admission.ts";
import type { Candidate } from "./candidate-table.ts";
import { rankOf } from "./score.ts";
import { fallbacksOf, isOn, sidesOf, unheldSide } from "./splits.ts";
import { findWithheld, ruleOf } from "./withheld.ts";

/** Why a cluster is no first choice. A `reserve` is eligible, but ranks after others at every place. */
export type Obstacle = RuleName | "reserve";

interface Clients {
  readonly arms: readonly Arm[];
  readonly active: ClusterId | null | undefined;
  /** Null leaves out what changes by the second: loads, ejections, and windows that no state shows yet. */
  readonly now: Millis | null;
  /** True if the clients ask for a version or tags, so that no split assigns them a side. */
  readonly areSelective?: boolean;
  /** True for visits that try last resorts. They get a cluster in its window if no other one fits. */
  readonly areVisits?: boolean;
  readonly canUse?: (row: number) => boolean;
  /** Whether the cluster is what the clients ask for, in whatever state it is. */
  readonly fits?: (row: number) => boolean;
}

/** Takes all clusters of a service, and returns the obstacle of each. A first choice has none. */
export function findObstacles(candidates: Candidate[], clients: Clients): (Obstacle | null)[] {
  const { arms, active, now, areSelective, fits, canUse = () => true } = clients;
  const service = {
    candidates,
    stateRule: Uint8Array.from(candidates, (each) => (now === null ? lastingRule(each) : stateRule(each))),
    windowed: candidates.flatMap(({ cluster }, row) => (cluster.record.maintenance ? row : [])),
  };
  const releases = candidates.map(({ offered }) => offered);
  const withheld = active === undefined && arms.length > 0 ? findWithheld(arms, releases, fits) : [];
  const usable = candidates.map((_, row) => !withheld[row] && canUse(row));
  const replacesNone = (row: number): boolean =>
    !!withheld[row] || (clients.areVisits === true && fits?.(row) === false);
  const asker = { active, canUse: (row: number) => usable[row] === true, replacesNone };
  const states = admit(service, asker, now ?? -Infinity);
  const eligible = candidates.filter((_, row) => usable[row] && states[row] === ELIGIBLE);
  const obstacles = new Map<Candidate, Obstacle | null>(eligible.map((each) => [each, "split"]));
  for (const side of areSelective ? [unheldSide(arms)] : sidesOf(arms).map((each) => each.side)) {
    const used = [side, ...fallbacksOf(arms)].find((each) => eligible.some(({ offered }) => isOn(each, offered)));
    const peers = eligible.filter(({ offered }) => isOn(used ?? side, offered));
    const best = peers.reduce((least, each) => Math.min(least, rankOf(each)), Infinity);
    for (const each of peers) if (obstacles.get(each)) obstacles.set(each, rankOf(each) === best ? null : "reserve");
  }
  return candidates.map((each, row) => {
    const obstacle = obstacles.get(each);
    const cause = withheld[row];
    if (cause) return ruleOf(cause);
    return obstacle === undefined ? (RULES[(states[row] as Eligibility) - 1] ?? "excluded") : obstacle;
  });
}
