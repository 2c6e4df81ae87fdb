/** Requests that an edge sends to a hub for consensus and strongly consistent state. */

import type { DurationMs, GroupId, Json } from "../../base/types.ts";
import type {
  ChangesAnswer,
  GroupRevision,
  KeyDeleted,
  KeyInGroup,
  KeyList,
  LeaseAnswer,
  LeaseList,
  LeasePage,
  LeaseRevoked,
  LeaseWithKeys,
} from "../../base/wire/key-values.ts";
import type { TransactionCondition, TransactionWrite, Vote } from "../../base/wire/log.ts";
import type { ProposalAnswer, ProposalList } from "./proposals/proposal-answers.ts";
import type { VoterAnswer } from "./proposals/vote-statistics.ts";
import type { GroupStatus } from "./status.ts";

export type Expectation = { readonly version: number } | null;

export interface Fence {
  readonly key: string;
  readonly token: number;
}

interface Write {
  readonly idempotencyKey?: string;
  /** Set for data from a backup. It may exceed the configured size of the group, or refer to a region that is gone. */
  readonly isRestored?: true;
}

export type ConsensusRequest =
  | { readonly kind: "consensus-status" }
  | (Write & {
      readonly kind: "proposal-create";
      /** Defaults to `global` if this hub is a member of that group, otherwise to its region's group. */
      readonly group?: GroupId;
      readonly proposalKind: "write" | "ballot";
      readonly key: string;
      readonly value: Json;
      readonly expect?: Expectation;
      /** Fraction of the voters that must agree, from 0 to 1. */
      readonly threshold?: number;
      /** The id of a pending proposal from a backup. Keeping it prevents a repeated restore from opening another. */
      readonly restoredId?: string;
      readonly timeoutMs?: DurationMs;
    })
  /** Lists the proposals of this hub's groups, newest first. */
  | {
      readonly kind: "proposal-list";
      readonly group?: GroupId;
      readonly state?: "active" | "decided";
      readonly cursor?: string;
      readonly limit?: number;
    }
  | { readonly kind: "proposal-get"; readonly proposalId: string }
  /** An operator casts this hub's vote. */
  | (Write & {
      readonly kind: "proposal-vote";
      readonly proposalId: string;
      readonly vote: Vote;
      readonly reason?: string;
    })
  /** An operator withdraws a pending proposal. */
  | (Write & { readonly kind: "proposal-withdraw"; readonly proposalId: string })
  | { readonly kind: "vote-statistics"; readonly group?: GroupId }
  | StrongStateRequest;

/** Requests that a hub answers from its local state, across all its groups. */
export type OverviewRequest = Extract<ConsensusRequest, { kind: "proposal-list" | "vote-statistics" }>;
/** Requests that a single group handles. */
export type GroupRequest = Exclude<ConsensusRequest, OverviewRequest | { kind: "consensus-status" }>;

export function isOverview(request: ConsensusRequest): request is OverviewRequest {
  return request.kind === "proposal-list" || request.kind === "vote-statistics";
}

export type StrongStateRequest =
  | (Write & {
      readonly kind: "state-put";
      readonly group: GroupId;
      readonly key: string;
      readonly value: Json;
      /** The client's input, if the edge has added times to it. It identifies a retry, whose `value` differs. */
      readonly input?: Json;
      readonly expect?: Expectation;
      readonly fence?: Fence;
      readonly lease?: string;
    })
  | (Write & {
      readonly kind: "state-delete";
      readonly group: GroupId;
      readonly key: string;
      readonly expect?: Expectation;
      readonly fence?: Fence;
    })
  | (Write & {
      readonly kind: "state-transaction";
      readonly group: GroupId;
      readonly conditions: readonly TransactionCondition[];
      readonly writes: readonly TransactionWrite[];
    })
  /** Raises the group's revision to at least `revision`, so that no version is reused after a restore. */
  | (Write & { readonly kind: "state-advance"; readonly group: GroupId; readonly revision: number })
  | {
      readonly kind: "state-get";
      readonly group: GroupId;
      readonly key: string;
      readonly consistency: ReadConsistency;
    }
  | {
      readonly kind: "state-list";
      readonly group: GroupId;
      readonly prefix: string;
      readonly cursor?: string;
      readonly limit?: number;
      readonly consistency: ReadConsistency;
    }
  /** Long poll for changes under `prefix` after revision `since`. It waits up to `waitMs` for the first change. */
  | {
      readonly kind: "state-watch";
      readonly group: GroupId;
      readonly prefix: string;
      readonly since: number;
      readonly waitMs: DurationMs;
      /** A random id, with which `watch-cancel` can end the poll. */
      readonly watchId?: string;
      /** Makes the hub check that its replica is current. With `wait`, the poll also ends as soon as it is. */
      readonly confirm?: "report" | "wait";
      readonly limit?: number;
      readonly maxBytes?: number;
    }
  | (Write & { readonly kind: "lease-grant"; readonly group: GroupId; readonly ttlMs: DurationMs })
  | (Write & { readonly kind: "lease-renew"; readonly group: GroupId; readonly lease: string })
  | (Write & { readonly kind: "lease-revoke"; readonly group: GroupId; readonly lease: string })
  | (LeasePage & { readonly kind: "lease-list"; readonly group: GroupId })
  | { readonly kind: "lease-get"; readonly group: GroupId; readonly lease: string };

export type ReadConsistency = "linearizable" | "stale";

export type WithConsistency<T> = T & { readonly consistency: ReadConsistency };

export interface ConsensusAnswers {
  "consensus-status": { readonly groups: Readonly<Record<GroupId, GroupStatus>> };
  "proposal-create": ProposalAnswer;
  "proposal-list": ProposalList;
  "proposal-get": ProposalAnswer;
  "proposal-vote": ProposalAnswer;
  "proposal-withdraw": ProposalAnswer;
  "vote-statistics": { readonly voters: readonly VoterAnswer[] };
  "state-put": KeyInGroup;
  "state-delete": KeyDeleted;
  "state-transaction": GroupRevision;
  "state-advance": GroupRevision;
  "state-get": WithConsistency<KeyInGroup>;
  "state-list": WithConsistency<KeyList>;
  "state-watch": ChangesAnswer;
  "lease-grant": LeaseAnswer;
  "lease-renew": LeaseAnswer;
  "lease-revoke": LeaseRevoked;
  "lease-list": LeaseList;
  "lease-get": LeaseWithKeys;
}

const KINDS = {
  "consensus-status": true,
  "proposal-create": true,
  "proposal-list": true,
  "proposal-get": true,
  "proposal-vote": true,
  "proposal-withdraw": true,
  "vote-statistics": true,
  "state-put": true,
  "state-delete": true,
  "state-transaction": true,
  "state-advance": true,
  "state-get": true,
  "state-list": true,
  "state-watch": true,
  "lease-grant": true,
  "lease-renew": true,
  "lease-revoke": true,
  "lease-list": true,
  "lease-get": true,
} satisfies Record<ConsensusRequest["kind"], true>;

export function isConsensusRequest(request: { readonly kind: string }): request is ConsensusRequest {
  return request.kind in KINDS;
}
