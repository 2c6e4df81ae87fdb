import { expect, test } from "vitest";
import type { Splits } from "../../base/config/hub-config.ts";
import type { RouteAnswer } from "./router.ts";
import { onItsSide, partOf } from "./splits.ts";
import { clusterView, hubView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";
import { routerOver } from "./testing/router.ts";

const PARIS = { latitude: 48.85, longitude: 2.35 };
const CLIENTS = Array.from({ length: 2_000 }, (_, i) => `client-${i}`);

function world(splits: Splits) {
  const hub = hubView({ hubId: "h", at: PARIS });
  const catalog = new MemoryCatalog().putHub(hub);
  const put = (id: string, version: string, record: object = {}, tags: string[] = []) =>
    catalog.putCluster(clusterView(id, { owner: "h", at: PARIS, service: { version, tags }, record }));
  put("old", "1.9.0");
  put("new", "2.0.1");
  const router = routerOver(catalog, hub);
  const ask = (client: string, more: object = {}): RouteAnswer => {
    const question = { ...plainQuestion("api", PARIS), part: partOf("api", client), ...more };
    const reply = router.route(onItsSide(question, splits), 1);
    if (!reply.ok) throw new Error(reply.problem.detail);
    return reply.value;
  };
  return { put, ask, on: (id: string) => CLIENTS.filter((client) => ask(client).chosen.cluster_id === id) };
}

const canary = (share: number): Splits => ({ api: [{ version: "^2", tags: [], share }] });

test("ROUTE-63: one client in twenty is sent to the new version, the others to the old one, and each stays where it is", () => {
  const { on, ask } = world(canary(0.05));
  const few = on("new");
  expect(few.length / CLIENTS.length).toBeCloseTo(0.05, 1);
  expect(on("old").length + few.length).toBe(CLIENTS.length);
  const more = new Set(world(canary(0.2)).on("new"));
  expect(more.size).toBeGreaterThan(2 * few.length);
  expect(few.filter((client) => !more.has(client))).toEqual([]);
  expect(ask(few[0] as string).split).toEqual({ version: "^2", share: 0.05, kept: true });
  expect(ask(on("old")[0] as string).split).toEqual({ share: 0.95, kept: true });
});

test("ROUTE-63: the explanation names the split, and a request for one version leaves its side", () => {
  const { ask, on } = world(canary(0.05));
  const client = on("old")[0] as string;
  const filtered = ask(client, { explain: true }).explain?.candidates.filter(({ eligible }) => !eligible);
  expect(filtered).toEqual([{ cluster_id: "new", eligible: false, filtered_by: "split" }]);
  const own = ask(client, { version: "2.x" });
  expect([own.chosen.cluster_id, own.split?.kept]).toEqual(["new", false]);
});

test.each([
  { tags: ["db"] },
  { version: "*" },
  { version: "1.x || 2.x" },
  { exclude: ["other"] },
  { strategy: "nearest" },
  { strategy: "least_loaded" },
  { strategy: "weighted" },
  { sticky: "tenant" },
])("ROUTE-63: a client with %j stays on its side", (filter) => {
  const { ask, on, put } = world(canary(0.2));
  put("old", "1.9.0", {}, ["db"]);
  put("new", "2.0.1", {}, ["db"]);
  expect(CLIENTS.filter((client) => ask(client, filter).chosen.cluster_id === "new")).toEqual(on("new"));
});

test("ROUTE-64: when all of one side are down, its clients go to the other, and the answer says so", () => {
  const { ask, on, put } = world(canary(0.05));
  const client = on("new")[0] as string;
  put("new", "2.0.1", { state: "critical" });
  expect(ask(client)).toMatchObject({ chosen: { cluster_id: "old" }, split: { version: "^2", kept: false } });
});

test("PASSIVE-9: an ejected cluster gets a route only if no other cluster fits the request", () => {
  const { ask, on, put } = world(canary(0.05));
  const client = on("new")[0] as string;
  const endpoints = [{ url: "https://new.example", weight: 1 }];
  const ejected = { endpoints, failingEndpoints: [{ index: 0, reason: "", cause: "ejection", ejected: "1" }] };
  put("new", "2.0.1", ejected);
  for (const more of [{}, { version: "*" }])
    expect(ask(client, more)).toMatchObject({ chosen: { cluster_id: "old" }, alternatives: [] });
  for (const more of [{ version: "2.x" }, { exclude: ["old"] }])
    expect(ask(client, more).chosen).toMatchObject({ cluster_id: "new", url: "https://new.example" });
  expect(() => ask(client, { version: "2.x", exclude: ["new"] })).toThrow("none is eligible");
  for (const closed of [{ state: "critical" }, { maintenance: { startsAt: 0, endsAt: 9 } }]) {
    put("new", "2.0.1", { ...ejected, ...closed });
    expect(() => ask(client, { version: "2.x" })).toThrow("none is eligible");
  }
});

test("ROUTE-63: weights of several versions divide the clients between them", () => {
  const arms = [
    { version: "1.x", tags: [], share: 0.7 },
    { version: "2.x", tags: [], share: 0.3 },
  ];
  const { on } = world({ api: arms });
  expect(on("old").length / CLIENTS.length).toBeCloseTo(0.7, 1);
  expect(on("new").length / CLIENTS.length).toBeCloseTo(0.3, 1);
});

test("ROUTE-64: a version with a share of 0 gets no clients while another version is registered", () => {
  const arms = [
    { version: "2.x", tags: [], share: 0 },
    { version: "3.x", tags: [], share: 0.5 },
  ];
  const { ask, put } = world({ api: arms });
  const chosen = () => new Set(CLIENTS.slice(0, 100).map((sticky) => ask(sticky, { sticky }).chosen.cluster_id));
  put("newest", "3.0.0", { state: "critical" });
  expect(chosen()).toEqual(new Set(["old"]));
  put("old", "1.9.0", { state: "critical" });
  for (const more of [{}, { version: "*" }, { part: null }, { exclude: ["old", "newest"] }])
    expect(() => ask("client", more)).toThrow("none is eligible. A cluster that has a share of 0");
  expect(ask("client", { version: "2.x" }).chosen.cluster_id).toBe("new");
});

test("ROUTE-64: a version with a share comes before the rest of a range that has none", () => {
  const arms = [
    { version: "2.9.0", tags: [], share: 0.5 },
    { version: "2.x", tags: [], share: 0 },
  ];
  const { ask, put } = world({ api: arms });
  put("newest", "2.9.0");
  put("old", "1.9.0", { state: "critical" });
  const chosen = CLIENTS.slice(0, 100).map((sticky) => ask(sticky, { sticky }).chosen.cluster_id);
  expect(new Set(chosen)).toEqual(new Set(["newest"]));
});

test("ROUTE-64: if the shares add up to 1, an unlisted version gets no clients", () => {
  const arms = [0, 0.7, 0.2, 0.1].map((share, i) => ({ version: `${i + 2}.x`, tags: [], share }));
  for (const api of [arms, arms.slice(1)]) {
    const { ask, put } = world({ api });
    const answers = () => CLIENTS.slice(0, 100).map((sticky) => ask(sticky, { sticky, part: 0 }));
    const chosen = () => new Set(answers().map(({ chosen }) => chosen.cluster_id));
    put("three", "3.0.0", { state: "critical" });
    put("four", "4.0.0");
    put("five", "5.0.0");
    expect(chosen()).toEqual(new Set(["four", "five"]));
    expect(answers()[0]?.split).toEqual({ version: "3.x", share: 0.7, kept: false });
    put("four", "4.0.0", { state: "critical" });
    put("five", "5.0.0", { state: "critical" });
    expect(chosen).toThrow("none is eligible");
    const asked = ask("client", { version: "<3", limit: 5 });
    expect([asked.chosen, ...asked.alternatives]).toHaveLength(api === arms ? 1 : 2);
  }
});

test("ROUTE-63: the sides that a filter allows divide the clients of the others by their shares", () => {
  const api = [0.05, 0.45, 0.5].map((share, at) => ({ version: ["2.x", "1.x", "3.x"][at] as string, tags: [], share }));
  const { ask, put } = world({ api });
  put("third", "3.0.0");
  const onNew = CLIENTS.filter((client) => ask(client, { version: "<3" }).chosen.cluster_id === "new");
  expect(onNew.length / CLIENTS.length).toBeCloseTo(0.1, 1);
});
