/** Consul's HTTP API under `/v1`. It is one route with its own table, so that other requests do not pay for it. */
import { type Context, Hono } from "hono";
import { HeaderCopy, headOf, type RequestHead } from "../../../lib/http/request-head.ts";
import type { Awaitable } from "../../../workers/base/awaitable.ts";
import { authorize } from "../../../workers/edge/filters/auth/index.ts";
import type { Call as ApiCall, EdgeBindings, EdgeEnv } from "../../../workers/edge/filters/edge-env.ts";
import { defect } from "../../../workers/edge/filters/http/index.ts";
import { PlainCall } from "../../../workers/edge/filters/plain-call.ts";
import {
  authorizationOf,
  ConsulError,
  type ConsulRequest,
  consulRequest,
  type EncodedAnswer,
  type Endpoints,
  encodeAnswer,
  findEndpoint,
  NODE_HEADER,
  nodeCommand,
  notSupported,
} from "../formats/index.ts";
import { type ConsulCall, callOf, type Handler } from "./call.ts";
import { repeatedQuery } from "./catalog/blocking.ts";
import { CATALOG_ENDPOINTS } from "./catalog/queries.ts";
import { PUBLICATION_ENDPOINTS, runAtEdge } from "./catalog/registration.ts";
import { KEY_ENDPOINTS } from "./keys/endpoints.ts";
import { SESSION_ENDPOINTS } from "./keys/sessions.ts";
import { NativeError } from "./native-error.ts";
import { STATUS_ENDPOINTS } from "./status.ts";

const ENDPOINTS: Endpoints<Handler> = {
  ...CATALOG_ENDPOINTS,
  ...KEY_ENDPOINTS,
  ...SESSION_ENDPOINTS,
  ...STATUS_ENDPOINTS,
  ...PUBLICATION_ENDPOINTS,
};

/** An agent's token registers and looks up services. It has no access to keys and sessions. */
const FOR_AGENTS = /^(agent|catalog|health|mpreg|status)\//;

export const CONSUL_ROUTE = "/v1/*";

async function handle(c: Context<EdgeEnv>): Promise<Response> {
  const { body, ...init } = await serveConsul(headOf(c.req.raw), c.req.path, () => c.req.bytes(), c.env);
  return new Response(body, init);
}

export const consulRoutes = new Hono<EdgeEnv>().all(CONSUL_ROUTE, Object.assign(handle, { permission: "viewer" }));

/** Answers any request under `/v1`. Errors have the form that Consul's clients expect. */
export async function serveConsul(
  head: RequestHead,
  path: string,
  readBody: () => Awaitable<Uint8Array>,
  env: EdgeBindings,
): Promise<EncodedAnswer<BodyInit>> {
  const c = new PlainCall(env, withConsulToken(head), path);
  try {
    const problem = await authorize(c, "viewer", "agent");
    if (problem) throw new NativeError(problem);
    const repeated = await repeatedQuery(c);
    if (repeated) return encodeAnswer(repeated, null);
    const url = new URL(head.url);
    return await answer(c, url, consulRequest(head.method, url, await readBody()));
  } catch (error) {
    const refusal = error instanceof ConsulError ? error : new NativeError(defect(env.telemetry, path, error));
    return (head.headers.has(NODE_HEADER) ? refusal : refusal.forClient()).encode();
  }
}

/** Lets the usual authorization see Consul's token. */
function withConsulToken(head: RequestHead): RequestHead {
  const { url, headers } = head;
  // Parsing is slow, and few URLs can have the parameter `token`, spelled out or escaped.
  const query = /token|%/.test(url) ? new URL(url).searchParams : null;
  const authorization = authorizationOf(headers, query);
  if (authorization === null || authorization === headers.get("authorization")) return head;
  const all = new Map(headers.names.map((name) => [name, headers.get(name) as string]));
  return { ...head, headers: new HeaderCopy(all.set("authorization", authorization)) };
}

async function answer(c: ApiCall, url: URL, request: ConsulRequest): Promise<EncodedAnswer<BodyInit>> {
  // A transaction may consist of reads. If it writes, its commit is authorized like any other write.
  const isWrite = request.method !== "GET" && request.path !== "txn";
  const reach = FOR_AGENTS.test(request.path) ? "agent" : "namespace";
  const needsMore = isWrite || c.env.caller.role === "agent";
  const problem = needsMore ? await authorize(c, isWrite ? "operator" : "viewer", reach) : null;
  if (problem) throw new NativeError(problem);
  const command = nodeCommand(request);
  const endpoint = command
    ? { handler: (call: ConsulCall) => runAtEdge(call, command), name: "" }
    : findEndpoint(ENDPOINTS, request);
  if (!endpoint) throw notSupported(`Consul's endpoint /v1/${request.path}`);
  const call = await callOf(c, url.hostname, request);
  try {
    return await call.api.reads.send(encodeAnswer(await endpoint.handler(call, endpoint.name), request.query));
  } finally {
    call.api.reads.endTurn();
  }
}
