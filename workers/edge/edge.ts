/** The phases of an HTTP request, in their order. README.md has the diagram. */
import { type Context, Hono, type Next } from "hono";
import { routePath } from "hono/route";
import { DeploymentError, type Env } from "../../durable-objects/deployment/index.ts";
import { DEPTH_HEADER } from "../../durable-objects/links/index.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import type { Position } from "../../hub-core/catalog/routing/index.ts";
import { type Caller, MAX_DECLARATION_BYTES } from "../../hub-core/hub/index.ts";
import { MAX_BACKUP_BYTES } from "../api/admin/backup/index.ts";
import { offerSession } from "../api/sessions/upgrade.ts";
import { apiRoutes } from "../app.ts";
import { type Awaitable, andThen } from "../base/awaitable.ts";
import { continued, telemetryOf } from "../base/telemetry/index.ts";
import { consoleInstead } from "../console/serve/index.ts";
import { addressOf, askedOf, FROM_CLIENT, type Handover } from "../hub-client/index.ts";
import { passToSite } from "../isolate/site-selector.ts";
import { anyone, requires } from "../pipeline/auth/index.ts";
import { bindingsOf, networkOf } from "../pipeline/bindings.ts";
import type { EdgeBindings, EdgeEnv } from "../pipeline/edge-env.ts";
import {
  bodyLimit,
  crossOrigin,
  defect,
  failed,
  headOf,
  invalid,
  jsonBody,
  MAX_BODY_BYTES,
  MAX_KEYS_BODY_BYTES,
  problemBody,
  problemHeaders,
  type RequestHead,
  requestIdOf,
  requestLimits,
  securityHeaders,
  sendProblem,
  takesKeys,
  unknownRoute,
} from "../pipeline/http/index.ts";
import { HttpScope } from "../pipeline/request-scope.ts";
import { count, identifyResponse, respond } from "../pipeline/respond.ts";
import { hasTicket, redeem, ticketOf } from "../pipeline/tickets/index.ts";
import { proxyRoutes } from "../proxy/index.ts";
import { tooManyRequests } from "./admission.ts";
import { directLookUp } from "./direct/look-up.ts";
import { directRoute } from "./direct/route.ts";
import { forwardTo } from "./forward.ts";

interface Incoming {
  readonly request: Request;
  readonly head: RequestHead;
  readonly target: Pick<URL, "pathname" | "search">;
}

type Address = ReturnType<typeof addressOf>;
/** A phase before the app ends a request by returning a problem. */
type Outcome = Awaitable<Response | Problem>;

/** Phase 1, receive: gives the request its id and its trace. Every outcome returns through here. */
export function handle(request: Request, env: Env, ctx: ExecutionContext): Awaitable<Response> {
  const head = headOf(request);
  const caller = anyone(requestIdOf(head.headers), continued(head.headers));
  const incoming = { request, head, target: askedOf(head.url) };
  let scope: HttpScope | undefined;
  const send = (outcome: Response | Problem): Response => {
    const response = outcome instanceof Response ? outcome : earlyResponse(caller, outcome);
    if (scope) report(incoming, response, scope);
    return response;
  };
  const fail = (error: unknown): Response => send(failure(error, incoming, env, caller));
  try {
    scope = new HttpScope(env, ctx, caller);
    const outcome = select(incoming, scope);
    return outcome instanceof Promise ? outcome.then(send, fail) : send(outcome);
  } catch (error) {
    return fail(error);
  }
}

/**
 * Phase 2, select: decides from the host and the path whom the request is for. No earlier phase gives a path a meaning,
 * so traffic that is chosen by its host name branches off here, before `addressOf`.
 */
function select(incoming: Incoming, scope: HttpScope): Outcome {
  if (!hasValidHost(incoming.head.url)) return counted(INVALID_HOST, incoming, scope);
  const { request, head } = incoming;
  const { env, isolate } = scope;
  const { SITES: sites } = env;
  if (!sites) return selectHub(incoming, scope);
  return andThen(isolate.siteSelector.isSite(head.headers.get("host") ?? "", scope), (isSite) =>
    isSite ? passToSite(sites, request, head, isolate.deployment.region.coordinates) : selectHub(incoming, scope),
  );
}

function selectHub(incoming: Incoming, scope: HttpScope): Outcome {
  const address = addressOf(incoming.target.pathname);
  if (address.hub === null) return admit(incoming, address, FROM_CLIENT, scope);
  const forwarding = scope.isolate.handovers.read(incoming.request.headers, address.hub);
  return andThen(forwarding, (handover) => admit(incoming, address, handover, scope));
}

/** Phase 3, admit: applies the client's rate limit. */
function admit(incoming: Incoming, address: Address, handover: Handover, scope: HttpScope): Outcome {
  const tooMany = tooManyRequests(incoming.head.headers, address.path, scope.env, scope.isolate.deployment, handover);
  return andThen(tooMany, (problem) =>
    problem ? counted(problem, incoming, scope) : dispatch(incoming, address, handover, scope),
  );
}

/** Phase 4, dispatch: passes the request to the edge that hosts its hub, or else to the following phases. */
function dispatch(incoming: Incoming, { hub, path }: Address, handover: Handover, scope: HttpScope): Outcome {
  const { request, head, target } = incoming;
  const { isolate, ctx } = scope;
  const network = (): Position => networkOf(request, isolate, handover.client);
  const bindings = bindingsOf(scope, { addressed: hub, handover, network }, target.search);
  const addressed = hub === null ? request : new Request(withPath(head.url, path), request);
  if (hasTicket(target.search)) return dispatchTicket(addressed, bindings, scope);
  if (hub === null)
    return (
      directRoute(head, target, bindings) ?? directLookUp(head, path, bindings) ?? app.fetch(request, bindings, ctx)
    );
  const isHosted = isolate.deployment.hosted.includes(hub);
  return isHosted ? app.fetch(addressed, bindings, ctx) : forwardTo(hub, addressed, bindings, scope);
}

/** Only the hub named in a single-use ticket knows whether it was used, so the request goes to that hub's edge. */
async function dispatchTicket(request: Request, bindings: EdgeBindings, scope: HttpScope): Promise<Response | Problem> {
  const ticket = await ticketOf(request, bindings.addressed, bindings.peerKeys);
  if (!ticket.ok) return ticket.problem;
  const { hub } = ticket.value;
  if (!bindings.deployment.hosted.includes(hub)) return forwardTo(hub, request, bindings, scope);
  const authorized = await redeem(request, ticket.value, scope);
  return authorized.ok ? app.fetch(authorized.value, bindings, scope.ctx) : authorized.problem;
}

const usualBodies = bodyLimit(MAX_BODY_BYTES);
const keyBodies = bodyLimit(MAX_KEYS_BODY_BYTES);
const largeBodies = new Map([
  ["/admin/restore", bodyLimit(MAX_BACKUP_BYTES)],
  // The margin lets a hub explain the limit, and allows for JSON with indentation.
  ["/api/sites/apply", bodyLimit(2 * MAX_DECLARATION_BYTES)],
]);

/** Phases 5 to 9. Hono runs them from the top, and `responding` wraps all others. */
export const app = new Hono<EdgeEnv>()
  .use(responding)
  // The proxy is not screened, because it streams bodies and keeps the service's own headers.
  .route("/", proxyRoutes)
  // Phase 5, screen: the rules of MPREG's own HTTP API for browsers and for sizes.
  .use(securityHeaders, crossOrigin, requestLimits)
  // Authenticate first, so that strangers cannot make the edge read a large body.
  .use("/admin/restore", requires("admin"))
  .use("/api/sites/apply", requires("operator", "namespace"))
  .use(
    (c, next) => (largeBodies.get(c.req.path) ?? (takesKeys(c.req.path) ? keyBodies : usualBodies))(c, next),
    jsonBody,
  )
  // Phases 6 to 8, authorize, validate and operate: each route declares its permission, its schemas and its function.
  .route("/", apiRoutes)
  .notFound((c): Response => consoleInstead(c) ?? sendProblem(c, unknownRoute(c.req, app.routes)))
  .onError(failed);

/** Phase 9, respond: counts the request, and adds the headers of every response. */
async function responding(c: Context<EdgeEnv>, next: Next): Promise<void> {
  const startedAt = Date.now();
  await next();
  // If middleware refused the request, it counts for the last route that matches.
  const route = [routePath(c), routePath(c, -1)].find((path) => path !== "/*") ?? "none";
  const { status, headers, webSocket } = c.res;
  const added = respond(c, { method: c.req.method, route, status, startedAt }, {});
  offerSession(c, added);
  // The headers of a WebSocket upgrade come from the hub and are immutable.
  if (!webSocket) for (const name in added) headers.set(name, added[name] as string);
}

/**
 * Phase 10, report: schedules sending the metrics to a hub. Metrics of hub-to-hub requests wait for the next sync
 * instead, because otherwise every probe would cause an extra billed request, and would extend the caller's chain.
 */
function report({ head, target }: Incoming, response: Response, scope: HttpScope): void {
  const isPeerTraffic = target.pathname.startsWith("/peer/") && (response.ok || head.headers.has(DEPTH_HEADER));
  if (!isPeerTraffic) scope.isolate.sync.reportSoon(scope);
}

/** workerd builds the request URL from `Host` without validating it. RFC 9112 §3.2 requires a 400 response. */
const INVALID_HOST = invalid([{ path: "header.host", message: "expected a host name or an IP address, and a port" }]);

/** Most requests have the origin of the previous one, which need not be parsed again. */
let validOrigin = "http://localhost/";

function hasValidHost(url: string): boolean {
  if (url.startsWith(validOrigin)) return true;
  if (!URL.canParse(url)) return false;
  validOrigin = `${new URL(url).origin}/`;
  return true;
}

function withPath(address: string, path: string): URL {
  const url = new URL(address);
  url.pathname = path;
  return url;
}

function counted(problem: Problem, { head }: Incoming, scope: HttpScope): Problem {
  count(scope, { method: head.method, route: "none", status: problem.status, startedAt: scope.startedAt });
  return problem;
}

function failure(error: unknown, { target }: Incoming, env: Env, caller: Caller): Problem {
  const telemetry = telemetryOf(env, caller);
  if (!(error instanceof DeploymentError)) return defect(telemetry, target.pathname, error);
  telemetry.log("error", "deployment_misconfigured", { error: error.message });
  return { status: 500, code: "misconfigured", detail: "this deployment's configuration is not valid" };
}

function earlyResponse(caller: Caller, problem: Problem): Response {
  const headers = identifyResponse(caller, { ...problemHeaders(problem), "cache-control": "no-store" });
  return new Response(JSON.stringify(problemBody(problem)), { status: problem.status, headers });
}
