/** Serves `/api/route` and `/proxy` to the programs of this machine. */

import { once } from "node:events";
import { createServer, type IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { LocalRouter } from "../../../client/local/router.ts";
import type { RouteQuery } from "../../../client/local-routing.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import { isLoopback } from "../../../hub-core/base/config/index.ts";
import { type AgentContext, type AgentPart, type ListenAddress, stopped } from "../part.ts";
import { problemFor, refusal, sendJson } from "./answers.ts";
import { LocalProxy } from "./proxy.ts";

/** Time that open requests get to finish when the agent stops. */
const DRAIN_MS = 10_000;
/** Longer than the idle timeout of common HTTP clients, so that they close a connection first. */
const KEEP_ALIVE_MS = 120_000;
const LISTS = ["tags", "exclude"];

/** Resolves when the server listens. */
export async function serveRouting(at: ListenAddress, context: AgentContext): Promise<AgentPart> {
  const ended = new AbortController();
  const router = new LocalRouter(context, {
    signal: ended.signal,
    onStatus: (error) =>
      error
        ? context.log("catalog_update_failed", `cannot update the catalog: ${error.message}`)
        : context.log("catalog_updated", "the catalog is up to date again"),
  });
  const route: LocalRouter["route"] = (query) => router.route(withDefaults(query, context));
  const proxy = new LocalProxy(router, (query) => withDefaults(query, context));
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    answer(request, response, route, proxy).catch((error: unknown) => {
      const problem = problemFor(error);
      if (problem.status === 500) context.log("routing_error", `${request.method} failed: ${problem.detail}`);
      if (response.headersSent) response.destroy();
      else sendJson(response, problem.status, problem);
    });
  };

  // The proxy has its own deadline, which grows with the size of an upload.
  const server = createServer({ requestTimeout: 0, keepAliveTimeout: KEEP_ALIVE_MS }, handle);
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    if (!sockets.has(socket)) sockets.add(socket.once("close", () => sockets.delete(socket)));
  });
  server.on("upgrade", (request, socket: Socket, head) => {
    socket.unshift(head);
    if (request.headers.upgrade?.toLowerCase() === "websocket") return handle(request, responseOn(socket, request));
    // Java's HTTP client offers h2c with every request. Node has stopped parsing by now, so it gets the request again.
    socket.unshift(withoutUpgrade(request));
    server.emit("connection", socket);
  });
  await once(server.listen(at), "listening");
  server.on("error", ({ message }) => context.log("routing_error", message));
  const { port } = server.address() as AddressInfo;
  context.log("routing_listening", `serving /api/route and /proxy on ${at.host}, port ${port}`, { ...at, port });
  void router.update();

  return {
    // It stays ready without an edge, because that is when services need the copy.
    get isReady() {
      return router.proxy !== null;
    },
    run: () => stopped(context.stop),
    // Keep serving until `close`, because a draining service still calls other services.
    async close() {
      const deadline = steadyNow() + DRAIN_MS;
      const sweep = setInterval(() => {
        server.closeIdleConnections();
        if (steadyNow() > deadline) for (const socket of sockets) socket.destroy();
      }, 100);
      await once(server.close(), "close");
      clearInterval(sweep);
      ended.abort();
    },
  };
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  route: LocalRouter["route"],
  proxy: LocalProxy,
): Promise<void> {
  const url = localUrl(request);
  const [, service] = /^\/proxy\/([^/?]+)/.exec(request.url ?? "") ?? [];
  if (service !== undefined) return proxy.forward(service, url, request, response);
  if (url.pathname !== "/api/route")
    throw refusal(
      404,
      "not_found",
      "The agent serves only /api/route and /proxy/{service}. Send other requests to an edge.",
    );
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.setHeader("allow", "GET, HEAD");
    throw refusal(405, "method_not_allowed", "/api/route accepts only GET and HEAD.");
  }
  sendJson(response, 200, await route(queryOf(url.searchParams)));
}

/** A web page in a local browser can reach loopback too. It must not use the agent's token or its access to private networks. */
function localUrl({ url: path = "", headers }: IncomingMessage): URL {
  const address = `http://${headers.host ?? "localhost"}${path}`;
  if (!path.startsWith("/") || !URL.canParse(address))
    throw refusal(400, "path_invalid", "Expected a Host header and a path such as /proxy/checkout/basket.");
  const url = new URL(address);
  const { origin = url.origin, "sec-fetch-site": site = "none" } = headers;
  if (isLoopback(url.hostname) && origin === url.origin && site === "none") return url;
  throw refusal(
    403,
    "forbidden",
    "The agent serves programs, not web pages. Call 127.0.0.1 or localhost, without Origin and Sec-Fetch-Site headers.",
  );
}

function queryOf(parameters: URLSearchParams): RouteQuery {
  const query = new Map<string, string>();
  for (const [name, value] of parameters) {
    const before = query.get(name);
    if (before !== undefined && !LISTS.includes(name))
      throw refusal(400, "invalid_request", `query.${name}: is given more than once`, `query.${name}`);
    query.set(name, before === undefined ? value : `${before},${value}`);
  }
  return Object.fromEntries(query);
}

function withDefaults(query: RouteQuery, { coordinates, namespace }: AgentContext): RouteQuery {
  const hasPosition = "from" in query || "lat" in query || "lon" in query;
  return {
    ...(coordinates && !hasPosition && { lat: String(coordinates.latitude), lon: String(coordinates.longitude) }),
    ...(namespace !== null && { namespace }),
    ...query,
  };
}

/** Node hands over the bare socket of an upgrade, but the answer may be an ordinary response. */
function responseOn(socket: Socket, request: IncomingMessage): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  socket.on("error", () => socket.destroy()).on("drain", () => response.emit("drain"));
  return response.once("finish", () => socket.destroySoon());
}

function withoutUpgrade({ method, url, httpVersion, headersDistinct }: IncomingMessage): Buffer {
  const { upgrade: _, ...headers } = headersDistinct;
  const lines = Object.entries(headers).flatMap(([name, values = []]) =>
    values.map((value) => `${name}: ${value}\r\n`),
  );
  return Buffer.from(`${method} ${url} HTTP/${httpVersion}\r\n${lines.join("")}\r\n`, "latin1");
}
