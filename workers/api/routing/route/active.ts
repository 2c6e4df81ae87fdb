/** Routes to a `single_active` service. They need a lease, so that two regions never name different clusters. */
import { answered } from "../../../../hub-core/base/problem.ts";
import { noActiveCluster, type RouteQuestion } from "../../../../hub-core/catalog/routing/index.ts";
import type { ReplyTo } from "../../../../hub-core/hub/index.ts";
import type { Awaitable } from "../../../base/awaitable.ts";
import type { EdgeLeases } from "../../../hub-client/index.ts";

export async function leasedDecision(
  leases: EdgeLeases,
  question: RouteQuestion,
  decide: (question: RouteQuestion) => Awaitable<ReplyTo<"route">>,
): Promise<ReplyTo<"route">> {
  const lease = await leases.wait(question);
  if (!lease) return noActiveCluster(question.service);
  const reply = await decide({ ...question, active: lease.cluster_id });
  // Another region's edge has answered under its own lease.
  if (!reply.ok || reply.value.active) return reply;
  const { cluster_id, epoch, valid_ms, is_changing, is_planned = false } = lease;
  const { chosen, selection } = reply.value;
  return answered({
    ...reply.value,
    // A copy, because the direct path reuses the text of decisions that share `chosen`.
    chosen: { ...chosen },
    selection: { ...selection, reason: `${cluster_id} is the active cluster, in epoch ${epoch}` },
    active: { epoch, valid_ms, is_changing, is_planned, renew_ms: leases.keeper.renewMs },
  });
}
