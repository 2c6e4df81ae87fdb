/** The edge's request entry point. It resolves the addressed hub, then forwards the request or passes it to the app. */

import { DeploymentError, type Env, hubObject } from "../durable-objects/deployment/index.ts";
import type { Problem } from "../hub-core/common/problem.ts";
import type { HubId } from "../hub-core/common/types.ts";
import type { Caller } from "../hub-core/hub/index.ts";
import type { Position } from "../hub-core/routing/index.ts";
import { tooManyRequests } from "./admission.ts";
import { app } from "./app.ts";
import { anyone, refuseRemoteWhenAuthIsOff } from "./auth/index.ts";
import { bindingsOf, type RequestScope } from "./bindings.ts";
import type { EdgeBindings } from "./edge-env.ts";
import {
  DEFECT,
  invalid,
  PROBLEM_TYPE,
  problemBody,
  REQUEST_ID_HEADER,
  requestIdOf,
  retryAfter,
} from "./http/index.ts";
import {
  addressOf,
  askedOf,
  edgeName,
  forward,
  forwardedWithin,
  Hubs,
  locateHub,
  namespaceStubs,
  type StubOf,
} from "./hubs/index.ts";
import { type Isolate, isolateOf } from "./isolate.ts";
import { networkPosition } from "./position/index.ts";
import { plainRoute } from "./routing/index.ts";
import type { HubClient } from "./sync/index.ts";
import { continued, count, telemetryOf } from "./telemetry/index.ts";
import { hasTicket, redeemed, ticketOf } from "./tickets/index.ts";

/** workerd builds the request URL from `Host` without validating it. RFC 9112 §3.2 requires a 400 response. */
const INVALID_HOST = invalid([{ path: "header.host", message: "expected a host name or an IP address, and a port" }]);

export async function handle(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
  try {
    return await answer(request, env, isolateOf(env), ctx);
  } catch (error) {
    const caller = anyone(requestIdOf(request.headers), continued(request.headers));
    const { log } = telemetryOf(env, caller);
    if (!(error instanceof DeploymentError)) {
      const { pathname: path } = new URL(request.url);
      log("error", "edge_failed", {
        path,
        error: error instanceof Error ? (error.stack ?? error.message) : String(error),
      });
      return refusal(caller, DEFECT);
    }
    log("error", "deployment_misconfigured", { error: error.message });
    return refusal(caller, {
      status: 500,
      code: "misconfigured",
      detail: "this deployment's configuration is not valid",
    });
  }
}

async function answer(request: Request, env: Env, isolate: Isolate, ctx: ExecutionContext): Promise<Response> {
  const { deployment } = isolate;
  const startedAt = Date.now();
  const caller = anyone(requestIdOf(request.headers), continued(request.headers));
  const telemetry = telemetryOf(env, caller, deployment.federation.settings.monitoring.logLevel);
  const stubOf = stubsFor(env, isolate, ctx);
  const hubClient: HubClient = {
    hubs: new Hubs({ candidates: isolate.widest, stubOf, telemetry }),
    keep: (work) => ctx.waitUntil(work),
  };
  let isPeerTraffic = false;
  try {
    const response = await dispatch(request, { env, isolate, ctx, startedAt, caller, telemetry, stubOf, hubClient });
    isPeerTraffic = response.ok && askedOf(request.url).pathname.startsWith("/peer/");
    return response;
  } finally {
    // Schedule sending this request's metrics to a hub. Metrics of hub-to-hub requests wait for the next sync instead,
    // because otherwise every probe would cause an extra billed request.
    if (!isPeerTraffic) isolate.sync.reportSoon(hubClient);
  }
}

async function dispatch(request: Request, scope: RequestScope): Promise<Response> {
  const { env, isolate, ctx, startedAt, caller, telemetry, hubClient } = scope;
  const { deployment, handovers } = isolate;
  if (!URL.canParse(request.url)) {
    count(telemetry, caller, { method: request.method, route: "none", status: INVALID_HOST.status, startedAt });
    return refusal(caller, INVALID_HOST);
  }
  const asked = askedOf(request.url);
  const { hub, path } = addressOf(asked.pathname);
  const handover = await handovers.read(request.headers, hub);
  const tooMany = await tooManyRequests(request, path, env, deployment, handover);
  if (tooMany) {
    count(telemetry, caller, { method: request.method, route: "none", status: tooMany.status, startedAt });
    return refusal(caller, tooMany);
  }
  const network = (): Position =>
    networkPosition(
      { cf: request.cf ?? null, forwarded: handover.client, region: deployment.region },
      isolate.findPlace,
    );
  const plain =
    hub === null
      ? await plainRoute(request, asked, { startedAt, caller, telemetry, isolate, network, hubClient })
      : null;
  if (plain) return plain;
  const bindings = bindingsOf(scope, { addressed: hub, handover, network: network() }, asked.search);
  const addressed = hub === null ? request : new Request(withPath(request.url, path), request);
  if (hasTicket(asked.search)) return answerTicket(addressed, env, isolate, bindings, ctx);
  if (hub !== null && !deployment.hosted.includes(hub)) return elsewhere(addressed, hub, env, isolate, bindings);
  return app.fetch(addressed, bindings, ctx);
}

/** Creates stubs for this request. Workers cannot share stubs between requests. */
function stubsFor({ HUB }: Env, { deployment, calls, arrivals, router }: Isolate, ctx: ExecutionContext): StubOf {
  const keep = (call: Promise<unknown>): void => ctx.waitUntil(call);
  const stubOf = namespaceStubs(HUB, deployment.region);
  return arrivals.through(router.writes.noted(calls.through(stubOf, keep)), keep);
}

/**
 * Serves a request that carries a single-use ticket. Only the hub named in the ticket knows whether it was used, so the
 * request goes to that hub's edge.
 */
async function answerTicket(
  request: Request,
  env: Env,
  isolate: Isolate,
  bindings: EdgeBindings,
  ctx: ExecutionContext,
): Promise<Response> {
  const ticket = await ticketOf(request, bindings.addressed, isolate.peerKeys);
  if (!ticket.ok) return refusal(bindings.caller, ticket.problem);
  const { hub, id, expiresAt } = ticket.value;
  const { hosted, region } = isolate.deployment;
  if (!hosted.includes(hub)) return elsewhere(request, hub, env, isolate, bindings);
  const authorized = await redeemed(request, ticket.value, hubObject(env.HUB, region, hub).redeemTicket(id, expiresAt));
  return authorized.ok ? app.fetch(authorized.value, bindings, ctx) : refusal(bindings.caller, authorized.problem);
}

function withPath(address: string, path: string): URL {
  const url = new URL(address);
  url.pathname = path;
  return url;
}

/** Forwards a request to the edge that hosts `hub`. The request lists the edges it has passed, which prevents loops. */
async function elsewhere(request: Request, hub: HubId, env: Env, isolate: Isolate, bindings: EdgeBindings) {
  const startedAt = Date.now();
  const { telemetry, caller } = bindings;
  const { deployment, handovers, widest } = isolate;
  const { federation, region, hosted } = deployment;
  const { security } = federation.settings;
  // The first edge must check for remote callers, because the next one only sees a loopback request.
  const isFirst = security.method === "none" && bindings.handover.passed.length === 0;
  const stranger = isFirst
    ? refuseRemoteWhenAuthIsOff(request, security, !["GET", "HEAD"].includes(request.method))
    : null;
  if (stranger) return refusal(caller, stranger);
  const hubs = new Hubs({ candidates: widest, stubOf: namespaceStubs(env.HUB, region), telemetry });
  const to = await locateHub(hub, deployment, hubs);
  if (!to) {
    const { reply } = await hubs.ask({ kind: "locate", hubId: hub });
    if (!reply.ok && reply.problem.code === "hub_starting") return refusal(caller, reply.problem);
    const detail = `no hub named ${hub} is known in region ${region.id} of federation ${federation.name}`;
    return refusal(caller, { status: 404, code: "hub_unknown", detail });
  }
  const edge = edgeName(region.id, hosted);
  const withinMs = forwardedWithin(new URL(request.url).pathname, federation.settings);
  const said = { ...bindings.handover, client: bindings.network };
  const answered = await forward(request, to, { edge, handovers, withinMs, telemetry, caller }, said);
  const status = answered instanceof Response ? answered.status : answered.problem.status;
  count(telemetry, caller, { method: request.method, route: "forwarded", status, startedAt });
  return answered instanceof Response ? answered : refusal(caller, answered.problem);
}

function refusal({ requestId, trace }: Caller, problem: Problem): Response {
  const headers = {
    "content-type": PROBLEM_TYPE,
    "cache-control": "no-store",
    [REQUEST_ID_HEADER]: requestId,
    ...(trace && { traceparent: trace }),
    ...retryAfter(problem),
  };
  return new Response(JSON.stringify(problemBody(problem)), { status: problem.status, headers });
}
