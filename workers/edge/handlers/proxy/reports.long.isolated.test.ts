/** The reports to the hubs on the requests of `mpreg.fetch` and `/proxy`. The real client, edge and hub run on virtual time. */

import { afterEach, expect, test, vi } from "vitest";
import { connect } from "../../../../client/worker.ts";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../../durable-objects/sync-call.test-helper.ts";
import { Applier, answerOf } from "../../../../hub-core/apply/sites.test-helper.ts";
import { HubWorld } from "../../../../hub-core/hub/hub-world.test-helper.ts";
import type { Question } from "../../../../hub-core/hub/index.ts";
import type { Canary } from "../../../../hub-core/services/canary/answers.ts";
import type { ClusterUse } from "../../../../hub-core/services/traffic/answers.ts";
import { errorsOf, sumOf } from "../../../../hub-core/services/traffic/figures.ts";
import { oneRegion } from "../../../../test/bench/isolates/federation.ts";
import { inVirtualTime } from "../../../base/virtual-time.test-helper.ts";
import { handle } from "../../app.test-helper.ts";

const HUB = "hub-0";
const SECURITY = { authorization: { highest_binding_role: "viewer" } };
const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;

/** The isolate's rate limits outlast a test, so the next one must not set the clock back. */
let endedAt = 0;

afterEach(() => {
  endedAt = Date.now();
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

/** The service `web` has one registered cluster, `a`, which answers once `answer` is resolved. */
function federationWith(proxy: object, capacity?: number) {
  const { hubs, file } = oneRegion(2);
  const world = new HubWorld(hubs);
  const api = new Applier(world);
  world.run(Math.max(10_000, endedAt - world.now));
  const endpoints = [{ url: "https://a.example" }];
  const cluster = { clusterId: "a", region: "east", endpoints, services: [{ name: "web", capacity }], ttlMs: 600_000 };
  answerOf(api.ask(HUB, { kind: "cluster-register", cluster, assigned: true } as Question));
  world.run(1_000);
  const get = (hub: string) =>
    takingSyncs({
      ask: async (question: Question) => api.ask(hub, question),
      gather: async () => undefined,
      askAll: async (questions: Question[]) => questions.map((question) => api.ask(hub, question)),
    });
  const env: Env = {
    HUB: { idFromName: (hub: string) => hub, get } as unknown as Env["HUB"],
    MPREG_REGION: "east",
    MPREG_FEDERATION: JSON.stringify({ ...JSON.parse(file), proxy, security: SECURITY }),
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
    JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
  };
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], now: world.now });
  vi.stubGlobal("IdentityTransformStream", TransformStream);
  vi.spyOn(console, "warn").mockReturnValue();
  const answer = Promise.withResolvers<Response>();
  const arrival = Promise.withResolvers<string>();
  vi.spyOn(globalThis, "fetch").mockImplementation(() => {
    arrival.resolve("sent");
    return answer.promise;
  });
  const edge = async (url: string, init?: RequestInit) =>
    handle(new Request(url, init), env, ctx, { props: { role: "viewer" } });
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 500) {
      world.run(500);
      await vi.advanceTimersByTimeAsync(500);
    }
  };
  return { world, api, edge, answer, arrival, pass };
}

type Edge = ReturnType<typeof federationWith>["edge"];
const POST = { method: "POST" };
const visit = (edge: Edge) =>
  connect({ binding: { fetch: edge } }).fetch("web", new Request("https://shop.test/", POST));
const plain = (edge: Edge) => edge("https://edge.test/proxy/web/", POST);

test.each([
  ["mpreg.fetch", { site_freshness: "500ms" }, visit],
  ["plain /proxy", { site_freshness: "500ms" }, plain],
  ["mpreg.fetch with edge_freshness", { site_freshness: "500ms", edge_freshness: "25s" }, visit],
])(
  "SITE-31: a quiet edge reports a write through %s in time for a drain, and stops with it",
  async (_, proxy, send) => {
    const { api, edge, answer, arrival, pass } = federationWith(proxy);
    const use = async () =>
      (await inVirtualTime(() => edge("https://edge.test/api/traffic/use?cluster=a"))).json<ClusterUse>();
    const { spread_ms, report_ms } = await use();
    const written = send(edge);
    expect(await inVirtualTime(() => Promise.race([arrival.promise, written.then((early) => early.text())]))).toBe(
      "sent",
    );
    api.ask(HUB, { kind: "cluster-drain", clusterId: "a" });
    await pass(spread_ms);
    const isBusy = async (): Promise<boolean> => {
      await pass(report_ms);
      return (answerOf(api.ask(HUB, { kind: "cluster-use", clusterId: "a" })).idle_ms ?? Infinity) < report_ms;
    };
    expect([await isBusy(), await isBusy(), await isBusy()]).toEqual([true, true, true]);
    answer.resolve(new Response());
    expect((await inVirtualTime(() => written)).status).toBe(200);
    await isBusy();
    expect(await isBusy()).toBe(false);
  },
);

test.each([
  ["is drained", undefined],
  ["has no capacity", 0],
])("INC-3: the visitors of a last copy that %s open an incident", async (_, capacity) => {
  const { api, edge, pass } = federationWith({}, capacity);
  if (capacity === undefined) api.ask(HUB, { kind: "cluster-drain", clusterId: "a" });
  for (let second = 0; second < 8; second++) {
    await pass(1_000);
    expect((await inVirtualTime(() => visit(edge))).status).toBe(503);
  }
  await pass(5_000);
  expect(answerOf(api.ask(HUB, { kind: "incident-list", limit: 10 })).incidents).toMatchObject([
    { state: "open", severity: "critical" },
  ]);
});

/** Adds the cluster `b`, which has version 2 and the tag `gold`. It answers 500 to the requests that `fails` selects. */
function withSecondCopy(fails: (method?: string) => boolean = () => false) {
  const lab = federationWith({});
  const register = (clusterId: string, version: string, tags: string[]): void => {
    const endpoints = [{ url: `https://${clusterId}.example` }];
    const cluster = {
      clusterId,
      region: "east",
      endpoints,
      services: [{ name: "web", version, tags }],
      ttlMs: 600_000,
    };
    answerOf(lab.api.ask(HUB, { kind: "cluster-register", cluster, assigned: true } as Question));
  };
  register("a", "1", ["db"]);
  register("b", "2", ["db", "gold"]);
  vi.mocked(fetch).mockImplementation(async (url, init) => {
    const isFailing = String(url).startsWith("https://b.") && fails(init?.method);
    return new Response(null, { status: isFailing ? 500 : 204 });
  });
  let visitors = 0;
  const send = async (headers: Record<string, string>, method = "POST"): Promise<number> => {
    const request = new Request("https://shop.test/", {
      method,
      headers: { "cf-connecting-ip": `203.0.113.${++visitors}` },
    });
    return (await inVirtualTime(() => connect({ binding: { fetch: lab.edge } }).fetch("web", request, { headers })))
      .status;
  };
  return { ...lab, send };
}

test.each([
  ["allows only a drained copy", "gold", 1],
  ["is mistyped", "gould", 0],
])("TRAFFIC-3: visits whose filter %s are counted and listed", async (_, tag, incidents) => {
  const { world, api, edge, pass, send } = withSecondCopy();
  api.ask(HUB, { kind: "cluster-drain", clusterId: "b" });
  for (let second = 0; second < 8; second++) {
    await pass(1_000);
    expect(await send({ "x-mpreg-tags": tag })).toBe(503);
    await inVirtualTime(() => edge("https://edge.test/proxy/web/", { headers: { "x-mpreg-tags": tag } }));
  }
  await pass(10_000);
  // The sync of this visit carries the last report.
  expect(await send({})).toBe(204);
  await pass(5_000);
  const rows = [...world.hubs.values()].flatMap(({ features }) => features.view.traffic.ledger.totals.all());
  expect(errorsOf(sumOf(rows))).toBe(8);
  expect(answerOf(api.ask(HUB, { kind: "requests-read", query: { limit: 100 } })).requests).toHaveLength(8);
  expect(answerOf(api.ask(HUB, { kind: "incident-list", limit: 10 })).incidents).toHaveLength(incidents);
});

test.each([
  ["a tag of both versions", (): Record<string, string> => ({ "x-mpreg-tags": "db" }), "stopped"],
  ["a range with both versions", () => ({ "x-mpreg-version": "*" }), "stopped"],
  ["a strategy", () => ({ "x-mpreg-strategy": "nearest" }), "stopped"],
  ["a sticky key", (n: number) => ({ "x-mpreg-sticky": `tenant-${n % 8}` }), "stopped"],
  ["a tag of the new version", () => ({ "x-mpreg-tags": "gold" }), "running"],
  ["the old version excluded", () => ({ "x-mpreg-exclude": "a" }), "running"],
])("CANARY-3: failed writes with %s count only if they could have reached either version", async (_, filter, state) => {
  const { api, pass, send } = withSecondCopy((method) => method === "POST");
  const plan = { steps: [50, 100], everyMs: 60_000, minRequests: 20, slowMs: null };
  answerOf(
    api.ask(HUB, { kind: "canary-start", id: "run", version: "2", namespace: "default", service: "web", ...plan }),
  );
  const canary = (): Canary => answerOf(api.ask(HUB, { kind: "canary-list" })).canaries[0] as Canary;
  for (let n = 0; n < 80 && canary().state === "running"; n++) {
    if (n % 4 === 0) await pass(500);
    await send(filter(n));
    expect(await send({}, "GET")).toBe(204);
  }
  expect(canary().state).toBe(state);
});
