/** The requests about services with a single active cluster, and their answers. */
import type { Caller } from "../../base/caller.ts";
import type { ReplyContext } from "../../base/machine/outbox.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { Host } from "../../hub/feature.ts";
import type { Declarations } from "../store/declarations.ts";
import type { ActiveClusters, Governed } from "./active-clusters.ts";
import { type ActiveList, type ActiveService, awaitsReadiness, type PromotionResult } from "./answers.ts";
import { declaredIdsOf, faultIn } from "./candidates.ts";
import {
  type ActiveDecision,
  begun,
  cancelled,
  completed,
  failed,
  holderOfAllWrites,
  isChanging,
  restored,
  type SavedDecision,
} from "./decision.ts";
import { formerPrimariesOf, historyOf, withPrimaries, withReadmitted } from "./history.ts";
import { type Leases, RETRY_MS, type ServiceName, serviceKey } from "./lease.ts";
import { formerPrimaryRefusal } from "./text.ts";
import { timingOf } from "./timing.ts";

interface Promote extends ServiceName {
  readonly kind: "active-promote";
  readonly clusterId: ClusterId;
  readonly force: boolean;
  readonly skipPromotion: boolean;
  readonly idempotencyKey: string;
}

interface Readmit extends ServiceName {
  readonly kind: "active-readmit";
  readonly clusterId: ClusterId;
  readonly idempotencyKey: string;
}

type Report = { readonly kind: "active-report" } & ServiceName & PromotionResult;
type Restore = { readonly kind: "active-restore"; readonly saved: SavedDecision } & ServiceName;

/** These need a member of the global group, and its quorum. */
export type ActiveWrite = Promote | Readmit | Report | Restore;

export type ActiveRequest =
  | ActiveWrite
  | {
      readonly kind: "active-leases";
      /** By the clock of the edge that hosts the hub. It can only shorten the leases. */
      readonly askedAt?: Millis;
    }
  | {
      readonly kind: "active-list";
      readonly namespace?: string | undefined;
      readonly within?: Namespaces;
      readonly mayPromote?: boolean;
    };

export interface ActiveAnswers {
  "active-leases": Leases;
  "active-list": ActiveList;
  "active-promote": ActiveService;
  "active-readmit": ActiveService;
  "active-report": ActiveService;
  "active-restore": null;
}

type Parts = Pick<Host, "agreement" | "config" | "decisions"> & {
  readonly active: ActiveClusters;
  readonly declarations: Declarations;
};

export function leasesOf({ active, agreement }: Parts, now: Millis, askedAt?: Millis): Reply<Leases> {
  return active.store.isMember ? active.leases.answer(now, askedAt) : agreement.elsewhere(GLOBAL_GROUP);
}

export function listActive(
  { active, config }: Parts,
  asked: Extract<ActiveRequest, { kind: "active-list" }>,
): ActiveList {
  const services = [...active.services.values()]
    .filter(({ namespace }) => namespace === (asked.namespace ?? namespace) && covers(asked.within ?? null, namespace))
    .map((governed) => active.describe(governed));
  const isUrgent = services.some(({ change }) => change !== null && change.error === null);
  return { services, poll_ms: isUrgent ? RETRY_MS : timingOf(config).leaseMs / 2 };
}

/**
 * A script need not report its readiness. It lists the changes only if it can promote, so a list
 * during the wait counts as their report (ACTIVE-10).
 */
export function notePromoter(
  { active }: Parts,
  { services }: ActiveList,
  { role, subject }: Caller,
  now: Millis,
): void {
  for (const listed of services.filter(awaitsReadiness)) {
    const governed = active.services.get(serviceKey(listed));
    const { decision, version } = active.store.of(listed);
    const candidates = governed ? active.candidatesOf(governed) : [];
    const target = candidates.find(({ id }) => id === listed.change?.to);
    if (!target || target.reportsReadiness || !active.store.isMember) continue;
    // An admin is probably a person who watches. The subject of a server's token is usually its cluster.
    const isProgram = role === "operator" || (role === "admin" && target.reportsReadiness === false);
    if (!isProgram || candidates.some(({ id }) => id === subject && id !== target.id)) continue;
    const next = readied(decision, { cluster_id: target.id, epoch: decision.epoch, attempt: 0, error: null }, version);
    if (next !== decision) active.store.write(listed, next, version, now, () => undefined);
  }
}

/** Replies in a later step. It starts again if the leader changes the decision in the meantime. */
export function writeActive(
  hub: Parts,
  id: string,
  request: ActiveWrite,
  caller: Caller | undefined,
  ctx: ReplyContext,
): void {
  const { active, agreement, config, decisions } = hub;
  const { store } = active;
  const refusal = store.isMember ? decisions.exclusion() : agreement.elsewhere(GLOBAL_GROUP);
  if (refusal) return ctx.reply(id, refusal);
  const finish = (later: ReplyContext): void => {
    const service = request.kind === "active-restore" ? null : active.of(request.namespace, request.service);
    later.reply(id, answered(service ?? null));
  };
  const write = (next: ActiveDecision, version: number, now: Millis): void =>
    store.write(request, next, version, now, (written, later) => {
      if (written.ok) finish(later);
      else if (written.problem.status === 412) writeActive(hub, id, request, caller, later);
      else later.reply(id, written);
    });
  if (request.kind === "active-report") {
    // Visitors are waiting, and the condition of the write makes up for the read.
    const { decision, version } = store.of(request);
    const next = changed(hub, request, decision, caller, ctx.now);
    if (next.ok && next.value !== decision) return write(next.value, version, ctx.now);
  }
  store.confirm(config.consensus.proposalTimeoutMs, ctx.now, (confirmed, read) => {
    if (!confirmed.ok) return read.reply(id, confirmed);
    const { decision, version } = store.of(request);
    const present = request.kind === "active-restore" ? decision : active.decisionOf(request, read.now);
    const next = changed(hub, request, present, caller, read.now);
    if (!next.ok) read.reply(id, next);
    else if (next.value === present) finish(read);
    else write(next.value, version, read.now);
  });
}

/** Returns `present` itself if there is nothing to write. */
function changed(
  hub: Parts,
  request: ActiveWrite,
  present: ActiveDecision,
  caller: Caller | undefined,
  now: Millis,
): Reply<ActiveDecision> {
  if (request.kind === "active-restore") return answered(restored(present, request.saved, now));
  const governed = hub.active.services.get(serviceKey(request));
  if (!governed) return notSingleActive(hub, request);
  if (request.kind === "active-readmit") return readmitted(hub, governed, present, request);
  return request.kind === "active-promote"
    ? promoted(hub, governed, present, request, caller, now)
    : reported(hub, present, request, now);
}

function promoted(
  { active }: Parts,
  governed: Governed,
  present: ActiveDecision,
  { service, clusterId: to, force, skipPromotion, idempotencyKey: request }: Promote,
  caller: Caller | undefined,
  now: Millis,
): Reply<ActiveDecision> {
  const { change } = present;
  if (request === present.request) return answered(present);
  if (to === present.cluster_id) return answered(isChanging(present) ? { ...cancelled(present), request } : present);
  const isUnderWay = change?.to === to && !change.is_automatic && change.phase !== "retrying";
  if (isUnderWay && change.skips_promotion === skipPromotion && change.is_forced === force) return answered(present);
  const candidates = active.candidatesOf(governed);
  const clusters = candidates.map(({ id }) => id);
  if (!clusters.includes(to)) return unknownCluster(service, to, clusters);
  const isFormer = candidates.some(({ id, isFormerPrimary }) => id === to && isFormerPrimary);
  if (isFormer && to !== holderOfAllWrites(present)) return formerPrimaryRefusal(governed, to);
  const fault = faultIn(candidates, to);
  if (fault !== null && !force) {
    const detail = `${to} ${fault}, so nothing was changed. To make it active anyway, use --force.`;
    return refused(409, "cluster_unhealthy", detail, { cluster_id: to });
  }
  const reason = `${caller?.subject.slice(0, 128) || "an operator"} promoted it`;
  return answered({
    ...begun(present, { to, reason, is_forced: force, skips_promotion: skipPromotion }, now),
    request,
  });
}

/** The cluster need not be healthy or registered, so that an operator can also take a retired one off the list. */
function readmitted(
  { active }: Parts,
  governed: Governed,
  present: ActiveDecision,
  { service, clusterId: id, idempotencyKey }: Readmit,
): Reply<ActiveDecision> {
  if (idempotencyKey === present.readmit_request) return answered(present);
  const { cluster_id: activeId, previous, change } = present;
  const notYet = (reason: string): Reply<never> =>
    refused(409, "cannot_readmit", `${id} was not readmitted, because ${reason}.`, { cluster_id: id });
  if (id === activeId) return notYet(`it is the active cluster of ${service}`);
  if (activeId === null && id === change?.to) return notYet(`it is being promoted for ${service}`);
  const history = historyOf(present);
  const clusters = active.candidatesOf(governed).map((candidate) => candidate.id);
  const former = formerPrimariesOf(present, clusters, declaredIdsOf(governed.declared));
  // This also works while the service has no promotion, so that an operator can prepare for one.
  if (!former.includes(id))
    return clusters.includes(id) || history.readmitted.includes(id)
      ? answered(present)
      : unknownCluster(service, id, clusters);
  // A write would restart a change. Only a change that is stuck may need another target, and the last active cluster can be that anyway.
  if (change && (change.error === null || (activeId === null && id === previous)))
    return notYet(`${change.to} is not the primary yet. Repeat the command when it is active`);
  // The readmission of an old id says nothing about the unknown clusters, of which one may be the same server.
  const unknown = history.is_complete ? former.filter((each) => !history.primaries.includes(each)) : [];
  const next = withReadmitted(withPrimaries(history, unknown, history.epoch), id);
  return answered({ ...present, history: next, readmit_request: idempotencyKey });
}

function unknownCluster(service: string, id: ClusterId, clusters: readonly ClusterId[]): Reply<never> {
  const detail = `The service ${service} has no cluster ${id}. Its clusters: ${clusters.join(", ") || "none"}.`;
  return refused(404, "cluster_unknown", detail, { clusters });
}

/** A success counts for any attempt of the epoch, because it may arrive after the leader has stopped waiting. */
function reported(
  { active, config }: Parts,
  present: ActiveDecision,
  report: Report,
  now: Millis,
): Reply<ActiveDecision> {
  const { service, cluster_id, epoch, attempt, error } = report;
  if (attempt === 0) return answered(readied(present, report, active.store.of(report).version));
  if (present.epoch !== epoch || cluster_id !== (present.cluster_id ?? present.change?.to)) {
    const detail = `${cluster_id} is not being promoted for ${service} in the epoch ${epoch}, so the report was ignored.`;
    return refused(409, "promotion_outdated", detail, { epoch: present.epoch });
  }
  if (present.cluster_id !== null || !isChanging(present)) return answered(present);
  if (error === null) return answered(completed(present, timingOf(config).leaseMs, now));
  const isAwaited = present.change.phase === "promoting" && present.change.attempt === attempt;
  return answered(isAwaited ? failed(present, error) : present);
}

function readied(
  present: ActiveDecision,
  { cluster_id, epoch, error }: PromotionResult,
  version: number,
): ActiveDecision {
  const { change } = present;
  const isAwaited = change?.phase === "waiting" && change.to === cluster_id && present.epoch === epoch;
  if (!isAwaited || error !== null || change.ready?.cluster_id === cluster_id) return present;
  return { ...present, change: { ...change, ready: { cluster_id, version } } };
}

function notSingleActive({ declarations }: Parts, { namespace, service }: ServiceName): Reply<never> {
  if (!declarations.of(namespace)?.declaration.services.some(({ name }) => name === service))
    return refused(404, "service_unknown", `The sites file of the namespace ${namespace} has no service ${service}.`);
  const detail = `The service ${service} has no active cluster to choose. Give it failover: single_active in the sites file.`;
  return refused(409, "not_single_active", detail);
}
