/** Sends the same requests through the direct path and the full path, and compares everything that they cause. */

import * as fc from "fast-check";
import { SignJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../../durable-objects/sync-call.test-helper.ts";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { MirrorSource } from "../../../../hub-core/catalog/mirror/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { Request as HubRequest } from "../../../../hub-core/hub/index.ts";
import { isolateMetrics } from "../../../base/telemetry/index.ts";
import { apps, handle } from "../../app.test-helper.ts";
import { EdgeRouter } from "../../isolate/edge-router.ts";
import * as direct from "./index.ts";

const KEY = "the key that signs the tokens of this test's users";
const NOW = Date.UTC(2026, 0, 1);
const HOME = { latitude: 39.04, longitude: -77.49 };
const FEDERATION = (open: string) => `
federation: { name: planet }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "https://us-east.example" }
hubs:
  - { id: hub, region: us-east, hub_tier: global }
  - { id: regional, region: us-east, hub_tier: regional, parent_hub: hub }
security: { authentication: { method: jwt }, authorization: { open: [${open}] } }
`;

const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: HOME }));
for (let i = 0; i < 20; i++)
  catalog.putCluster(
    clusterView(`c${i}`, {
      owner: "hub",
      at: { latitude: i, longitude: i },
      record: { endpoints: [{ url: `https://c${i}.example`, weight: 1 }] },
    }),
  );

/** The requests that hubs and clusters have received. */
let received: unknown[] = [];

function replyTo(question: HubRequest): Reply {
  received.push(question);
  // The edge then uses its own decision.
  if (question.kind === "route") return refused(503, "hub_unreachable", "the hub is restarting");
  return answered({ version: 3, hubs: [] }, question.kind === "state-put" ? 201 : 200);
}

function edge(open = "/api/route, /proxy"): Env {
  const source = new MirrorSource("hub", catalog);
  const ask = async (question: HubRequest) =>
    question.kind === "edge-sync"
      ? answered({
          catalog: question.mirror && { ...source.since(question.mirror), synced: true },
          revoked: { digest: 0, keys: [], times: [] },
          wait_ms: 0,
        })
      : replyTo(question);
  const hub = {
    ask,
    askAll: (questions: HubRequest[]) => Promise.all(questions.map(ask)),
    gather: async () => undefined,
  };
  return {
    HUB: { idFromName: (name: string) => name, get: () => takingSyncs(hub) } as unknown as Env["HUB"],
    MPREG_REGION: "us-east",
    MPREG_FEDERATION: FEDERATION(open),
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
    JWT_SECRET_KEY: KEY,
  };
}

const ctx = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;

interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | null;
  readonly cf?: object | undefined;
  readonly scheme?: string;
}

async function seen(env: Env, path: string, { cf, scheme = "https", ...init }: Sent = {}) {
  const request = Object.assign(new Request(`${scheme}://us-east.example${path}`, init), { cf }) as Request;
  if (init.body) request.headers.set("content-length", String(new Blob([init.body]).size));
  vi.mocked(apps.fetch).mockClear();
  isolateMetrics.take();
  received = [];
  const response = await handle(request, env, ctx);
  const answer = {
    status: response.status,
    headers: Object.fromEntries(response.headers),
    body: await response.text(),
  };
  await vi.dynamicImportSettled();
  return {
    ...answer,
    received,
    counts: isolateMetrics.take(),
    isDirect: vi.mocked(apps.fetch).mock.calls.length === 0,
  };
}

async function loaded(env: Env): Promise<Env> {
  await seen(env, "/api/route?service=api", { headers: { authorization: OPERATOR } });
  await vi.advanceTimersByTimeAsync(0);
  return env;
}

async function seenOnBothPaths(env: Env, path: string, sent: Sent = {}): ReturnType<typeof seen> {
  const usual = await seen(env, path, sent);
  const off = vi.spyOn(direct, "serveDirectly").mockReturnValue(null);
  const full = await seen(env, path, sent);
  off.mockRestore();
  expect({ ...usual, isDirect: false }).toEqual(full);
  return usual;
}

async function bearer(claims: Record<string, unknown>): Promise<string> {
  const token = new SignJWT({ iss: "mpreg-federation", sub: "ada", exp: NOW / 1_000 + 600, ...claims });
  return `Bearer ${await token.setProtectedHeader({ alg: "HS256" }).sign(new TextEncoder().encode(KEY))}`;
}

const OPERATOR = await bearer({ roles: ["operator"] });
const LESSER_TOKENS = await Promise.all(
  [
    { roles: ["viewer"] },
    { roles: ["operator"], namespaces: ["shop"] },
    { roles: ["admin"], verbs: ["write"] },
    { roles: ["admin"], exp: 1 },
  ].map(bearer),
);
const CLOUDFLARE = {
  cf: { latitude: "10.5", longitude: "9.5", colo: "LOS" },
  headers: { "cf-connecting-ip": "203.0.113.9", "cf-ray": "8f1d2c3b4a596877", "x-forwarded-proto": "https" },
};

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], now: NOW });
  vi.spyOn(crypto, "randomUUID").mockReturnValue("2b1c9c1e-0000-4000-8000-000000000000");
  vi.spyOn(crypto, "getRandomValues").mockImplementation((bytes) => (bytes as Uint8Array).fill(0x77) as never);
  vi.spyOn(apps, "fetch");
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    received.push({ url, headers: Object.fromEntries(new Headers(init?.headers)) });
    return new Response("ok", { headers: { "set-cookie": "a=b; Path=/", "alt-svc": "clear", location: "/next" } });
  });
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const SENSIBLE: Readonly<Record<string, readonly string[]>> = {
  from: ["London", "SIN", "us-east", "Erewhon"],
  tags: ["gpu", "gpu,arm"],
  version: ["1.2.3", "^1.2"],
  namespace: ["default", "shop"],
  exclude: ["c1", "c1,c2"],
  sticky: ["ada", "b@c.d", "a+b"],
  limit: ["1", "5", "51"],
  max_age_ms: ["0", "5000"],
  explain: ["0", "1"],
  strategy: ["best", "nearest", "furthest"],
  x: ["1"],
};
const sensible = fc
  .constantFrom(...Object.keys(SENSIBLE))
  .chain((name) => fc.constantFrom(...(SENSIBLE[name] ?? [])).map((value) => [name, value]));
const odd = fc.tuple(
  fc.constantFrom("lat", "lon", "sticky", "service", "limit", "tags", ""),
  fc.oneof(fc.constantFrom("", "90.5", "1e2", "a b", "ü", "c1"), fc.string({ maxLength: 4 })),
);
const parameter = fc.oneof({ weight: 6, arbitrary: sensible }, { weight: 1, arbitrary: odd });
const place = fc
  .tuple(fc.double({ min: -92, max: 92, noNaN: true }), fc.double({ min: -182, max: 182, noNaN: true }))
  .map(
    ([lat, lon]) =>
      [
        ["lat", lat.toFixed(3)],
        ["lon", lon.toFixed(3)],
      ] as [string, string][],
  );

const mostly = <T>(usual: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 4, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

const routes = fc.record({
  path: fc.tuple(fc.option(place), fc.array(parameter, { maxLength: 3 })).map(([at, others]) => {
    const query = [["service", "api"], ...(at ?? []), ...others];
    return `/api/route?${query.map(([name, text]) => `${name}=${encodeURI(text as string)}`).join("&")}`;
  }),
});
const extraHeader = fc.constantFrom<[string, string]>(
  ["x-request-id", "mine"],
  ["x-request-id", "not sane"],
  ["traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"],
  ["origin", "https://app.example"],
  ["upgrade", "h2c"],
  ["cookie", "x".repeat(33_000)],
);
const clients = fc
  .tuple(
    fc.constantFrom<Sent>({ scheme: "http" }, CLOUDFLARE),
    mostly(OPERATOR, "", ...LESSER_TOKENS),
    fc.array(extraHeader, { maxLength: 2 }),
  )
  .map(([client, authorization, extra]) => ({
    ...client,
    headers: { authorization, "content-type": "application/json", ...client.headers, ...Object.fromEntries(extra) },
  }));

test("a route has the same response, metrics and effects on both paths", async () => {
  const open = await loaded(edge());
  const closed = await loaded(edge(""));
  let directSuccesses = 0;
  await fc.assert(
    fc.property(routes, clients, fc.boolean(), async ({ path, ...sent }, client, isOpen) => {
      const { isDirect, status } = await seenOnBothPaths(isOpen ? open : closed, path, { ...client, ...sent });
      if (isDirect && status < 300) directSuccesses += 1;
    }),
    { numRuns: 250 },
  );
  expect(directSuccesses).toBeGreaterThan(5);
});

const keys = fc.record({
  path: mostly("k", "shop/a.b", "a//b/", "conflicts", "a%2Fb", "%", "mpreg/sites", "k".repeat(2_000)),
  query: mostly("", "?consistency=stale", "?consistency=eventual", "?scope=region:mars", "?x=1&x=2"),
  conditions: mostly<Record<string, string>>(
    {},
    { "if-match": '"3"' },
    { "if-match": "3 4" },
    { "content-type": "a/b" },
  ),
  sent: fc.oneof(
    fc.record({ method: mostly("GET", "HEAD", "DELETE") }),
    fc.record({
      method: mostly("PUT", "POST"),
      body: mostly('{"a":1}', "", "{", '\uFEFF"ü"', "1.00000000000000000001"),
    }),
  ),
});

test("a key has the same response, metrics and effects on both paths", async () => {
  const env = await loaded(edge());
  const directSuccesses = new Set<string>();
  await fc.assert(
    fc.property(keys, clients, async ({ path, query, conditions, sent }, client) => {
      const headers = { ...client.headers, ...conditions };
      const usual = await seenOnBothPaths(env, `/api/state/${path}${query}`, { ...client, ...sent, headers });
      if (usual.isDirect && usual.status < 300) directSuccesses.add(sent.method);
    }),
    { numRuns: 300 },
  );
  expect([...directSuccesses].sort()).toEqual(["GET", "PUT"]);
  const large = { method: "PUT", headers: { authorization: OPERATOR }, body: "1".repeat(800_000) };
  expect(await seen(env, "/api/state/k", large)).toMatchObject({ status: 413, isDirect: false });
});

test("a proxied request has the same response, metrics and effects on both paths", async () => {
  const open = await loaded(edge());
  const closed = await loaded(edge(""));
  const directStatuses = new Set<number>();
  const proxied = fc.record({
    path: fc.constantFrom(
      "api/",
      "api/x?a=1",
      "api/a%2Fb/%",
      "api//",
      "api/%2e%2e/x",
      "api",
      "%61pi/x",
      "none/x",
      "a b/",
    ),
    sent: fc.oneof(
      fc.record({ method: mostly("GET", "HEAD", "OPTIONS", "DELETE") }),
      fc.constant({ method: "POST", body: "1" }),
    ),
    routing: mostly<Record<string, string>>({}, { "x-mpreg-tags": "gpu" }, { "x-mpreg-strategy": "furthest" }),
  });
  await fc.assert(
    fc.property(proxied, clients, fc.boolean(), async ({ path, sent, routing }, client, isOpen) => {
      // The sticky key makes both paths choose the same cluster.
      const headers = { ...client.headers, "x-mpreg-sticky": "ada", ...routing };
      const usual = await seenOnBothPaths(isOpen ? open : closed, `/proxy/${path}`, { ...client, ...sent, headers });
      if (usual.isDirect) directStatuses.add(usual.status);
    }),
    { numRuns: 300 },
  );
  expect([...directStatuses]).toEqual(expect.arrayContaining([200, 400, 401, 503]));
});

test("a flag has the same response, metrics and effects on both paths", async () => {
  const env = await loaded(edge());
  const odd = ["a%2Fb", "a%2fb", "a%252Fb", "a%20b", "a%3Fb", "%", "%C3%BC", "a//b/", "mpreg/sites", "k".repeat(2_000)];
  const directStatuses = new Set<number>();
  await fc.assert(
    fc.property(
      fc.constantFrom("k", "shop/a.b", ...odd),
      mostly("", "?x=1"),
      mostly("GET", "HEAD", "DELETE"),
      clients,
      async (name, query, method, client) => {
        const usual = await seenOnBothPaths(env, `/api/flags/${name}${query}`, { ...client, method });
        if (usual.isDirect) directStatuses.add(usual.status);
      },
    ),
    { numRuns: 200 },
  );
  expect([...directStatuses]).toEqual(expect.arrayContaining([200, 401, 403]));
});

test.each<[string, Sent, string]>([
  ["/api/route?service=api", {}, '"latitude":10.5'],
  ["/proxy/api/x", {}, '"x-forwarded-for":"203.0.113.9"'],
  ["/api/state/k", { method: "PUT", body: "1" }, '"subject":"ada"'],
])("on Cloudflare, %s needs a token and obeys the rate limiter", async (path, sent, passedOn) => {
  const limit = vi.fn(async () => ({ success: true }));
  const env = await loaded({ ...edge(""), CLIENT_RATE: { limit } });
  const send = (authorization: string): ReturnType<typeof seen> =>
    seen(env, path, {
      ...sent,
      ...CLOUDFLARE,
      headers: { ...CLOUDFLARE.headers, authorization, "content-type": "application/json" },
    });
  const allowed = await send(OPERATOR);
  expect(allowed).toMatchObject({ isDirect: true, status: sent.body ? 201 : 200 });
  expect(JSON.stringify(allowed.received)).toContain(passedOn);
  expect(await send("")).toMatchObject({ status: 401, received: [] });
  limit.mockResolvedValue({ success: false });
  expect(await send(OPERATOR)).toMatchObject({ status: 429, received: [] });
  expect(limit.mock.calls).toEqual(Array(3).fill([{ key: "203.0.113.9" }]));
});

test("a route's data age is not negative if the mirror is refreshed while the rate limiter answers", async () => {
  const limit = vi.fn(async () => ({ success: true }));
  const env = await loaded({ ...edge(), CLIENT_RATE: { limit } });
  limit.mockImplementationOnce(async () => {
    vi.setSystemTime(Date.now() + 60_000);
    await loaded(env);
    return { success: true };
  });
  const { body, isDirect } = await seen(env, "/api/route?service=api", CLOUDFLARE);
  expect([isDirect, JSON.parse(body).data_age_ms]).toEqual([true, 0]);
});

test.each(["/api/route?service=api", "/proxy/api/x"])(
  "an internal error in %s is reported with its request id",
  async (path) => {
    vi.spyOn(EdgeRouter.prototype, "decide").mockImplementation(() => {
      throw new Error("invariant broken");
    });
    const log = vi.spyOn(console, "error").mockReturnValue();
    const headers = { "x-request-id": "mine" };
    expect(await seenOnBothPaths(edge(), path, { headers })).toMatchObject({ status: 500, headers });
    expect(log.mock.calls.join()).toContain("invariant broken");
  },
);

test.each([
  [400, "catalog/service/?stale", OPERATOR],
  [403, "catalog/services?stale", "Bearer forged"],
  [501, "health/connect/api", OPERATOR],
  [200, "health/service/api?stale&passing", OPERATOR],
])("Consul's look-ups get the same %i on both paths", async (status, path, authorization) => {
  const env = await loaded(edge());
  const usual = await seenOnBothPaths(env, `/v1/${path}`, { headers: { authorization } });
  expect(usual).toMatchObject({ status, isDirect: true, received: [] });
});
