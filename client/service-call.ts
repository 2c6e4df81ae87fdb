/** `mpreg.fetch`, which calls a service through the proxy of an edge (CLIENT-6). */

import type { CodeOf } from "../hub-core/base/error-codes.ts";
import { limitCodings } from "../lib/http/codings.ts";
import { unlinkAfter } from "./abort-link.ts";
import { changeable, isFrozen } from "./changeable-response.ts";
import { NOT_RUNNING, problemOf } from "./errors.ts";
import type { Failover, SendOptions } from "./failover.ts";
import type { FlagCarrier } from "./flags.ts";
import { keepBody } from "./kept-body.ts";
import { isRead } from "./retry.ts";
import { dataCentreHint, positionOf } from "./route.ts";
import { IS_BROWSER, IS_WORKER } from "./runtime.ts";
import { SERVICE_WITHIN_MS } from "./timeouts.ts";

/** The caller's own additions to a request that it forwards. */
export type ForwardOptions = Pick<RequestInit, "headers" | "signal">;

export interface ServiceMethods {
  /**
   * Calls the service through the edge's proxy, which picks the best cluster and fails over. `target` is a path, or a
   * visitor's request to forward. The `x-mpreg-*` headers of a request are dropped, so name yours in `init`.
   * Middleware may change the headers of the response.
   * @example mpreg.fetch("checkout", request)
   */
  fetch(service: string, target: string | Request, init?: RequestInit | Request): Promise<Response>;
  /**
   * Forwards a visitor's request to another path.
   * @example mpreg.fetch("checkout", "/v2/basket", request, { headers: { "x-mpreg-version": "^2" } })
   */
  fetch(service: string, path: string, request: Request, init?: ForwardOptions): Promise<Response>;
}

/**
 * These describe the visitor's connection, or steer MPREG. With this program's rights, a visitor could otherwise choose
 * a namespace or a version.
 */
const NOT_FROM_VISITOR = /^(?:(?:host|connection|keep-alive|transfer-encoding|expect)$|x-mpreg-)/;
/** As in the Fetch standard. */
const MAX_REDIRECTS = 20;

export function serviceFetch(edges: Failover, carry: FlagCarrier): ServiceMethods["fetch"] {
  return async (service: string, target: string | Request, init?: RequestInit | Request, added?: ForwardOptions) => {
    if (isRequest(service as never)) throw new TypeError("the first argument of fetch must be a service's name");
    if (typeof target === "string") {
      const path = proxyPath(service, target);
      if (isRequest(init)) return changeable(await forward(edges, path, init, init.redirect, checked(added)));
      return changeable(await callService(edges, path, { ...init, headers: ownHeaders(init?.headers) }));
    }
    if (!isRequest(target)) throw new TypeError("the second argument of fetch must be a path or a Request");
    const options = checked(init);
    // Unlike `search`, this keeps a lone question mark.
    const path = proxyPath(service, new URL(target.url).href.replace(/^.*?\/\/[^/]*|#.*/g, ""));
    return carry((note) => forward(edges, path, target, "manual", options, note).then(changeable));
  };
}

function checked(given: RequestInit | Request | null | undefined): ForwardOptions {
  if (isRequest(given) || Object.keys(given ?? {}).some((name) => name !== "headers" && name !== "signal"))
    throw new TypeError("after a Request, fetch takes only headers and signal: pass new Request(request, options)");
  return given ?? {};
}

/** A program cannot change the headers that the runtime has received, so none of those is the program's own. */
function ownHeaders(given: RequestInit["headers"] = {}): NonNullable<RequestInit["headers"]> {
  return given instanceof Headers && isFrozen(given) ? visitorsHeaders(given) : given;
}

function visitorsHeaders(received: Headers): Headers {
  // In a Worker, only a copy of the whole keeps the bytes of a value that is not UTF-8.
  const headers = new Headers(received);
  for (const name of [...headers.keys()]) if (NOT_FROM_VISITOR.test(name)) headers.delete(name);
  return headers;
}

async function forward(
  edges: Failover,
  path: string,
  request: Request,
  redirect: Request["redirect"],
  added: ForwardOptions,
  note?: object,
): Promise<Response> {
  const headers = visitorsHeaders(request.headers);
  limitCodings(headers, request);
  const position = positionOf(request);
  if (position) headers.set("x-mpreg-position", `${position.lat},${position.lon}`);
  // Only in a Worker can a visitor not forge this header. Cloudflare replaces it on the way to an edge's URL.
  const address = IS_WORKER && headers.get("cf-connecting-ip");
  if (address) headers.set("x-mpreg-client-address", address);
  else headers.delete("cf-connecting-ip");
  if (redirect === "manual") headers.set("x-mpreg-origin", new URL(request.url).origin);
  if (added.headers) for (const [name, value] of inUtf8(ownHeaders(added.headers))) headers.set(name, value);
  const hasNoBody = /^(GET|HEAD)$/.test(request.method);
  // No `fetch` can send on such a body, so the client answers as an edge would. A gateway from HTTP/2 may add an empty one.
  if (hasNoBody && (await request.body?.getReader().read())?.value) {
    const problem = {
      type: "urn:mpreg:problem:body_unexpected",
      title: "Bad request",
      status: 400,
      detail: `A ${request.method} request cannot have a body. Remove the body, or use POST.`,
      code: "body_unexpected" satisfies CodeOf<400>,
    };
    return Response.json(problem, { status: 400, headers: { "content-type": "application/problem+json" } });
  }
  const { body, again, signal, unlink } = await keepBody(request, added.signal ?? request.signal, hasNoBody);
  const hint = edges.isBound && dataCentreHint(request);
  const init = {
    method: request.method,
    headers,
    body,
    redirect,
    signal,
    ...hint,
    ...(note && { cf: { ...(hint as { cf?: object }).cf, ...note } }),
  };
  // Unlike `fetch`, a binding would keep the length of a body that has been replaced.
  if (!(body instanceof ReadableStream)) headers.delete("content-length");
  let response: Response | undefined;
  try {
    response = await callService(edges, path, init as RequestInit, { isForwarded: true, bodyAgain: again });
  } finally {
    if (unlink) unlinkAfter(response?.body ?? null, unlink);
  }
  return orPage(response);
}

/**
 * An edge that cannot serve a browser adds a page to its problem, for the case that no other edge can either. Wrangler's
 * answer for a federation that is not running is replaced too, because it lacks the remedy.
 */
async function orPage(response: Response): Promise<Response> {
  if (response.status !== 503 || response.headers.has("x-mpreg-attempts")) return response;
  const {
    detail,
    page = NOT_RUNNING.test(detail) && detail,
    page_headers: headers,
  } = await problemOf(response.clone());
  return typeof page === "string" ? new Response(page, { status: 503, headers: headers as HeadersInit }) : response;
}

async function callService(
  edges: Failover,
  path: string,
  init: RequestInit,
  sending: Pick<SendOptions, "isForwarded" | "bodyAgain"> = {},
): Promise<Response> {
  // A Worker's own request is valid and has the right encoding.
  if (!(IS_WORKER && sending.isForwarded)) {
    init = { ...init, headers: inUtf8(init.headers) };
    // Throws for invalid options, such as a GET with a body. The same error from `fetch` would count as an outage.
    new Request("http://edge", { ...init, headers: {}, signal: null, body: (init.body ?? null) === null ? null : "" });
  }
  // The edge recognises `mpreg.fetch` by that header. In a browser, each service would have to allow it in its preflight.
  const separatesToken = !IS_BROWSER;
  const options = { isStream: true, isProxied: true, withinMs: SERVICE_WITHIN_MS, ...sending, separatesToken };
  // A long stream can be sent only once, and workerd reports a refused connection like a broken one.
  const hasOneChance = (IS_WORKER && !edges.isBound) || init.body instanceof ReadableStream;
  if (hasOneChance && !isRead(init.method?.toUpperCase() ?? "GET")) await edges.skipDead(init.signal);
  if ((init.redirect ?? "follow") !== "follow" || !(separatesToken || edges.isBound))
    return edges.send(path, init, options);
  // The runtime would take our token, or the rights of a binding, to any address that a service names.
  for (let hops = 0; hops <= MAX_REDIRECTS; hops++) {
    const response = await edges.send(path, { ...init, redirect: "manual" }, options);
    const location = response.headers.get("location");
    if (location === null || ![301, 302, 303, 307, 308].includes(response.status))
      return hops > 0 ? asRedirected(response) : response;
    const base = edges.urlOf(response);
    const { href } = new URL(location, base + path);
    const prefix = new URL(`${base}/proxy/`).href;
    const isProxied = href.startsWith(prefix);
    if (!isProxied && edges.isBound && href.startsWith(`${base}/`)) return response;
    await response.body?.cancel();
    init = redirected(init, response.status, isProxied);
    if (init.body instanceof ReadableStream) init.body = (await sending.bodyAgain?.()) ?? init.body;
    if (!isProxied) return asRedirected(await edges.fetchElsewhere(href, init));
    path = `/proxy/${href.slice(prefix.length)}`;
  }
  throw new TypeError(`${path} has redirected more than ${MAX_REDIRECTS} times`);
}

function asRedirected(response: Response): Response {
  return Object.defineProperty(response, "redirected", { value: true });
}

/** An edge can read headers only as UTF-8, but outside a Worker `fetch` sends one byte for each character. */
function inUtf8(headers: RequestInit["headers"] = {}): Headers {
  if (IS_WORKER) return new Headers(headers);
  const pairs = (Symbol.iterator in headers ? [...(headers as Headers)] : Object.entries(headers)) as [
    string,
    string,
  ][];
  return new Headers(
    pairs.map(([name, value]): [string, string] => {
      try {
        // Throws unless the value is ASCII, or the caller has encoded it.
        if (/^x-mpreg-/i.test(name)) decodeURIComponent(escape(value));
        return [name, value];
      } catch {
        return [name, unescape(encodeURIComponent(value))];
      }
    }),
  );
}

/** Follows "HTTP-redirect fetch" of the Fetch standard. */
function redirected(init: RequestInit, status: number, isProxied: boolean): RequestInit {
  const method = init.method?.toUpperCase();
  const becomesGet = status === 303 ? method !== "HEAD" : status < 303 && method === "POST";
  const headers = [...new Headers(init.headers)]
    .filter(([name]) => isProxied || !/^(?:authorization$|cookie$|x-mpreg-)/.test(name))
    .filter(([name]) => !(becomesGet && name.startsWith("content-")));
  return { ...init, headers, ...(becomesGet && { method: "GET", body: null }) };
}

/** With `..`, a path could reach the API with this client's rights. */
function proxyPath(service: string, path: string): string {
  const prefix = `/proxy/${encodeURIComponent(service)}/`;
  const whole = prefix + path.replace(/^\//, "");
  if (!new URL(whole, "http://edge").pathname.startsWith(prefix))
    throw new TypeError(`the path ${path} leaves the service ${service}: resolve its .. segments first`);
  return whole;
}

/** Frameworks and miniflare have classes of their own. */
function isRequest(given: RequestInit | Request | null | undefined): given is Request {
  return typeof (given as Request | undefined)?.arrayBuffer === "function";
}
