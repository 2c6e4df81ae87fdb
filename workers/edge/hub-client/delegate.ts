/** The plan for work that an edge with a member of the group must do as a whole: a watch, an apply or a backup. */
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { GroupId, HubId } from "../../../hub-core/base/types.ts";
import type { HubContext } from "./context.ts";
import { isBehindSilentEdge, MAX_ASKED } from "./group-plans.ts";
import { groupUnknown, membersOf, unlessRemoved } from "./members.ts";
import { isIncomplete } from "./outcome.ts";
import { type Effect, Round } from "./round.ts";

interface Work<T> {
  readonly effect: Effect;
  /** Does the work at this edge, if it hosts a member. */
  here?(): Promise<Reply<T>>;
  /** Sends the work to the edge of `member`. */
  there(member: HubId): Promise<Reply<T>>;
}

/** Gives the work to the nearest edge that is available. */
export function delegate<T>(c: HubContext, group: GroupId, { effect, here, there }: Work<T>): Promise<Reply<T>> {
  const { addressed, deployment, hubs } = c.env;
  const isFinal = (reply: Reply): boolean => reply.ok || reply.problem.status !== 503;
  return new Round(c, null, effect, {}).run({
    async *attempts(round) {
      for await (const hubId of membersOf(group, deployment, hubs)) {
        const isHosted = deployment.hosted.includes(hubId);
        if (isHosted ? round.attempts.length > 0 : isBehindSilentEdge(hubId, round)) continue;
        const sent = isHosted ? here?.() : there(hubId);
        if (!sent) continue;
        yield { asked: sent.then((reply) => ({ hubId, reply })), isFinal };
        // The sender of an addressed request decides how to retry.
        if (isHosted && addressed !== null) return;
        const counted = round.failures.filter(({ reply }) => !isIncomplete(reply));
        if (counted.length >= MAX_ASKED || round.failedWith("busy")) return;
      }
    },
    failure(round) {
      const mayHaveApplied = effect === "read" ? undefined : round.failedWith("silent");
      const { reply } = mayHaveApplied ?? round.failedWith("no-quorum", "busy") ?? round.failures[0] ?? {};
      return reply?.ok === false
        ? unlessRemoved(reply, group, deployment, hubs)
        : groupUnknown(group, deployment, hubs);
    },
  }) as Promise<Reply<T>>;
}
