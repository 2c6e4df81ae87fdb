/** Consul's look-ups through the edge's real entry point, in two isolates that mirror one real hub. */

import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Env, readDeployment } from "../../durable-objects/deployment/index.ts";
import { type RpcMessage, received, sent } from "../../durable-objects/rpc-message.ts";
import { takingSyncs } from "../../durable-objects/sync-call.test-helper.ts";
import type { HubConfig } from "../../hub-core/base/config/index.ts";
import { REVOCATION_WAIT_MS } from "../../hub-core/base/time/edge-pace.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import { handle, isolateOf } from "../../workers/edge/app.test-helper.ts";
import { signed } from "./edge-in-process.ts";
import { LoneHub } from "./lone-hub.ts";

const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
const WEB = "/v1/health/service/web";

let here: Env;
let there: Env;
let asked: Question["kind"][];

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], now: Date.UTC(2026, 5, 1) });
  asked = [];
  const ask = async (message: RpcMessage<Question>) => {
    const question = received(message);
    asked.push(question.kind);
    return sent(hub.ask(question));
  };
  const stub = {
    ask,
    gather: async () => undefined,
    askAll: (questions: RpcMessage<Question>[]) => Promise.all(questions.map(ask)),
  };
  here = {
    HUB: { idFromName: (name: string) => name, get: () => takingSyncs(stub) } as unknown as Env["HUB"],
    MPREG_REGION: "us-east",
    MPREG_FEDERATION: `
      federation: { name: one-hub }
      regions: [{ id: us-east, coordinates: { latitude: 39, longitude: -77 }, url: "https://edge.test" }]
      hubs: [{ id: hub, region: us-east, hub_tier: global }, { id: other, region: us-east, hub_tier: regional, parent_hub: hub }]`,
    JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
  };
  there = { ...here };
  const config = readDeployment(here).hubConfig("hub") as HubConfig;
  const hub = new LoneHub({ ...config, seeds: [], named: [] }, Date.now());
});
afterEach(() => void vi.useRealTimers());

async function send(isolate: Env, line: string, body?: object, claims: object = {}) {
  const [method = "", path = ""] = line.split(" ");
  const token = await signed({ sub: "team", roles: ["admin"], ...claims });
  const headers = {
    ...(path.includes("/v1/") ? { "x-consul-token": token } : { authorization: `Bearer ${token}` }),
    ...(body && { "content-type": "application/json" }),
  };
  const request = new Request(`https://edge.test${path}`, { method, headers, body: JSON.stringify(body) ?? null });
  const response = await handle(request, isolate, ctx);
  return { status: response.status, text: await response.text(), index: response.headers.get("x-consul-index") };
}

const register = (isolate: Env, service: object, claims?: object) =>
  send(isolate, "PUT /v1/agent/service/register", { Name: "web", Address: "web.test", ...service }, claims);

test("the mirror gives the answers of the hub, and a stale look-up makes no call", async () => {
  await register(here, { Tags: ["a b"], Meta: { version: "2" }, Check: { TTL: "1h", Notes: "ü" } });
  await register(here, { ID: "two", Check: { HTTP: "http://web.test/", Interval: "1h" } });
  await register(here, { Name: "till" }, { namespaces: ["shop"] });
  const native = { cluster_id: "n", endpoints: [{ url: "tcp://n.test:1" }], services: [{ name: "web" }] };
  await send(here, "POST /api/clusters", native);
  await send(here, "POST /api/clusters/n/drain");
  await send(here, `GET ${WEB}`);
  for (const query of [
    "health/service/web?",
    "health/service/web?passing",
    "health/service/WEB?",
    "health/service/web?pretty&near=n&dc=US-East",
    "health/state/critical?",
    "catalog/service/web?tag=a+b",
    "catalog/services?",
    "catalog/services?ns=shop",
    "catalog/node/n?",
  ]) {
    const ofHub = await send(here, `GET /hubs/hub/v1/${query}`);
    asked = [];
    expect(await send(here, `GET /v1/${query}&stale`), query).toEqual({ ...ofHub, status: 200 });
    expect([asked, ofHub.text.length > 2], query).toEqual([[], true]);
  }
  expect(
    (await send(here, "GET /v1/catalog/services?ns=default&stale", undefined, { namespaces: ["shop"] })).text,
  ).toBe("{}");
});

test("a look-up sees a registration at any isolate at once, and a stale one within 500 ms", async () => {
  const hasIt = async (isolate: Env, query: string, id: string): Promise<boolean> =>
    (await send(isolate, `GET ${WEB}?${query}`)).text.includes(`"ID":"${id}"`);
  expect(await hasIt(there, "", "one")).toBe(false);
  await register(here, { ID: "one" });
  expect([await hasIt(here, "stale", "one"), await hasIt(there, "stale", "one")]).toEqual([true, false]);
  expect(await hasIt(there, "", "one")).toBe(true);
  await register(here, { ID: "two" });
  vi.setSystemTime(Date.now() + 501);
  expect(await hasIt(there, "stale", "two")).toBe(true);
  expect(asked).not.toContain("cluster-list");
});

test("concurrent look-ups share their calls to the hub", async () => {
  await register(here, {});
  const headers = { "x-consul-token": await signed({ roles: ["viewer"] }) };
  const lookUp = () => handle(new Request(`https://edge.test${WEB}`, { headers }), here, ctx);
  await lookUp();
  asked = [];
  await Promise.all(Array.from({ length: 100 }, lookUp));
  expect(asked).toEqual(["mirror"]);
});

test("a revoked token is refused at once, and with `stale` after the next sync", async () => {
  const status = async (query: string) => (await send(there, `GET ${WEB}?${query}`, undefined, { jti: "lost" })).status;
  expect(await status("")).toBe(200);
  const revoking = send(here, "POST /admin/revocations", { token_id: "lost" });
  // The hub refuses the token long before the edge acknowledges its revocation.
  while (!asked.includes("state-put")) await setImmediate();
  expect(await status("")).toBe(403);
  await vi.advanceTimersByTimeAsync(300);
  expect([await status(""), await status("stale")]).toEqual([403, 403]);
  await vi.advanceTimersByTimeAsync(REVOCATION_WAIT_MS);
  expect((await revoking).status).toBe(201);
});

test("a blocking query wakes when only a service's metadata changes, and shares the mirror of routing", async () => {
  await register(here, { Meta: { color: "blue" } });
  const { index } = await send(there, `GET ${WEB}`);
  let answer: Awaited<ReturnType<typeof send>> | undefined;
  asked = [];
  void send(there, `GET ${WEB}?index=${index}`).then((changed) => (answer = changed));
  await vi.waitFor(() => expect(asked).toEqual(["mirror", "mirror"]), { interval: 1 });
  await register(here, { Meta: { color: "green" } });
  await vi.advanceTimersByTimeAsync(200);
  expect(answer?.text).toContain("green");
  expect(Number(answer?.index)).toBeGreaterThan(Number(index));
  const { sync, catalogFeeds } = isolateOf(there);
  expect(sync.catalog.observer).toBe(catalogFeeds.of(null));
});

test("a repeated stale look-up is not answered with the result for another namespace or node", async () => {
  await register(here, { Tags: ["default"] });
  await register(here, { Tags: ["shop"] }, { namespaces: ["shop"] });
  const text = async (path: string, claims: object, more: Record<string, string> = {}): Promise<string> => {
    const headers = { "x-consul-token": await signed({ roles: ["viewer"], ...claims }), ...more };
    return (await handle(new Request(`https://edge.test/v1/catalog/${path}`, { headers }), here, ctx)).text();
  };
  for (let round = 0; round < 2; round++) {
    expect(await text("services?stale", {})).toBe('{"web":["default"]}');
    expect(await text("services?stale", { namespaces: ["shop"] })).toBe('{"web":["shop"]}');
    expect(await text("services?stale", {}, { "x-consul-namespace": "shop" })).toBe('{"web":["shop"]}');
    expect(await text("services?stale&ns=default", {})).toBe('{"web":["default"]}');
    expect(await text("services?stale&ns=default", { namespaces: ["shop"] })).toBe("{}");
    for (const name of ["laptop", "server"])
      expect(await text("nodes?stale", {}, { "x-mpreg-consul-node": `name=${name}` })).toContain(name);
  }
});

test("a look-up finds every spelling of a service's name", async () => {
  for (const Name of ["Web", "web", "webs"]) await register(here, { Name });
  const { text } = await send(there, "GET /v1/catalog/service/WEB");
  expect(JSON.parse(text)).toMatchObject([{ ServiceName: "Web" }, { ServiceName: "web" }]);
});
