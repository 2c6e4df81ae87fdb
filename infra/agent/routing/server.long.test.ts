import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  request,
  type Server,
} from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { TestEdge } from "../../../client/local/edge.test-helper.ts";
import { service } from "../../../hub-core/apply/sites.test-helper.ts";
import type { ClusterView } from "../../../hub-core/base/machine/catalog-view.ts";
import { clusterView } from "../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { signed } from "../../../test/api/edge-in-process.ts";
import { CLOSED_PORT } from "../../../test/ports.ts";
import { runParts } from "../part.ts";
import { serveRouting } from "./server.ts";

const host = "127.0.0.1";
const echo: RequestListener = (request, response) =>
  void buffer(request).then(
    (body) => response.end(body),
    () => undefined,
  );

/** Starts an agent and one cluster for each listener, the nearest first. Null is a cluster that refuses connections. */
async function start(listeners: (RequestListener | null)[], proxy = "{}", roles = ["viewer"]) {
  const edge = new TestEdge(proxy);
  const servers: Server[] = [];
  // Ejections are remembered per process, so each test needs its own ids.
  const ids = listeners.map(() => crypto.randomUUID());
  for (const [i, listener] of listeners.entries()) {
    const server = listener && createServer(listener);
    if (server) {
      await once(server.listen(0, host), "listening");
      servers.push(server);
    }
    const port = server ? (server.address() as AddressInfo).port : CLOSED_PORT;
    const endpoints = [{ url: `http://${host}:${port}/base`, weight: 1 }];
    const at = { latitude: 50, longitude: i === 0 ? 0 : -100 };
    edge.catalog.putCluster(clusterView(ids[i] as string, { at, record: { endpoints, namespace: "shop" } }));
  }
  const stop = new AbortController();
  const token = await signed({ roles });
  let port = 0;
  const part = await serveRouting(
    { host, port },
    {
      edges: edge.edges,
      token: async () => token,
      coordinates: { latitude: 50, longitude: 0 },
      namespace: "shop",
      log: (event, _line, fields) => {
        if (event === "routing_listening") ({ port } = fields as AddressInfo);
      },
      stop: stop.signal,
    },
  );
  const ended = runParts([part], stop);
  onTestFinished(async () => {
    stop.abort();
    for (const server of servers) server.close().closeAllConnections();
    await ended;
  });
  const open = (path: string, options: RequestOptions = {}) => request({ host, port, path, ...options });
  const send = async (path: string, options: RequestOptions = {}, sent?: Buffer) => {
    const [answer] = (await once(
      open(path, options)
        .on("error", () => undefined)
        .end(sent),
      "response",
    )) as [IncomingMessage];
    const body = await buffer(answer);
    const json = answer.headers["content-type"]?.includes("json") ? JSON.parse(String(body)) : null;
    return { status: answer.statusCode, headers: answer.headers, body, json };
  };
  return { edge, ids, servers, token, part, stop, open, send };
}

test("routes and proxied requests use the agent's place and namespace, also without an edge", async () => {
  const { edge, ids, send } = await start([echo, echo]);
  expect((await send("/api/route?service=api")).json.chosen.cluster_id).toBe(ids[0]);
  edge.isDown = true;
  expect((await send(`/api/route?service=api&exclude=${ids[0]}&exclude=x`)).json.chosen.cluster_id).toBe(ids[1]);
  expect((await send("/proxy/api")).headers["x-mpreg-cluster"]).toBe(ids[0]);
  expect((await send("/proxy/api", { headers: { "x-mpreg-exclude": ids[0] } })).headers["x-mpreg-cluster"]).toBe(
    ids[1],
  );
  expect(await send("/proxy/other")).toMatchObject({ status: 503, json: { code: "catalog_unavailable" } });
});

test("ROUTE-6: routes and proxied requests can ask for a tag with a comma, and unknown parameters are named", async () => {
  const { edge, ids, send } = await start([echo, echo]);
  const { record } = edge.catalog.cluster(ids[1] as string) as ClusterView;
  const services = record.services.map((offered) => ({ ...offered, tags: ["zones=a,b", "gpu"] }));
  edge.catalog.putCluster(clusterView(record.clusterId, { record: { ...record, services } }));
  for (const query of ["tag=zones=a,b&tag=gpu", "tags=gpu&tag=zones=a,b", "tags=zones=a%5C,b&tags=gpu"]) {
    const { json } = await send(`/api/route?service=api&${query}&x=1&x=2`);
    expect(json).toMatchObject({ chosen: { cluster_id: ids[1] }, ignored_parameters: ["x"] });
  }
  for (const headers of [{ "x-mpreg-tag": "zones=a,b" }, { "x-mpreg-tags": "gpu, zones=a\\,b" }])
    expect((await send("/proxy/api", { headers })).headers["x-mpreg-cluster"]).toBe(ids[1]);
});

test("the proxy keeps compressed bodies, rewrites redirects and cookies, and removes the federation's token", async () => {
  const body = gzipSync("hello");
  const seen: unknown[] = [];
  const { send, token } = await start([
    ({ url, headers }, response) => {
      seen.push(url, headers.authorization, headers["x-own"], headers["x-forwarded-for"]);
      response.writeHead(302, { "content-encoding": "gzip", location: "next", "set-cookie": ["a=1", "b=2"] }).end(body);
    },
  ]);
  expect(
    await send("/proxy/api/a%20b/c?q=1", { headers: { authorization: `Bearer ${token}`, "x-own": "1" } }),
  ).toMatchObject({
    status: 302,
    body,
    headers: { location: "/proxy/api/a%20b/next", "set-cookie": ["a=1; Path=/proxy/api", "b=2; Path=/proxy/api"] },
  });
  expect(seen).toEqual(["/base/a%20b/c?q=1", undefined, "1", host]);
});

test.each([
  ["a small body", 10, "POST", {}],
  ["a large body", 1_000_000, "PUT", {}],
  ["a chunked body", 200_000, "DELETE", { "transfer-encoding": "chunked" }],
  ["an offer of h2c", 200_000, "POST", { connection: "upgrade", upgrade: "h2c" }],
])("a write with %s fails over from a cluster that refuses connections", async (_, bytes, method, headers) => {
  const { send } = await start([null, echo]);
  const body = randomBytes(bytes);
  const answer = await send("/proxy/api/", { method, headers }, body);
  expect([answer.status, answer.headers["x-mpreg-attempts"], answer.body.equals(body)]).toEqual([200, "2", true]);
});

test("after a broken connection a read fails over, and a write does not", async () => {
  const breaks: RequestListener = ({ socket }) => void socket.destroy();
  const first = await start([breaks, echo]);
  expect(await first.send("/proxy/api/", { method: "POST" })).toMatchObject({
    status: 502,
    json: { code: "cluster_unreachable" },
  });
  const second = await start([breaks, echo]);
  expect(await second.send("/proxy/api/")).toMatchObject({ status: 200, headers: { "x-mpreg-attempts": "2" } });
});

test("the federation's proxy settings apply", async () => {
  const hangs = (): void => undefined;
  const limited = await start([hangs], "{ max_request_size: 100000 }");
  for (const headers of [{}, { "transfer-encoding": "chunked" }])
    expect((await limited.send("/proxy/api/", { method: "POST", headers }, randomBytes(300_000))).status).toBe(413);
  const statusWith = async (proxy: string, ...listeners: RequestListener[]) =>
    (await (await start(listeners, proxy)).send("/proxy/api/")).status;
  expect(await statusWith("{ timeout: 100ms }", hangs)).toBe(504);
  expect(await statusWith("{ hedge_after: 20ms }", hangs, echo)).toBe(200);
  expect(await statusWith("{ private_endpoints: false }", echo)).toBe(502);
});

test.each([
  ["{ timeout: 10m }", { timeout_ms: 100, max_request_bytes: 2_000 }],
  ["{ timeout: 10m, max_request_size: 1024 }", { timeout_ms: 100, max_request_bytes: 2_000 }],
  ["{ timeout: 100ms, max_request_size: 2000 }", { timeout_ms: 120_000, max_request_bytes: 5 * 2 ** 30 }],
])("with proxy: %s and a service with %o, the agent and the edge apply the same limits", async (proxy, limits) => {
  const { edge, send } = await start([() => undefined], proxy);
  const declared = (namespace: string, own: object) => {
    const services = [{ ...service("api", []), ...own }];
    return { namespace, version: 1, cookie_key: "key", sites: [], pages: {}, services };
  };
  edge.rules = { digest: "1", rules: [declared("default", { max_request_bytes: 9_000 }), declared("shop", limits)] };
  const refusal = { code: "body_too_large", limit: 2_000 };
  const init = { method: "POST", headers: { "x-mpreg-namespace": "shop", "content-length": "2001" } };
  const atEdge = await fetch(`${edge.edges[0]}/proxy/api/`, { ...init, body: "x".repeat(2_001) });
  expect(await atEdge.json()).toMatchObject(refusal);
  expect((await send("/proxy/api/", init, randomBytes(2_001))).json).toMatchObject(refusal);
  expect((await send("/proxy/api/", { method: "POST" }, randomBytes(2_000))).json.code).toBe("cluster_timeout");
});

test.each([
  [{ cookie: "session=1" }, {}, 503],
  [{ authorization: "Bearer theirs" }, {}, 503],
  [{ cookie: "session=1" }, { retry_with_credentials: true }, 200],
  [{}, {}, 200],
])("a read with %o that got 503 from a service with %o ends with %i", async (sent, own, status) => {
  const { edge, send, token } = await start([(_, response) => void response.writeHead(503).end(), echo]);
  const services = [{ ...service("api", []), ...own }];
  edge.rules = {
    digest: "1",
    rules: [{ namespace: "shop", version: 1, cookie_key: "key", sites: [], pages: {}, services }],
  };
  const headers = { authorization: `Bearer ${token}`, ...sent };
  expect((await send("/proxy/api/", { headers })).status).toBe(status);
});

test("an invalid status is refused as at an edge", async () => {
  const { send } = await start([({ socket }) => void socket.end("HTTP/1.1 700 Odd\r\n\r\n")]);
  expect((await send("/proxy/api/")).json.code).toBe("cluster_answer_invalid");
});

test("a stream ends at the cluster when the client leaves, and breaks at the client when the cluster dies", async () => {
  const streams: IncomingMessage[] = [];
  const { open } = await start([
    (request, response) => {
      streams.push(request);
      response.flushHeaders();
    },
  ]);
  const [left] = await once(open("/proxy/api/").end(), "response");
  left.destroy();
  await expect.poll(() => streams[0]?.socket.destroyed, { timeout: 20_000 }).toBe(true);
  const [broken] = await once(open("/proxy/api/").end(), "response");
  streams[1]?.socket.destroy();
  await expect(buffer(broken)).rejects.toThrow("aborted");
});

test("a WebSocket fails over and carries data both ways", async () => {
  const { open, send, servers } = await start([null, echo]);
  servers[0]?.on("upgrade", (_request, socket) => {
    socket.write("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\nhello ");
    socket.pipe(socket);
  });
  const headers = { connection: "upgrade", upgrade: "websocket" };
  const [, socket, head] = await once(open("/proxy/api/", { headers }).end(), "upgrade");
  expect(`${head}${await buffer(socket.end("again"))}`).toBe("hello again");
  expect((await send("/proxy/none/", { headers })).json.code).toBe("service_unknown");
});

test("an open request finishes when the agent stops", async () => {
  const { send, stop } = await start([
    (_request, response) => {
      stop.abort();
      setTimeout(() => response.end("done"), 150);
    },
  ]);
  expect(String((await send("/proxy/api/")).body)).toBe("done");
});

test("web pages and invalid requests are refused", async () => {
  const { send } = await start([echo]);
  const cases: [string, RequestOptions, string][] = [
    ["/proxy/api/", { headers: { origin: "https://page.example" } }, "forbidden"],
    ["/proxy/api/", { headers: { "sec-fetch-site": "cross-site" } }, "forbidden"],
    ["/api/route?service=api", { headers: { host: "page.example" } }, "forbidden"],
    ["/api/route?service=api", { method: "POST" }, "method_not_allowed"],
    ["/api/route?service=api&service=db", {}, "invalid_request"],
    ["/api/route", {}, "invalid_request"],
    ["/api/clusters", {}, "not_found"],
    ["/proxy/api/%2e%2e/db", {}, "path_invalid"],
    ["/proxy/%zz/", {}, "path_invalid"],
    ["/proxy/api/", { headers: { "x-mpreg-strategy": "worst" } }, "invalid_request"],
    ["/proxy/api/", { headers: { via: "1.1 mpreg, 1.1 mpreg, 1.1 mpreg" } }, "proxy_loop"],
  ];
  for (const [path, options, code] of cases) expect((await send(path, options)).json.code, path).toBe(code);
});

test("an agent whose token cannot read the catalog is not ready, and its proxy names the cause", async () => {
  const { send, part } = await start([echo], "{}", []);
  expect((await send("/proxy/api/")).json.detail).toContain("viewer");
  expect(part.isReady).toBe(false);
});

test("the proxy routes by x-mpreg-position, and passes on authorization but not x-mpreg-authorization", async () => {
  const { send, ids, token } = await start([echo, ({ headers }, response) => response.end(JSON.stringify(headers))]);
  const own = { "x-mpreg-authorization": `Bearer ${token}`, "x-mpreg-position": "50,-100" };
  const { headers, body } = await send("/proxy/api", { headers: { ...own, authorization: "Bearer theirs" } });
  expect(headers["x-mpreg-cluster"]).toBe(ids[1]);
  expect(JSON.parse(String(body)).authorization).toBe("Bearer theirs");
  expect(String(body)).not.toContain(token);
});

test("a sticky key whose endpoint refuses connections stays with one other endpoint", async () => {
  const port: RequestListener = ({ socket }, response) => response.end(String(socket.localPort));
  const { edge, ids, send } = await start([null, port, port, port]);
  const records = ids.map((id) => (edge.catalog.cluster(id) as ClusterView).record);
  const endpoints = records.flatMap((record, i) => record.endpoints.map(({ url }) => ({ url, weight: i ? 0 : 1 })));
  edge.catalog.putCluster(clusterView(ids[0] as string, { record: { ...records[0], endpoints } }));
  const ports = new Set<string>();
  for (let i = 0; i < 12; i++) {
    const { status, body } = await send("/proxy/api", { headers: { "x-mpreg-sticky": "customer-42" } });
    expect(status).toBe(200);
    ports.add(String(body));
  }
  expect(ports.size).toBe(1);
});

test.each(["utf8", "latin1"] as const)("a sticky header in %s means the same as a parameter", async (encoding) => {
  const { ids, send } = await start([echo, echo, echo, echo]);
  const exclude = ids[0] as string;
  for (let i = 0; i < 12; i++) {
    const sticky = `józef-${i}`;
    const { json } = await send(`/api/route?${new URLSearchParams({ service: "api", exclude, sticky })}`);
    const headers = { "x-mpreg-exclude": exclude, "x-mpreg-sticky": Buffer.from(sticky, encoding).toString("latin1") };
    expect((await send("/proxy/api", { headers })).headers["x-mpreg-cluster"]).toBe(json.chosen.cluster_id);
  }
});
