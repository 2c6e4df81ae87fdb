/** Client sessions on the real runtime, with the platform's limits: the protocol, and the TypeScript client. */
import { execFile } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { promisify } from "node:util";
import { WebSocket } from "undici";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type Client, type ConnectOptions, connect } from "../../client/index.ts";
import { Session } from "../../client/session.ts";
import type { HeaderMap, SessionRequest } from "../../lib/session-protocol.ts";
import { call, FEDERATION, Planet, type Region, SOON, userToken } from "../hubs/region.ts";
import { startTwoRegions } from "../hubs/two-regions.ts";
import { until } from "./local-planet.ts";

const KEY = ":key{[^]+}";
const ONE_REGION = `
federation: { name: lone, profile: economy }
regions: [{ id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }]
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: local-nyc, region: us-east, hub_tier: local, parent_hub: regional-us }
`;

let planet: Planet;
let us: Region;
let token: string;
/** Every HTTP request of this process, including upgrades. */
const fetched: string[] = [];
const note = (event: unknown): void => void fetched.push((event as { request: { path: string } }).request.path);

beforeAll(async () => {
  ({ planet, us } = await startTwoRegions({ federation: `${FEDERATION}limits: { max_requests_per_client: 100000 }` }));
  token = await userToken("admin", "test");
  for (const scope of ["global", "region:us-east", "region:eu-west"]) await writable(us, scope);
  await until("all hubs have caught up", SOON, async () => {
    const answers = await Promise.all(
      ["regional-us", "local-nyc", "global-hub"].map((hub) => call(us, `/hubs/${hub}/health`)),
    );
    return answers.every(({ body }) => (body as { synced?: boolean }).synced);
  });
  subscribe("undici:request:create", note);
}, 120_000);

afterEach(() => void vi.unstubAllGlobals());

afterAll(async () => {
  unsubscribe("undici:request:create", note);
  await planet?.stop();
});

async function writable(region: Region, scope = "global"): Promise<void> {
  const write = () => call(region, `/api/state/ready?scope=${scope}`, { method: "PUT", body: 1, role: "admin" });
  await vi.waitFor(async () => expect(JSON.stringify((await write()).body)).toContain('"version"'), {
    timeout: 60_000,
    interval: 500,
  });
}

async function oneRegion(settings: string): Promise<Region> {
  const lone = await Planet.start(["us-east"], { federation: ONE_REGION + settings });
  onTestFinished(() => lone.stop());
  await writable(lone.region("us-east"));
  return lone.region("us-east");
}

async function open(bearer = token, region = us) {
  const session = await until("a session", SOON, () => Session.open(region.url.origin, `Bearer ${bearer}`));
  onTestFinished(() => session.close());
  return async (method: string, path: string, more: Partial<SessionRequest> = {}) => {
    const response = await session.request({ method, path, ...more });
    if (typeof response?.body !== "string") throw new Error(`no response to ${method} ${path}`);
    return { ...response, body: response.body, json: JSON.parse(response.body || "null") };
  };
}

function isAccepted(region: Region, headers: HeaderMap, prefix = ""): Promise<boolean> {
  const socket = new WebSocket(`ws://${region.url.host}${prefix}/api/session`, { headers });
  return new Promise<boolean>((resolve) => {
    socket.onopen = () => resolve(true);
    socket.onerror = () => resolve(false);
  }).finally(() => socket.close());
}

const get = (mpreg: Client, key: string, query = {}) =>
  mpreg.call(({ api }) => api.state[KEY].$get({ param: { key }, query }));
const put = (mpreg: Client, key: string, json: number, query = {}) =>
  mpreg.call(({ api }) => api.state[KEY].$put({ param: { key }, query, header: {}, json }));

async function usesSession(mpreg: Client): Promise<Client> {
  return until("a read without HTTP", SOON, async () => {
    fetched.length = 0;
    await get(mpreg, "ready");
    return fetched.length === 0 ? mpreg : undefined;
  });
}

const connected = (options: Partial<ConnectOptions> = {}): Promise<Client> =>
  usesSession(connect({ edges: [us.url.origin], token, ...options }));

test("a self-hosted edge declines compression", async () => {
  const socket = new WebSocket(`ws://${us.url.host}/api/session`, { headers: { authorization: `Bearer ${token}` } });
  onTestFinished(() => socket.close());
  await once(socket, "open");
  expect(socket.extensions).toBe("");
});

test.each(["state&prefix=idle", "clusters"])("cancelled idle watches of kinds=%s free their slots", async (kinds) => {
  const session = await Session.open(us.url.origin, `Bearer ${token}`);
  onTestFinished(() => session?.close());
  const watch = () => session?.request({ method: "GET", path: `/api/watch?kinds=${kinds}` });
  for (let opened = 0; opened < 1_200; opened += 100) {
    for (const response of await Promise.all(Array.from({ length: 100 }, watch))) {
      expect(response?.status).toBe(200);
      if (response?.body instanceof ReadableStream) await response.body.cancel();
    }
  }
  // The hub has its own limit of waiting polls, which a watch only meets after its first chunk.
  const live = await session?.request({ method: "GET", path: "/api/watch?kinds=state&prefix=live" });
  const reader = new Response(live?.body).body?.getReader();
  await reader?.read();
  await call(us, "/api/state/live", { method: "PUT", body: 1, role: "admin" });
  expect(new TextDecoder().decode((await reader?.read())?.value)).toContain("event: state");
});

test("far more output than the window arrives completely: listings, keys and a change for many watches", async () => {
  const session = await Session.open(us.url.origin, `Bearer ${token}`);
  onTestFinished(() => session?.close());
  // A slow machine refuses some of them as overload, and a client then asks again.
  const admitted = (path: string) =>
    until(`${path} is admitted`, { ...SOON, withinMs: 120_000 }, async () => {
      const response = await session?.request({ method: "GET", path });
      return String(response?.body).includes('"code":"overloaded"') ? undefined : { response };
    }).then(({ response }) => response);
  const many = (count: number, path: string) => Promise.all(Array.from({ length: count }, () => admitted(path)));
  const watches = await many(300, "/api/watch?kinds=state&prefix=large/0");
  const changes = watches.map(async (watch) => {
    for await (const bytes of new Response(watch?.body).body ?? []) if (bytes.length > 63_000) return true;
    return false;
  });
  for (const i of [0, 1, 2, 3])
    await call(us, `/api/state/large/${i}`, { method: "PUT", body: "x".repeat(63_000), role: "admin" });
  expect(await Promise.all(changes)).not.toContain(false);
  const [listings, keys] = await Promise.all([many(100, "/api/state?prefix=large/"), many(400, "/api/state/large/1")]);
  expect(listings.filter((listing) => String(listing?.body).length > 252_000)).toHaveLength(100);
  expect(keys.filter((key) => key?.status === 200)).toHaveLength(400);
});

test("a session answers like HTTP, for ordinary, unusual and invalid requests", async () => {
  const ask = await open();
  const CURRENT = "the latest ETag";
  const script: [method: string, suffix: string, body?: string | undefined, headers?: HeaderMap][] = [
    ["GET", ""],
    ["PUT", "", '{"a":"é😀"}', { "if-none-match": "*" }],
    ["PUT", "", "2", { "If-None-Match": "*" }],
    ["PUT", "", "null", { "if-match": CURRENT }],
    ["PUT", "", "3", { "if-match": '"1"' }],
    ["PUT", "", "3", { "if-match": "1" }],
    ["PUT", "", "3", { "idempotency-key": "k".repeat(129) }],
    ["PUT", "", "3", { "content-type": "text/plain" }],
    ...[
      "{",
      '{"a":1,"a":2}',
      "1e999",
      '"\\ud800"',
      '{"__proto__":1}',
      `${"[".repeat(33)}${"]".repeat(33)}`,
      ...[300_000, 750_000, 800_000].map((length) => `"${"x".repeat(length)}"`),
      "[2.10,1234567890123456789]",
    ].map((body): [string, string, string] => ["PUT", "", body]),
    ...[
      "",
      "?consistency=stale",
      "?consistency=strong",
      "?scope=region:global",
      "?scope=region:mars",
      "?scope=global&scope=global",
      "/x/../y",
      "/%ff",
      "x".repeat(513),
    ].map((suffix): [string, string] => ["GET", suffix]),
    ["PUT", "?scope=region%3Aus-east", "4"],
    ["GET", "?scope=region:us-east"],
    ["PUT", "/a%20b", "5"],
    ["PUT", "?lease=none", "5"],
    ["PUT", "?fence=lock@1", "5"],
    ["POST", "", "6"],
    ["DELETE", "", undefined, { "if-match": '"1"' }],
    ["DELETE", ""],
    ["DELETE", ""],
  ];
  const neutral = (text: string): string =>
    text.replace(/by-(http|sock)/g, "KEY").replace(/(revision|token|version)(":| )\d+|^"\d+"$/g, "N");
  const etags = { http: "", session: "" };
  for (const [method, suffix, body, given] of script) {
    const headers = (etag: string): HeaderMap => ({
      "content-type": "application/json",
      ...given,
      ...(given?.["if-match"] === CURRENT && { "if-match": etag }),
    });
    const init = { method, body: body ?? null, headers: { ...headers(etags.http), authorization: `Bearer ${token}` } };
    const http = await fetch(`${us.url.origin}/api/state/by-http${suffix}`, init);
    const own = await ask(method, `/api/state/by-sock${suffix}`, {
      headers: headers(etags.session),
      ...(body !== undefined && { body }),
    });
    etags.http = http.headers.get("etag") ?? etags.http;
    etags.session = own.headers.etag ?? etags.session;
    const names = ["etag", "content-type", "allow"];
    expect(
      [own.status, neutral(own.body), names.map((name) => neutral(own.headers[name] ?? ""))],
      `${method} ${suffix}`,
    ).toEqual([http.status, neutral(await http.text()), names.map((name) => neutral(http.headers.get(name) ?? ""))]);
  }
});

test("a session carries leases, proposals, eventual keys and routes, and leaves the rest to HTTP", async () => {
  const ask = await open();
  const { json: lease } = await ask("POST", "/api/leases", { body: '{"ttl_ms":60000}' });
  expect(await ask("PUT", `/api/state/leased?lease=${lease.lease_id}`, { body: "1" })).toMatchObject({ status: 201 });
  expect(await ask("PUT", `/api/leases/${lease.lease_id}`)).toMatchObject({ status: 200 });
  expect(await ask("DELETE", `/api/leases/${lease.lease_id}`)).toMatchObject({ status: 204 });
  expect(await ask("GET", "/api/state/leased")).toMatchObject({ status: 404 });
  const proposal = await ask("POST", "/api/consensus/proposals", {
    body: '{"kind":"write","key":"proposed","value":1}',
  });
  expect(proposal.status, proposal.body).toBeLessThan(300);
  const body = '{"type":"counter","op":"increment"}';
  expect((await ask("PUT", "/api/state/visits?consistency=eventual", { body })).json).toMatchObject({ value: 1 });
  const cluster = {
    cluster_id: "shop-1",
    services: [{ name: "shop" }],
    endpoints: [{ url: us.url.origin }],
    ttl_ms: 600_000,
    coordinates: { latitude: 40, longitude: -74 },
  };
  const registered = await call(us, "/api/clusters", { method: "POST", role: "admin", body: cluster });
  expect(registered.body).toMatchObject({ cluster_id: "shop-1" });
  const mpreg = await connected({ transport: "session" });
  const { chosen } = await until("a route", SOON, () => mpreg.route({ service: "shop" }).catch(() => undefined));
  expect(chosen.cluster_id).toBe("shop-1");
  fetched.length = 0;
  await mpreg.route({ service: "shop" });
  expect(fetched).toEqual([]);
  for (const path of ["/admin/config", "/api/state/../../admin/config", "/api/state/ready?scope=region:eu-west"])
    expect((await ask("GET", path)).json).toMatchObject({ status: 421, code: "use_http" });
  expect(await put(mpreg, "far", 1, { scope: "region:eu-west" })).toMatchObject({ group: "eu-west", value: 1 });
});

test("a session carries transactions", async () => {
  const ask = await open();
  const body = JSON.stringify({ writes: [{ op: "put", key: "together", value: 1 }] });
  const written = await ask("POST", "/api/transactions", { body });
  expect(written.status, written.body).toBe(200);
  expect((await ask("GET", "/api/state/together")).json).toMatchObject({ value: 1 });
});

test("writes of one frame share a log entry, and an idempotency key is valid on both transports", async () => {
  const ask = await open();
  const index = async (): Promise<number> => {
    const { body } = await call(us, "/hubs/regional-us/api/consensus/status", { role: "admin" });
    return (body as { groups: { global: { commit_index: number } } }).groups.global.commit_index;
  };
  const before = await index();
  const write = (n: number) => ask("PUT", "/api/state/batch", { body: "1", headers: { "idempotency-key": `b${n}` } });
  const written = await Promise.all(Array.from({ length: 200 }, (_, n) => write(n)));
  expect(new Set(written.map(({ json }) => json.version)).size).toBe(200);
  // The group may also commit entries of its own.
  expect((await index()) - before).toBeLessThan(10);
  const again = await call(us, "/api/state/batch", {
    method: "PUT",
    body: 1,
    role: "admin",
    headers: { "idempotency-key": "b7" },
  });
  expect(again.body).toMatchObject({ version: written[7]?.json.version });
});

test("each request is checked for role, verbs, namespace, expiry and revocation", async () => {
  expect(await isAccepted(us, {})).toBe(false);
  expect(await isAccepted(us, { authorization: `Bearer ${token}` }, "/hubs/local-nyc")).toBe(true);
  expect(await isAccepted(us, { authorization: `Bearer ${token}` }, "/hubs/local-lon")).toBe(false);
  const ask = await open(await userToken("operator", "tenant", { namespaces: ["a"], padding: "x".repeat(5_500) }));
  const write = async (key: string, bearer?: string): Promise<number> => {
    const headers = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
    return (await ask("PUT", `/api/state/${key}`, { body: "1", headers })).status;
  };
  expect([await write("a/1"), await write("b/1"), await write("b/1", token)]).toEqual([201, 403, 201]);
  expect(await ask("GET", "/api/state/b/1")).toMatchObject({ status: 403 });
  expect(await write("a/1", await userToken("viewer", "reader"))).toBe(403);
  expect(await write("a/1", await userToken("admin", "reader", { verbs: ["read"] }))).toBe(403);
  const brief = await userToken("admin", "brief", { exp: Math.ceil(Date.now() / 1_000) + 1 });
  await until("the token expires", SOON, async () => (await write("a/1", brief)) === 401);
  await call(us, "/admin/revocations", { method: "POST", role: "admin", body: { subject: "tenant" } });
  await until("the token is revoked", SOON, async () => (await write("a/1")) === 401);
});

test("ROUTE-82: once a session has acknowledged a revocation, an edge with a lease refuses the token", async () => {
  const region = await oneRegion("security: { authorization: { open: [/health] } }");
  const headers = { authorization: `Bearer ${await userToken("viewer", "lost")}` };
  const route = async (): Promise<number> => (await call(region, "/api/route?service=none", { headers })).status;
  await until("the edge has its mirror", SOON, async () => (await route()) === 404);
  const ask = await open(token, region);
  const times = { revoked_at: new Date().toISOString(), expires_at: new Date(Date.now() + 600_000).toISOString() };
  const written = await ask("PUT", "/api/state/mpreg/revoked/subjects/lost", { body: JSON.stringify(times) });
  expect([written.status, await route()]).toEqual([201, 401]);
});

test("a browser opens a session with a ticket, and has the permissions of its token", async () => {
  const { body } = await call(us, "/api/tickets", { method: "POST", role: "viewer", body: { path: "/api/session" } });
  const socket = new WebSocket(`ws://${us.url.host}${(body as { path: string }).path}`);
  onTestFinished(() => socket.close());
  await once(socket, "open");
  for (const [method, status] of Object.entries({ GET: 200, DELETE: 403 })) {
    socket.send(JSON.stringify({ id: 1, method, path: "/api/state/ready" }));
    const [{ data }] = await once(socket, "message");
    expect(JSON.parse(data)).toMatchObject([{ id: 1, status }]);
  }
});

test("the limits on a client's requests and a caller's writes apply to each message", async () => {
  const ask = await open(token, await oneRegion("limits: { max_requests_per_client: 100, max_writes_per_second: 2 }"));
  const burst = (length: number, ...request: Parameters<typeof ask>) =>
    Promise.all(Array.from({ length }, async () => (await ask(...request)).json));
  const forged = await ask("GET", "/api/state/ready", { headers: { "cf-connecting-ip": "192.0.2.1" } });
  expect(forged.status).toBe(400);
  expect(await burst(40, "PUT", "/api/state/k", { body: "1" })).toContainEqual(
    expect.objectContaining({ status: 429, limit: 2 }),
  );
  expect(await burst(200, "GET", "/api/state/k")).toContainEqual(expect.objectContaining({ status: 429, limit: 100 }));
});

test("without authentication, pages of other origins cannot open a session", async () => {
  const region = await oneRegion("security: { authentication: { method: none } }");
  expect(await isAccepted(region, { origin: "https://other.example" })).toBe(false);
  expect(await (await open("", region))("PUT", "/api/state/k", { body: "1" })).toMatchObject({ status: 201 });
});

test("a session stays open while its hub hibernates", async () => {
  const region = await oneRegion("");
  const ask = await open(token, region);
  await ask("PUT", "/api/state/k", { body: "7", timeout_ms: 600_000 });
  await region.evict("regional-us", "hibernate");
  expect(await until("a read", SOON, async () => (await ask("GET", "/api/state/k?consistency=stale")).json.value)).toBe(
    7,
  );
});

test("the client writes and watches without HTTP requests, and uses the current token", async () => {
  let current: string | null = token;
  const mpreg = await connected({ token: () => current });
  const { revision } = await put(mpreg, "watched/start", 0);
  const changes = mpreg.watch({ kinds: ["state"], prefix: "watched/", since: String(revision) });
  for (let n = 0; n < 12; n++) {
    await put(mpreg, "watched/k", n);
    expect((await changes.next()).value).toMatchObject({ key: "watched/k", value: n });
  }
  await changes.return();
  for await (const { kind } of mpreg.watch({ kinds: ["hubs"], since: "0" })) if (kind === "complete") break;
  await expect(get(mpreg, "missing")).rejects.toMatchObject({ name: "ProblemError", code: "key_unknown" });
  current = null;
  await expect(get(mpreg, "ready")).rejects.toMatchObject({ status: 401 });
  expect(fetched).toEqual([]);
});

test("a replaced fetch sees every request, and so does the network with transport http", async () => {
  const plain = connect({ edges: [us.url.origin], token, transport: "http" });
  const mpreg = await connected();
  for (let n = 0; n < 5; n++) await get(plain, "ready");
  expect(fetched).toHaveLength(5);
  const custom = vi.fn(fetch);
  vi.stubGlobal("fetch", custom);
  await get(mpreg, "ready");
  expect(custom).toHaveBeenCalledOnce();
});

test.each([
  { flags: [], transport: "session" },
  { flags: ["--no-experimental-websocket"], transport: "HTTP" },
])("a program with the flags $flags uses $transport and exits by itself", async ({ flags, transport }) => {
  const program = `
    import { subscribe } from "node:diagnostics_channel";
    import { connect } from ${JSON.stringify(new URL("../../client/index.ts", import.meta.url))};
    let requests = 0, calls = 0;
    subscribe("undici:request:create", () => requests++);
    const mpreg = connect(${JSON.stringify({ edges: [us.url.origin], token })});
    for (; calls < 200; calls++) await mpreg.call(({ api }) => api.state.$get({ query: { consistency: "stale", limit: "1" } }));
    for await (const _ of mpreg.watch({ kinds: ["hubs"], since: "0" })) break;
    console.log(requests < calls ? "session" : "HTTP");`;
  // The timeout is shorter than the time after which the client closes an idle session.
  const ended = promisify(execFile)(process.execPath, [...flags, "--input-type=module", "-e", program], {
    timeout: 45_000,
  });
  expect((await ended).stdout.trim()).toBe(transport);
});

test("when the session's hub leaves, each write is applied once, the watch resumes and a new session opens", async () => {
  const mpreg = await connected({ attempts: 10 });
  const { revision } = await put(mpreg, "moving/start", 0);
  const interrupted = vi.fn();
  const seen: unknown[] = [];
  const watching = (async () => {
    for await (const change of mpreg.watch({
      kinds: ["state"],
      prefix: "moving/",
      since: String(revision),
      interrupted,
    })) {
      if ("key" in change && change.key === "moving/end") return;
      seen.push("version" in change && change.version);
    }
  })();
  let writes = 0;
  const writers = Array.from({ length: 4 }, async () => {
    while (interrupted.mock.calls.length === 0 && writes < 600) await put(mpreg, "moving/k", writes++);
  });
  await until("the first change", SOON, async () => seen.length > 0);
  await call(us, "/hubs/regional-us/admin/shutdown", { method: "POST", role: "admin", body: {} });
  await Promise.all(writers);
  await until("the interruption", SOON, async () => interrupted.mock.calls[0]);
  await put(await usesSession(mpreg), "moving/end", 0);
  await watching;
  expect(seen).toEqual(Array.from({ length: writes }, (_, n) => revision + n + 1));
  expect(us.lines.filter(({ event, limit }) => event === "edge_failed" || limit === "call_depth")).toEqual([]);
});
