import type { Problem } from "../../hub-core/base/problem.ts";
import type { HubId } from "../../hub-core/base/types.ts";
import { edgeName, forward, forwardedWithin, Hubs, locateHub, namespaceStubs } from "../hub-client/index.ts";
import { refuseRemoteWhenAuthIsOff } from "../pipeline/auth/index.ts";
import type { EdgeBindings } from "../pipeline/edge-env.ts";
import type { RequestScope } from "../pipeline/request-scope.ts";
import { count } from "../pipeline/respond.ts";

/** Forwards a request to the edge that hosts `hub`. The request lists the edges it has passed, which prevents loops. */
export async function forwardTo(
  hub: HubId,
  request: Request,
  bindings: EdgeBindings,
  { env, isolate }: RequestScope,
): Promise<Response | Problem> {
  const startedAt = Date.now();
  const { method, url, headers } = request;
  const { deployment, handovers, telemetry, caller } = bindings;
  const { federation, region, hosted } = deployment;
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
  const edge = edgeName(region.id, hosted);
  const withinMs = forwardedWithin(new URL(url).pathname, federation.settings, bindings.feature?.rules?.timeoutMs);
  const handover = { ...bindings.handover, client: bindings.network, address: bindings.clientAddress };
  const answer = await forward(request, to, { edge, handovers, withinMs, telemetry, caller }, handover);
  const outcome = answer instanceof Response ? answer : answer.problem;
  count(bindings, { method, route: "forwarded", status: outcome.status, startedAt });
  return outcome;
}
