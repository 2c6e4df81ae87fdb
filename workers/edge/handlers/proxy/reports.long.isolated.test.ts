/** The reports to the hubs on the requests of `mpreg.fetch` and `/proxy`. The real client, edge and hub run on virtual time. */

import { afterEach, expect, test, vi } from "vitest";
import { connect } from "../../../../client/worker.ts";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../../durable-objects/sync-call.test-helper.ts";
import { Applier, answerOf } from "../../../../hub-core/apply/sites.test-helper.ts";
import { HubWorld } from "../../../../hub-core/hub/hub-world.test-helper.ts";
import type { Question } from "../../../../hub-core/hub/index.ts";
import type { ClusterUse } from "../../../../hub-core/services/traffic/answers.ts";
import { oneRegion } from "../../../../test/bench/isolates/federation.ts";
import { inVirtualTime } from "../../../base/virtual-time.test-helper.ts";
import { handle } from "../../app.test-helper.ts";

const HUB = "hub-0";
const SECURITY = { authorization: { highest_binding_role: "viewer" } };
const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

/** The service `web` has one registered cluster, `a`, which answers once `answer` is resolved. */
function federationWith(proxy: object, capacity?: number) {
  const { hubs, file } = oneRegion(2);
  const world = new HubWorld(hubs);
  const api = new Applier(world);
  world.run(10_000);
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
  return { api, edge, answer, arrival, pass };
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
