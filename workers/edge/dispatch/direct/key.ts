/** The direct path of reading and writing one key. It performs the same operations as the full path and a session. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import { type Awaitable, onDemand } from "../../../base/awaitable.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { hasBody, MAX_KEYS_BODY_BYTES, type RequestHead } from "../../filters/http/index.ts";
import { DirectCall, type ReceivedRequest } from "./direct-call.ts";
import { headNeedsScreening } from "./read.ts";

/** Matches a key that needs no decoding. `conflicts` is a route of its own. */
const PLAIN_KEY = /^\/api\/state\/(?!conflicts$)([\w:@~./-]+)$/;
const withKeys = onDemand(() => import("./key-operations.ts"));

export function directKey({ request, head, target }: ReceivedRequest, env: EdgeBindings): Awaitable<Response> | null {
  const { pathname } = target;
  const key = PLAIN_KEY.exec(pathname)?.[1];
  if (key === undefined || headNeedsScreening(head)) return null;
  const isUsual = head.method === "PUT" ? hasAllowedLength(head) : head.method === "GET" && !hasBody(head);
  return isUsual ? serve(new DirectCall(env, head, pathname, head.method === "PUT" ? request : ""), key) : null;
}

function hasAllowedLength({ headers, binding }: RequestHead): boolean {
  // Only the full path counts the bytes, which a service binding may misstate.
  if (binding) return false;
  return Number(headers.get("content-length") ?? Infinity) <= MAX_KEYS_BODY_BYTES && !headers.has("transfer-encoding");
}

function serve(c: DirectCall, key: string): Awaitable<Response> {
  return withKeys(({ perform, getKey, putKey }) => {
    const operation = c.req.method === "PUT" ? putKey : getKey;
    // Only a stream is returned as a `Response`.
    const operate = (): Promise<Reply> => perform(operation, c, { key }) as Promise<Reply>;
    return c.sendReply(operation.route.getRoutingPath(), operate, JSON.stringify);
  });
}
