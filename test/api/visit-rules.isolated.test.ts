/** The rows of `lib/visit/rules.ts` that the edge reads itself. `lib/visit/rules.isolated.test.ts` states the others. */
import { expect, onTestFinished, test, vi } from "vitest";
import { connect as connectClient } from "../../client/worker.ts";
import { refused } from "../../hub-core/base/problem.ts";
import type { EdgeBindings } from "../../workers/edge/filters/edge-env.ts";
import { Hubs } from "../../workers/edge/hub-client/index.ts";
import type { FeatureState } from "../../workers/edge/isolate/feature-state.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const COLUMNS = {
  "mpreg.fetch": {
    "x-mpreg-authorization": `Bearer ${await signed({ roles: ["viewer"], sub: "worker" })}`,
    "x-mpreg-origin": "https://shop.example",
  },
  "plain /proxy": {},
};

/** A self-hosted edge, whose one cluster has just answered. `connect` tests a connection. */
async function edgeWithShop(
  proxy = "{}",
  url = "https://one.example",
): Promise<{ edge: Edge; connect: () => unknown }> {
  const edge = await startEdge(undefined, undefined, "{}", proxy);
  const body = JSON.stringify({
    cluster_id: "one",
    coordinates: { latitude: 39, longitude: -77 },
    endpoints: [{ url }],
    services: [{ name: "shop" }],
  });
  await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  const connect = vi.fn(() => ({ opened: Promise.resolve(), closed: Promise.resolve(), close: async () => undefined }));
  Object.assign(edge.bindings, { clusters: { connect, fetch: async () => new Response() } });
  expect((await edge.send("/proxy/shop/")).status).toBe(200);
  return { edge, connect };
}

test.each([
  ["mpreg.fetch", 1],
  ["plain /proxy", 0],
] as const)("provesEveryWrite: a write through %s tests %i connections first", async (column, tests) => {
  const { edge, connect } = await edgeWithShop();
  const headers = { ...COLUMNS[column], "content-length": "2" };
  expect((await edge.send("/proxy/shop/", { method: "POST", body: "{}", headers })).status).toBe(200);
  expect(connect).toHaveBeenCalledTimes(tests);
});

test.each([
  ["mpreg.fetch", false],
  ["plain /proxy", true],
] as const)("positionSteers: a position stated through %s counts as steering: %s", async (column, isSteered) => {
  const { edge } = await edgeWithShop();
  const proxied = vi.spyOn(edge.bindings.feature as FeatureState, "proxied");
  await edge.send("/proxy/shop/", { headers: { ...COLUMNS[column], "x-mpreg-position": "1,2" } });
  expect(proxied).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ isSteered }));
});

const ADDRESS = { "x-mpreg-client-address": "203.0.113.9" };

test.each([
  ["a visitor's address", ADDRESS, true],
  ["the address of a gateway", { "cf-connecting-ip": "203.0.113.9" }, false],
])("spreadsByAddress: %s", async (_, address, isKey) => {
  const { edge } = await edgeWithShop();
  const { headers } = await edge.send("/proxy/shop/", { headers: { ...COLUMNS["mpreg.fetch"], ...address } });
  const kept = await edge.send(`/api/decisions/${headers.get("x-mpreg-decision")}`, { role: "viewer" });
  const { question } = (await kept.json()) as { question: { sticky: unknown } };
  expect([question.sticky, "spread" in question]).toEqual([null, isKey]);
});

test.each([
  ["https://shop.example.com", null],
  ["http://10.0.0.5", "203.0.113.9"],
])(
  "a self-hosted edge gives %s the cf-connecting-ip %s, which Cloudflare refuses from outside",
  async (url, address) => {
    const { edge } = await edgeWithShop("{ private_endpoints: true }", url);
    const { sync, client } = edge.bindings as EdgeBindings;
    await sync.loaded(client);
    const fetch = vi.fn(async (_: string, _init: { headers: Headers }) => new Response());
    Object.assign(edge.bindings, { clusters: { fetch } });
    const given = { "cf-connecting-ip": "198.51.100.1", "cf-access-client-id": "shop" };
    await edge.send("/proxy/shop/", { headers: { ...COLUMNS["mpreg.fetch"], ...ADDRESS, ...given } });
    expect(Object.keys(given).map((name) => fetch.mock.lastCall?.[1].headers.get(name))).toEqual([address, "shop"]);
  },
);

test.each([
  ["a stranger", "198.51.100.7", "", false],
  ["a proxy on its own machine", "127.0.0.1", "", true],
  ["a listed proxy", "10.0.0.1:4711", "10.0.0.0/8", true],
  ["a peer that its list lacks", "127.0.0.1", "10.0.0.0/8", false],
])(
  "a node lets %s at %s with the list %j name the host and the URL: %s",
  async (_, peer, trustedProxies, isTrusted) => {
    const { edge } = await edgeWithShop();
    const fetch = vi.fn(async (_: string, _init: { headers: Headers }) => new Response());
    Object.assign(edge.bindings, { clusters: { fetch }, trustedProxies });
    const headers = { "x-forwarded-host": "other.example", "x-forwarded-proto": "https", "x-original-url": "/admin" };
    await edge.send("/proxy/shop/", { headers, peer });
    const sent = Object.keys(headers).map((name) => fetch.mock.lastCall?.[1].headers.get(name));
    expect(sent).toEqual(isTrusted ? Object.values(headers) : ["127.0.0.1:8080", "http", null]);
  },
);

/** A browser's form, sent by a client with two edges. Returns the response, and the edges that were asked. */
async function postedTo(service: string): Promise<[Response, string]> {
  const { edge } = await edgeWithShop();
  if (service === "shop") {
    const away = { hubId: "global-hub", reply: refused(503, "hub_unreachable", "no hub answers") };
    const ask = vi.spyOn(Hubs.prototype, "ask").mockResolvedValue(away as never);
    onTestFinished(() => ask.mockRestore());
  }
  let asked = "";
  const fetch = (url: string, { method = "GET", headers }: RequestInit): Promise<Response> => {
    const { host, pathname } = new URL(url);
    asked += host;
    return edge.send(pathname, { method, headers: Object.fromEntries(new Headers(headers)) });
  };
  const token = await signed({ roles: ["viewer"], sub: "worker" });
  const mpreg = connectClient({ edges: ["http://a", "http://b"], token, fetch, attempts: 2 });
  const form = new Request("https://shop.example/", { method: "POST", headers: { accept: "text/html" } });
  return [await mpreg.fetch(service, form), asked];
}

test.each([
  ["unknown", "service_unknown", "a"],
  ["shop", "hub_unreachable", "ab"],
])("a browser gets a page for the service %s with %s, after the edges %s", async (service, code, edges) => {
  const [response, asked] = await postedTo(service);
  const { status, headers } = response;
  expect([status, headers.get("x-mpreg-error"), headers.get("x-mpreg-attempts"), asked]).toEqual([
    503,
    code,
    "0",
    edges,
  ]);
  expect(await response.text()).toMatch(/^<!doctype html>.*Temporarily unavailable/s);
});
