/** The phases of an HTTP request, in their order. `build-app.ts` has phases 5 to 9, and `../README.md` the diagram. */

import { DeploymentError, type Env, loadParserFor } from "../../../durable-objects/deployment/index.ts";
import { dataCentreOf } from "../../../durable-objects/diagnostics/data-centre.ts";
import type { SessionApi, SessionHost } from "../../../durable-objects/sessions/index.ts";
import { GATE_REPORT_PATH } from "../../../hub-core/base/load/gate-note.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import type { Position } from "../../../hub-core/catalog/routing/index.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { priorityOfUrl } from "../../../lib/http/priority.ts";
import { type Awaitable, andThen } from "../../base/awaitable.ts";
import { shed } from "../../base/shed.ts";
import { continued, telemetryOf } from "../../base/telemetry/index.ts";
import { anyone, readBinding } from "../filters/auth/index.ts";
import { bindingsOf, networkOf } from "../filters/bindings.ts";
import type { EdgeBindings } from "../filters/edge-env.ts";
import {
  clientAddressOf,
  defect,
  headOf,
  invalid,
  problemBody,
  problemHeaders,
  requestIdOf,
} from "../filters/http/index.ts";
import { isolateOf } from "../filters/isolate.ts";
import { HttpScope } from "../filters/request-scope.ts";
import { count, identifyResponse, isRoutinePeerCall } from "../filters/respond.ts";
import { hasTicket } from "../filters/tickets/parameter.ts";
import { isGateway } from "../handlers/proxy/visitor.ts";
import { addressOf, askedOf, FROM_CLIENT, type Handover } from "../hub-client/index.ts";
import { tooManyRequests } from "./admission.ts";
import { Apps } from "./apps.ts";
import { type ReceivedRequest, serveDirectly } from "./direct/index.ts";
import type { EdgeFeature } from "./feature.ts";
import { forwardTo } from "./forward.ts";
import { gateReport } from "./gate-report.ts";

export interface Bound {
  readonly props: unknown;
}

export interface Edge {
  readonly feature: EdgeFeature | null;
  readonly apps: Apps;
  /** Only the entrypoint `Api` passes `bound`. */
  handle(request: Request, env: Env, ctx: ExecutionContext, bound?: Bound): Awaitable<Response>;
  loadSessionApi(): Promise<(host: SessionHost) => SessionApi>;
}

/** With null, the edge serves only the federation's API. */
export function edgeWith(feature: EdgeFeature | null): Edge {
  const edge: Edge = {
    feature,
    apps: new Apps(feature),
    handle: (request, env, ctx, bound) => receive(edge, request, env, ctx, bound),
    async loadSessionApi() {
      const { sessionApi } = await import("../handlers/sessions/api.ts");
      return (host) => sessionApi(host, feature?.stateOf);
    },
  };
  return edge;
}

interface Incoming extends ReceivedRequest {
  readonly edge: Edge;
}

type Address = ReturnType<typeof addressOf>;
/** A phase before the app ends a request by returning a problem. */
type Outcome = Awaitable<Response | Problem>;

/** Phase 1, receive: gives the request its id and its trace. Every outcome returns through here. */
function receive(edge: Edge, request: Request, env: Env, ctx: ExecutionContext, bound?: Bound): Awaitable<Response> {
  const head = headOf(request);
  const caller = anyone(requestIdOf(head.headers), continued(head.headers));
  let incoming: Incoming = { edge, request, head, target: askedOf(head.url) };
  let scope: HttpScope | undefined;
  const send = (outcome: Response | Problem): Response => {
    const response = outcome instanceof Response ? outcome : earlyResponse(caller, outcome);
    if (scope) report(incoming, response, scope);
    return response;
  };
  const fail = (error: unknown): Response => send(failure(error, incoming, env, caller));
  try {
    const loading = loadParserFor(env);
    if (loading) return loading.then(() => receive(edge, request, env, ctx, bound), fail);
    scope = new HttpScope(env, isolateOf(env, edge.feature?.stateOf), ctx, caller, request);
    scope.isolate.clock.beginRequest();
    if (bound) {
      const binding = readBinding(bound.props, scope.isolate.deployment.federation.settings.security);
      if (!binding.ok) return send(counted(binding.problem, incoming, scope));
      incoming = { ...incoming, head: { ...head, binding: binding.value } };
    }
    const outcome = scope.isolate.paths.isLocated ? select(incoming, scope) : locateAndSelect(incoming, scope);
    return outcome instanceof Promise ? outcome.then(send, fail) : send(outcome);
  } catch (error) {
    return fail(error);
  }
}

/** The data centre decides which region the isolate follows. An isolate never moves, so later requests skip this. */
function locateAndSelect(incoming: Incoming, scope: HttpScope): Outcome {
  const { paths, deployment } = scope.isolate;
  paths.location.observe(incoming.head, incoming.request.cf);
  const located = paths.location.confirm(incoming.head, () => dataCentreOf(deployment), scope.keep);
  return andThen(located, () => select(incoming, scope));
}

/**
 * Phase 2, select: decides from the host and the path whom the request is for. No earlier phase gives a path a meaning,
 * so traffic that is chosen by its host name branches off here, before `addressOf`.
 */
function select(incoming: Incoming, scope: HttpScope): Outcome {
  if (!hasValidHost(incoming.head.url)) return counted(INVALID_HOST, incoming, scope);
  const { edge, request, head } = incoming;
  // A Worker may pass on its visitor's headers, which must not select a site or count as those of another edge.
  if (head.binding) return admit(incoming, addressOf(incoming.target.pathname), FROM_CLIENT, scope);
  const report = incoming.target.pathname === GATE_REPORT_PATH ? gateReport(request, scope) : null;
  if (report) return report;
  const selected = edge.feature?.select(request, head, scope);
  return selected
    ? andThen(selected, (response) => response ?? selectHub(incoming, scope))
    : selectHub(incoming, scope);
}

function selectHub(incoming: Incoming, scope: HttpScope): Outcome {
  const address = addressOf(incoming.target.pathname);
  if (address.hub === null) return admit(incoming, address, FROM_CLIENT, scope);
  const forwarding = scope.isolate.handovers.read(incoming.request.headers, address.hub);
  return andThen(forwarding, (handover) => admit(incoming, address, handover, scope));
}

/** Phase 3, admit: refuses what an overloaded hub would refuse, and applies the client's rate limit. */
function admit(incoming: Incoming, address: Address, handover: Handover, scope: HttpScope): Outcome {
  scope.wasThrottled = !scope.isolate.throttles.admits(incoming.head, scope.startedAt);
  if (scope.wasThrottled) return counted(shed(priorityOfUrl(incoming.head).priority).problem, incoming, scope);
  const tooMany = tooManyRequests(incoming.head, address.path, scope, handover, incoming.edge.feature);
  return andThen(tooMany, (problem) =>
    problem ? counted(problem, incoming, scope) : dispatch(incoming, address, handover, scope),
  );
}

/** Phase 4, dispatch: passes the request to the edge that hosts its hub, or else to the following phases. */
function dispatch(incoming: Incoming, { hub, path }: Address, handover: Handover, scope: HttpScope): Outcome {
  const { request, head, target } = incoming;
  const { apps } = incoming.edge;
  const { isolate, ctx } = scope;
  const network = (): Position => networkOf(request, isolate, handover.client);
  const binding = head.binding ?? handover.binding;
  const address = (): string | null =>
    handover.address ??
    clientAddressOf(head.headers, head.binding ? undefined : request.cf, scope.env.MPREG_TRUSTED_PROXIES);
  const bindings = bindingsOf(scope, { addressed: hub, binding, handover, network, address }, target.search);
  const addressed = hub === null ? request : new Request(withPath(head.url, path), request);
  if (hasTicket(target.search) && !isGateway(head.headers, bindings))
    return dispatchTicket(apps, addressed, bindings, scope);
  if (hub === null) return serveDirectly(incoming, bindings, ctx) ?? apps.fetch(request, bindings, ctx);
  const isHosted = isolate.deployment.hosted.includes(hub);
  return isHosted ? apps.fetch(addressed, bindings, ctx) : forwardTo(hub, addressed, bindings, scope);
}

/** Only the hub named in a single-use ticket knows whether it was used, so the request goes to that hub's edge. */
async function dispatchTicket(
  apps: Apps,
  request: Request,
  bindings: EdgeBindings,
  scope: HttpScope,
): Promise<Response | Problem> {
  const { redeem, ticketOf } = await import("../filters/tickets/redeem.ts");
  const ticket = await ticketOf(request, bindings.addressed, bindings.peerKeys);
  if (!ticket.ok) return ticket.problem;
  const { hub } = ticket.value;
  if (!bindings.deployment.hosted.includes(hub)) return forwardTo(hub, request, bindings, scope);
  const authorized = await redeem(request, ticket.value, scope);
  if (!authorized.ok) return authorized.problem;
  bindings.binding = ticket.value.binding;
  return apps.fetch(authorized.value, bindings, scope.ctx);
}

/** Phase 10, report: schedules sending the metrics to a hub. */
function report({ head, target }: Incoming, response: Response, scope: HttpScope): void {
  if (!scope.wasThrottled) scope.isolate.throttles.answered(head, scope.wasShed, Date.now());
  const isPeerTraffic = target.pathname.startsWith("/peer/") && isRoutinePeerCall(head.headers, response);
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
