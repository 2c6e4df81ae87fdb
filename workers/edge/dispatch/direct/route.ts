/** The direct path of `GET /api/route`. */
import type { RouteQuery } from "../../../../lib/http/route-query.ts";
import type { Awaitable } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { answerRoute, type Decision, ROUTE_PATH, ROUTE_PERMISSION } from "../../handlers/routing/route/index.ts";
import { decisionJson } from "./decision-json.ts";
import { DirectCall, type ReceivedRequest } from "./direct-call.ts";
import { needsScreening, type Read, serveRead } from "./read.ts";
import { routeQueryOf } from "./route-query.ts";

const ROUTE: Read<RouteQuery, Decision> = {
  route: ROUTE_PATH,
  permission: ROUTE_PERMISSION,
  run: answerRoute,
  toJson: decisionJson,
};

export function directRoute({ head, target }: ReceivedRequest, env: EdgeBindings): Awaitable<Response> | null {
  const { pathname, search } = target;
  if (pathname !== ROUTE_PATH || head.method !== "GET" || needsScreening(head)) return null;
  const query = routeQueryOf(search);
  return query && serveRead(ROUTE, new DirectCall(env, head, pathname), query);
}
