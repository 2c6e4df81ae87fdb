/** Takes each request through the checks that its rules name, and then to its answer. */

import type { Caller } from "../base/caller.ts";
import { type Reply, refused } from "../base/problem.ts";
import { hash32 } from "../base/random.ts";
import type { LogFields } from "../base/telemetry/log-events.ts";
import { isSampled } from "../base/telemetry/trace.ts";
import type { HubId } from "../base/types.ts";
import { asFarAsKnown, starting } from "./catch-up.ts";
import type { IncomingRequest } from "./contract.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";
import type { Request } from "./requests/requests.ts";
import { holds, type KnownRules } from "./requests/table.ts";

/** Consensus requests and long polls reply in a later step. Everything else replies immediately. */
export function answer(hub: Hub, all: readonly IncomingRequest[], ctx: StepContext): void {
  for (const asked of all) {
    const { request, caller } = asked;
    ctx.actFor(caller ?? null);
    if (isSampled(caller?.trace)) ctx.log("info", "question_asked", aboutQuestion(request));
    hub.metrics.count("federation_requests_total");
    if (!hub.registry.outlines.lacksDetails || !leavesToFullHub(hub, asked, ctx)) answerNow(hub, asked, ctx);
  }
  ctx.actFor(null);
  hub.agreement.requested(ctx);
}

/** Answers a request for which a lean hub has borrowed the claims of other regions. */
export function answerWithClaims(hub: Hub, asked: IncomingRequest, ctx: StepContext): void {
  ctx.actFor(asked.caller ?? null);
  answerNow(hub, asked, ctx);
  ctx.actFor(null);
}

function answerNow(hub: Hub, asked: IncomingRequest, ctx: StepContext): void {
  const isSynced = hub.catchUp.done(ctx.now);
  const rules = hub.requests.of(asked.request);
  const reply = rules ? (refusalOf(hub, rules, asked, isSynced) ?? accept(hub, rules, asked, ctx)) : unknownTo(hub);
  if (reply) ctx.reply(asked.id, reply);
}

/** Returns false if a lean hub knows enough to answer the request now. */
function leavesToFullHub(hub: Hub, asked: IncomingRequest, ctx: StepContext): boolean {
  const { id, request } = asked;
  const rules = hub.requests.of(request);
  const subject = rules?.subject?.(request);
  if (subject) return hub.claims.defers(asked, subject, ctx);
  const referral = rules && holds(rules.needsCatalog, rules.viewOf(hub), request) ? hub.lean.referral() : null;
  if (referral) ctx.reply(id, referral);
  return referral !== null;
}

export function answerAfterLeaving(hub: Hub, all: readonly IncomingRequest[], ctx: StepContext): void {
  for (const asked of all) {
    const rules = hub.requests.of(asked.request);
    const reply = rules?.isAnsweredAfterLeaving
      ? rules.answer(rules.viewOf(hub), asked.request, ctx, asked)
      : gone(hub.self.hubId, "has left the federation and serves no requests until it is started again");
    if (reply) ctx.reply(asked.id, reply);
  }
}

function refusalOf(hub: Hub, rules: KnownRules, asked: IncomingRequest, isSynced: boolean): Reply | null {
  const { request, caller } = asked;
  const { self, departure, storage } = hub;
  const view = rules.viewOf(hub);
  if (departure.state !== "running" && holds(rules.isWork, view, request))
    return gone(self.hubId, "is leaving the federation, and takes no new work");
  const denial = (caller && beyondCaller(hub, rules, request, caller)) ?? rules.refusal?.(view, request, caller);
  if (denial) return denial;
  const exclusion = hub.decisions.exclusion();
  if (exclusion && !holds(rules.isRegional, view, request)) return exclusion;
  if (storage.shortage !== null && holds(rules.needsRoom, view, request)) {
    const detail = `${storage.shortage}, so nothing was written. Reads and routes go on. Writes are accepted again as soon as there is room.`;
    return refused(507, "storage_full", detail);
  }
  if (!isSynced && holds(rules.needsSync, view, request)) return starting(self.hubId, "Nothing was changed.");
  return rules.isWrite ? tooFast(hub, asked) : null;
}

function beyondCaller(
  hub: Hub,
  { access, agents, viewOf }: KnownRules,
  request: Request,
  caller: Caller,
): Reply | null {
  if (access === "any-token") return null;
  const revoked = hub.decisions.revocations.refusal(caller, hub.now);
  if (revoked) return revoked;
  if (caller.role === "agent" && agents !== true) {
    const detail = "an agent's token may only change its own clusters and look up services";
    const foreign = agents ? agents(request, caller) : refused(403, "forbidden", detail);
    if (foreign) return foreign;
  }
  return caller.namespaces && typeof access === "function" ? access(request, caller.namespaces, viewOf(hub)) : null;
}

function tooFast(hub: Hub, { request, caller }: IncomingRequest): Reply | null {
  const isNew = request.kind === "cluster-register" && !hub.registry.catalog.cluster(request.cluster.clusterId);
  const refusal = hub.writeRate.refusal(caller, isNew ? null : hub.requests.keptAliveBy(request), hub.now);
  if (refusal) hub.metrics.count("federation_requests_limited_total");
  return refusal;
}

/** Returns null if the reply is sent elsewhere. */
function accept(hub: Hub, rules: KnownRules, asked: IncomingRequest, ctx: StepContext): Reply | null {
  const view = rules.viewOf(hub);
  const request = withOwnKey(asked);
  const isRepeated = "idempotencyKey" in request && hub.registry.idempotentWrites.isRepeated(request, ctx.now);
  if (rules.audit && !isRepeated) {
    const changes = rules.audit(request, view);
    hub.audit.asked(asked.id, "action" in changes ? [changes] : changes, asked.caller, ctx.now);
  }
  const reply = rules.answer(view, request, ctx, asked);
  if (!reply) return null;
  // A lean hub without a full one cannot know. An agent still needs the 404, because it then registers again.
  const isUnknown = !reply.ok && reply.problem.code === "cluster_unknown" && request.kind !== "cluster-heartbeat";
  const referral = isUnknown && hub.lean.referral();
  if (referral && hub.lean.fullHubs().length === 0) return referral;
  // If no other region has taken a heartbeat, its sender must register again instead of waiting for late logs.
  const isLastResort = request.kind === "cluster-heartbeat" && !request.onlyIfSynced;
  // An instance need not wait for absent hubs either, because it registers again under its former identity.
  if (isLastResort && !reply.ok && request.ifRegistration && hub.catchUp.isQuiet(ctx.now)) return reply;
  const isSynced = isLastResort ? hub.catchUp.done(ctx.now) : hub.catchUp.isSynced(ctx.now);
  if (rules.reads === "this-hub") return reply;
  if (isSynced) return hub.missingHubs.qualify(reply, asked, rules.reads === "all-hubs");
  if (!reply.ok && hub.missingHubs.mayDisproveRegion(reply))
    return starting(hub.self.hubId, `So far: ${reply.problem.detail}`);
  return reply.ok && rules.reads === "all-hubs" ? { ...reply, synced: false } : asFarAsKnown(hub.self.hubId, reply);
}

/** Scopes an idempotency key, so that tenants cannot read each other's outcomes. */
function withOwnKey({ request, caller }: IncomingRequest): Request {
  if (!caller?.namespaces || !("idempotencyKey" in request) || request.idempotencyKey === undefined) return request;
  const names = [...caller.namespaces].sort().join(" ");
  const owner = `${hash32(names).toString(36)}-${hash32(names, 1).toString(36)}`;
  return { ...request, idempotencyKey: `${owner} ${request.idempotencyKey}` };
}

function gone(self: HubId, why: string): Reply<never> {
  return refused(503, "hub_left", `${self} ${why}`, { hub_id: self });
}

function unknownTo({ self, softwareVersion }: Hub): Reply {
  const detail = `${self.hubId} runs ${softwareVersion}, which does not know this request yet: update it`;
  return refused(503, "hub_outdated", detail, { hub_id: self.hubId });
}

function aboutQuestion(request: Request): LogFields {
  if (request.kind !== "route") return { question: request.kind };
  return { question: "route", service: request.question.service, decision_id: request.question.decisionId };
}
