/** Dispatches client requests to the state machines, and handles those that involve several of them. */

import { listAudited } from "../admin/audit/listing.ts";
import { answerLogRepair, isLogRepair, type LogRepairRequest } from "../admin/group-logs/log-repair.ts";
import type { Caller } from "../base/caller.ts";
import type { Context } from "../base/machine/outbox.ts";
import type { Namespaces } from "../base/namespaces.ts";
import { answered, type Reply, refused } from "../base/problem.ts";
import { hash32 } from "../base/random.ts";
import type { LogFields } from "../base/telemetry/log-events.ts";
import { isSampled } from "../base/telemetry/trace.ts";
import type { DurationMs, HubId, Millis } from "../base/types.ts";
import { recordKeys } from "../base/wire/catalog.ts";
import type { MirrorRequest } from "../catalog/mirror/index.ts";
import {
  askRouter,
  type LatencyObservation,
  latencyRecords,
  noActiveCluster,
  onItsSide,
  REPORT_FRESH_MS,
} from "../catalog/routing/index.ts";
import { type ConsensusRequest, isConsensusRequest, type Recheck } from "../protocols/consensus/index.ts";
import { TEST_MESSAGE_TTL_MS } from "../protocols/gossip/index.ts";
import {
  type ActiveWrite,
  isActiveWrite,
  leasesOf,
  listActive,
  notePromoter,
  writeActive,
} from "../sites/active/requests.ts";
import { answerLocally, askGlobalGroup, type GlobalRequest, needsGlobalGroup } from "../sites/apply/requests.ts";
import { withheldFrom, withheldFromTunnel } from "../sites/apply/secrets.ts";
import { isSingleActive } from "../sites/store/single-active.ts";
import { uncountedIn } from "../sites/traffic/parts.ts";
import type { Asked } from "./contract.ts";
import { setDraining } from "./draining.ts";
import type { StepContext } from "./effects.ts";
import { answerState } from "./eventual.ts";
import type { Hub } from "./hub.ts";
import { circumstancesOf } from "./loss-watch.ts";
import { useOf } from "./reports/cluster-use.ts";
import { configOf } from "./reports/config-view.ts";
import { groupListOf } from "./reports/group-list.ts";
import { healthOf } from "./reports/health.ts";
import { type MetricsParts, metricsOf } from "./reports/metrics.ts";
import { statusOf } from "./reports/status.ts";
import { refusalFor } from "./requests/authority.ts";
import { changesOf, isKnown } from "./requests/changes.ts";
import { type CatalogParts, catalogUpdate, syncEdge } from "./requests/edge-sync.ts";
import type { AnswerTo, HubLocation, ReplyTo, Request } from "./requests/requests.ts";
import { unsafeRemoval, withSafeDrain } from "./requests/restored-clusters.ts";
import { asFarAsKnown, refusalWhileStarting } from "./requests/starting.ts";

type TestStart = Extract<Request, { kind: "test-message-start" }>;

/**
 * Handles a batch of client requests. Consensus requests and long polls reply in a later step. Everything else replies
 * immediately.
 */
export function answer(hub: Hub, all: readonly Asked[], ctx: StepContext): void {
  const { now } = ctx;
  const isSynced = hub.catchUp.done(now);
  for (const asked of all) {
    const { id, request, caller } = asked;
    ctx.actFor(caller ?? null);
    if (isSampled(caller?.trace)) ctx.log("info", "question_asked", aboutQuestion(request));
    hub.metrics.count("federation_requests_total");
    const refusal =
      unknownYet(hub, request) ??
      hub.departure.refusal(request) ??
      refusalFor(hub, asked, now) ??
      (request.kind === "cluster-register"
        ? withheldFrom(request.cluster, hub.declarations, hub.registry, caller)
        : null) ??
      (request.kind === "site-hosts" && request.tunnelIn
        ? withheldFromTunnel(request.tunnelIn, hub.declarations, caller)
        : null) ??
      hub.storage.refusal(request, hub) ??
      (isSynced ? null : refusalWhileStarting(hub.self.hubId, request, hub.registry, now)) ??
      tooFast(hub, request, caller, now);
    if (refusal) {
      ctx.reply(id, refusal);
      continue;
    }
    const own = withinNamespaces(request, caller);
    const isRepeated = "idempotencyKey" in own && hub.registry.idempotentWrites.isRepeated(own, now);
    if (!isRepeated && !isProgressPoll(hub, request))
      hub.audit.asked(asked.id, changesOf(asked.request), asked.caller, now);
    if (own.kind === "state-watch") hub.agreement.request(id, own, ctx, recheckOf(hub, asked));
    else if (isConsensusRequest(own)) hub.agreement.request(id, own, ctx);
    else if (isLogRepair(own)) answerLogRepair(hub, id, own, ctx);
    else if (isActiveWrite(own)) writeActive(hub, id, own, caller, ctx);
    else if (needsGlobalGroup(own)) askGlobalGroup(hub, id, own, caller, ctx);
    else if (own.kind === "mirror" && own.waitMs !== undefined) awaitChanges(hub, id, own, own.waitMs, ctx);
    else {
      const reply = answerNow(hub, own, ctx);
      if (reply.ok && caller) noteToken(hub, own, caller, ctx);
      if (own.kind === "active-list" && own.mayPromote && caller) notePromoter(hub, listActive(hub, own), caller, now);
      ctx.reply(id, isSynced ? reply : asFarAsKnown(hub.self.hubId, own, reply));
    }
  }
  ctx.actFor(null);
  hub.agreement.requested(ctx);
}

function noteToken({ registry }: Pick<Hub, "registry">, request: Request, caller: Caller, ctx: Context): void {
  // The agent of a declared cluster sends neither a registration nor heartbeats.
  const isAgentsCheck = request.kind === "cluster-check" && caller.role === "agent";
  if (isAgentsCheck && registry.catalog.cluster(request.clusterId)?.record.declaredIn)
    registry.tokenUsed(request.clusterId, caller, ctx);
  if (request.kind === "cluster-heartbeat") registry.tokenUsed(request.clusterId, caller, ctx);
  if (request.kind === "cluster-register" && !request.restored)
    registry.tokenUsed(request.cluster.clusterId, caller, ctx);
}

/** An edge passes the answer on to other watchers only if their tokens have passed the same revocations. */
function recheckOf(hub: Hub, asked: Asked): Recheck {
  return (reply, now) =>
    refusalFor(hub, asked, now) ??
    (reply.ok ? answered({ ...(reply.value as object), revocations: hub.decisions.revocations.fingerprint }) : reply);
}

/**
 * Restricts lists to the caller's namespaces before pagination, and scopes idempotency keys so that tenants cannot read
 * each other's outcomes.
 */
function withinNamespaces(request: Request, caller: Caller | undefined): Request {
  const within = caller?.namespaces ?? null;
  if (request.kind === "incident-list" || request.kind === "incident-get" || request.kind === "incident-end")
    return { ...request, within, isAdmin: caller?.role === "admin" };
  if (within === null) return request;
  if (request.kind === "cluster-list" || request.kind === "lease-list") return { ...request, within };
  if (request.kind === "sites-list" || request.kind === "notifications-list") return { ...request, within };
  if (request.kind === "metrics" || request.kind === "active-list") return { ...request, within };
  if (request.kind === "canary-list" || request.kind === "dns-list") return { ...request, within };
  if (request.kind === "requests-read") return { ...request, query: { ...request.query, within } };
  if (request.kind === "traffic-read") return { ...request, query: { ...request.query, within } };
  if (!("idempotencyKey" in request) || request.idempotencyKey === undefined) return request;
  const names = [...within].sort().join(" ");
  const owner = `${hash32(names).toString(36)}-${hash32(names, 1).toString(36)}`;
  return { ...request, idempotencyKey: `${owner} ${request.idempotencyKey}` };
}

/** Rejects request kinds that only a newer build of the edge knows. */
function unknownYet({ self, softwareVersion }: Pick<Hub, "self" | "softwareVersion">, request: Request): Reply | null {
  if (isKnown(request)) return null;
  const detail = `${self.hubId} runs ${softwareVersion}, which does not know this request yet: update it`;
  return refused(503, "hub_outdated", detail, { hub_id: self.hubId });
}

function tooFast(
  hub: Pick<Hub, "metrics" | "writeRate">,
  request: Request,
  caller: Caller | undefined,
  now: Millis,
): Reply | null {
  const refusal = hub.writeRate.refusal(request, caller, now);
  if (refusal) hub.metrics.count("federation_requests_limited_total");
  return refusal;
}

function aboutQuestion(request: Request): LogFields {
  if (request.kind !== "route") return { question: request.kind };
  return { question: "route", service: request.question.service, decision_id: request.question.decisionId };
}

export function answerNow(
  hub: Hub,
  request: Exclude<Request, ActiveWrite | ConsensusRequest | GlobalRequest | LogRepairRequest>,
  ctx: StepContext,
): Reply {
  const { now } = ctx;
  switch (request.kind) {
    case "health":
      return answered(healthOf(hub, now));
    case "status":
      return answered(statusOf(hub, now));
    case "config":
      return answered(configOf(hub));
    case "metrics":
      return reportMetrics(hub, request.within ?? null, ctx);
    case "cluster-use":
      return answered(useOf(hub, request.clusterId, ctx));
    case "requests-read":
      return answered(hub.traffic.requests(request.query, now));
    case "traffic-read":
      return answered({
        ...hub.traffic.unstored(request.query),
        uncounted: hub.declarations.all().flatMap(({ declaration }) => uncountedIn(declaration, request.query)),
      });
    case "mirror":
      return answered<AnswerTo<"mirror">>({
        ...catalogUpdate(hub, hub.mirror.since(request), now),
        ...(request.forSimulation && circumstancesOf(hub)),
      });
    case "edge-sync":
      return answered(syncEdge(hub, request, now));
    case "decisions-made":
      hub.decided.add(request.decisions);
      return answered(null);
    case "decision-get":
      return hub.incidents.decision(request) ?? hub.decided.get(request.decisionId);
    case "decision-replay":
      return hub.incidents.decision(request) ?? hub.decided.replay(request.decisionId);
    case "incident-end":
      return hub.incidents.end(request, ctx);
    case "incident-list":
    case "incident-get":
      return hub.incidents.request(request);
    case "canary-start":
    case "canary-stop":
    case "canary-clear":
    case "canary-restore":
    case "canary-export":
    case "canary-list":
      return hub.canaries.request(request, ctx);
    case "audit-list":
      return listAudited(hub, request, ctx);
    case "audit-note":
    case "log-read":
      return answered(null);
    case "watch-cancel":
      hub.agreement.cancelWatch(request.group, request.watchId, ctx);
      return answered(null);
    case "group-list":
      return answered(groupListOf(hub));
    case "locate":
      return locate(hub, request.hubId);
    case "drain":
    case "undrain":
      return hub.registry.once(request, () => setDraining(hub, request.kind === "drain", ctx), ctx);
    case "shutdown": {
      const begin = () => hub.departure.begin(request, ctx);
      return hub.registry.once(request, begin, ctx);
    }
    case "gossip-stats":
      return answered<AnswerTo<"gossip-stats">>({
        group: Object.fromEntries(hub.groups.map(({ id, gossip }) => [id, gossip.stats()])),
      });
    case "test-message-start":
      return startTest(hub, request, ctx);
    case "test-message-report":
      return reportTest(hub, request.messageId, now);
    case "latency-report":
      return hub.registry.once(request, () => reportLatency(hub, request.observations, ctx), ctx);
    case "latency-bounds": {
      const news = hub.router.shorter(request.observations);
      return news.length === 0
        ? answered<AnswerTo<"latency-bounds">>({ accepted: 0 }, 202)
        : reportLatency(hub, news, ctx);
    }
    case "route":
      return route(hub, request, now);
    case "paths":
    case "topology":
      return askRouter(hub.router, request, now);
    case "state-eventual-put":
    case "state-eventual-get":
    case "state-eventual-delete":
    case "state-eventual-list":
    case "state-eventual-export":
    case "state-eventual-restore":
    case "state-conflicts":
      return answerState(hub, request, ctx);
    case "dns-list":
    case "dns-pause":
    case "dns-entrance":
      return hub.dns.request(request, ctx);
    case "notifications-list":
    case "notifications-test":
      return hub.notifications.request(request, ctx);
    case "active-leases":
      return leasesOf(hub, now);
    case "active-list":
      return answered(listActive(hub, request));
    case "site-hosts":
    case "sites-list":
    case "sites-export":
    case "service-hosts":
    case "sites-versions":
    case "sites-progress":
      return answerLocally(hub, request);
    case "cluster-register":
      return hub.registry.request(withSafeDrain(hub, request, now), ctx);
    case "cluster-remove":
      return (request.isRestored && unsafeRemoval(hub, request.clusterId)) ?? hub.registry.request(request, ctx);
    default:
      return hub.registry.request(request, ctx);
  }
}

/** Clients repeat a drain or a shutdown to follow its progress, which changes nothing. */
function isProgressPoll({ departure, registry }: Pick<Hub, "departure" | "registry">, { kind }: Request): boolean {
  return (kind === "drain" && registry.draining) || (kind === "shutdown" && departure.state !== "running");
}

function awaitChanges(
  hub: CatalogParts & Pick<Hub, "waits">,
  id: string,
  request: MirrorRequest,
  waitMs: DurationMs,
  ctx: StepContext,
) {
  hub.waits.submit(request, waitMs, ctx, (answer, later) =>
    later.reply(id, answered(catalogUpdate(hub, answer, later.now))),
  );
}

/** Reads the metrics and then stores the counters. That write is counted in the next scrape. */
function reportMetrics(
  hub: MetricsParts & Pick<Hub, "keptCounts">,
  within: Namespaces,
  ctx: Context,
): ReplyTo<"metrics"> {
  const told = metricsOf(hub, ctx.now, within);
  hub.keptCounts.keep(ctx);
  return answered(told);
}

/** Routes a request, records the decision for replay and adds the `synced` flag. */
function route(
  hub: Pick<Hub, "active" | "canaries" | "catchUp" | "decided" | "declarations" | "registry" | "router">,
  request: Extract<Request, { kind: "route" }>,
  now: Millis,
): ReplyTo<"route"> {
  const { namespace, service, active } = request.question;
  // The edge then gets a lease, and asks again.
  if (active === undefined && isSingleActive(hub.declarations.rules.rules, namespace, service))
    return noActiveCluster(service);
  const question = onItsSide(request.question, hub.canaries.splits);
  const synced = hub.catchUp.done(now);
  const reply = hub.router.route(question, now);
  if (active === undefined && reply.ok && hub.active.isBeingRenamed(reply.value.chosen.cluster_id, service))
    return noActiveCluster(service);
  const { decisionId } = question;
  if (decisionId !== null) {
    const { version } = hub.registry.catalog;
    hub.decided.mark();
    hub.decided.add([{ question: { ...question, decisionId }, at: now, heardAt: now, version, synced }]);
  }
  if (reply.ok) return answered({ ...reply.value, synced });
  const { status, code, detail, extra } = reply.problem;
  return refused(status, code, detail, { ...extra, synced });
}

function locate(hub: Pick<Hub, "find" | "self">, hubId: HubId): Reply<HubLocation> {
  const found = hubId === hub.self.hubId ? hub.self : hub.find(hubId);
  if (!found) return refused(404, "hub_unknown", `${hub.self.hubId} knows no hub named ${hubId}`);
  return answered({ hub_id: hubId, region: found.region, address: found.address });
}

function startTest(
  hub: Pick<Hub, "registry" | "self" | "tests">,
  { payload, idempotencyKey: key }: TestStart,
  ctx: Context,
): ReplyTo<"test-message-start"> {
  const earlier = key === undefined ? undefined : hub.tests.startedWith(key);
  if (earlier) {
    if (earlier.payload === JSON.stringify(payload)) return answered(earlier.started, 202);
    const detail = "This Idempotency-Key was already used for a different message. Use a new key for a new message.";
    return refused(422, "idempotency_key_reused", detail);
  }
  const expected = reachable(hub);
  const { messageId, record } = hub.tests.start(payload, expected, ctx.now, key);
  hub.registry.publish(recordKeys.test(messageId), record, "urgent", ctx.now + TEST_MESSAGE_TTL_MS, ctx);
  return answered({ message_id: messageId, expected }, 202);
}

/** Returns all hubs that should currently receive a rumor, including this one. */
function reachable(hub: Pick<Hub, "registry" | "self">): HubId[] {
  const others = [...hub.registry.catalog.hubs()]
    .filter(({ hubId, state }) => hubId !== hub.self.hubId && (state === "alive" || state === "suspect"))
    .map(({ hubId }) => hubId);
  return [...others, hub.self.hubId].sort();
}

function reportTest(hub: Pick<Hub, "self" | "tests">, messageId: string, now: Millis): ReplyTo<"test-message-report"> {
  const report = hub.tests.report(messageId, now);
  return report
    ? answered(report)
    : refused(404, "message_unknown", `${hub.self.hubId} started no test message ${messageId}, or has forgotten it`);
}

function reportLatency(
  hub: Pick<Hub, "registry">,
  observations: readonly LatencyObservation[],
  ctx: Context,
): ReplyTo<"latency-report"> {
  const report = latencyRecords(observations, hub.registry.catalog, ctx.now);
  if (!report.ok) return report;
  const { publications, ignored } = report.value;
  const limits = hub.registry.latencyShortage(publications.map(({ key }) => key));
  if (limits) {
    const detail =
      `This hub keeps ${limits.max_latencies} reported pairs and has ${limits.used}; ${limits.wanted} more do not fit, so ` +
      "nothing was recorded. A pair is forgotten a day after its last report; other hubs keep their own.";
    return refused(429, "too_many_observations", detail, { limits });
  }
  for (const { key, record } of publications) {
    hub.registry.publish(key, record, "bulk", ctx.now + REPORT_FRESH_MS, ctx);
  }
  return answered({ accepted: publications.length, ignored, catalog_version: hub.registry.catalog.version }, 202);
}
