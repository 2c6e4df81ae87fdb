/** Tests forwarding between edges, with scripted hubs. */

import { SignJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../durable-objects/sync-call.test-helper.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { Request as HubRequest } from "../../../hub-core/hub/index.ts";
import { handle, isolateOf } from "../app.test-helper.ts";
import { Handovers } from "../hub-client/index.ts";

const USER_KEY = "the key that signs the tokens of this test's users";
const PEER_KEY = "the key by which the hubs of this test know each other";
const FEDERATION = `
federation: { name: planet }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "https://us.example" }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 }, url: "https://eu.example" }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
`;

let asked: { hub: string; request: HubRequest }[];
/** A hub's reply to its nth request. */
let says: (hub: string, nth: number, request: HubRequest) => Reply;

beforeEach(() => {
  asked = [];
  says = (hub) => answered({ cluster_id: "c1", hub_id: hub }, 201);
  // Node requires `duplex` for a streaming body, but the Workers types do not declare it.
  const streamed = { duplex: "half" } as RequestInit;
  vi.spyOn(globalThis, "fetch").mockImplementation((input, init) => {
    return arrive(new Request(input, { ...init, ...streamed }));
  });
});
afterEach(() => vi.restoreAllMocks());

function envOf(region: string): Env {
  const ask = (hub: string, request: HubRequest) => {
    // Syncs run on timers, and could be recorded in a later test.
    if (request.kind === "edge-sync") return answered({ catalog: null, revoked: null, wait_ms: 0 });
    asked.push({ hub, request });
    return says(hub, asked.filter((each) => each.hub === hub).length, request);
  };
  const get = (hub: string) =>
    takingSyncs({
      ask: async (request: HubRequest) => ask(hub, request),
      askAll: (requests: readonly HubRequest[]) => Promise.all(requests.map((request) => ask(hub, request))),
      gather: async () => undefined,
    });
  return {
    HUB: { idFromName: (hub: string) => hub, get } as unknown as Env["HUB"],
    MPREG_REGION: region,
    MPREG_FEDERATION: FEDERATION,
    MPREG_PEER_KEY: PEER_KEY,
    JWT_SECRET_KEY: USER_KEY,
  };
}

/** At the edge that its address names. */
async function arrive(request: Request): Promise<Response> {
  const region = new URL(request.url).hostname === "us.example" ? "us-east" : "eu-west";
  const ctx = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;
  return handle(request, envOf(region), ctx);
}

function operatorToken(): Promise<string> {
  return new SignJWT({ roles: ["operator"] })
    .setProtectedHeader({ alg: "HS256" })
    .setIssuer("mpreg-federation")
    .setExpirationTime("10m")
    .sign(new TextEncoder().encode(USER_KEY));
}

async function register(url: string, headers: Record<string, string> = {}) {
  const token = await operatorToken();
  const cluster = { cluster_id: "c1", endpoints: [{ url: "https://c1.example" }], services: [{ name: "api" }] };
  const response = await arrive(
    new Request(url, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers },
      body: JSON.stringify(cluster),
    }),
  );
  return { status: response.status, headers: response.headers, body: (await response.json()) as { code?: string } };
}

const redirectTo = (hub: string, region: string): Reply => refused(421, "redirect", "", { hub_id: hub, region });

test("a redirect may return to an edge that has already forwarded the request", async () => {
  says = (hub, nth) => {
    if (hub === "global-hub") return redirectTo("regional-eu", "eu-west");
    return nth === 1 ? redirectTo("global-hub", "us-east") : answered({ cluster_id: "c1", hub_id: hub }, 201);
  };
  const { status, body } = await register("https://us.example/hubs/regional-eu/api/clusters");
  expect({ status, body }).toMatchObject({ status: 201, body: { hub_id: "regional-eu" } });
  expect(asked.map(({ hub, request }) => [hub, (request as { redirects?: number }).redirects])).toEqual([
    ["regional-eu", undefined],
    ["global-hub", 1],
    ["regional-eu", 2],
  ]);
});

test("redirects without end are 503 with a time to try again", async () => {
  says = (hub) => (hub === "global-hub" ? redirectTo("regional-eu", "eu-west") : redirectTo("global-hub", "us-east"));
  const { status, headers, body } = await register("https://us.example/hubs/regional-eu/api/clusters");
  expect({ status, body }).toMatchObject({ status: 503, body: { code: "owner_unsettled" } });
  expect(headers.get("retry-after")).toBe("1");
  expect(asked).toHaveLength(4);
});

test("a redirect to an unknown hub is not reported as hub_unknown", async () => {
  says = (_, __, { kind }) =>
    kind === "locate" ? refused(404, "hub_unknown", "no such hub") : redirectTo("atlantis", "eu-west");
  const { status, headers, body } = await register("https://us.example/api/clusters");
  expect({ status, body }).toMatchObject({ status: 503, body: { code: "owner_unsettled" } });
  expect(headers.get("retry-after")).toBe("1");
});

test("forwarding headers from a client are ignored", async () => {
  const forged = new Headers();
  await new Handovers("planet", ["a key of the client's own"]).write(forged, "global-hub", {
    passed: ["eu-west/regional-eu", "a", "b"],
    redirects: 3,
    client: { latitude: 1, longitude: 2 },
  });
  const headers = {
    "x-mpreg-redirects": "1",
    "x-mpreg-forwarded": "us-east/global-hub,a,b",
    "x-mpreg-client-position": "1,2",
    ...Object.fromEntries(forged),
  };
  expect((await register("https://us.example/hubs/global-hub/api/clusters", headers)).status).toBe(201);
  expect((await register("https://us.example/hubs/regional-eu/api/clusters", headers)).status).toBe(201);
  for (const { request } of asked) {
    expect(request).not.toHaveProperty("assigned");
    expect(request).not.toHaveProperty("redirects");
  }
});

test("a signed handover carries the redirect count and the client's position", async () => {
  const headers = new Headers();
  const client = { latitude: -1.29, longitude: 36.82 };
  const handovers = new Handovers("planet", [PEER_KEY]);
  await handovers.write(headers, "global-hub", { passed: ["eu-west/regional-eu"], redirects: 2, client });
  await register("https://us.example/hubs/global-hub/api/clusters", Object.fromEntries(headers));
  expect(asked[0]?.request).toMatchObject({ assigned: true, redirects: 2 });
  headers.set("authorization", `Bearer ${await operatorToken()}`);
  await arrive(new Request("https://us.example/hubs/global-hub/api/route?service=api", { headers }));
  expect(asked[1]?.request).toMatchObject({ question: { position: { ...client, source: "request" } } });
});

/** Edge URLs on loopback. */
const HERE = { "us-east": "http://127.0.0.1:8081", "eu-west": "http://127.0.0.1:8082" };

async function withoutTokens(address: string, init: RequestInit = {}): Promise<Response> {
  const region = address.startsWith(HERE["eu-west"]) ? "eu-west" : "us-east";
  const ctx = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;
  const env = {
    ...envOf(region),
    MPREG_FEDERATION: `${FEDERATION.replace("https://us.example", HERE["us-east"]).replace("https://eu.example", HERE["eu-west"])}
security: { authentication: { method: none } }`,
  };
  return handle(new Request(address, init), env, ctx);
}

test("without authentication, the console can reach another region's hub but a foreign page cannot", async () => {
  vi.mocked(fetch).mockImplementation((input, init) => {
    const { url, method, headers } = new Request(input, { ...init, body: null });
    return withoutTokens(url, { method, headers });
  });
  says = () => answered({ state: "draining" });
  const drain = (address: string, origin: string) =>
    withoutTokens(`${address}/hubs/regional-eu/admin/drain`, { method: "POST", headers: { origin } });
  for (const [address, origin, code] of [
    ["http://attacker.example:8081", "http://attacker.example:8081", "loopback_only"],
    [HERE["us-east"], "http://attacker.example", "origin_not_allowed"],
  ] as const)
    expect(await (await drain(address, origin)).json()).toMatchObject({ code });
  expect(asked).toEqual([]);
  expect((await drain(HERE["us-east"], HERE["us-east"])).status).toBe(200);
  expect(asked.map(({ hub }) => hub)).toEqual(["regional-eu"]);
});

test.each(["eu.example:99999", "my host", "a|b"])("a request with the Host %s is 400", async (host) => {
  for (const path of ["/health", "/proxy/api/x", "/hubs/regional-eu/api/status"]) {
    const request = new Request(`https://eu.example${path}`);
    Object.defineProperty(request, "url", { value: `https://${host}${path}` });
    const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
    const response = await handle(request, envOf("eu-west"), ctx);
    expect([response.status, await response.json()]).toMatchObject([400, { code: "invalid_request" }]);
  }
});

test.each([
  ["a client", {}, 1],
  ["a hub", { "x-mpreg-depth": "7" }, 0],
])("a refused peer request from %s starts a report only if that extends no chain", async (_, headers, reports) => {
  const env = envOf("us-east");
  const reportSoon = vi.spyOn(isolateOf(env).sync, "reportSoon");
  const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
  const response = await handle(new Request("https://us.example/peer/nobody", { headers }), env, ctx);
  expect(response.ok).toBe(false);
  expect(reportSoon).toHaveBeenCalledTimes(reports);
});

test("LAT-14: an isolate asks for its data centre once, if a gateway's request does not name it", async () => {
  const trace = vi.mocked(fetch).mockImplementation(async () => new Response("h=edge\ncolo=SIN\n"));
  const env = envOf("us-east");
  const kept = [] as Promise<unknown>[];
  const ctx = { waitUntil: (work: Promise<unknown>) => void kept.push(work) } as ExecutionContext;
  const headers = { "x-mpreg-authorization": "" };
  for (let i = 0; i < 2; i++) await handle(new Request("https://us.example/api/state/k", { headers }), env, ctx);
  await kept[0];
  expect(isolateOf(env).paths.dataCentre?.longitude).toBeGreaterThan(100);
  expect(trace.mock.calls.map(([url]) => String(url))).toEqual(["https://us.example/cdn-cgi/trace"]);
});
