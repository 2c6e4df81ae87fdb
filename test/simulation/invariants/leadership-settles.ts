/** Leadership does not swing between a coordinator that falters and the hubs elected in its place: returns become rare. */
import type { GroupId, Millis } from "../../../hub-core/base/types.ts";
import { timingOf } from "../../../hub-core/hub/agreement.ts";
import { Violation } from "../failure.ts";
import { type Invariant, isForgotten } from "./invariant.ts";

/** In election time-outs. */
const WINDOW = 120;
/** The wait doubles from 5 election time-outs on, so four fit. Hubs that start again do not know of earlier ones. */
const MOST_RETURNS = 6;

export function leadershipSettles(): Invariant {
  const returns = new Map<GroupId, Millis[]>();
  return {
    name: "leadership-settles",
    afterStep: (step, world) => {
      if (isForgotten(step)) return;
      for (const effect of step.effects) {
        if (effect.kind !== "log" || effect.event !== "consensus_transfer" || effect.fields.begun !== true) continue;
        // A draining leader must repeat its transfer until one succeeds. That is no return, and has no back-off.
        if (world.inspect(step.hub)?.catalog.hub(step.hub.id)?.record?.draining) continue;
        const group = effect.fields.group as GroupId;
        const { electionMs } = timingOf(step.hub.config.membership.probeIntervalMs);
        const { now } = world.clock;
        const recent = (returns.get(group) ?? []).filter((at) => now - at < WINDOW * electionMs);
        recent.push(now);
        returns.set(group, recent);
        if (recent.length > MOST_RETURNS)
          throw new Violation(
            "leadership-settles",
            `${group} changed its leader on purpose ${recent.length} times in ${((WINDOW * electionMs) / 1_000).toFixed(0)} s`,
          );
      }
    },
  };
}
