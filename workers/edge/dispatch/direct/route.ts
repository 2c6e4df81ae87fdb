/** The direct path: it answers a usual `GET /api/route` without Hono, with the functions of the full path. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import { type Awaitable, andThen } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import {
  defect,
  exceededLimit,
  hasBody,
  problemBody,
  problemHeaders,
  type RequestHead,
} from "../../filters/http/index.ts";
import { refusal } from "../../filters/operation.ts";
import { PlainCall } from "../../filters/plain-call.ts";
import { respond } from "../../filters/respond.ts";
import { type Decision, getRoute } from "../../handlers/routing/route/index.ts";
import { offerSession } from "../../handlers/sessions/upgrade.ts";
import { decisionJson } from "./decision-json.ts";
import { jsonResponse } from "./reused-headers.ts";
import { routeQueryOf } from "./route-query.ts";

const { path: route, middleware: permission } = getRoute.route;

/** Returns null to leave the request to the full path, before anything has been done for it. */
export function directRoute(
  head: RequestHead,
  { pathname, search }: Pick<URL, "pathname" | "search">,
  env: EdgeBindings,
): Awaitable<Response> | null {
  if (pathname !== route || head.method !== "GET" || needsScreening(head)) return null;
  const query = routeQueryOf(search);
  if (query === null) return null;
  const startedAt = Date.now();
  const c = new PlainCall(env, head, route);
  const send = (reply: Reply<Decision>): Response => {
    const headers = c.responseHeaders;
    if (!reply.ok) Object.assign(headers, problemHeaders(reply.problem));
    const json = reply.ok ? decisionJson(reply.value) : JSON.stringify(problemBody(reply.problem));
    const status = reply.ok ? 200 : reply.problem.status;
    offerSession(c, headers);
    return jsonResponse(head.url, json, status, respond(c, { method: "GET", route, status, startedAt }, headers));
  };
  const fail = (error: unknown): Response => send(refusal(defect(env.telemetry, route, error)));
  try {
    const reply = andThen(permission.check(c), (problem) => (problem ? refusal(problem) : getRoute.run(c, { query })));
    return reply instanceof Promise ? reply.then(send, fail) : send(reply);
  } catch (error) {
    return fail(error);
  }
}

/** Whether the phase "screen" would refuse the request or change its response. */
export function needsScreening(head: RequestHead): boolean {
  return hasBody(head) || headNeedsScreening(head);
}

export function headNeedsScreening(head: RequestHead): boolean {
  return head.headers.has("origin") || head.headers.has("upgrade") || exceededLimit(head) !== null;
}
