/** A decision about the federation itself, which the hubs of the global group vote on. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Proposal } from "../../client/answers.ts";
import { callOk, problemIn, segment, type Target } from "../base/api.ts";
import { CommandError, EXIT } from "../base/errors.ts";
import { mpregLine } from "./shell.ts";

interface Ballot {
  readonly key: string;
  readonly value: unknown;
  readonly expect?: { readonly version: number };
}

/** A ballot has its own timeout, so that it can correct a `consensus.proposal_timeout` that is too short. */
const OPEN_FOR_MS = 10_000;
const DECIDED_WITHIN_MS = OPEN_FOR_MS + 5_000;
const RETRIED_FOR_MS = 3_000;
const POLL_MS = 200;

/** Throws unless the ballot is committed. `subject` names what would have changed. */
export async function passBallot(target: Target, ballot: Ballot, subject: string, stateDir: string): Promise<Proposal> {
  const json = { group: "global", kind: "ballot", timeout_ms: OPEN_FOR_MS, ...ballot } as const;
  const header = { "idempotency-key": randomUUID() };
  let proposal = await retried(() => callOk(target, ({ api }) => api.consensus.proposals.$post({ header, json })));
  const param = { id: segment(proposal.proposal_id) };
  const until = Date.now() + DECIDED_WITHIN_MS;
  while (proposal.state === "pending" && Date.now() < until) {
    await sleep(POLL_MS);
    proposal = await retried(() => callOk(target, ({ api }) => api.consensus.proposals[":id"].$get({ param })));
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

/** Repeats a call for which the hubs have waited only briefly. */
async function retried(send: () => Promise<Proposal>): Promise<Proposal> {
  for (const until = Date.now() + RETRIED_FOR_MS; ; await sleep(POLL_MS)) {
    try {
      return await send();
    } catch (error) {
      if (problemIn(error).status !== 504 || Date.now() > until) throw error;
    }
  }
}
