/** The path of a Worker's request through Cloudflare's network, to an origin whose DNS record is proxied. */
import { connect } from "cloudflare:sockets";

export type Send = (request: Request) => Promise<Response>;

/** The address that Cloudflare documents for requests of Workers. */
const WORKER_ADDRESS = "2a06:98c0:3600::103";
/** Some of the extensions that a zone caches by default. */
const STATIC_FILE = /\.(css|csv|gif|ico|jpe?g|js|pdf|png|svg|webp|woff2?|zip)$/i;
const KEPT_MS = 120 * 60_000;
const MAX_KEPT = 100;
/** 127.0.0.1 stands for the host names of local regions and clusters. */
const IP_ADDRESS = /^(?!127\.0\.0\.1$)(\[|[\d.]+$)/;

interface Kept {
  readonly at: number;
  readonly headers: [string, string][];
  readonly body: ArrayBuffer;
}

const cache = new Map<string, Kept>();

/** Answers from the zone's cache, which keeps a static file for two hours unless its response forbids that. */
export function cached(send: Send): Send {
  return async (request) => {
    const { method, url, cf } = request as Request<unknown, RequestInitCfProperties>;
    const isRefused = request.cache === "no-store" || cf?.cacheLevel === "bypass";
    if (isRefused || method !== "GET" || !STATIC_FILE.test(new URL(url).pathname)) return send(request);
    let kept = cache.get(url);
    if (!kept || Date.now() - kept.at >= KEPT_MS) {
      const response = await send(request);
      const isPrivate = /private|no-store|no-cache|max-age=0/.test(response.headers.get("cache-control") ?? "");
      if (response.status !== 200 || isPrivate) return response;
      kept = { at: Date.now(), headers: [...response.headers], body: await response.arrayBuffer() };
      if (cache.size >= MAX_KEPT) cache.clear();
      cache.set(url, kept);
    }
    const age = String(Math.floor((Date.now() - kept.at) / 1_000));
    return new Response(kept.body.slice(0), { headers: [...kept.headers, ["age", age]] });
  };
}

/** Refuses IP addresses, appends to `x-forwarded-for`, and reports a failed connection with a status instead of an error. */
export function proxied(send: Send): Send {
  return async (request) => {
    if (IP_ADDRESS.test(new URL(request.url).hostname))
      return new Response("error code: 1003", { status: 403, headers: { server: "cloudflare" } });
    if (request.headers.has("x-forwarded-for")) request.headers.append("x-forwarded-for", WORKER_ADDRESS);
    // workerd throws the same error whether or not the request has arrived, and 521 promises that it has not.
    const isWrite = request.method !== "GET" && request.method !== "HEAD";
    const before = isWrite ? await connectionFailure(request.url) : null;
    if (before !== null) return errorPage(before);
    try {
      return await send(request);
    } catch (error) {
      if (request.signal.aborted) throw error;
      return errorPage((isWrite ? null : await connectionFailure(request.url)) ?? 520);
    }
  };
}

/** Returns 521 if the origin refuses a connection, 530 if its name is unknown, and otherwise null. */
async function connectionFailure(url: string): Promise<521 | 530 | null> {
  const { hostname, port, protocol } = new URL(url);
  const socket = connect(`${hostname}:${port || (protocol === "https:" ? 443 : 80)}`);
  socket.closed.catch(() => undefined);
  try {
    await socket.opened;
    return null;
  } catch (error) {
    // workerd hides a failed lookup behind this text.
    return String(error).includes("internal error") ? 530 : 521;
  } finally {
    socket.close().catch(() => undefined);
  }
}

/** Cloudflare compresses text for a client that accepts that, and then makes the ETag weak. */
export function weakened(request: Request, response: Response): Response {
  const of = (name: string): string => response.headers.get(name) ?? "";
  const isCompressed =
    /gzip|br|zstd/.test(request.headers.get("accept-encoding") ?? "") && /^text\/|json/.test(of("content-type"));
  if (!isCompressed || !of("etag").startsWith('"') || of("cache-control").includes("no-transform")) return response;
  const copy = new Response(response.body, response);
  copy.headers.set("etag", `W/${of("etag")}`);
  return copy;
}

const errorPage = (status: number): Response => new Response(`error code: ${status}`, { status });
