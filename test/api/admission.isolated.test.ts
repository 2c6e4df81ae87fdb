/** Every state and decision of a cluster against every way of asking, with a real hub, edge, site Worker and resolver. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Resolver } from "../../addons/dns/agent/resolver.ts";
import { connect } from "../../client/index.ts";
import { type Env, readDeployment } from "../../durable-objects/deployment/index.ts";
import { type RpcMessage, received, sent } from "../../durable-objects/rpc-message.ts";
import { takingSyncs } from "../../durable-objects/sync-call.test-helper.ts";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import type { HubConfig } from "../../hub-core/base/config/index.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import { handle } from "../../workers/edge/app.test-helper.ts";
import type { SiteEnv } from "../../workers/site/env.ts";
import { siteWorker } from "../../workers/site/worker.ts";
import { signed } from "./edge-in-process.ts";
import { LoneHub } from "./lone-hub.ts";

const EDGE = "http://127.0.0.1:8080";
const HERE = { latitude: 39, longitude: -77 };
const HOUR = 3_600_000;
/** Enough for two equal clusters to be drawn both. */
const DRAWS = 32;
const ADDRESSES = { a: "127.0.0.11", b: "127.0.0.12" };
const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
type Id = keyof typeof ADDRESSES;

let env: Env;
let hub: LoneHub;
let token: string;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], shouldAdvanceTime: true });
  const ask = async (message: RpcMessage<Question>) => sent(hub.ask(received(message)));
  const stub = {
    ask,
    gather: async () => undefined,
    askAll: (all: RpcMessage<Question>[]) => Promise.all(all.map(ask)),
  };
  env = {
    HUB: { idFromName: (name: string) => name, get: () => takingSyncs(stub) } as unknown as Env["HUB"],
    MPREG_REGION: "us-east",
    MPREG_FEDERATION: `
      federation: { name: one-hub }
      regions: [{ id: us-east, coordinates: ${JSON.stringify(HERE)}, url: "${EDGE}" }]
      hubs: [{ id: hub, region: us-east, hub_tier: global }, { id: other, region: us-east, hub_tier: regional, parent_hub: hub }]
      registry: { ramp_up: 0s }
      proxy: { private_endpoints: true, probes: false }`,
    JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
  };
  hub = new LoneHub({ ...(readDeployment(env).hubConfig("hub") as HubConfig), seeds: [], named: [] }, Date.now());
  token = await signed({ sub: "team", roles: ["admin"], exp: Math.floor((Date.now() + HOUR) / 1_000) });
  vi.stubGlobal("caches", { open: async () => ({ match: async () => undefined, put: async () => undefined }) });
  vi.stubGlobal("fetch", async (...given: ConstructorParameters<typeof Request>) => {
    const request = new Request(...given) as Request;
    if (request.url.startsWith(EDGE)) return handle(request, env, ctx);
    return new Response(null, { status: 204, headers: { "x-server": request.url } });
  });
  vi.spyOn(console, "warn").mockImplementation(() => undefined);
});
afterEach(() => void vi.useRealTimers().restoreAllMocks().unstubAllGlobals());

function send(path: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return fetch(EDGE + path, {
    headers,
    ...(body && { method: /heartbeat|^.v1/.test(path) ? "PUT" : "POST", body: JSON.stringify(body) }),
  });
}
const read = async <T>(path: string) => (await (await send(path)).json()) as T;
async function post(path: string, body: object = {}): Promise<void> {
  const response = await send(path, body);
  expect(response.ok, await response.text()).toBe(true);
}

const register = (id: Id, offer: object = {}, more: object = {}) =>
  post("/api/clusters", {
    cluster_id: `cluster-${id}`,
    coordinates: HERE,
    endpoints: [{ url: `http://${ADDRESSES[id]}` }],
    services: [{ name: "web", version: id === "a" ? "2.5.0" : "2.4.0", tags: ["gpu"], ...offer }],
    ttl_ms: HOUR,
    ...more,
  });
const declare = (rules = {}) => post("/api/sites/apply", { declaration: declaration([service("web", [], rules)]) });
const fails = (id: Id) => () =>
  post(`/api/clusters/cluster-${id}/heartbeat`, { services: { web: { healthy: false } } });
const drains = (id: Id) => () => post(`/api/clusters/cluster-${id}/drain`);
const backsUp = (id: Id) => () => register(id, {}, { metadata: { routing: { priority: 1 } } });
const offers = (offer: object) => () => register("a", offer);
const listensAt =
  (...urls: string[]) =>
  () =>
    register("b", {}, { endpoints: urls.map((url) => ({ url })) });
const hasWindow =
  (more = {}, inMs = 0) =>
  () => {
    const [starts_at, ends_at] = [inMs, inMs + HOUR].map((ms) => new Date(Date.now() + ms).toISOString());
    return post("/api/clusters/cluster-a/maintenance", { starts_at, ends_at, ...more });
  };
const isStopped = async () => {
  await post("/api/canaries/web/start", { version: "2.5.0" });
  await post("/api/canaries/web/stop");
};
const stopsThird = async () => {
  await register("b", { version: "3.0.0" }, { cluster_id: "third", endpoints: [{ url: "http://127.0.0.1:3" }] });
  await post("/api/canaries/web/stop", { version: "3.0.0" });
};
const splits = (arm: { version: string; share: number }) => async () => {
  const body = JSON.stringify({ routing: { splits: { web: [arm] } } });
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`${EDGE}/admin/config`, { method: "PUT", headers, body });
  expect(response.status, await response.text()).toBe(200);
};
const isStandby = async () => {
  await backsUp("a")();
  await declare({ failover: "single_active", automatic_failover: false });
  await register("a");
  hub.rest(60_000);
};

/** The clusters that an answer names, by id or by address. */
function namedIn(answer: unknown): string {
  const text = JSON.stringify(answer);
  return Object.entries(ADDRESSES)
    .flatMap(([id, at]) => (text.includes(at) || text.includes(`cluster-${id}`) ? id : []))
    .join("");
}
async function draw(once: () => Promise<unknown>): Promise<unknown[]> {
  const all = [await once()];
  while (all[0] && all.length < DRAWS) all.push(await once());
  return all;
}
const route = (path: string) => () => draw(async () => (await read<{ chosen?: object }>(path)).chosen);
const overHttps = (query: string) => async () => (await read<{ Answer?: [] }>(`/dns-query?name=${query}`)).Answer ?? [];
const consul = (path: string) => async () =>
  (await read<{ Checks: { Status: string }[] }[]>(path)).filter(({ Checks }) =>
    Checks.every(({ Status }) => Status !== "critical"),
  );
function resolve(name: string, type: string) {
  const { signal: stop } = new AbortController();
  const context = {
    edges: [EDGE],
    token: async () => token,
    coordinates: HERE,
    namespace: null,
    log: () => undefined,
    stop,
  };
  return new Resolver(context).resolve({ name, type });
}

const WAYS: Record<string, () => Promise<unknown>> = {
  route: route("/api/route?service=web"),
  "route at a hub": route("/hubs/hub/api/route?service=web"),
  "route with a tag": route("/api/route?service=web&tags=gpu"),
  "route with a range": route("/api/route?service=web&version=2.x"),
  async "local routing"() {
    const ended = new AbortController();
    const client = connect({ edges: [EDGE], token, probes: false, localRouting: { signal: ended.signal } });
    const once = () =>
      client.route({ service: "web" }).then(
        ({ chosen }) => chosen,
        () => null,
      );
    return draw(once).finally(() => ended.abort());
  },
  "/proxy": () => draw(async () => (await send("/proxy/web/")).headers.get("x-server")),
  site() {
    const MPREG_SITE_REGIONS = JSON.stringify([{ id: "us-east", url: EDGE, coordinates: HERE }]);
    const worker = siteWorker();
    const own = { MPREG_PEER_KEY: env.MPREG_PEER_KEY as string, MPREG_SELF_HOSTED: "1", MPREG_SITE_REGIONS } as SiteEnv;
    return draw(async () =>
      (await worker.fetch(new Request("https://web.default.test"), own, ctx)).headers.get("x-server"),
    );
  },
  "DNS A": overHttps("web.service.mpreg"),
  "DNS TXT": overHttps("web.service.mpreg&type=TXT"),
  "DNS ANY": overHttps("web.service.mpreg&type=255"),
  "DNS nearest": overHttps("web.nearest.mpreg"),
  "DNS with a tag": overHttps("gpu.web.service.mpreg"),
  "DNS with a region": overHttps("web.service.us-east.mpreg"),
  "DNS .consul at an agent": async () => (await resolve("web.service.consul", "A")).answers,
  async "DNS SRV of priority 1"() {
    const { answers, additionals } = await resolve("_web._tcp.service.mpreg", "SRV");
    return additionals.filter(({ name }) =>
      answers.some(({ type, data }) => type === "SRV" && data.priority === 1 && data.target === name),
    );
  },
  "Consul passing": () => read("/v1/health/service/web?passing"),
  "Consul stale": () => read("/v1/health/service/WEB?passing&stale"),
  "Consul checks": consul("/v1/health/service/web"),
  "Consul with tag and dc": consul("/v1/health/service/web?tag=gpu&dc=us-east"),
  "Consul at a hub": consul("/hubs/hub/v1/health/service/web"),
  async "Consul by state"() {
    const checks = await read<{ Node: string; Status: string }[]>("/v1/health/state/any");
    return checks.filter(({ Node }) => !checks.some((each) => each.Node === Node && each.Status === "critical"));
  },
};

async function askEveryWay(steps: readonly (() => Promise<unknown>)[], ways = Object.keys(WAYS)) {
  for (const step of [() => register("a"), () => register("b"), declare, ...steps]) await step();
  env = { ...env };
  const answers: Record<string, string> = {};
  for (const way of ways) answers[way] = namedIn(await WAYS[way]?.());
  return answers;
}
const everywhere = (ids: string, ways = Object.keys(WAYS)) => Object.fromEntries(ways.map((way) => [way, ids]));

/** The state of `a`, and who gets clients while `b` is healthy and after `b` has failed. */
const STATES: [state: string, steps: (() => Promise<unknown>)[], beside: string, alone: string][] = [
  ["healthy", [], "ab", "a"],
  ["unhealthy", [fails("a")], "b", ""],
  ["drained", [drains("a")], "b", ""],
  ["full", [offers({ capacity: 10 }), () => post("/api/clusters/cluster-a/heartbeat", { load: 1 })], "b", ""],
  ["a backup", [backsUp("a")], "b", "a"],
  ["of weight 0", [offers({ weight: 0 })], "b", "a"],
  ["a stopped version", [isStopped], "b", ""],
  ["a stopped version beside a backup", [isStopped, backsUp("b")], "b", ""],
  ["a version with a share of 0", [splits({ version: "2.5.0", share: 0 })], "b", ""],
  ["a version that a full split leaves out", [splits({ version: "2.4.0", share: 1 })], "b", ""],
  [
    "a version with a share of 0 in a split that a stop suspends",
    [splits({ version: "2.5.0", share: 0 }), stopsThird],
    "b",
    "",
  ],
  ["before a window", [hasWindow({}, HOUR / 2)], "ab", "a"],
  ["in a window", [hasWindow()], "b", "a"],
  ["in a window beside a backup", [hasWindow(), backsUp("b")], "b", "a"],
  ["in a forced window", [hasWindow({ force: true })], "b", ""],
  ["in a window and unhealthy", [hasWindow(), fails("a")], "b", ""],
  ["in a window and drained", [hasWindow(), drains("a")], "b", ""],
  ["a standby", [isStandby], "b", ""],
  ["a standby in a window", [isStandby, hasWindow()], "b", ""],
];

test.each(STATES)("ROUTE-8: every way of asking agrees about a cluster that is %s", async (_, steps, beside) => {
  expect(await askEveryWay(steps)).toEqual(everywhere(beside));
});

test.each(STATES)("ROUTE-9: and about the last cluster, if it is %s", async (state, steps, _, alone) => {
  // Before a site shows an error, it tries the clusters that no operator has closed, because checks can be wrong.
  const site = alone || (state === "unhealthy" || state === "full" ? "a" : "b");
  expect(await askEveryWay([...steps, fails("b")])).toEqual({ ...everywhere(alone), site });
});

test("ROUTE-64: a stopped version replaces no drained cluster, and keeps none in a window closed", async () => {
  expect(await askEveryWay([isStopped, drains("b")])).toEqual(everywhere(""));
  const [starts_at, ends_at] = [0, HOUR].map((ms) => new Date(Date.now() + ms).toISOString());
  const steps = [
    () => post("/api/clusters/cluster-b/undrain"),
    () => register("b", {}, { cluster_id: "third" }),
    () => post("/api/clusters/cluster-b/maintenance", { starts_at, ends_at }),
    () => post("/api/clusters/third/drain"),
  ];
  expect(await askEveryWay(steps)).toEqual(everywhere("b"));
});

test("ROUTE-64: the refusal and the list of sites say why a healthy stopped version does not help", async () => {
  await askEveryWay([isStopped, fails("b")], []);
  expect(await read("/api/route?service=web")).toMatchObject({
    detail: expect.stringContaining("has a stopped version"),
    explain: { candidates: [{ filtered_by: "stopped" }, { filtered_by: "health" }] },
  });
  expect(await read("/api/sites")).toMatchObject({ services: [{ state: "down" }] });
  expect(JSON.stringify(await read("/api/canaries"))).toContain("Clients get errors");
});

test.each([
  ["listens on a node's loopback", ["http://127.0.0.1.node.internal:81"], /DNS|Consul|proxy|site/],
  ["speaks no HTTP", ["tcp://127.0.0.12:5432"], /proxy|site/],
  ["has only IPv6", ["http://[::1]"], /DNS (A$|nearest|with|\.consul)/],
])("ROUTE-8: a backup serves the callers who cannot use a primary that %s", async (_, urls, callers) => {
  const ways = Object.keys(WAYS).filter((way) => callers.test(way));
  expect(await askEveryWay([backsUp("a"), listensAt(...urls)], ways)).toEqual(everywhere("a", ways));
});

test("ROUTE-8: a proxy looks past many clusters that it cannot reach", async () => {
  for (let i = 0; i < 30; i++)
    await register("b", {}, { cluster_id: `tcp-${i}`, endpoints: [{ url: `tcp://127.0.0.1:${i + 1}` }] });
  expect(await askEveryWay([backsUp("a"), drains("b")], ["/proxy", "site"])).toEqual({ "/proxy": "a", site: "a" });
});

test.each([
  ["reaches a backup", backsUp("a"), "a"],
  ["reaches a stopped version", isStopped, "a"],
  ["does not open a window", hasWindow(), ""],
])("ROUTE-9: a filter that excludes the healthy cluster %s", async (_, step, expected) => {
  const ways = Object.keys(WAYS).filter((way) => way.includes("tag"));
  expect(await askEveryWay([step, () => register("b", { tags: [] })], ways)).toEqual(everywhere(expected, ways));
  expect(namedIn(await read('/v1/health/service/web?passing&filter="gpu" in Service.Tags'))).toBe(expected);
});

test("a backup keeps its SRV record, and gets no client just because the primary lacks IPv6", async () => {
  await register("b");
  await register("a", {}, { metadata: { routing: { priority: 1 } }, endpoints: [{ url: "http://[::1]" }] });
  for (const zone of ["mpreg", "consul"]) {
    expect((await resolve(`web.service.${zone}`, "SRV")).answers).toMatchObject([
      { data: { priority: 1 } },
      { data: { priority: 2 } },
    ]);
    expect(await resolve(`web.service.${zone}`, "AAAA")).toMatchObject({ rcode: 0, answers: [] });
  }
});

test("Consul's list leaves out an endpoint of weight 0", async () => {
  await register("a", {}, { endpoints: [0, 1].map((weight) => ({ url: `http://127.0.0.1:${80 + weight}`, weight })) });
  expect(await read("/v1/health/service/web?passing")).toMatchObject([{ Service: { Port: 81 } }]);
});

test("a blocking query of Consul returns when a canary is stopped", async () => {
  const path = "/v1/health/service/web?passing";
  await askEveryWay([], []);
  const blocked = read(`${path}&index=${(await send(path)).headers.get("x-consul-index")}`);
  const asked = vi.spyOn(hub, "ask");
  await vi.waitFor(() => expect(asked.mock.calls.some(([question]) => "waitMs" in question)).toBe(true));
  await isStopped();
  expect(namedIn(await blocked)).toBe("b");
});

test("a kept answer of Consul ends when a window begins, even if no hub reports that", async () => {
  expect(await askEveryWay([hasWindow({}, HOUR / 2)], ["Consul stale"])).toEqual({ "Consul stale": "ab" });
  vi.setSystemTime(Date.now() + HOUR / 2);
  expect(namedIn(await WAYS["Consul stale"]?.())).toBe("b");
});

test("ROUTE-2: a jurisdiction matches in any letter case", async () => {
  await register("a", {}, { jurisdiction: "EU" });
  await register("b", {}, { jurisdiction: "us" });
  for (const [asked, id] of Object.entries({ eu: "a", EU: "a", US: "b" }))
    expect(namedIn(await read(`/api/route?service=web&jurisdiction=${asked}`))).toBe(id);
});

test("a watch of a region's checks returns when its backup must replace a primary elsewhere", async () => {
  vi.spyOn(hub.hub.registry.catalog, "regions").mockReturnValue(["us-east", "eu-west"]);
  await backsUp("a")();
  await register("b", {}, { region: "eu-west" });
  const ways = () =>
    Promise.all(["Consul passing", "DNS .consul at an agent"].map(async (way) => namedIn(await WAYS[way]?.())));
  expect(await ways()).toEqual(["b", "b"]);
  const index = (await send("/v1/health/state/any")).headers.get("x-consul-index");
  const asked = vi.spyOn(hub, "ask");
  const blocked = send(`/v1/health/state/any?index=${index}`);
  await vi.waitFor(() => expect(asked.mock.calls.some(([question]) => "waitMs" in question)).toBe(true));
  await fails("b")();
  expect((await blocked).headers.get("x-consul-index")).not.toBe(index);
  expect(await ways()).toEqual(["a", "a"]);
});

test.each([
  ["a stop", isStopped, 503],
  ["a drain", () => post("/api/clusters/a@edge-us-east/drain"), 503],
])("a load balancer's check of one Consul instance follows %s", async (_, decide, alone) => {
  const check = async () => (await send("/v1/agent/health/service/id/a")).status;
  await register("b");
  await post("/v1/agent/service/register", { ID: "a", Name: "web", Address: ADDRESSES.a, Meta: { version: "2.5.0" } });
  expect(await check()).toBe(200);
  await decide();
  env = { ...env };
  expect(await check()).toBe(503);
  await fails("b")();
  env = { ...env };
  expect(await check()).toBe(alone);
});

test.each([
  [false, "a"],
  [true, ""],
])("ROUTE-9: in a window with force: %s, an active cluster that nobody replaces leaves '%s'", async (force, ids) => {
  const isActive = () => declare({ failover: "single_active", automatic_failover: false }).then(() => hub.rest(60_000));
  expect(await askEveryWay([backsUp("b"), isActive, hasWindow({ force })])).toEqual(everywhere(ids));
});

test("a sites file can be applied while a cluster serves in its window", async () => {
  const apply = (version: string) => {
    const a = cluster("cluster-a", "us-east", { coordinates: HERE, version });
    return post("/api/sites/apply", { declaration: declaration([service("web", [a])]) });
  };
  for (const step of [() => apply("1.0.0"), () => register("b"), hasWindow(), fails("b")]) await step();
  await apply("1.0.1");
  expect(await read("/api/sites")).toMatchObject({ sites: [{ state: "degraded" }] });
  env = { ...env };
  expect(namedIn(await WAYS.route?.())).toBe("a");
});
