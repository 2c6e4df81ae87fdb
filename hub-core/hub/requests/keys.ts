/** The requests about keys, leases and proposals. */

import type { AuditedChange } from "../../admin/audit/trail.ts";
import type { Caller } from "../../base/caller.ts";
import { beyondToken, coversKey } from "../../base/namespaces.ts";
import { MAX_PAGE } from "../../base/page-size.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import type { GroupId } from "../../base/types.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import { GLOBAL_GROUP, SMALL_VALUE_BYTES, type TransactionWrite } from "../../base/wire/log.ts";
import { type ConsensusRequest, isWrite, type Recheck } from "../../protocols/consensus/index.ts";
import { isRevocation, RESERVED } from "../../protocols/reserved-keys/keys.ts";
import { MAX_REVOCATIONS } from "../../protocols/reserved-keys/revocations.ts";
import { revocation, schemaError } from "../../protocols/reserved-keys/values.ts";
import { MAX_EVENTUAL_PAGE_BYTES, MAX_READ_BYTES, type StateRequest } from "../../protocols/state/index.ts";
import { asFarAsKnown } from "../catch-up.ts";
import type { StepContext } from "../effects.ts";
import type { Hub } from "../hub.ts";
import type { RequestOf } from "./requests.ts";
import {
  forCaller,
  LISTING,
  onePage,
  READ,
  type Rules,
  type RulesByKind,
  URGENT,
  URGENT_WRITE,
  WRITE,
} from "./rules.ts";

export type KeyRequest =
  | ConsensusRequest
  | StateRequest
  /** Ends a waiting `state-watch` with an empty result, because its client is gone. */
  | { readonly kind: "watch-cancel"; readonly group: GroupId; readonly watchId: string };

/** Keys can be added while a listing waits for the leader, so it counts with at least this share of its largest answer. */
const LEAST_SHARE = 1 / 64;

const BY_GROUP: Pick<Rules<Hub, ConsensusRequest, StepContext>, "access" | "answer" | "isRegional" | "isWork"> = {
  access: "at-edge",
  isRegional: (_, request) => !("group" in request) || request.group !== GLOBAL_GROUP,
  isWork: (_, request) => isWrite(request) || ("consistency" in request && request.consistency !== "stale"),
  answer: ({ agreement }, request, ctx, { id }) => void agreement.request(id, request, ctx),
};
const STRONG_READ = { ...READ, ...BY_GROUP };
const STRONG_WRITE = { ...WRITE, ...BY_GROUP };
const BALLOT = { ...URGENT_WRITE, ...BY_GROUP, answerBytes: (): number => SMALL_VALUE_BYTES };
const EVENTUAL_READ: Rules<Hub, StateRequest> = {
  ...LISTING,
  access: "at-edge",
  answerBytes: () => MAX_EVENTUAL_PAGE_BYTES,
  answer: ({ eventual }, request, ctx) => eventual.request(request, ctx),
};

/** Deletions free space, and renewals and votes need almost none, so those go on while storage is full. */
export const KEY_RULES: RulesByKind<Hub, KeyRequest, StepContext> = {
  "state-put": {
    ...STRONG_WRITE,
    audit: ({ group, key }) => ({ action: "state.put", target: `${group}:${key}` }),
    refusal: misusedRevocation,
    needsRoom: true,
  },
  "state-delete": { ...STRONG_WRITE, audit: ({ group, key }) => deletion(group, key), refusal: misusedRevocation },
  "state-transaction": {
    ...STRONG_WRITE,
    // The target does not show what is deleted, so the archive gets a change for each deleted key.
    audit: ({ group, writes }) => [
      { action: "state.transaction", target: `${group}:${writes.map(keysOf).join(", ")}` },
      ...writes.filter(({ kind }) => kind !== "put").map((write) => deletion(group, keysOf(write))),
    ],
    needsRoom: (_, { writes }) => writes.some(({ kind }) => kind === "put"),
  },
  "state-advance": {
    ...STRONG_WRITE,
    audit: ({ group }) => ({ action: "state.advance", target: group }),
    access: "unlimited-token",
    needsRoom: true,
  },
  "state-get": {
    ...STRONG_READ,
    answerBytes: (hub, { group, key }) => storeOf(hub, group)?.keyBytes(key) ?? SMALL_VALUE_BYTES,
  },
  "state-list": {
    ...STRONG_READ,
    answerBytes: (hub, request) => {
      const most = Math.min(onePage(), (request.limit ?? MAX_PAGE) * SMALL_VALUE_BYTES);
      return Math.max(storeOf(hub, request.group)?.listBytes(request) ?? most, most * LEAST_SHARE);
    },
  },
  "state-watch": {
    ...STRONG_READ,
    isWork: true,
    // A poll that has to wait counts as nothing. `Watchers` limits what such polls get at once.
    answerBytes: (hub, request) => storeOf(hub, request.group)?.changesBytes(request) ?? 0,
    answer: (hub, request, ctx, { id, caller }) => void hub.agreement.request(id, request, ctx, recheckOf(hub, caller)),
  },
  "watch-cancel": {
    ...URGENT,
    isRegional: true,
    access: "shared",
    answer: ({ agreement }, { group, watchId }, ctx) => {
      agreement.cancelWatch(group, watchId, ctx);
      return answered(null);
    },
  },

  "lease-grant": { ...STRONG_WRITE, audit: ({ group }) => ({ action: "lease.grant", target: group }), needsRoom: true },
  "lease-renew": { ...URGENT_WRITE, ...BY_GROUP, audit: null, keepsAlive: ({ group, lease }) => `${group}/${lease}` },
  "lease-revoke": { ...STRONG_WRITE, audit: ({ lease }) => ({ action: "lease.revoke", target: lease }) },
  "lease-get": {
    ...STRONG_READ,
    answerBytes: (hub, { group, lease }) => storeOf(hub, group)?.leaseBytes(lease) ?? SMALL_VALUE_BYTES,
  },
  "lease-list": {
    ...STRONG_READ,
    access: "filtered",
    answerBytes: onePage,
    answer: (hub, request, ctx, asked) => BY_GROUP.answer(hub, forCaller(request, asked), ctx, asked),
  },

  "proposal-create": {
    ...STRONG_WRITE,
    // A change of the configuration and the revocation of a token are such proposals.
    priority: ({ key }) => (key.startsWith(RESERVED) ? "urgent" : "write"),
    audit: ({ key }) => ({ action: "proposal.create", target: key }),
    needsRoom: true,
  },
  "proposal-vote": {
    ...BALLOT,
    audit: ({ proposalId, vote }) => ({ action: `proposal.vote.${vote}`, target: proposalId }),
    refusal: votedOutside,
  },
  "proposal-withdraw": { ...BALLOT, audit: ({ proposalId }) => ({ action: "proposal.withdraw", target: proposalId }) },
  "proposal-get": { ...STRONG_READ, answerBytes: BALLOT.answerBytes },
  "proposal-list": { ...STRONG_READ, answerBytes: onePage },
  "consensus-status": { ...STRONG_READ, isRegional: true, access: "shared", agents: true },
  "vote-statistics": { ...STRONG_READ, access: "shared" },

  "state-eventual-put": { ...eventualWrite("state.put"), reads: "all-hubs", needsRoom: true },
  "state-eventual-delete": { ...eventualWrite("state.delete"), reads: "all-hubs" },
  "state-eventual-restore": {
    ...WRITE,
    audit: ({ key }) => ({ action: "state.put", target: key }),
    access: "unlimited-token",
    answer: ({ eventual }, request, ctx) => eventual.request(request, ctx),
  },
  "state-eventual-get": { ...EVENTUAL_READ, answerBytes: () => MAX_READ_BYTES },
  "state-eventual-list": EVENTUAL_READ,
  "state-eventual-export": {
    ...EVENTUAL_READ,
    access: "unlimited-token",
    refusal: ({ registry, now }, { completeTo }) => (completeTo ? registry.backupRefusal(completeTo, now) : null),
  },
  "state-conflicts": { ...EVENTUAL_READ, answerBytes: onePage },
};

function eventualWrite(action: string): Rules<Hub, RequestOf<"state-eventual-put" | "state-eventual-delete">> {
  return {
    ...WRITE,
    audit: ({ key }) => ({ action, target: key }),
    access: "at-edge",
    answer: ({ catchUp, eventual, missingHubs, registry, self }, request, ctx, asked) => {
      const write = (): Reply => {
        const reply = eventual.request(request, ctx);
        if (reply.ok) return reply;
        // A 404 that the caller gets as a 503 must not be stored, or its retry could never succeed.
        return catchUp.isSynced(ctx.now) ? missingHubs.qualify(reply, asked, true) : asFarAsKnown(self.hubId, reply);
      };
      return registry.idempotentWrites.strictlyOnce(request, write, ctx);
    },
  };
}

function storeOf({ agreement }: Pick<Hub, "agreement">, group: GroupId): KeyValues | undefined {
  return agreement.of(group)?.state.keyValues;
}

function deletion(group: GroupId, key: string): AuditedChange {
  return { action: "state.delete", target: `${group}:${key}` };
}

function keysOf(write: TransactionWrite): string {
  return write.kind === "delete-prefix" ? `${write.prefix}*` : write.key;
}

/** An edge passes the answer on to other watchers only if their tokens have passed the same revocations. */
function recheckOf({ decisions }: Pick<Hub, "decisions">, caller: Caller | undefined): Recheck {
  return (reply, now) =>
    (caller && decisions.revocations.refusal(caller, now)) ??
    (reply.ok ? answered({ ...(reply.value as object), revocations: decisions.revocations.fingerprint }) : reply);
}

/** Only admins may change revocations. A request without a caller is refused. */
function misusedRevocation(
  hub: Pick<Hub, "decisions">,
  request: RequestOf<"state-put" | "state-delete">,
  caller: Caller | undefined,
): Reply | null {
  if (!isRevocation(request.key)) return null;
  if (caller?.role !== "admin")
    return refused(403, "key_reserved", "Tokens are revoked by an admin: POST /admin/revocations");
  if (request.kind === "state-delete") return null;
  const wrong = schemaError(revocation, request.value);
  if (wrong !== null) return refused(400, "invalid_decision", `${request.key}: ${wrong}`);
  const { revocations } = hub.decisions;
  if (revocations.has(request.key) || revocations.size < MAX_REVOCATIONS) return null;
  const detail = `${MAX_REVOCATIONS} revocations are stored, which is the limit. Each is kept until its expires_at, by default for the longest token lifetime. Delete those whose tokens have expired (DELETE /admin/revocations/tokens/{id}) and send expires_at with new ones. Alternatively, revoke by subject, or change the key that signs tokens, which invalidates all of them.`;
  return refused(507, "too_many_revocations", detail, { limits: { max_revocations: MAX_REVOCATIONS } });
}

/** A caller who may not write a key may not vote on it either. */
function votedOutside(
  hub: Pick<Hub, "agreement">,
  request: RequestOf<"proposal-vote">,
  caller: Caller | undefined,
): Reply | null {
  if (!caller) return null;
  const proposals = hub.agreement.all().map(({ state }) => state.proposals.get(request.proposalId));
  const key = proposals.find((proposal) => proposal !== undefined)?.key;
  if (key === undefined) return null;
  if (key.startsWith(RESERVED) && caller.role !== "admin")
    return refused(
      403,
      "forbidden",
      `a vote on ${key} requires the role admin, because it changes the federation itself`,
    );
  const limit = caller.namespaces ?? null;
  return coversKey(limit, key) ? null : beyondToken("the proposal has a key of another namespace", limit);
}
