import { type Refusal, refused } from "../../../../../hub-core/base/problem.ts";
import type { HubId } from "../../../../../hub-core/base/types.ts";
import type { AnswerTo, ReplyTo } from "../../../../../hub-core/hub/index.ts";
import { hiddenKeysOutside } from "../../../filters/auth/index.ts";
import {
  among,
  ask,
  broadestFirst,
  type HubContext,
  reading,
  remoteParentHubs,
  sendTo,
} from "../../../hub-client/index.ts";

const UNKNOWN = "proposal_unknown";
const STARTING = "hub_starting";
const ELSEWHERE_WITHIN_MS = 5_000;

/**
 * Asks this region's hubs, then one hub of every other region in parallel. Fails with 404 `proposal_unknown`, listing
 * hubs that did not reply, or with 403 if the key is outside the caller's namespaces.
 */
export async function findProposal(
  c: HubContext,
  proposalId: string,
  addressed: HubId | null = c.env.addressed,
): Promise<ReplyTo<"proposal-get">> {
  const found = await lookFor(c, proposalId, addressed);
  if (!found.ok || !c.env.caller.namespaces) return found;
  const outside = hiddenKeysOutside(c, "proposal", [found.value.key]);
  return outside ? { ok: false, problem: outside } : found;
}

async function lookFor(c: HubContext, proposalId: string, addressed: HubId | null): Promise<ReplyTo<"proposal-get">> {
  const question = { kind: "proposal-get", proposalId } as const;
  const { deployment, hubs } = c.env;
  const order = addressed === null ? broadestFirst(deployment) : [addressed];
  const instead = reading(c, `/api/consensus/proposals/${encodeURIComponent(proposalId)}`);
  const here = await ask(c, question, { to: among(() => order, UNKNOWN), instead });
  if (addressed !== null || here.ok || ![UNKNOWN, STARTING].includes(here.problem.code)) return here;
  const others = await remoteParentHubs(deployment, hubs);
  const options = { withinMs: ELSEWHERE_WITHIN_MS, instead };
  const heard = await Promise.all(others.map((hub) => sendTo(c, hub, question, options)));
  const found = heard.find(({ reply }) => reply.ok)?.reply;
  if (found) return found;
  // A hub in this region is still starting and may have the proposal, so do not answer 404.
  if (here.problem.code === STARTING) return here;
  const silent = heard.flatMap(({ hubId, reply }) => (!reply.ok && reply.problem.code !== UNKNOWN ? [hubId] : []));
  const detail = `proposal ${proposalId} does not exist or is no longer retained`;
  if (silent.length === 0) return refused(404, UNKNOWN, detail);
  return refused(404, UNKNOWN, `${detail}; ${silent.join(", ")} did not answer`, { silent });
}

/** This region's voters on the proposal, nearest first. Falls back to all its hubs, so that one returns the error. */
export async function votersHere(c: HubContext, proposalId: string): Promise<readonly HubId[]> {
  const { candidates } = c.env.hubs;
  // With a single candidate, as when the URL addresses one hub, there is nothing to choose.
  if (candidates.length === 1) return candidates;
  const known = await findProposal(c, proposalId);
  if (!known.ok) return candidates;
  const electorate = electorateOf(known.value);
  const here = candidates.filter((hub) => electorate.includes(hub));
  return here.length > 0 ? here : candidates;
}

/** Turns an "unknown proposal" result of a vote into 403 `not_a_voter` if the proposal belongs to another group. */
export async function ofAnotherGroup(c: HubContext, proposalId: string): Promise<Refusal | null> {
  const known = await findProposal(c, proposalId, null);
  if (!known.ok) return null;
  const { candidates } = c.env.hubs;
  const voters = electorateOf(known.value);
  // A hub here is a voter but has not received the proposal yet.
  if (candidates.some((hub) => voters.includes(hub))) return null;
  const detail = `${candidates.join(", ")} cannot vote on "${proposalId}". Its voters are ${voters.join(", ")}.`;
  return refused(403, "not_a_voter", detail, { voters });
}

function electorateOf({ voters, joint }: AnswerTo<"proposal-get">): readonly HubId[] {
  return [...voters, ...(joint?.voters ?? [])];
}
