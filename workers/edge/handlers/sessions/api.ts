/** Serves the requests of client sessions inside a hub's object. It translates each one into a call of an operation. */
import { getPath, tryDecodeURIComponent } from "hono/utils/url";
import type { Handshake, Served, SessionApi, SessionHost } from "../../../../durable-objects/sessions/index.ts";
import type { Problem, Reply } from "../../../../hub-core/base/problem.ts";
import { TOKEN_HEADER } from "../../../../lib/http/bearer-token.ts";
import { randomUuid } from "../../../../lib/http/random-ids.ts";
import { TextStream } from "../../../../lib/http/text-stream.ts";
import {
  type HeaderMap,
  REQUEST_HEADERS,
  SESSION_ROUTES,
  type SessionRequest,
  USE_HTTP,
} from "../../../../lib/session-protocol.ts";
import { continued } from "../../../base/telemetry/index.ts";
import { anyone } from "../../filters/auth/index.ts";
import { bindingsOf } from "../../filters/bindings.ts";
import {
  bodyTooLarge,
  clientOf,
  clientRefusal,
  defect,
  exceededLimit,
  fitsUtf8,
  HeaderCopy,
  invalid,
  MAX_BODY_BYTES,
  MAX_KEYS_BODY_BYTES,
  problemBody,
  problemHeaders,
  type RequestHead,
  requestIdOf,
  takesKeys,
  unknownRoute,
} from "../../filters/http/index.ts";
import { perform } from "../../filters/operation.ts";
import { PlainCall } from "../../filters/plain-call.ts";
import { count, respond } from "../../filters/respond.ts";
import { askedOf, FROM_CLIENT } from "../../hub-client/index.ts";
import type { StateOf } from "../../isolate/feature-state.ts";
import { openRequests } from "../../isolate/open-requests.ts";
import type { ROUTES } from "./operations.ts";
import { NEEDS_HTTP, type SessionClient, type SessionHub, SessionScope, sessionHubOf } from "./scope.ts";

const OTHER_ROUTE: Problem = {
  status: USE_HTTP,
  code: "use_http",
  detail:
    "A session carries /api/state, /api/transactions, /api/leases, /api/consensus, /api/watch and /api/route. Use HTTP for this path.",
};
const HEADER_VALUE = /^[ -~]{0,8200}$/;

/** Matches a path and query that a URL parser would leave unchanged, so no segment begins with a dot. */
const NORMAL_TARGET = /^(?:\/[\w:@~-][\w:@~.-]*)+(?:\?[\w:@~.=&%/-]+)?$/;

/** Loaded for the first request, because most isolates serve no session. */
let routes: typeof ROUTES | undefined;

export function sessionApi(host: SessionHost, stateOf?: StateOf): SessionApi {
  let shared: SessionHub | undefined;
  return (handshake) => {
    shared ??= sessionHubOf(host, stateOf);
    const hub = shared;
    return {
      serve: (request, retryKey, reserve, wait) =>
        openRequests.during(() => serve(hub, handshake, request, retryKey, { reserve, wait })),
      refuse,
      retryKeyOf,
    };
  };
}

/** The phases of `workers/edge/dispatch/edge.ts`, without those that the session's upgrade has passed for all its requests. */
async function serve(
  hub: SessionHub,
  handshake: Handshake,
  request: SessionRequest,
  retryKey: string | null,
  client: SessionClient,
): Promise<Served> {
  routes ??= (await import("./operations.ts")).ROUTES;
  const { c, scope, head, unfit } = receive(hub, handshake, request, retryKey, client);
  const { method, path } = c.req;
  const { startedAt } = scope;
  const route = routes.find((each) => each.method === method && each.pattern.test(path));
  let response: Draft;
  try {
    const tooMany = clientRefusal(head, c.env.deployment.federation.settings.limits, scope.env.CLIENT_RATE);
    const notAdmitted = (tooMany && (await tooMany)) ?? unfit;
    if (notAdmitted) {
      count(scope, { method, route: "none", status: notAdmitted.status, startedAt });
      return refuse(notAdmitted);
    }
    const tooLarge = screen(head, path, request);
    if (tooLarge || !route) response = refuse(tooLarge ?? unknownRoute(c.req, routes));
    else response = responseOf(await perform(route.operation, c, paramsOf(route.pattern, path)), c.responseHeaders);
  } catch (error) {
    response = refuse(defect(scope.telemetry, path, error));
  }
  respond(c, { method, route: route?.path ?? "none", status: response.status, startedAt }, response.headers);
  if (!scope.isAbandoned) return response;
  if (typeof response.body !== "string") await response.body.cancel();
  return refuse(NEEDS_HTTP.problem);
}

interface Received {
  readonly c: PlainCall;
  readonly scope: SessionScope;
  readonly head: RequestHead;
  /** The reason why a session cannot carry this request, if there is one. */
  readonly unfit: Problem | null;
}

/** Describes the request as the HTTP request that means the same. */
function receive(
  hub: SessionHub,
  { origin, addressed, network, address: known, headers: ofHandshake, binding }: Handshake,
  request: SessionRequest,
  retryKey: string | null,
  client: SessionClient,
): Received {
  const { headers, problem } = headersOf(request, ofHandshake, retryKey);
  const given = origin + request.path;
  const url = NORMAL_TARGET.test(request.path) ? given : new URL(given).href.replace(/#.*/s, "");
  const head = { method: request.method, url, headers, binding };
  const { pathname, search } = askedOf(url);
  const scope = new SessionScope(hub, anyone(requestIdOf(headers), continued(headers)), client);
  const address = (): string | null => known ?? clientOf(headers);
  const env = bindingsOf(
    scope,
    { addressed, network, address, binding, handover: FROM_CLIENT, session: scope },
    search,
  );
  const c = new PlainCall(env, head, pathname.includes("%") ? getPath({ url } as Request) : pathname, request.body);
  return { c, scope, head, unfit: problem ?? (SESSION_ROUTES.test(pathname) ? null : OTHER_ROUTE) };
}

function screen(head: RequestHead, path: string, { body = "" }: SessionRequest): Problem | null {
  const limit = takesKeys(path) ? MAX_KEYS_BODY_BYTES : MAX_BODY_BYTES;
  return exceededLimit(head) ?? (fitsUtf8(body, limit) ? null : bodyTooLarge(limit));
}

/** Adds a request's own headers to those of the handshake, and normalises them as HTTP does. */
function headersOf(
  { headers: own = {}, body }: SessionRequest,
  ofHandshake: HeaderMap,
  retryKey: string | null,
): { readonly headers: HeaderCopy; readonly problem: Problem | null } {
  const headers = new Map<string, string>();
  for (const name in ofHandshake) headers.set(name, ofHandshake[name] as string);
  if (body !== undefined) headers.set("content-type", "application/json");
  if (retryKey !== null) headers.set("idempotency-key", retryKey);
  for (const [spelling, value] of Object.entries(own)) {
    const name = spelling.toLowerCase();
    // Clients also read that list, and must not send a hub of 0.6.0 a header that it refuses.
    const isAllowed = REQUEST_HEADERS.has(name) || name === TOKEN_HEADER;
    if (!isAllowed || !HEADER_VALUE.test(value)) {
      const message = isAllowed
        ? "expected at most 8,200 printable ASCII characters"
        : `a request in a session may only have ${[...REQUEST_HEADERS].join(", ")}`;
      return { headers: new HeaderCopy(headers), problem: invalid([{ path: `header.${name}`, message }]) };
    }
    headers.set(name, value.trim());
  }
  return { headers: new HeaderCopy(headers), problem: null };
}

function paramsOf(pattern: RegExp, path: string): object {
  const params = pattern.exec(path)?.groups ?? {};
  if (path.includes("%")) for (const name in params) params[name] = tryDecodeURIComponent(params[name] as string);
  return params;
}

type Draft = Served & { readonly headers: Record<string, string> };

function responseOf(result: Reply | Response, headers: Record<string, string>): Draft {
  // Only another edge returns a `Response`, and a session forwards nothing.
  if (result instanceof Response) return refuse(NEEDS_HTTP.problem);
  if (!result.ok) return refuse(result.problem, headers);
  if (result.value instanceof TextStream)
    return { status: result.status, headers: { "content-type": result.value.type }, body: result.value.source };
  if (result.status === 204) return { status: 204, headers, body: "" };
  headers["content-type"] = "application/json";
  return { status: result.status, headers, body: JSON.stringify(result.value) };
}

function refuse(problem: Problem, own: HeaderMap = {}): Draft & { readonly body: string } {
  const headers = { ...own, ...problemHeaders(problem) };
  return { status: problem.status, headers, body: JSON.stringify(problemBody(problem)) };
}

/** Returns the client's key or a new one. Returns null where a 504 over HTTP has no key either. */
export function retryKeyOf({ method, path, headers = {} }: SessionRequest): string | null {
  if (method === "GET" || isAppliedByOneHub(path)) return null;
  for (const name in headers) if (name.toLowerCase() === "idempotency-key") return headers[name] ?? null;
  // Renewals are idempotent and frequent, so the group should not have to store a key for each.
  return method === "PUT" && path.startsWith("/api/leases/") ? null : randomUuid();
}

/** Another hub would not recognise the retry of a vote or of an eventual write. */
function isAppliedByOneHub(path: string): boolean {
  const [route = "", query] = path.split("?");
  if (route.startsWith("/api/consensus/")) return route.endsWith("/votes");
  return query !== undefined && new URLSearchParams(query).get("consistency")?.toLowerCase() === "eventual";
}
