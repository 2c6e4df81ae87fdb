/** The entrypoint `Api` and the headers for a user's Worker, through real service bindings. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../client/index.ts";
import { connect as connectWorker } from "../../client/worker.ts";
import { OPEN_PATHS } from "../../hub-core/base/config/settings.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import { type BoundRegions, startBoundRegions } from "./bound-regions.ts";

const SHOP = { role: "viewer", namespaces: ["shop"] };
const FLAG = "/api/state/shop/flags/closed";
const DUBLIN = { latitude: 53.35, longitude: -6.26 };
const SINGAPORE = { latitude: 1.35, longitude: 103.82 };
const VISITOR = { "x-mpreg-origin": "https://shop.example", "x-visitor": "203.0.113.7" };

let planet: BoundRegions;
const servers: Server[] = [];
/** The paths of the requests that a cluster has received whole. */
const received: unknown[] = [];
const bearer = (role: keyof BoundRegions["tokens"]): string => `Bearer ${planet.tokens[role]}`;

async function call(via: string, path: string, headers: Record<string, string> = {}, init: RequestInit = {}) {
  const url = `${planet.regions[via] ?? `${planet.url}/${via}`}${path}`;
  const response = await fetch(url, { headers, redirect: "manual", signal: AbortSignal.timeout(20_000), ...init });
  const body = await response.text();
  return { status: response.status, headers: response.headers, json: /^[{[]/.test(body) ? JSON.parse(body) : body };
}

function write(via: string, method: string, path: string, value: unknown, headers = {}): ReturnType<typeof call> {
  return call(via, path, { "content-type": "application/json", ...headers }, { method, body: JSON.stringify(value) });
}

const asAdmin = (method: string, path: string, value?: unknown): ReturnType<typeof call> =>
  write("eu", method, path, value, { authorization: bearer("admin") });

/** Registers a cluster that echoes requests. With `postStatus`, it answers a POST as Cloudflare does for a dead origin. */
async function cluster(service: string, coordinates: typeof DUBLIN, postStatus?: number): Promise<Server> {
  const id = `${service}-${coordinates === DUBLIN ? "dublin" : "singapore"}`;
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    if (url === "/break") return void request.socket.destroy();
    if (method === "POST" && postStatus) return void request.once("data", () => response.writeHead(postStatus).end());
    const body = await text(request).catch(() => "cut");
    if (request.complete) received.push(url);
    response.writeHead(url === "/login" ? 302 : 200, {
      "content-encoding": "gzip",
      location: `http://${headers.host}/basket`,
      "set-cookie": "__Host-id=1; Secure; Path=/",
      "strict-transport-security": "max-age=1",
    });
    response.end(gzipSync(JSON.stringify({ id, method, url, headers, body })));
  });
  servers.push(server);
  new WebSocketServer({ server }).on("connection", (socket) =>
    socket.on("message", (data) => socket.send(`${id} ${data}`)),
  );
  const endpoints = [{ url: `http://127.0.0.1:${await listen(server, 0)}` }];
  const record = { cluster_id: id, namespace: "shop", coordinates, endpoints, services: [{ name: service }] };
  expect(await asAdmin("POST", "/api/clusters", record)).toMatchObject({ status: 201 });
  const route = `/api/route?service=${service}&lat=${coordinates.latitude}&lon=${coordinates.longitude}`;
  await vi.waitUntil(async () => (await call("shop", route)).json.chosen?.cluster_id === id, 20_000);
  return server;
}

async function exchange(path: string, message: string, headers = {}): Promise<string> {
  const socket = new WebSocket(planet.url.replace("http", "ws") + path, { headers });
  onTestFinished(() => socket.terminate());
  await once(socket, "open");
  socket.send(message);
  return String((await once(socket, "message"))[0]);
}

function streamedPost(...parts: string[]): RequestInit {
  const body = new ReadableStream({
    async pull(controller) {
      await sleep(30);
      if (parts.length === 0) controller.close();
      else controller.enqueue(Buffer.from(parts.shift() as string));
    },
  });
  return { method: "POST", body, duplex: "half" } as RequestInit;
}

beforeAll(async () => {
  planet = await startBoundRegions(
    {
      open: { security: { open: OPEN_PATHS, rbacEnabled: false } },
      off: { security: { highestBindingRole: null } },
      limited: { security: { method: "none" }, limits: { maxRequestsPerClient: 10 } },
    },
    {
      shop: { props: SHOP },
      writer: { props: { ...SHOP, role: "operator", subject: "basket" } },
      several: { props: { ...SHOP, namespaces: ["shop", "blog"] } },
      revoked: { worker: "open", props: { ...SHOP, subject: "old" } },
      admin: { props: { role: "admin" } },
      bare: {},
      typo: { props: { role: "viewer", namespace: ["shop"] } },
      unlisted: { props: { role: "viewer", namespaces: "shop" } },
      plain: { exportName: undefined, props: SHOP },
      plainOpen: { worker: "open", exportName: undefined },
      open: { worker: "open", props: SHOP },
      off: { worker: "off", props: SHOP },
      limited: { worker: "limited", props: SHOP },
    },
  );
  await asAdmin("PUT", FLAG, false);
  await Promise.all([cluster("checkout", DUBLIN), cluster("checkout", SINGAPORE)]);
}, 120_000);

afterAll(async () => {
  await planet?.stop();
  for (const server of servers) server.close().closeAllConnections();
});

test("Api refuses every call while it is off or the props are wrong, and names the cause", async () => {
  for (const [via, code, cause] of [
    ["off", "bindings_off", "security.authorization.highest_binding_role"],
    ["admin", "binding_role_too_high", "highest_binding_role is operator"],
    ["bare", "binding_invalid", "props.role must be viewer, operator or admin"],
    ["typo", "binding_invalid", "no other keys than role, namespaces and subject"],
    ["unlisted", "binding_invalid", "props.namespaces must be a list"],
  ] as const) {
    const { json } = await call(via, "/health", { authorization: bearer("admin") });
    expect(json).toMatchObject({ status: 403, code, detail: expect.stringContaining(cause) });
  }
});

test("a binding has exactly its role and its namespaces, in every region and whatever token it sends", async () => {
  const tokens = {
    authorization: bearer("admin"),
    "x-mpreg-authorization": bearer("admin"),
    "x-consul-token": planet.tokens.admin,
  };
  for (const [via, hub] of [
    ["shop", ""],
    ["shop", "/hubs/regional-us"],
    ["open", ""],
    ["limited", ""],
  ] as const) {
    expect((await call(via, hub + FLAG)).json).toMatchObject({ value: false });
    expect((await call(via, `${hub}/v1/kv/shop/flags/closed`)).status).toBe(200);
    expect((await call(via, `${hub}/v1/health/service/checkout`)).status).toBe(200);
    for (const path of [
      "/api/state/bank/pin",
      "/v1/kv/bank/pin",
      "/api/route?service=a&namespace=bank",
      "/admin/audit",
    ])
      expect((await call(via, hub + path, tokens)).status, `${via} ${hub}${path}`).toBe(403);
    expect((await write(via, "PUT", hub + FLAG, true, tokens)).json.detail).toContain("the binding has viewer");
  }
});

test("a binding's write reaches another region's group, and the audit log names the binding", async () => {
  expect(await write("writer", "PUT", "/api/state/shop/far?scope=region:us", 1)).toMatchObject({ status: 201 });
  const audit = async (): Promise<string> =>
    JSON.stringify((await asAdmin("GET", "/hubs/regional-us/admin/audit?subject=binding:basket")).json);
  await expect.poll(audit, { timeout: 20_000 }).toContain("us:shop/far");
});

test("props of the default entrypoint and an unsigned handover identify nobody", async () => {
  expect((await call("plain", FLAG)).status).toBe(401);
  const parts = [{ alg: "none", typ: "mpreg-handover+jwt" }, { binding: { ...SHOP, subject: "binding:shop" } }];
  const unsigned = `${parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")}.`;
  expect((await call("eu", `/hubs/regional-us${FLAG}`, { "x-mpreg-handover": unsigned })).status).toBe(401);
});

test("sessions, tickets and watches keep the identity of a binding", async () => {
  const inSession = (path: string): Promise<string> =>
    exchange(
      "/shop/api/session",
      JSON.stringify([{ id: 1, method: "GET", path, headers: { authorization: bearer("admin") } }]),
    );
  expect(await inSession(FLAG)).toContain('"status":200');
  expect(await inSession("/api/state/bank/pin")).toContain('"status":403');

  const ticketFor = async (path: string): Promise<string> =>
    (await write("shop", "POST", "/api/tickets", { path })).json.path;
  expect((await call("us", await ticketFor("/api/session"))).json).toMatchObject({ ...SHOP, subject: "binding:shop" });
  const { json } = await call("eu", await ticketFor("/proxy/checkout/"), VISITOR);
  expect(json.headers["x-forwarded-host"]).toContain("127.0.0.1");

  const watch = await fetch(`${planet.url}/shop/api/watch?kinds=state&prefix=shop/`);
  expect(watch.status).toBe(200);
  await write("writer", "PUT", "/api/state/shop/watched", 1);
  let events = "";
  for await (const bytes of watch.body as ReadableStream) {
    events += Buffer.from(bytes).toString();
    if (events.includes("shop/watched")) break;
  }
  expect(events).toContain("shop/watched");
});

test("local routing and DNS look-ups use the binding's namespace", async () => {
  const ended = new AbortController();
  onTestFinished(() => ended.abort());
  const client = connect({ edges: [`${planet.url}/shop`], localRouting: { signal: ended.signal, maxAgeMs: 60_000 } });
  expect((await client.route({ service: "checkout" })).decision_id).toMatch(/^local-/);
  expect(JSON.stringify((await call("shop", "/api/dns?name=checkout.service.mpreg")).json)).toContain("127.0.0.1");
});

test("calls that manage sites use a binding's only namespace, unless they name another", async () => {
  const client = connect({ edges: [`${planet.url}/writer`], transport: "http" });
  const calls: ((of: { namespace?: string }) => Promise<unknown>)[] = [
    (of) => client.exportSites(of.namespace),
    (of) => client.siteVersions(of.namespace),
    (of) => client.rollBackSites(of),
    (of) => client.testNotifications(of),
    (of) => client.pauseDns(of),
    (of) => client.resumeDns(of),
    (of) => client.promote("none", "none", of),
    (of) => client.readmit("none", "none", of),
    (of) => client.startCanary("none", { ...of, version: "2" }),
    (of) => client.stopCanary("none", of),
    (of) => client.clearCanary("none", of.namespace),
  ];
  for (const send of calls) {
    expect(await send({}).catch(String)).toEqual(await send({ namespace: "shop" }).catch(String));
    await expect(send({ namespace: "default" })).rejects.toMatchObject({ status: 403 });
  }
  await expect(client.applySites({ sites: [], services: [] })).rejects.toMatchObject({ status: 403 });
  expect((await call("several", "/api/sites/versions")).status).toBe(403);
});

test("the rate limit counts each visitor, and a binding's own calls together", async () => {
  const burst = (headers = {}): Promise<number[]> =>
    Promise.all(Array.from({ length: 25 }, async () => (await call("limited", FLAG, headers)).status));
  expect(await burst()).toContain(429);
  expect(await burst({ "x-visitor": "203.0.113.1" })).toEqual(expect.arrayContaining([200, 429]));
  expect((await call("limited", FLAG, { "x-visitor": "203.0.113.2" })).status).toBe(200);
});

test("x-mpreg-authorization identifies the caller instead of authorization", async () => {
  const headers = {
    "x-mpreg-authorization": bearer("viewer"),
    authorization: "Bearer theirs",
    "x-mpreg-namespace": "shop",
  };
  for (const path of [
    FLAG,
    `/hubs/regional-us${FLAG}`,
    "/v1/kv/shop/flags/closed",
    "/api/route?service=checkout&namespace=shop",
  ])
    expect((await call("eu", path, headers)).status, path).toBe(200);
  expect((await call("eu", FLAG, { "x-mpreg-authorization": "", authorization: bearer("admin") })).status).toBe(401);
  const frame = JSON.stringify([{ id: 1, method: "GET", path: FLAG }]);
  expect(await exchange("/plain/api/session", frame, headers)).toContain('"status":200');
  const ticket = await write("eu", "POST", "/api/tickets", { path: FLAG }, headers);
  expect((await call("eu", ticket.json.path)).status).toBe(200);
  const { json } = await call("eu", "/proxy/checkout/", headers);
  expect(json.headers.authorization).toBe("Bearer theirs");
  expect(JSON.stringify(json)).not.toContain(planet.tokens.viewer);
  const asked = {
    origin: "https://app.example",
    "access-control-request-method": "GET",
    "access-control-request-headers": "x-mpreg-authorization",
  };
  const preflight = await call("eu", "/proxy/checkout/", asked, { method: "OPTIONS" });
  expect(preflight.headers.get("access-control-allow-headers")).toBe("x-mpreg-authorization");
});

test("with x-mpreg-origin, the service is at the root of the visitor's origin", async () => {
  const token = { "x-mpreg-authorization": bearer("viewer"), "x-mpreg-namespace": "shop" };
  const sent = {
    ...VISITOR,
    "x-mpreg-position": "1.35, 103.82",
    authorization: "Basic YTpi",
    "x-forwarded-host": "other.example",
    forwarded: "for=x",
  };
  for (const [via, hub, own] of [
    ["shop", "", { "x-mpreg-client-address": "192.0.2.1" }],
    ["open", "", {}],
    ["shop", "/hubs/regional-us", { "x-mpreg-client-address": "192.0.2.1" }],
    ["plainOpen", "", token],
    ["eu", "", { ...token, "x-mpreg-client-address": "203.0.113.7" }],
  ] as const) {
    const { json, headers } = await call(via, `${hub}/proxy/checkout/login`, { ...sent, ...own });
    expect(json, via + hub).toMatchObject({
      id: "checkout-singapore",
      headers: {
        authorization: "Basic YTpi",
        "x-forwarded-host": "shop.example",
        "x-forwarded-proto": "https",
        "x-forwarded-for": "203.0.113.7",
        "x-mpreg-client-address": "203.0.113.7",
      },
    });
    expect(json.headers).not.toHaveProperty("forwarded");
    expect(headers.get("vary")).toBe("x-mpreg-authorization" in own ? "x-mpreg-origin" : null);
    const names = ["location", "set-cookie", "strict-transport-security", "content-security-policy"];
    expect(names.map((name) => headers.get(name))).toEqual([
      "https://shop.example/basket",
      "__Host-id=1; Secure; Path=/",
      "max-age=1",
      null,
    ]);
  }
  const preflight = { ...VISITOR, origin: "https://app.example", "access-control-request-method": "PUT" };
  expect((await call("shop", "/proxy/checkout/", preflight, { method: "OPTIONS" })).json.method).toBe("OPTIONS");
});

test("x-mpreg-origin has no effect without a binding or a verified x-mpreg-authorization", async () => {
  const sent = { ...VISITOR, "x-mpreg-namespace": "shop" };
  for (const [via, own] of [
    ["plainOpen", {}],
    ["plain", { authorization: bearer("admin") }],
  ] as const) {
    const { headers } = await call(via, "/proxy/checkout/login", { ...sent, ...own });
    expect(headers.get("location")).toBe("/proxy/checkout/basket");
    expect(headers.get("content-security-policy")).toContain("sandbox");
  }
  expect((await call("plainOpen", "/proxy/checkout/", { ...sent, "x-mpreg-authorization": "Bearer a" })).status).toBe(
    401,
  );
});

test.each([
  ["x-mpreg-position", "91,0"],
  ["x-mpreg-position", "1,"],
  ["x-mpreg-origin", "shop.example"],
  ["x-mpreg-origin", "https://shop.example/a"],
])("%s: %s is refused by name", async (name, value) => {
  const { json } = await call("shop", "/proxy/checkout/", { [name]: value });
  expect(json).toMatchObject({ status: 400, errors: [{ path: `header.${name}` }] });
});

test("streamed bodies and WebSockets pass through a binding", async () => {
  const parts = ["a", "b".repeat(200_000), "c"];
  expect((await call("shop", "/proxy/checkout/", VISITOR, streamedPost(...parts))).json.body).toBe(parts.join(""));
  expect(await exchange("/shop/proxy/checkout/chat", "hello", VISITOR)).toBe("checkout-dublin hello");
});

test.each([10, 100_000])("a cluster gets a binding's body only if it has its stated length: 2 × %i", async (size) => {
  const part = "a".repeat(size);
  const post = (path: string, length: number): ReturnType<typeof call> =>
    call("shop", `/proxy/checkout${path}`, { "x-length": String(length) }, streamedPost(part, part));
  for (const length of [size, 3 * size]) expect((await post("/misstated", length)).json.code).toBe("body_incomplete");
  const { json } = await post("/", 2 * size);
  expect([json.body.length, json.headers["content-length"]]).toEqual([2 * size, String(2 * size)]);
  expect(received).not.toContain("/misstated");
});

test("the API counts the bytes of a binding's body", async () => {
  const put = async (body: string): Promise<string> => {
    const headers = { "content-type": "application/json", "x-length": "4" };
    return (await call("writer", "/api/state/shop/price", headers, { method: "PUT", body })).json.code;
  };
  expect(await put("1".padEnd(800_000))).toBe("body_too_large");
  expect(await put("12")).toBe("body_incomplete");
});

test.concurrent.for([521, 523, undefined])(
  "a streamed POST fails over whole if it was not delivered: %s",
  async (status) => {
    const service = `pay${status ?? ""}`;
    const [near] = await Promise.all([cluster(service, DUBLIN, status), cluster(service, SINGAPORE)]);
    expect((await call("shop", `/proxy/${service}/`)).json.id).toBe(`${service}-dublin`);
    if (!status) near.close().closeAllConnections();
    const { json, headers } = await call("shop", `/proxy/${service}/`, VISITOR, streamedPost("a", "b", "c"));
    expect(json).toMatchObject({ id: `${service}-singapore`, body: "abc" });
    expect(headers.get("x-mpreg-attempts")).toBe("2");
  },
);

test("an error has x-mpreg-attempts if a cluster may have got the request", async () => {
  const broken = await call("shop", "/proxy/checkout/break", VISITOR, streamedPost("a"));
  expect([broken.status, broken.headers.get("x-mpreg-attempts")]).toEqual([502, "1"]);
  const unknown = await write("shop", "POST", "/proxy/nothing/", 1);
  expect([unknown.status, unknown.headers.get("x-mpreg-attempts")]).toEqual([404, null]);
});

test("the OpenAPI document names a token for exactly the operations that answer 401 without one", async () => {
  for (const via of ["plain", "plainOpen"]) {
    const { json } = await call(via, "/openapi.json", { authorization: bearer("viewer") });
    const paths = Object.entries<Record<string, { security: unknown[] }>>(json.paths);
    expect(paths.length).toBeGreaterThan(40);
    for (const [path, operations] of paths)
      for (const [method, { security }] of Object.entries(operations)) {
        const { status } = await call(via, path.replace(/\{\w+\}/g, "x"), {}, { method: method.toUpperCase() });
        expect.soft(security.length > 0, `${via} ${method} ${path}: ${status}`).toBe(status === 401);
      }
  }
  const { json } = await call("limited", "/openapi.json", { "x-visitor": "203.0.113.3" });
  expect(JSON.stringify(json.paths)).not.toContain('"bearer"');
});

test("a flag comes from the edge's copy, follows its key, and needs the permission for that key", async () => {
  const flag = async (key: string, via = "shop") => (await call(via, `/api/flags/${key}`)).json;
  const soon = (key: string) => expect.poll(() => flag(key), { timeout: 30_000 });
  const fromCopy = { data_age_ms: expect.any(Number) };
  await soon("shop/new").toEqual({ key: "shop/new", exists: false, value: null, ...fromCopy });
  await asAdmin("PUT", "/api/state/shop/new?consistency=eventual", { type: "lww", op: "set", value: "eventual" });
  await soon("shop/new").toMatchObject({ exists: true, value: "eventual", ...fromCopy });
  await asAdmin("PUT", "/api/state/shop/new", null);
  await soon("shop/new").toMatchObject({ exists: true, value: null, ...fromCopy });
  await asAdmin("PUT", "/api/state/shop/large", "x".repeat(5_000));
  await soon("shop/large").toMatchObject({ value: "x".repeat(5_000), data_age_ms: null });
  expect((await call("shop", "/hubs/regional-us/api/flags/shop/none")).json).toMatchObject({ exists: false });
  const refused = await Promise.all([flag("bank/pin"), flag("shop/new", "plain"), flag("shop/%00"), flag("shop/%E0")]);
  expect(refused.map(({ status }) => status)).toEqual([403, 401, 400, 400]);
}, 90_000);

/** A Worker that reads flags and then forwards its visitor. `paths` lists its calls through the binding. */
function shopThat(via: string, ...keys: string[]) {
  const paths: string[] = [];
  const send = (url: string, { cf, ...init }: RequestInit): Promise<Response> => {
    const headers = new Headers(init.headers);
    headers.set(
      "x-cf",
      JSON.stringify(cf ?? null).replace(/[^ -~]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`),
    );
    paths.push(new URL(url).pathname);
    return fetch(url.replace("http://mpreg", `${planet.url}/${via}`), { ...init, headers });
  };
  const mpreg = connectWorker({ binding: { fetch: send }, exactNumber: BigInt });
  const visit = async () => {
    await sleep(1_100);
    paths.length = 0;
    const values = await Promise.all(keys.map((key) => mpreg.state.flag<unknown>(key, null).catch(({ code }) => code)));
    const response = await mpreg.fetch("checkout", new Request("https://shop.example/basket"));
    const seen = `${[...response.headers]} ${await response.text()}`;
    return {
      values,
      seen,
      status: response.status,
      flagCalls: paths.filter((path) => path.startsWith("/api/")).sort(),
    };
  };
  return { visit };
}

test("CLIENT-8: visits renew the flags that a binding may read, and neither the cluster nor the visitor sees that", async () => {
  const awkward = { "a b": ['%20 ", é 🙂\r\n', null, 1.5] };
  await asAdmin("PUT", "/api/state/shop/carried/text", awkward);
  await asAdmin("PUT", "/api/state/shop/carried/long", "é".repeat(1_500));
  const headers = { authorization: bearer("admin"), "content-type": "application/json" };
  await call("eu", "/api/state/shop/carried/digits", headers, { method: "PUT", body: "1234567890123456789" });
  const keys = ["text", "digits", "absent é", "long"].map((name) => `shop/carried/${name}`);
  const { visit } = shopThat("shop", ...keys, "bank/pin");
  const values = [awkward, 1234567890123456789n, null, "é".repeat(1_500), "forbidden"];
  const flagCalls = ["/api/flags/bank/pin", "/api/flags/shop/carried/long"];
  await expect.poll(visit, { timeout: 30_000 }).toMatchObject({ values, flagCalls, status: 200 });
  expect((await visit()).seen).not.toMatch(/flags|carried/i);
  await asAdmin("PUT", "/api/state/shop/carried/text", "changed");
  await expect.poll(visit, { timeout: 30_000 }).toMatchObject({ values: values.with(0, "changed"), flagCalls });
}, 90_000);

test("CLIENT-8: only the cf of a binding asks for flags, and gets those of its namespaces", async () => {
  const carried = async (via: string, headers: Record<string, string>) => {
    const response = await call(via, "/proxy/checkout/", { "x-mpreg-namespace": "shop", ...headers });
    expect(response.status).toBe(200);
    return response.headers.get("x-mpreg-flags")?.split(" ").map(decodeURIComponent) ?? null;
  };
  const asking = (...mpregFlags: unknown[]) => ({ "x-cf": JSON.stringify({ mpregFlags }) });
  const mixed = asking("proof", "bank/pin", "shop/\0", 7, "shop/flags/closed");
  await expect
    .poll(() => carried("shop", mixed), { timeout: 30_000 })
    .toEqual(["proof", "", "", "", expect.stringContaining('"value":false')]);
  expect(await carried("shop", { "x-mpreg-flags": "proof shop/flags/closed" })).toBeNull();
  expect(await carried("shop", asking("no\nproof", "shop/flags/closed"))).toBeNull();
  expect(await carried("plain", { ...mixed, authorization: bearer("admin") })).toBeNull();
}, 60_000);

test("revoking its subject stops a binding without a time limit, also on open paths", async () => {
  const paths = [
    FLAG,
    `/hubs/regional-us${FLAG}`,
    "/api/route?service=checkout",
    "/proxy/checkout/",
    "/api/flags/shop/a",
  ];
  const statuses = (via: string): Promise<number[]> =>
    Promise.all(paths.map(async (path) => (await call(via, path)).status));
  expect(await statuses("revoked")).toEqual([200, 200, 200, 200, 200]);
  expect((await asAdmin("POST", "/admin/revocations", { subject: "binding:old" })).json.expires_at).toMatch(/^9999/);
  expect(await statuses("revoked")).toEqual([401, 401, 401, 401, 401]);
  expect(await statuses("open")).toEqual([200, 200, 200, 200, 200]);
});
