/** Backs up and restores the pending proposals of one group. */
import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId, Json } from "../../../../../hub-core/base/types.ts";
import type { AnswerTo, ReplyTo } from "../../../../../hub-core/hub/index.ts";
import { agreementWithin, ask, type HubContext, membersHere, sendTo } from "../../../hub-client/index.ts";
import { instead, writeHere } from "./reach.ts";
import { withRetries, writeAll } from "./retries.ts";
import type { GroupBackup, PagedProposal, ProposalBackup, RestoredProposals, RestoreOptions } from "./schemas.ts";

type Proposal = AnswerTo<"proposal-get">;

const PAGE = 1_000;
/** A proposal with less time left would expire while it is being opened. */
const LEAST_OPEN_MS: DurationMs = 1_000;

/** Returns about 1 MiB of the group's proposals, newest first. */
export async function listProposals(
  c: HubContext,
  group: GroupId,
  { state, cursor }: { readonly state?: "active"; readonly cursor: string | null },
): Promise<ReplyTo<"proposal-list">> {
  // Hubs list proposals from their own replica. A linearizable read first brings that replica up to date.
  const caughtUp = await versionOf(c, group, "mpreg/");
  if (!caughtUp.ok) return caughtUp;
  const page = { limit: PAGE, ...(state && { state }), ...(cursor !== null && { cursor }) };
  return ask(c, { kind: "proposal-list", group, ...page }, { to: membersHere(group) });
}

/** Keeps no values, because those of a full group would not fit beside the hubs. */
async function statesOf(c: HubContext, group: GroupId): Promise<Reply<Map<string, Proposal["state"]>>> {
  const states = new Map<string, Proposal["state"]>();
  let cursor: string | null = null;
  do {
    const page: ReplyTo<"proposal-list"> = await listProposals(c, group, { cursor });
    if (!page.ok) return page;
    for (const { proposal_id, state } of page.value.proposals) states.set(proposal_id, state);
    cursor = page.value.next_cursor;
  } while (cursor !== null);
  return answered(states);
}

export function proposalBackup(proposal: Proposal): PagedProposal {
  const { proposal_id, kind, key, value, expect, threshold, expires_at, voters, votes } = proposal;
  return {
    proposal_id,
    kind,
    key,
    value,
    ...(expect && { expect }),
    threshold,
    expires_at,
    voters: voters.length,
    // Hubs cast their own votes again.
    votes: votes.filter(({ by }) => by === "operator").map(({ hub_id, vote, reason }) => ({ hub_id, vote, reason })),
  };
}

/** Opens the proposals that have not ended. Call it after the keys are restored, because conditions refer to them. */
export async function restoreProposals(
  c: HubContext,
  { group, proposals: saved = [], part }: GroupBackup,
  { replace, check }: RestoreOptions,
): Promise<Reply<RestoredProposals>> {
  const present = await statesOf(c, group);
  if (!present.ok) return present;
  const states = present.value;
  const isOpen = ({ proposal_id, expires_at }: ProposalBackup): boolean =>
    (states.get(proposal_id) ?? "pending") === "pending" && Date.parse(expires_at) > Date.now() + LEAST_OPEN_MS;
  const open = saved.filter(isOpen);
  // Only one part of a large group knows all of its proposals.
  const ids = part ? part.proposal_ids : saved.map(({ proposal_id }) => proposal_id);
  const wanted = new Set(replace && ids ? ids : states.keys());
  const surplus = [...states].flatMap(([id, state]) => (state === "pending" && !wanted.has(id) ? [id] : []));
  const counts = {
    entries: saved.length,
    written: open.filter(({ proposal_id }) => !states.has(proposal_id)).length,
    deleted: surplus.length,
    ended: saved.length - open.length,
    votes_not_cast: 0,
  };
  if (check) return answered(counts);
  const withdrawn = await writeAll(
    surplus.map((proposalId) => ({
      send: writeHere(c, group, { kind: "proposal-withdraw", proposalId }),
      asGood: "already_decided",
    })),
  );
  if (!withdrawn.ok) return withdrawn;
  for (const proposal of open) {
    const opened = states.has(proposal.proposal_id) ? answered(null) : await reopen(c, group, proposal);
    if (!opened.ok) return opened;
    const uncast = await castAgain(c, group, proposal);
    if (!uncast.ok) return uncast;
    counts.votes_not_cast += uncast.value;
  }
  return answered(counts);
}

async function reopen(c: HubContext, group: GroupId, saved: ProposalBackup): Promise<Reply<null>> {
  const { proposal_id, kind, key, value, expect, threshold, expires_at } = saved;
  // A restore gives every key a new version. An old version that did not match before still does not.
  const version = expect?.is_met ? await versionOf(c, group, key) : answered(expect?.version);
  if (!version.ok) return version;
  const send = writeHere(c, group, {
    kind: "proposal-create",
    group,
    proposalKind: kind,
    key,
    value: value as Json,
    expect: version.value === undefined ? null : { version: version.value },
    threshold,
    timeoutMs: Math.max(LEAST_OPEN_MS, Date.parse(expires_at) - Date.now()),
    isRestored: true,
    restoredId: proposal_id,
  });
  return writeAll([{ send, asGood: "proposal_exists" }]);
}

/** Casts the operators' votes at the hubs for which they counted. Returns how many of them could not be cast. */
async function castAgain(c: HubContext, group: GroupId, saved: ProposalBackup): Promise<Reply<number>> {
  if (saved.votes.length === 0) return answered(0);
  const proposalId = saved.proposal_id;
  const read = () => ask(c, { kind: "proposal-get", proposalId }, { to: membersHere(group) });
  const proposal = await withRetries(read, "proposal_unknown");
  if (!proposal.ok) return proposal;
  const { voters } = proposal.value;
  // Among fewer voters, the same votes could decide a proposal that they had left open.
  const valid = voters.length < saved.voters ? [] : saved.votes.filter(({ hub_id }) => voters.includes(hub_id));
  const withinMs = agreementWithin(c.env.deployment.federation.settings.consensus);
  let uncast = saved.votes.length;
  for (const { hub_id, vote, reason } of valid) {
    const cast = { vote, ...(reason && { reason }) };
    const path = `/api/consensus/proposals/${encodeURIComponent(proposalId)}/votes`;
    const options = { withinMs, ...instead(c, "POST", path, cast) };
    const send = async () => (await sendTo(c, hub_id, { kind: "proposal-vote", proposalId, ...cast }, options)).reply;
    if ((await withRetries(send, "proposal_unknown")).ok) uncast -= 1;
  }
  return answered(uncast);
}

/** Returns 0 for a key that does not exist. */
async function versionOf(c: HubContext, group: GroupId, key: string): Promise<Reply<number>> {
  const question = { kind: "state-get", group, key, consistency: "linearizable" } as const;
  const reply = await ask(c, question, { to: membersHere(group) });
  if (reply.ok) return answered(reply.value.version);
  return reply.problem.code === "key_unknown" ? answered(0) : reply;
}
