/** The edge's request entry point. It resolves the addressed hub, then forwards the request or passes it to the app. */
import { DeploymentError, type Env } from "../durable-objects/deployment/index.ts";
import type { Problem } from "../hub-core/common/problem.ts";
import type { Coordinates, HubId } from "../hub-core/common/types.ts";
import type { Caller } from "../hub-core/hub/index.ts";
import type { Position } from "../hub-core/routing/index.ts";
import { tooManyRequests } from "./admission.ts";
import { app } from "./app.ts";
import { anyone, refuseRemoteWhenAuthIsOff } from "./auth/index.ts";
import type { SendReport } from "./doubts/doubts.ts";
import { reportToOwner } from "./doubts/report-to-owner.ts";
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
  type Handover,
  Hubs,
  locateHub,
  namespaceStubs,
  nearestFirst,
  onBehalfOf,
  type StubOf,
} from "./hubs/index.ts";
import { type Isolate, isolateOf } from "./isolate.ts";
import { clientPosition, coordinatesOf, networkPosition } from "./position/index.ts";
import { type HubClient, plainRoute } from "./routing/index.ts";
import { CounterFlush, continued, count, isolateMetrics, type Telemetry, telemetryOf } from "./telemetry/index.ts";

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
  const { deployment, handovers } = isolate;
  const startedAt = Date.now();
  const caller = anyone(requestIdOf(request.headers), continued(request.headers));
  const telemetry = telemetryOf(env, caller, deployment.federation.settings.monitoring.logLevel);
  const stubOf = stubsFor(env, isolate, ctx);
  // Schedule the metrics flush first, so that it also covers requests that fail early.
  const handedIn = counterFlush.soon(startedAt, () => handIn(isolate, stubOf));
  if (handedIn) ctx.waitUntil(handedIn);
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
  const { ASSETS: assets, CLUSTERS: clusters } = env;
  const about = { search: asked.search, hub, handover, isolate, assets, clusters, stubOf, caller, telemetry, ctx };
  const network = (): Position => networkOf(request, about);
  const behind = behindOf(about);
  const plain =
    hub === null ? await plainRoute(request, asked, { startedAt, caller, telemetry, isolate, network, behind }) : null;
  if (plain) return plain;
  const bindings = bindingsOf(about, network(), behind);
  const addressed = hub === null ? request : new Request(withPath(request.url, path), request);
  if (hub !== null && !deployment.hosted.includes(hub)) return elsewhere(addressed, hub, env, isolate, bindings);
  return app.fetch(addressed, bindings, ctx);
}

/** Counts are of the isolate. */
const counterFlush = new CounterFlush(isolateMetrics);

function handIn({ here, deployment }: Isolate, stubOf: StubOf): Promise<void> {
  return counterFlush.now(nearestFirst(here, deployment.region.coordinates), stubOf);
}

interface Surroundings {
  readonly search: string;
  /** The hub named by a `/hubs/{id}` path prefix, if any. */
  readonly hub: HubId | null;
  readonly handover: Handover;
  readonly isolate: Isolate;
  readonly assets: Env["ASSETS"] | undefined;
  readonly clusters: Env["CLUSTERS"] | undefined;
  readonly stubOf: StubOf;
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  readonly ctx: ExecutionContext;
}

/** Creates stubs for this request. Workers cannot share stubs between requests. */
function stubsFor({ HUB }: Env, { deployment, calls, arrivals, router }: Isolate, ctx: ExecutionContext): StubOf {
  const keep = (call: Promise<unknown>): void => ctx.waitUntil(call);
  const stubOf = namespaceStubs(HUB, deployment.region);
  return arrivals.through(router.writes.noted(calls.through(stubOf, keep)), keep);
}

/** Maximum hubs to try for a catalog. Each attempt may take seconds to time out. */
const MAX_MIRRORED = 3;

function behindOf({ isolate: { widest }, stubOf, telemetry, ctx }: Surroundings): HubClient {
  return {
    ask: async (first, question) => {
      const order = first === null ? widest : [first, ...widest.filter((id) => id !== first)];
      return (await new Hubs({ candidates: order.slice(0, MAX_MIRRORED), stubOf, telemetry }).ask(question)).reply;
    },
    tell: (hubId, question) => new Hubs({ candidates: [hubId], stubOf, telemetry }).ask(question),
    keep: (work) => ctx.waitUntil(work),
  };
}

function networkOf({ cf }: Request, { handover, isolate }: Surroundings): Position {
  const { deployment, findPlace } = isolate;
  return networkPosition({ cf: cf ?? null, forwarded: handover.client, region: deployment.region }, findPlace);
}

function bindingsOf(about: Surroundings, network: Position, behind: HubClient): EdgeBindings {
  const { search, hub, handover, isolate, stubOf, caller, telemetry, ctx } = about;
  const { deployment, here, findPlace, handovers, tokenKeys, peerKeys, router, widest, catalogFeeds, doubts } = isolate;
  const { otherRegions } = isolate;
  const nearest = (): readonly HubId[] => {
    const near = clientPosition(saidCoordinates(new URLSearchParams(search)), () => network, findPlace);
    return nearestFirst(here, near.ok ? near.position : network);
  };
  let hubs: Hubs | null = null;
  const bindings: EdgeBindings = {
    deployment,
    caller,
    telemetry,
    handInCounts: () => handIn(isolate, stubOf),
    // Created lazily, because most route requests never contact a hub.
    get hubs() {
      const candidates = hub === null ? nearest : () => [hub];
      hubs ??= new Hubs({ candidates: candidates(), stubOf: onBehalfOf(stubOf, () => bindings.caller), telemetry });
      return hubs;
    },
    addressed: hub,
    handover,
    handovers,
    otherRegions,
    decider: (question) => router.decide(question, behind),
    mirrored: () => router.mirrored(behind),
    catalogFeeds,
    doubt: (cluster, owner) => {
      const hubs = () => new Hubs({ candidates: widest, stubOf, telemetry });
      const tell: SendReport = (to, clusters) =>
        reportToOwner(to, clusters, { deployment, hubs: hubs(), peerKeys, telemetry });
      const told = doubts.add(cluster, owner, tell, Date.now());
      if (told) ctx.waitUntil(told);
    },
    tell: (question) => behind.keep(behind.ask(null, question)),
    tellDecisions: () => router.made.tell(behind),
    network,
    findPlace,
    assets: about.assets ?? null,
    clusters: about.clusters ?? null,
    tokenKeys,
    peerKeys,
  };
  return bindings;
}

function withPath(address: string, path: string): URL {
  const url = new URL(address);
  url.pathname = path;
  return url;
}

/** Leniently reads the position from the query, only to pick a hub. The route's schema reports invalid values. */
function saidCoordinates(query: URLSearchParams): { lat?: number; lon?: number; from?: string } {
  const coordinates: Coordinates | null = coordinatesOf(query.get("lat"), query.get("lon"));
  if (coordinates) return { lat: coordinates.latitude, lon: coordinates.longitude };
  const from = query.get("from");
  return from === null ? {} : { from };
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
