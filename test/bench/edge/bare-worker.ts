/**
 * The baselines, which are minimal Hono handlers, and the limits of the runtime. A limit makes only those calls to the
 * runtime that the edge's documented behaviour requires. It checks, decides and counts nothing.
 */
import { DurableObject, env } from "cloudflare:workers";
import { Hono } from "hono";

/** A response of the edge. */
export interface Sample {
  readonly body: string;
  readonly headers: [string, string][];
}

const { SAMPLES, ORIGIN } = env as unknown as Readonly<Record<"SAMPLES" | "ORIGIN", string>>;
const { route, explained, proxied } = JSON.parse(SAMPLES) as Readonly<
  Record<"route" | "explained" | "proxied", Sample>
>;

/** The local runtime's configuration requires this class. */
export class HubObject extends DurableObject {}

const app = new Hono();
app.get("/api/route", (c) => c.json(JSON.parse(route.body)));
app.all("/proxy/:service/*", (c) => {
  const { pathname, search } = new URL(c.req.url);
  return fetch(`${ORIGIN}${pathname.replace(/^\/proxy\/[^/]+/, "")}${search}`, c.req.raw as RequestInit);
});

const ROUTE_HEADERS = new Headers(route.headers);
const FORWARDING = ["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-request-id", "via"];
const TIMEOUT_MS = 30_000;

/** The edge must see every header, to enforce the size limit or to remove those that it may not pass on. */
function read(headers: Headers): number {
  let count = 0;
  headers.forEach(() => {
    count += 1;
  });
  return count;
}

/** Sends finished text with a route's headers, two of which differ in each response. */
function send(request: Request, { body }: Sample): Response {
  read(request.headers);
  for (const name of ["x-request-id", "traceparent"]) ROUTE_HEADERS.set(name, crypto.randomUUID());
  return new Response(body, { headers: ROUTE_HEADERS });
}

/** Forwards a request with the proxy's headers, and cancels it after a timeout or when the client disconnects. */
async function forward(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  const client = String(request.cf?.clientIp);
  read(request.headers);
  const headers = new Headers(request.headers);
  for (const name of FORWARDING) headers.set(name, client);
  const attempt = new AbortController();
  const cancel = (): void => attempt.abort();
  const timer = setTimeout(cancel, TIMEOUT_MS);
  request.signal.addEventListener("abort", cancel);
  const answer = await fetch(`${ORIGIN}${pathname}`, { headers, signal: attempt.signal, redirect: "manual" });
  clearTimeout(timer);
  request.signal.removeEventListener("abort", cancel);
  const response = new Response(answer.body, answer);
  read(response.headers);
  for (const [name, value] of proxied.headers) response.headers.set(name, value);
  return response;
}

export default {
  fetch(request: Request): Response | Promise<Response> {
    const { url } = request;
    if (url.endsWith("/limit/route")) return send(request, route);
    if (url.endsWith("/limit/explained")) return send(request, explained);
    return url.endsWith("/limit/proxy") ? forward(request) : app.fetch(request);
  },
};
