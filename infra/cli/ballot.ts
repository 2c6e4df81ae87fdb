/** A decision about the federation itself, which the hubs of the global group vote on. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Proposal } from "../../client/answers.ts";
import { callOk, segment, type Target } from "../base/api.ts";
import { CommandError, EXIT } from "../base/errors.ts";
import { mpregLine } from "./shell.ts";

interface Ballot {
  readonly key: string;
  readonly value: unknown;
  readonly expect?: { readonly version: number };
}

/**
 * How long to wait for a ballot's result. It exceeds the default `consensus.proposal_timeout`, after which a ballot
 * expires.
 */
const DECIDED_WITHIN_MS = 15_000;
const POLL_MS = 200;

/** Throws unless the ballot is committed. `subject` names what would have changed. */
export async function passBallot(target: Target, ballot: Ballot, subject: string, stateDir: string): Promise<Proposal> {
  const json = { group: "global", kind: "ballot", ...ballot } as const;
  let proposal = await callOk(target, ({ api }) => api.consensus.proposals.$post({ header: {}, json }));
  const param = { id: segment(proposal.proposal_id) };
  const until = Date.now() + DECIDED_WITHIN_MS;
  while (proposal.state === "pending" && Date.now() < until) {
    await sleep(POLL_MS);
    proposal = await callOk(target, ({ api }) => api.consensus.proposals[":id"].$get({ param }));
  }
  if (proposal.state === "committed") return proposal;
  if (proposal.state === "pending") {
    const line = mpregLine(`proposals show ${proposal.proposal_id}`, stateDir);
    throw new CommandError(`the hubs have not decided yet: ${line}`, EXIT.failed, proposal);
  }
  const against = proposal.votes.filter(({ vote }) => vote === "no");
  const reasons = against.map(({ hub_id, reason }) => `  ${hub_id}: ${reason ?? "no"}`);
  const head = `the hubs did not agree (${proposal.state}); ${subject} is unchanged`;
  throw new CommandError([head, ...reasons].join("\n"), EXIT.failed, proposal);
}
