/** Finds what a valid but extreme value of a setting would stop. */

import { inMillionths, requiredVotes } from "../../../../hub-core/base/voting/required-votes.ts";
import { unknownEffect } from "../../../../lib/losses.ts";
import { within } from "../../../../lib/waits.ts";
import type { Target } from "../../../base/api.ts";
import { someOf } from "../../table.ts";
import { LOOK_UP_WITHIN_MS, mustRead, orUnknown } from "../look-up.ts";
import { agreementOf, regionalStatuses } from "../status-groups.ts";

export const PROPOSAL_TIMEOUT = "consensus.proposal_timeout";
/** A write from another continent crosses the planet up to four times. */
const SLOWEST_WRITE_S = 1;

/** `value` is in the unit of the configuration file. */
export async function settingLosses(target: Target, name: string, value: number): Promise<string[]> {
  if (name === PROPOSAL_TIMEOUT && value < SLOWEST_WRITE_S)
    return [`writes and locks that take longer than ${value}s would fail, as those between regions often do`];
  if (name === "consensus.threshold") return orUnknown(thresholdLosses(target, value));
  return name === "limits.max_clusters" ? orUnknown(capacityLosses(target, value)) : [];
}

/** A group without a quorum cannot agree on a lower threshold either. */
async function thresholdLosses(target: Target, threshold: number): Promise<string[]> {
  const status = await mustRead(target, ({ api }) => api.registry.status.$get());
  const statuses = await within(LOOK_UP_WITHIN_MS, regionalStatuses(target, status.hubs));
  if (!statuses?.length) return [unknownEffect("the hubs have not reported their voters")];
  return Object.entries(agreementOf(statuses)).flatMap(([group, { voters, required_votes, survives }]) => {
    const needed = requiredVotes(voters.length, inMillionths(threshold));
    const alive = survives ? required_votes + survives.may_lose : voters.length;
    if (needed <= required_votes || needed < alive) return [];
    const when = needed > alive ? `, of which only ${alive} are alive` : ", so one failed hub would stop its writes";
    return `${group} would need ${needed} of its ${voters.length} voters${when}`;
  });
}

async function capacityLosses(target: Target, limit: number): Promise<string[]> {
  const status = await mustRead(target, ({ api }) => api.registry.status.$get());
  const full = status.hubs.flatMap(({ hub_id, state, clusters, capacity }) =>
    state === "alive" && limit < (capacity ?? 0) && limit <= (clusters ?? 0) ? `${hub_id} with ${clusters}` : [],
  );
  return full.length > 0 ? [`these hubs would have no room for another cluster: ${someOf(full)}`] : [];
}
