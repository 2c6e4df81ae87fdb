/** The direct path of Consul's `catalog/*` and `health/*`, which the edge answers from memory as it does routes. */

import { type Awaitable, onDemand } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { DirectCall, type ReceivedRequest } from "./direct-call.ts";
import { needsScreening } from "./read.ts";

const NO_BODY = new Uint8Array();
const withConsul = onDemand(() => import("../../../../addons/consul/edge/routes.ts"));

export function directLookUp({ head, target }: ReceivedRequest, env: EdgeBindings): Awaitable<Response> | null {
  if (head.method !== "GET" || needsScreening(head)) return null;
  const c = new DirectCall(env, head, target.pathname);
  return withConsul(async ({ serveConsul, CONSUL_ROUTE }) => {
    const answer = await serveConsul(head, target.pathname, () => NO_BODY, env);
    // Consul's errors name this header, which is one of the usual headers and must not be given again.
    delete answer.headers["x-content-type-options"];
    return c.sendEncoded(CONSUL_ROUTE, answer);
  });
}
