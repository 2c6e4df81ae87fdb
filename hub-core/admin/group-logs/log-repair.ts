/** The steps with which `mpreg keep-log` leaves a group with one working log (RAFT-80, RAFT-81). */

import type { ReplyContext } from "../../base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { type GroupId, type HubId, unreachable } from "../../base/types.ts";
import type { KeyAnswer, KeyValues } from "../../base/wire/key-values.ts";
import { applyRest, type Consensus, GroupState, type VoterLoss } from "../../protocols/consensus/index.ts";
import { StrongKeyValues } from "../../protocols/state/strong/index.ts";
import type { AdminParts } from "../hub-parts.ts";
import { peersIn } from "./founding.ts";
import type { SplitGroups } from "./split-groups.ts";

export const REPAIR_STEPS = ["stop", "replace", "resume", "lead", "republish"] as const;

export type LogRepairRequest = { readonly group: GroupId } & (
  | { readonly kind: "group-log-get" }
  | { readonly kind: "group-log-export"; readonly cursor?: string | undefined }
  | {
      readonly kind: "group-log-repair";
      readonly step: (typeof REPAIR_STEPS)[number];
      /** The lineage of the log that stays. */
      readonly keep: number;
      /** The namespace to republish. */
      readonly namespace?: string | undefined;
    }
);

export interface GroupLog {
  readonly hub_id: HubId;
  readonly parent: HubId;
  readonly peers: readonly { readonly hub_id: HubId; readonly has_left: boolean }[];
  readonly replica: number;
  readonly voting_replicas: readonly number[];
  readonly lineage: number;
  readonly last_term: number;
  readonly last_index: number;
  readonly keys: number;
  readonly is_stopped: boolean;
  readonly is_current: boolean;
  readonly voter_loss: VoterLoss;
}

export interface LogRepairAnswers {
  "group-log-get": GroupLog;
  "group-log-export": {
    readonly keys: readonly KeyAnswer[];
    readonly next_cursor: string | null;
  };
  /** Only its success matters. */
  "group-log-repair": unknown;
}

type RepairParts = Pick<AdminParts, "agreement" | "known" | "registry"> & { readonly splitGroups: SplitGroups };
type RequestOf<Kind> = Extract<LogRepairRequest, { kind: Kind }>;

export function answerLogRepair(hub: RepairParts, request: LogRepairRequest, ctx: ReplyContext): Reply {
  const consensus = hub.agreement.of(request.group);
  if (!consensus) return refused(404, "group_unknown", `this hub is not in a group ${request.group}`);
  if (request.kind === "group-log-get") return answered(describe(hub, consensus));
  if (request.kind === "group-log-export") return exportPage(latestKeys(consensus), request);
  const objection = repair(hub, consensus, request, ctx);
  return objection ? refused(409, "repair_refused", `${consensus.options.self} ${objection}`) : answered(null);
}

/** Takes the step, or returns why it cannot. Each step may be repeated. */
function repair(
  { agreement, splitGroups }: RepairParts,
  consensus: Consensus,
  { group, step, keep }: RequestOf<"group-log-repair">,
  ctx: ReplyContext,
): string | null {
  const isKept = consensus.lineage === keep;
  if (!isKept && step !== "stop" && step !== "replace") return "does not hold the log that is to be kept";
  switch (step) {
    case "stop":
      return isKept || splitGroups.setStopped(group, true, ctx) ? null : "has not met a second log. Check its links";
    case "replace":
      if (isKept) return null;
      if (!consensus.isStopped) return "still uses its log, so it may have keys that are not saved";
      agreement.replaceLog(group, keep, ctx);
      splitGroups.setStopped(group, false, ctx);
      return null;
    case "resume":
      // A hub that contradicts this log has writes that nothing has saved.
      if (!consensus.raft.state.rival) consensus.rollbackGuard.trust();
      agreement.settle(group, ctx);
      splitGroups.setStopped(group, false, ctx);
      return null;
    case "lead":
      if (consensus.isStopped) return "has stopped its log";
      if (consensus.voterLoss !== "none") agreement.leadAlone(group, ctx);
      return null;
    // Features take this step, for the state that they keep in the log.
    case "republish":
      return null;
    default:
      return unreachable(step);
  }
}

function describe(hub: RepairParts, consensus: Consensus): GroupLog {
  const { group, lineage, options, raft } = consensus;
  const keyValues = describedKeys(consensus);
  const { configuration, log, leader } = raft.state;
  return {
    hub_id: options.self,
    parent: options.parent,
    peers: peersIn(hub, group, options.parent).map((peer) => ({ hub_id: peer.hubId, has_left: peer.state === "left" })),
    replica: options.replica,
    voting_replicas: [...configuration.voters, ...(configuration.outgoing ?? [])].map(({ replica }) => replica),
    lineage,
    last_term: log.lastTerm,
    last_index: log.lastIndex,
    keys: keyValues.usage().keys.used - keyValues.secrets().size,
    is_stopped: consensus.isStopped,
    is_current:
      leader !== null &&
      !consensus.rollbackGuard.isHolding &&
      log.termAt(consensus.replication.applied) === raft.state.term,
    voter_loss: consensus.voterLoss,
  };
}

export function describedKeys(consensus: Consensus): KeyValues {
  return consensus.raft.state.leader === null ? latestKeys(consensus) : consensus.state.keyValues;
}

/** Includes the entries that this replica has not applied, because they may have been acknowledged. */
export function latestKeys({ group, raft, replication, state }: Consensus): KeyValues {
  if (replication.applied === raft.state.log.lastIndex) return state.keyValues;
  const copy = new GroupState({ group, keyValues: new StrongKeyValues(group), validate: () => null });
  copy.restore(state.write().release());
  applyRest(raft.state.log, replication.applied, copy);
  return copy.keyValues;
}

function exportPage(keyValues: KeyValues, { cursor }: RequestOf<"group-log-export">): Reply {
  const page = keyValues.list({ prefix: "", cursor, limit: 1_000 });
  return page.ok ? answered({ keys: page.value.keys, next_cursor: page.value.next_cursor }) : page;
}
