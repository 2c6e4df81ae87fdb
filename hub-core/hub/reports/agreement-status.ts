/** What the hub says of its groups' consensus: in `/api/status`. */
import type { Millis } from "../../common/types.ts";
import type { GroupStatus } from "../../consensus/index.ts";
import type { Hub } from "../hub.ts";
import { type GroupSurvives, survives } from "./survives.ts";

export function consensusOf(hub: Hub, now: Millis): Record<string, GroupStatus & { survives: GroupSurvives }> {
  return Object.fromEntries(
    hub.agreement.all().map((consensus) => {
      const group = hub.groups.find(({ id }) => id === consensus.group);
      const status = consensus.status(now);
      const { threshold } = consensus.raft.state.configuration;
      return [
        consensus.group,
        { ...status, ...(group ? { survives: survives(group, threshold, status.voters) } : {}) },
      ];
    }),
  ) as Record<string, GroupStatus & { survives: GroupSurvives }>;
}
