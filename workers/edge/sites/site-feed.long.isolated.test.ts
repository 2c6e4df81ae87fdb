/** The real edge in front of a real hub, on virtual time. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../../durable-objects/sync-call.test-helper.ts";
import { Applier, cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { SliceCopy } from "../../../hub-core/catalog/mirror/index.ts";
import { HubWorld } from "../../../hub-core/hub/hub-world.test-helper.ts";
import type { Question } from "../../../hub-core/hub/index.ts";
import { FEED_PATH, type FeedAnswer, type FeedRequest } from "../../../hub-core/services/store/feed.ts";
import { feedToken } from "../../../lib/http/feed-token.ts";
import { LEASES_PATH } from "../../../lib/single-active/lease-call.ts";
import { oneRegion } from "../../../test/bench/isolates/federation.ts";
import { inVirtualTime } from "../../base/virtual-time.test-helper.ts";
import { handle } from "../app.test-helper.ts";

const PEER_KEY = "the key by which the hubs of this test know each other";
const HUB = "hub-0";
const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
const secret = { request_headers: { "x-key": "hunter2" } };

let world: HubWorld;
let api: Applier;
let env: Env;
let asked: Question[];
/** Changes the hubs' answers to syncs, or makes them fail. */
let tamper: (catalog: { sites: { isComplete: boolean } }) => void;

beforeEach(() => {
  const { hubs, file } = oneRegion(2);
  world = new HubWorld(hubs);
  api = new Applier(world);
  world.run(10_000);
  asked = [];
  tamper = () => undefined;
  const ask = async (hub: string, question: Question) => {
    asked.push(question);
    const reply = api.ask(hub, question);
    if (question.kind === "edge-sync" && reply.ok) tamper((reply.value as unknown as { catalog: never }).catalog);
    return reply;
  };
  const get = (hub: string) =>
    takingSyncs({
      ask: (question: Question) => ask(hub, question),
      gather: async () => undefined,
      askAll: (questions: Question[]) => Promise.all(questions.map((question) => ask(hub, question))),
    });
  const HUBS = { idFromName: (hub: string) => hub, get } as unknown as Env["HUB"];
  env = { HUB: HUBS, MPREG_REGION: "east", MPREG_FEDERATION: file, MPREG_PEER_KEY: PEER_KEY };
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  vi.spyOn(console, "warn").mockReturnValue();
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const send = (path: string, init?: RequestInit): Promise<Response> =>
  inVirtualTime(async () => handle(new Request(`https://edge.test${path}`, init), env, ctx));

async function feed(more: Partial<FeedRequest> = {}, key = PEER_KEY): Promise<Response> {
  const body = { protocol_version: NEWEST_VERSION, rules_digest: null, digests: [], unreachable: [], ...more };
  const headers = { authorization: `Bearer ${await feedToken([key])}`, "content-type": "application/json" };
  return send(FEED_PATH, { method: "POST", headers, body: JSON.stringify(body) });
}

test("a site Worker of 0.6.0 keeps its protections while it waits for its own update", async () => {
  expect(await (await feed()).json()).toMatchObject({ proxy: { protect_visits: true } });
});

test("SITE-12: the feed has the rules and clusters of 150 services, then only what changes, and no call of its own", async () => {
  api.apply(
    HUB,
    declaration(Array.from({ length: 150 }, (_, i) => service(`s${i}`, [cluster(`c${i}`, "east")], secret))),
  );
  expect((await feed({}, "another key")).status).toBe(401);
  const first = (await (await feed()).json()) as FeedAnswer;
  const copy = new SliceCopy();
  copy.apply(first);
  expect([...copy.mirror.clusters()]).toHaveLength(150);
  expect(first.rules?.[0]?.services[149]).toMatchObject(secret);

  const known = { rules_digest: first.rules_digest, digests: first.sections.map(({ digest }) => digest) };
  const unreachable = [{ cluster_id: "c7", hub_id: copy.mirror.cluster("c7")?.owner as string }];
  asked = [];
  const answers = await Promise.all(Array.from({ length: 20 }, () => feed({ ...known, unreachable })));
  const next = (await answers[0]?.json()) as FeedAnswer;
  expect(next.rules).toBeUndefined();
  expect(next.sections.filter(({ items }) => items !== undefined)).toEqual([]);
  await vi.advanceTimersByTimeAsync(100);
  expect(asked.filter(({ kind }) => kind !== "edge-sync")).toMatchObject([{ kind: "cluster-check", clusterId: "c7" }]);
  expect(asked.length).toBeLessThan(5);
});

test("SITE-12: the feed answers 503 while its catalog is incomplete, and once its hubs are gone", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")])]));
  const statusAfter = async (change: typeof tamper): Promise<number> => {
    tamper = change;
    await vi.advanceTimersByTimeAsync(5_000);
    return (await feed()).status;
  };
  expect(await statusAfter(({ sites }) => Object.assign(sites, { isComplete: false }))).toBe(503);
  expect(await statusAfter((catalog) => Object.assign(catalog, { synced: false }))).toBe(503);
  expect(await statusAfter(() => undefined)).toBe(200);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await statusAfter(() => expect.unreachable("the object was reset"))).toBe(503);
});

const FIGURES = { statuses: [0, 3, 0, 0, 0], failovers: 0, latency: { 7: 3 }, origins: { DE: 3 } };
const ROW = { at: 0, namespace: "default", service: "web", site: "web.default.test", cluster: "a", ...FIGURES };
const countedRows = (): unknown =>
  [...world.hubs.values()].flatMap(({ features }) => features.view.traffic.ledger.totals.all());

test("TRAFFIC-2: a batch that a site Worker repeats reaches the hub once, with a sync", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")])]));
  for (const _ of ["first", "repeated"]) {
    await feed({ traffic: { sender: "isolate", number: 1, rows: [ROW] } });
    await vi.advanceTimersByTimeAsync(3_000);
  }
  expect(countedRows()).toEqual([ROW]);
  expect(asked.filter(({ kind }) => kind !== "edge-sync")).toEqual([]);
});

test("SITE-15: a call of a site Worker causes one sync, which carries its traffic and brings the latest rules", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")])]));
  await feed();
  await vi.advanceTimersByTimeAsync(300);
  api.apply(HUB, declaration([service("api", [cluster("b", "east")])]));
  asked = [];
  const response = await feed({ traffic: { sender: "isolate", number: 1, rows: [ROW] } });
  expect(await response.json()).toMatchObject({ rules: [{ services: [{ name: "api" }] }], freshness_ms: null });
  expect(countedRows()).toEqual([ROW]);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(asked).toHaveLength(1);
});

test("TRAFFIC-2: an edge whose hubs have failed leaves further batches to the other regions", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")])]));
  await feed();
  await vi.advanceTimersByTimeAsync(5_000);
  tamper = () => expect.unreachable("the object was reset");
  await feed();
  expect((await feed({ traffic: { sender: "isolate", number: 1, rows: [ROW] } })).status).toBe(503);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(countedRows()).toEqual([]);
});

test("TRAFFIC-3: the proxy counts answers and outages, but no names or conditions that a client invents", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")]), service("idle", [cluster("b", "east")])]));
  api.ask(world.hubs.get(HUB)?.registry.catalog.cluster("b")?.owner as string, {
    kind: "cluster-drain",
    clusterId: "b",
  });
  world.run(2_000);
  vi.spyOn(globalThis, "fetch").mockImplementation(async () => new Response(null, { status: 404 }));
  const statusOf = async (name: string, headers = {}): Promise<number> => {
    const { status } = await send(`/proxy/${name}/`, { headers });
    await vi.advanceTimersByTimeAsync(3_000);
    return status;
  };
  expect([await statusOf("web"), await statusOf("idle"), await statusOf("invented")]).toEqual([404, 503, 404]);
  for (const headers of [{ "x-mpreg-namespace": "invented" }, { "x-mpreg-version": "9.9.9" }])
    expect(await statusOf("web", headers)).toBe(503);
  expect(countedRows()).toMatchObject([
    { service: "web", site: "", cluster: "a", statuses: [0, 0, 0, 1, 0], origins: { east: 1 } },
    { service: "idle", cluster: "", statuses: [0, 0, 0, 0, 1] },
  ]);
});

test("only peers get leases, and the rules name a single_active service", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")], { failover: "single_active" })]));
  world.run(2_000);
  // An edge whose clock is ahead of its hub's gets a shorter lease.
  vi.setSystemTime(world.now);
  const leasesWith = async (key: string): Promise<Response> => {
    const headers = { authorization: `Bearer ${await feedToken([key])}`, "content-type": "application/json" };
    return send(LEASES_PATH, { method: "POST", headers, body: '{"namespace":"default","service":"web"}' });
  };
  expect((await leasesWith("another key")).status).toBe(401);
  expect(await (await leasesWith(PEER_KEY)).json()).toMatchObject({ leases: [{ cluster_id: "a", epoch: 1 }] });
  const current = (await (await feed()).json()) as FeedAnswer;
  expect(current.rules?.[0]?.services[0]?.name).toBe("web");
});

test("LINK-3: a site Worker from before 0.6.0 gets the advice to update through 0.6.0", async () => {
  const response = await feed({ protocol_version: 16 });
  const problem = { status: 409, code: "client_too_old", detail: expect.stringContaining("Update through 0.6.0") };
  expect(await response.json()).toMatchObject(problem);
});

test("ROUTE-95: the feed names the hubs whose clusters it may lack", async () => {
  api.apply(HUB, declaration([service("web", [cluster("a", "east")])]));
  tamper = (catalog) => Object.assign(catalog, { missing_hubs: ["away"] });
  expect(await (await feed()).json()).toMatchObject({ missing_hubs: ["away"] });
});
