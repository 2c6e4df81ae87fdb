import { MAX_SERVICE_TIMEOUT_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId } from "../../../hub-core/base/types.ts";
import { statedLength } from "../../../lib/http/request-head.ts";
import { endingOf } from "../../../lib/proxy/ending.ts";
import { MOST_KEPT_BYTES } from "../../../lib/proxy/payload.ts";
import { ADDRESS_HEADER, ATTEMPTS_HEADER } from "../../../lib/proxy/upstream-request.ts";
import { refuseRemoteWhenAuthIsOff } from "../filters/auth/index.ts";
import type { EdgeBindings } from "../filters/edge-env.ts";
import type { HttpProblem } from "../filters/http/index.ts";
import type { RequestScope } from "../filters/request-scope.ts";
import { count } from "../filters/respond.ts";
import { isGateway, visitorAddress } from "../handlers/proxy/visitor.ts";
import { forward, forwardedWithin, Hubs, locateHub, namespaceStubs } from "../hub-client/index.ts";

/** Forwards a request to the edge that hosts `hub`. The request lists the edges it has passed, which prevents loops. */
export async function forwardTo(
  hub: HubId,
  request: Request,
  bindings: EdgeBindings,
  { env, isolate }: RequestScope,
): Promise<Response | Problem> {
  const startedAt = Date.now();
  const { method, url, headers } = request;
  const { deployment, telemetry } = bindings;
  const { federation, region } = deployment;
  const isWrite = !["GET", "HEAD"].includes(method);
  const stranger = refuseRemoteWhenAuthIsOff(bindings, url, headers.get("origin") ?? undefined, isWrite);
  if (stranger) return stranger;
  const hubs = new Hubs({ candidates: isolate.widest, stubOf: namespaceStubs(env.HUB, region), telemetry });
  const to = await locateHub(hub, deployment, hubs);
  if (!to) {
    const { reply } = await hubs.ask({ kind: "locate", hubId: hub });
    if (!reply.ok && reply.problem.code === "hub_starting") return reply.problem;
    const detail = `no hub named ${hub} is known in region ${region.id} of federation ${federation.name}`;
    return { status: 404, code: "hub_unknown", detail };
  }
  const { pathname } = new URL(url);
  const withinMs = forwardedWithin(pathname, federation.settings, serviceMsOf(request, bindings));
  const isProxied = pathname.startsWith("/proxy/");
  const sent = isProxied && isGateway(headers, bindings) ? withVisitor(request, bindings) : request;
  const answer = await forward(sent, to, bindings, bindings.handover, withinMs);
  const outcome = answer instanceof Response ? answer : answer.problem;
  count(bindings, { method, route: "forwarded", status: outcome.status, startedAt });
  return isProxied ? withAttempts(outcome) : outcome;
}

/** The other edge enforces the service's timeout. It grows with an upload, and a new isolate does not know it yet. */
function serviceMsOf({ body, headers }: Request, { feature }: EdgeBindings): DurationMs | undefined {
  const isUpload = body !== null && (statedLength(headers) ?? Infinity) > MOST_KEPT_BYTES;
  return isUpload || feature?.rules === null ? MAX_SERVICE_TIMEOUT_MS : feature?.rules?.timeoutMs;
}

function withVisitor(request: Request, bindings: EdgeBindings): Request {
  const address = visitorAddress(request.headers, bindings);
  const sent = new Request(request);
  if (address === null) sent.headers.delete(ADDRESS_HEADER);
  else sent.headers.set(ADDRESS_HEADER, address);
  return sent;
}

/** If the other edge's response is lost, a cluster may have got the request. */
function withAttempts(outcome: Response | Problem): Response | HttpProblem {
  if (!(outcome instanceof Response)) {
    const isLost = outcome.code === "region_unreachable" && outcome.extra?.reached !== false;
    return isLost ? { ...outcome, headers: { [ATTEMPTS_HEADER]: "1" } } : outcome;
  }
  const isOfEdge =
    outcome.headers.has(ATTEMPTS_HEADER) || outcome.headers.get("content-type")?.includes("problem+json");
  if (outcome.status < 500 || isOfEdge || endingOf(outcome) === "unsent") return outcome;
  const marked = new Response(outcome.body, outcome);
  marked.headers.set(ATTEMPTS_HEADER, "1");
  return marked;
}
