/** Converts client requests into log operations, and the group's state into replies. */
import { answered, type Reply } from "../../base/problem.ts";
import { hash32 } from "../../base/random.ts";
import { inMillionths } from "../../base/voting/required-votes.ts";
import type { KeyInGroup } from "../../base/wire/key-values.ts";
import type { Command, Operation } from "../../base/wire/log.ts";
import type { GroupState } from "./group-state.ts";
import { MAX_PENDING } from "./limits.ts";
import type { ConsensusAnswers, ConsensusRequest, ReadConsistency, WithConsistency } from "./requests.ts";

export type WriteRequest = Extract<
  ConsensusRequest,
  {
    kind:
      | "proposal-create"
      | "proposal-vote"
      | "proposal-withdraw"
      | "state-put"
      | "state-delete"
      | "state-transaction"
      | "state-advance"
      | "lease-grant"
      | "lease-renew"
      | "lease-revoke";
  }
>;
export type ReadRequest = Extract<
  ConsensusRequest,
  { kind: "state-get" | "state-list" | "proposal-get" | "lease-get" | "lease-list" }
>;

const writes: ReadonlySet<string> = new Set<WriteRequest["kind"]>([
  "proposal-create",
  "proposal-vote",
  "proposal-withdraw",
  "state-put",
  "state-delete",
  "state-transaction",
  "state-advance",
  "lease-grant",
  "lease-renew",
  "lease-revoke",
]);

export function isWrite(request: ConsensusRequest): request is WriteRequest {
  return writes.has(request.kind);
}

/** Hub-local inputs needed to turn a request into an operation. */
export interface Naming {
  /** Generates a unique id with the given prefix. */
  readonly fresh: (prefix: string) => string;
  readonly self: string;
  readonly proposalTimeoutMs: number;
  /** Limit on the group's pending proposals that applies to a new proposal for `key`. */
  readonly maxProposals: (key: string) => number;
}

export function operationOf(request: WriteRequest, naming: Naming): Operation {
  switch (request.kind) {
    case "state-put": {
      const { key, value, expect = null, fence = null, lease = null } = request;
      return { kind: "put", key, value: JSON.stringify(value), expect, fence, lease };
    }
    case "state-delete":
      return { kind: "delete", key: request.key, expect: request.expect ?? null, fence: request.fence ?? null };
    case "state-transaction":
      return { kind: "transaction", conditions: request.conditions, writes: request.writes };
    case "state-advance":
      return { kind: "advance", revision: request.revision };
    case "lease-grant":
      return { kind: "lease-grant", lease: naming.fresh("lease"), ttlMs: request.ttlMs };
    case "lease-renew":
    case "lease-revoke":
      return { kind: request.kind, lease: request.lease };
    case "proposal-create":
      return {
        kind: "propose",
        proposalId: request.restoredId ?? naming.fresh(request.proposalKind),
        kindOfProposal: request.proposalKind,
        key: request.key,
        value: JSON.stringify(request.value),
        expect: request.expect ?? null,
        threshold: inMillionths(request.threshold ?? 0),
        timeoutMs: Math.round(request.timeoutMs ?? naming.proposalTimeoutMs),
        // The decision that has raised the limit may be restored later than the proposal.
        maxPending: request.isRestored ? MAX_PENDING : naming.maxProposals(request.key),
      };
    case "proposal-vote":
      return {
        kind: "vote",
        proposalId: request.proposalId,
        voter: naming.self,
        vote: request.vote,
        reason: request.reason ?? null,
        byOperator: true,
      };
    case "proposal-withdraw":
      return { kind: "withdraw", proposalId: request.proposalId };
  }
}

/**
 * Returns the Idempotency-Key and a fingerprint of the request. The fingerprint excludes generated ids, which differ
 * between retries.
 */
export function idempotencyOf(request: WriteRequest): Command["idempotency"] {
  const key = "idempotencyKey" in request ? request.idempotencyKey : undefined;
  if (key === undefined) return null;
  const { idempotencyKey: _, ...whole } = request as WriteRequest & { idempotencyKey?: string };
  const asked = "input" in whole ? { ...whole, value: null } : whole;
  const text = JSON.stringify(asked, Object.keys(flatten(asked)).sort());
  return { key, request: `${hash32(text).toString(16)}${hash32(text, 1).toString(16)}${text.length.toString(16)}` };
}

/**
 * Collects the property names at every depth. Passed to `JSON.stringify` as a sorted list, they give a canonical key
 * order.
 */
function flatten(value: unknown, names: Record<string, true> = {}): Record<string, true> {
  if (typeof value !== "object" || value === null) return names;
  for (const [name, inner] of Object.entries(value)) {
    if (!Array.isArray(value)) names[name] = true;
    flatten(inner, names);
  }
  return names;
}

/** Adds the user's value to a reply. Stored replies omit it to save memory on every replica. */
export function completed(request: WriteRequest, reply: Reply, state: GroupState): Reply {
  switch (request.kind) {
    case "proposal-create":
    case "proposal-vote":
    case "proposal-withdraw":
      return state.withValue(reply);
    case "state-put": {
      if (!reply.ok) return reply;
      // A retry with `input` has another value than the one that was stored.
      const stored = request.input === undefined ? null : state.keyValues.get(request.key);
      const value = stored?.ok ? stored.value.value : request.value;
      return { ...reply, value: { ...(reply.value as Omit<KeyInGroup, "value">), value } satisfies KeyInGroup };
    }
    default:
      return reply;
  }
}

export function read(request: ReadRequest, state: GroupState): Reply<ConsensusAnswers[ReadRequest["kind"]]> {
  switch (request.kind) {
    case "state-get":
      return withConsistency(state.keyValues.get(request.key), request.consistency);
    case "state-list":
      return withConsistency(state.keyValues.list(request), request.consistency);
    case "lease-get":
      return state.keyValues.lease(request.lease);
    case "lease-list":
      return state.keyValues.leases(request);
    case "proposal-get":
      return state.proposal(request.proposalId);
  }
}

function withConsistency<T>(reply: Reply<T>, consistency: ReadConsistency): Reply<WithConsistency<T>> {
  return reply.ok ? answered({ ...reply.value, consistency }, reply.status) : reply;
}
