/**
 * Keeps an edge from denying a cluster that it has just registered (REG-174). Gossip can be slower than a client's next
 * request, which may meet another isolate and another hub. The hub that took the registration either owns the cluster,
 * or remembers where it has sent it. If all hubs of the edge were silent, only another region knows the registration.
 */
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { ClusterId, DurationMs, HubId } from "../../../hub-core/base/types.ts";
import type { HubContext } from "./context.ts";
import { reading } from "./forward.ts";
import type { ReplyFromHub } from "./hubs.ts";
import { isGone, membersElsewhere } from "./members.ts";
import { hasCode, outcomeOf } from "./outcome.ts";
import type { Round } from "./round.ts";
import { answeredBy, followed, redirectOf, sendTo } from "./send.ts";

const ELSEWHERE_MS: DurationMs = 3_000;
/** These come by the thousand, and a false 404 loses nothing. Other regions are asked only if a hub points there. */
const FREQUENT: ReadonlySet<string> = new Set(["cluster-get", "cluster-heartbeat", "cluster-check"]);

/** Returns the round's reply, unless that denies a cluster which another hub of this edge knows, or may know. */
export function checkDenial({ c, question, options, final }: Round, reply: Reply): Reply | Promise<Reply> {
  const isDenial = hasCode(reply, "cluster_unknown") && question.kind.startsWith("cluster-");
  if (!isDenial || !final || !("clusterId" in question) || !question.clusterId || c.env.addressed !== null)
    return reply;
  const clusterId = question.clusterId;
  const denier = final.asked.hubId;
  const { hosted } = c.env.deployment;
  const askOwner = async (others: readonly ReplyFromHub<"cluster-get">[]): Promise<Reply | null> => {
    for (const other of others) {
      const owner = ownerIn(other);
      if (owner === null || owner === denier) continue;
      // Only the owner's answer counts, because the other hub may just have missed a removal.
      const redirect = refused(421, "redirect", `Ask ${owner}.`, { hub_id: owner, region: "" });
      // A hub of this edge may have to decide in place of the owner.
      const hubId = [other.hubId, denier].find((hub) => hosted.includes(hub)) ?? hosted[0] ?? denier;
      const asked = await followed(c, question, { hubId, reply: redirect }, options);
      if (!hasCode(asked.reply, "cluster_unknown")) return answeredBy(c, asked);
    }
    return null;
  };
  return askOthers(c, clusterId, denier).then(async (here) => {
    const known = await askOwner(here);
    if (known) return known;
    const targets = [reply, ...here.map((other) => other.reply)].flatMap((each) => targetIn(each) ?? []);
    const staysHere = targets.length === 0 && FREQUENT.has(question.kind);
    const elsewhere = staysHere ? [] : await askOtherRegions(c, clusterId, denier, targets);
    const knownElsewhere = await askOwner(elsewhere);
    if (knownElsewhere) return knownElsewhere;
    // A region's hubs can be alive while this edge never reaches that region's edge, so only a redirect justifies a wait.
    const suspected = targets.length > 0 ? [...here, ...elsewhere] : here;
    const unheard = suspected.filter((other) => ["silent", "busy"].includes(outcomeOf(other.reply)));
    // A target that counts as failed may only be slow. Hubs remember a redirect for so short a time that waiting is safe.
    const awaited =
      unheard.find(({ hubId }) => targets.includes(hubId)) ??
      (unheard.length > 0 ? await withoutGone(c, denier, unheard) : [])[0];
    return awaited ? cannotKnow(clusterId, denier, awaited.hubId) : reply;
  });
}

/** Returns where the hub has redirected a registration, if it has not received the cluster's record since. */
function targetIn(reply: Reply): HubId | null {
  const to = reply.ok ? null : reply.problem.extra?.redirected_to;
  return typeof to === "string" ? to : redirectOf(reply);
}

/** Asks the targets of redirects, and the hubs to which the edge gives a registration if its target is silent. */
async function askOtherRegions(
  c: HubContext,
  clusterId: ClusterId,
  denier: HubId,
  targets: readonly HubId[],
): Promise<ReplyFromHub<"cluster-get">[]> {
  const hubs = new Set(targets.filter((hub) => !c.env.deployment.hosted.includes(hub)));
  for await (const hub of membersElsewhere(c.env.deployment, c.env.hubs)) hubs.add(hub);
  const options = { instead: reading(c, `/api/clusters/${encodeURIComponent(clusterId)}`), withinMs: ELSEWHERE_MS };
  const ask = (hub: HubId) => sendTo<"cluster-get">(c, hub, { kind: "cluster-get", clusterId }, options);
  return Promise.all([...hubs].filter((hub) => hub !== denier).map(ask));
}

/** A lean hub gets registrations only from a full one. */
function askOthers({ env }: HubContext, clusterId: ClusterId, denier: HubId): Promise<ReplyFromHub<"cluster-get">[]> {
  const { hubs, deployment } = env;
  const others = hubs.candidates.filter((hub) => hub !== denier && !deployment.lean.has(hub));
  return Promise.all(others.map((hub) => hubs.askAt<"cluster-get">(hub, { kind: "cluster-get", clusterId })));
}

function ownerIn({ reply }: ReplyFromHub<"cluster-get">): HubId | null {
  return reply.ok ? reply.value.hub_id : redirectOf(reply);
}

/** A hub that has failed may never return, and an instance registers again only after a 404. */
async function withoutGone(
  c: HubContext,
  denier: HubId,
  hubs: readonly ReplyFromHub[],
): Promise<readonly ReplyFromHub[]> {
  const instead = reading(c, "/api/registry/status");
  const { reply } = await sendTo<"registry-status">(c, denier, { kind: "registry-status" }, { instead });
  if (!reply.ok) return hubs;
  return hubs.filter(({ hubId }) => reply.value.hubs.some((hub) => hub.hub_id === hubId && !isGone(hub)));
}

function cannotKnow(clusterId: ClusterId, denier: HubId, awaited: HubId): Refusal {
  const detail = `Hub ${denier} knows no cluster "${clusterId}", but ${awaited} may have just registered it, and does not answer. Nothing was changed. Retry.`;
  return refused(503, "owner_unsettled", detail, { hub_id: awaited });
}
