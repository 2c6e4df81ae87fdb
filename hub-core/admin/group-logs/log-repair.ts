/** The steps with which `mpreg keep-log` leaves a group with one working log (RAFT-80, RAFT-81). */

import type { ReplyContext } from "../../base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { DEFAULT_NAMESPACE, type GroupId, type HubId, type Json, unreachable } from "../../base/types.ts";
import type { KeyAnswer, KeyValues } from "../../base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import { applyRest, type Consensus, GroupState, type VoterLoss } from "../../protocols/consensus/index.ts";
import { reservedKeysIn } from "../../protocols/reserved-keys/decided-keys.ts";
import { StrongKeyValues } from "../../protocols/state/strong/index.ts";
import { ACTIVE_PREFIX, type Decision } from "../../sites/active/decision.ts";
import { headKey, headsIn, partsIn, unpack, writesOf } from "../../sites/store/stored-form.ts";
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
  readonly namespaces: readonly string[];
  readonly active: Readonly<Record<string, string>>;
  readonly is_stopped: boolean;
  readonly is_current: boolean;
  readonly voter_loss: VoterLoss;
}

export interface LogRepairAnswers {
  "group-log-get": GroupLog;
  "group-log-export": {
    readonly keys: readonly KeyAnswer[];
    readonly declarations: readonly Json[];
    readonly next_cursor: string | null;
  };
  /** Only its success matters. */
  "group-log-repair": unknown;
}

type RepairParts = Pick<AdminParts, "agreement" | "known" | "registry"> & { readonly splitGroups: SplitGroups };
type RequestOf<Kind> = Extract<LogRepairRequest, { kind: Kind }>;

export function isLogRepair(request: { readonly kind: string }): request is LogRepairRequest {
  return request.kind.startsWith("group-log-");
}

export function answerLogRepair(hub: RepairParts, id: string, request: LogRepairRequest, ctx: ReplyContext): void {
  const consensus = hub.agreement.of(request.group);
  if (!consensus) return ctx.reply(id, refused(404, "group_unknown", `this hub is not in a group ${request.group}`));
  if (request.kind === "group-log-get") return ctx.reply(id, answered(describe(hub, consensus)));
  if (request.kind === "group-log-export") return ctx.reply(id, exportPage(latestKeys(consensus), request));
  const objection = repair(hub, consensus, request, ctx);
  if (objection) return ctx.reply(id, refused(409, "repair_refused", `${consensus.options.self} ${objection}`));
  if (request.step === "republish") republish(hub, id, request.namespace ?? DEFAULT_NAMESPACE, ctx);
  else ctx.reply(id, answered(null));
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
      splitGroups.setStopped(group, false, ctx);
      return null;
    case "lead":
      if (consensus.isStopped) return "has stopped its log";
      if (consensus.voterLoss !== "none") agreement.leadAlone(group, ctx);
      return null;
    case "republish":
      return null;
    default:
      return unreachable(step);
  }
}

/** Renews the stamp of a declaration. Hubs and regions would otherwise keep a later one from the discarded log. */
function republish({ agreement, registry }: RepairParts, id: string, namespace: string, ctx: ReplyContext): void {
  const keys = agreement.of(GLOBAL_GROUP)?.state.keyValues.secrets() ?? new Map();
  const head = headsIn(keys).get(namespace);
  const parts = head && partsIn(keys, namespace, head.versions[0]);
  if (!head || !parts) return ctx.reply(id, answered(null));
  const stamps = [...registry.catalog.hubs()].map(({ record }) => record?.sitesStamp ?? 0);
  const stamp = Math.max(Math.floor(ctx.now), Math.max(registry.declared.stamp, ...stamps) + 1);
  const [current, ...earlier] = head.versions;
  const writes = writesOf(keys, { ...head, versions: [{ ...current, stamp }, ...earlier] }, parts, earlier);
  const key = headKey(namespace);
  const conditions = [{ kind: "version", key, version: keys.get(key)?.version ?? 0 } as const];
  agreement.writeSecrets(id, { kind: "state-transaction", group: GLOBAL_GROUP, conditions, writes }, ctx);
}

function describe(hub: RepairParts, consensus: Consensus): GroupLog {
  const { group, lineage, options, raft } = consensus;
  const keyValues = raft.state.leader === null ? latestKeys(consensus) : consensus.state.keyValues;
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
    namespaces: [...headsIn(keyValues.secrets()).keys()],
    active: activeClustersIn(keyValues),
    is_stopped: consensus.isStopped,
    is_current: leader !== null && log.termAt(consensus.replication.applied) === raft.state.term,
    voter_loss: consensus.voterLoss,
  };
}

function activeClustersIn(keyValues: KeyValues): Record<string, string> {
  const decisions = reservedKeysIn(keyValues).filter(({ key }) => key.startsWith(ACTIVE_PREFIX));
  return Object.fromEntries(
    decisions.flatMap(({ key, value }) => {
      const { change, cluster_id } = value as unknown as Decision;
      const cluster = change?.to ?? cluster_id;
      return cluster ? [[key.slice(ACTIVE_PREFIX.length), cluster]] : [];
    }),
  );
}

/** Includes the entries that this replica has not applied, because they may have been acknowledged. */
function latestKeys({ group, raft, replication, state }: Consensus): KeyValues {
  if (replication.applied === raft.state.log.lastIndex) return state.keyValues;
  const copy = new GroupState({ group, keyValues: new StrongKeyValues(group), validate: () => null });
  copy.restore(state.write().release());
  applyRest(raft.state.log, replication.applied, copy);
  return copy.keyValues;
}

function exportPage(keyValues: KeyValues, { cursor }: RequestOf<"group-log-export">): Reply {
  const page = keyValues.list({ prefix: "", cursor, limit: 1_000 });
  if (!page.ok) return page;
  const secrets = keyValues.secrets();
  const heads = cursor === undefined ? [...headsIn(secrets).values()] : [];
  const parts = heads.map(({ namespace, versions }) => partsIn(secrets, namespace, versions[0]));
  const { keys, next_cursor } = page.value;
  return answered({ keys, declarations: parts.flatMap((each) => (each ? [unpack(each)] : [])), next_cursor });
}
