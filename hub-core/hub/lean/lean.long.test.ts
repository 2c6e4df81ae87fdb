import { expect, test, vi } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import { leanHubsOf } from "../../base/config/lean-hubs.ts";
import { hash32 } from "../../base/random.ts";
import { type ClusterRecord, isDetailKey, recordKeys } from "../../base/wire/catalog.ts";
import { DecodeError } from "../../base/wire/codec.ts";
import { decodeFrame } from "../../base/wire/frame.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { sharedCluster } from "../../catalog/registry/index.ts";
import { COMPACT_EVERY_MS } from "../../catalog/registry/limits.ts";
import type { Catalog } from "../../catalog/registry/merged/catalog.ts";
import { ClusterIndex } from "../../catalog/registry/merged/cluster-index.ts";
import { OpinionExchange } from "../../catalog/registry/owned/opinion-exchange.ts";
import { plainQuestion } from "../../catalog/routing/testing/question.ts";
import { RECORD_KINDS } from "../../features.ts";
import { noFigures } from "../../services/traffic/figures.ts";
import { HubWorld, type WorldHub } from "../hub-world.test-helper.ts";
import type { Hub } from "../index.ts";
import { STAY_FULL_MS } from "./role.ts";

const local = (n: number): WorldHub => ({ id: `w${n}`, region: "west", tier: "local", parent: "west" });
const EAST: WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "east", region: "east", tier: "regional", parent: "g" },
];
const WEST: WorldHub[] = [{ id: "west", region: "west", tier: "regional", parent: "g" }, ...[1, 2, 3, 4].map(local)];

/** Four local hubs stand for a large region, so w3 and w4 are lean. */
function planet(locals = 4) {
  const west = [...WEST, ...Array.from({ length: locals - 4 }, (_, i) => local(5 + i))];
  const world = new HubWorld([...EAST, ...west]);
  const hub = (id: string) => world.hubs.get(id) as Hub;
  const configs = new Map(west.map(({ id }) => [id, { ...hub(id).config, hasLeanHubs: true }]));
  const restart = (id: string, more = {}) => world.restart(id, { config: configs.get(id) ?? hub(id).config, ...more });
  for (const { id } of west) restart(id);
  world.run(6_000);
  const api = new Applier(world);
  const register = (at: string, clusterId: string, more = {}) =>
    api.ask(at, {
      kind: "cluster-register",
      assigned: true,
      cluster: {
        clusterId,
        region: hub(at).self.region,
        endpoints: [{ url: `https://${clusterId}.example` }],
        services: [{ name: "web", capacity: 100 }],
        ...more,
      },
    });
  const clustersAt = (id: string) =>
    [...hub(id).registry.catalog.clusters()].map(({ record }) => record.clusterId).sort();
  const lean = () =>
    [...world.hubs].flatMap(([id, { registry }]) => (registry.outlines.lacksDetails ? [id] : [])).sort();
  const logOf = (at: string, origin: string) => hub(at).registry.storeFor(null).changesSince(origin, 0, 1e9).rumors;
  return { world, api, hub, restart, register, clustersAt, lean, logOf };
}

test("LEAN-1: only a region with more than eight local hubs, beside another region, has lean hubs", () => {
  const leanOf = (locals: number, others: WorldHub[]) =>
    leanHubsOf({ hubs: [...others, WEST[0], ...Array.from({ length: locals }, (_, n) => local(n))] as never }, "west");
  expect(leanOf(8, EAST)).toEqual([]);
  expect(leanOf(9, EAST)).toEqual(["w2", "w3", "w4", "w5", "w6", "w7", "w8"]);
  expect(leanOf(9, EAST.slice(0, 1))).toEqual([]);
});

test("GOSSIP-38: a regional hub passes a backlog on to its local hubs, and takes no foreign log from them", () => {
  const { world, hub, restart, register, clustersAt } = planet();
  for (let n = 0; n < 40; n++) register("east", `early-${n}`);
  world.run(2_000);
  world.island = new Set(WEST.map(({ id }) => id));
  for (let n = 0; n < 40; n++) register("east", `late-${n}`);
  world.run(1_000);
  restart("west");
  world.island = new Set();
  world.run(8_000);
  for (const id of ["west", "w1", "w2"]) expect(clustersAt(id)).toHaveLength(80);
  const isSource = (at: string, origin: string, group: string) => hub(at).registry.isSource("w1", origin, group);
  expect([isSource("west", "east", "west"), isSource("east", "g", "global")]).toEqual([false, false]);
  expect([isSource("west", "w2", "west"), isSource("w2", "east", "west")]).toEqual([true, true]);
});

test("LEAN-2: a lean hub holds its region's clusters and every hub, and no detail of another region reaches it", () => {
  const { world, api, hub, register, clustersAt, lean } = planet();
  register("w4", "near");
  const from = world.trace.length;
  register("east", "far");
  for (const load of [0.2, 0.5, 1]) {
    api.ask("east", { kind: "cluster-heartbeat", clusterId: "far", load });
    world.run(12_000);
  }
  expect(lean()).toEqual(["w3", "w4"]);
  expect([clustersAt("w2"), clustersAt("w3")]).toEqual([["far", "near"], ["near"]]);
  expect([...hub("w3").registry.catalog.hubs()]).toHaveLength(7);
  const received = (at: string) =>
    world.trace.slice(from).flatMap(({ hub: id, event }) => {
      const messages = id === at && event.kind === "frame" ? decodeFrame(event.bytes, 1e6, RECORD_KINDS) : [];
      const rumors =
        messages instanceof DecodeError ? [] : messages.flatMap((m) => ("rumors" in m ? [...m.rumors] : []));
      return rumors.filter(({ rumor }) => rumor.origin === "east" && isDetailKey(rumor.key));
    });
  expect(received("w2").length).toBeGreaterThan(3);
  expect(received("w3")).toEqual([]);
});

test("LEAN-2: anti-entropy finds nothing to compare after a change of details in another region", () => {
  const { world, register } = planet();
  register("east", "far");
  world.run(45_000);
  const from = world.trace.length;
  world.run(25_000);
  const kinds = world.trace.slice(from).flatMap(({ hub, event }) => {
    const messages = hub === "w3" && event.kind === "frame" ? decodeFrame(event.bytes, 1e6, RECORD_KINDS) : [];
    return messages instanceof DecodeError ? [] : messages.map(({ kind }) => kind);
  });
  expect(kinds).toContain("gossip-digest");
  expect(kinds).not.toContain("gossip-range");
});

test("LEAN-12: the records of another region's hub wait for a lean hub only, and its failure does not wait", () => {
  const { world, hub } = planet();
  const seenAt = (id: string) => hub(id).registry.catalog.hub("east");
  const draining = () => ["w2", "w3"].map((id) => seenAt(id)?.record?.draining);
  const setDraining = (value: boolean) => {
    world.act("east", ({ registry }, ctx) => registry.selfRecords.setDraining(value, ctx));
    world.run(100);
  };
  setDraining(true);
  setDraining(false);
  expect(draining()).toEqual([false, true]);
  world.run(2_000);
  expect(draining()).toEqual([false, false]);
  world.kill("east");
  world.run(1_000);
  expect(seenAt("w3")?.state).toBe("failed");
});

test("LEAN-2: a node that joins a large region keeps a link to a full hub, although its overlay has none", () => {
  const { world, hub, restart, register, clustersAt, lean } = planet(9);
  const { config } = hub("w8");
  restart("w8", { config: { ...config, hasLeanHubs: false, network: { ...config.network, maxConnections: 4 } } });
  world.run(45_000);
  expect(lean()).toEqual(expect.arrayContaining([...(hub("w8").groups[0]?.membership.neighbours() ?? ["none"])]));
  expect(hub("w8").lean.neighbours()).toEqual(["w2"]);
  expect(hub("w8").links.connected("w2")).toBe(true);
  register("east", "far");
  world.run(1_000);
  expect(clustersAt("w8")).toEqual(["far"]);
});

test("LEAN-3: the next hub replaces a full one with all details, and drops them when that has returned", () => {
  const { world, hub, restart, register, clustersAt, lean, logOf } = planet();
  register("east", "far");
  for (let round = 0; round < 2; round++) {
    world.kill("w1");
    world.run(4_000);
    expect(lean()).toEqual(["w3", "w4"]);
    world.run(10_000);
    expect([lean(), clustersAt("w3")]).toEqual([["w4"], ["far"]]);
    const keysAt = (at: string) => new Set(logOf(at, "east").map(({ key }) => key));
    expect(keysAt("w3")).toEqual(keysAt("east"));
    restart("w1");
    world.run(4_000);
    register("east", "far", { services: [{ name: `round-${round}` }] });
    world.run(1_000);
    expect([lean(), [...hub("w3").registry.catalog.services()]]).toEqual([["w4"], [`round-${round}`]]);
    world.run(STAY_FULL_MS);
    expect([lean(), clustersAt("w1"), clustersAt("w3")]).toEqual([["w3", "w4"], ["far"], []]);
  }
});

test("LEAN-3: a replacement counts as lean for as long as its details keep arriving", () => {
  const { world, hub, lean } = planet();
  const store = hub("w3").registry.storeFor(null);
  const { completeUpTo } = store;
  const arrivesAt = new Map([
    ["g", world.now + 30_000],
    ["east", world.now + 48_000],
  ]);
  store.completeUpTo = (origin, upTo) => {
    if (world.now >= (arrivesAt.get(origin) ?? 0)) completeUpTo.call(store, origin, upTo);
  };
  world.kill("w1");
  world.run(47_000);
  expect([hub("w3").registry.outlines.isLean, lean()]).toEqual([false, ["w3", "w4"]]);
  world.run(3_000);
  expect(lean()).toEqual(["w4"]);
});

test("LEAN-3: a replacement that is no longer needed does not finish fetching the details", () => {
  const { world, hub, restart } = planet();
  const store = hub("w3").registry.storeFor(null);
  const { completeUpTo } = store;
  store.completeUpTo = (origin, upTo) => {
    if (origin !== "east") completeUpTo.call(store, origin, upTo);
  };
  world.kill("w1");
  world.run(14_000);
  expect(hub("w3").registry.outlines.isLean).toBe(false);
  restart("w1");
  world.run(3_000);
  expect(hub("w3").registry.outlines.isLean).toBe(true);
});

test("LEAN-3: a replacement counts as lean while it has no link to the live full hubs", () => {
  const { world, hub, register, clustersAt, lean } = planet();
  register("east", "far");
  world.isCut = (a, b) => a === "w3" && b !== "w4";
  world.kill("w1");
  world.run(60_000);
  expect([hub("w3").registry.outlines.isLean, lean()]).toEqual([false, ["w3", "w4"]]);
  world.isCut = () => false;
  world.run(15_000);
  expect([lean(), clustersAt("w3")]).toEqual([["w4"], ["far"]]);
});

test("LEAN-3: a hub that is cut off from all others ends its wait for the details", () => {
  const { world, lean } = planet();
  world.island = new Set(["w4"]);
  world.run(60_000);
  expect(lean()).toEqual(["w3"]);
});

test("LEAN-3: a hub replaces no full one until it has been on time for 10 s", () => {
  const { world, hub } = planet();
  world.island = new Set(["w4"]);
  for (let i = 0; i < 12; i++) {
    world.stepClock(400);
    world.run(3_000);
  }
  expect(hub("w4").lean.fullHubs()).toEqual([]);
  expect(hub("w4").registry.outlines.isLean).toBe(true);
  world.run(10_000);
  expect(hub("w4").registry.outlines.isLean).toBe(false);
});

test("LEAN-3: a full hub that has only lean peers takes no outline for a whole log", () => {
  const { world, hub, restart, register, clustersAt } = planet();
  register("east", "far");
  world.run(1_000);
  world.island = new Set(["w1", "w3", "w4"]);
  restart("w1");
  world.run(2_000);
  expect(hub("w1").registry.catalog.hub("east")?.record).toBeTruthy();
  expect(hub("w1").registry.storeFor(null).completeTo("east")).toBe(0);
  world.island = new Set();
  world.run(20_000);
  expect(clustersAt("w1")).toContain("far");
});

test("LEAN-3: changes in other regions reach the full hubs while the parent is replaced", () => {
  const { world, register, clustersAt } = planet();
  world.kill("west");
  world.run(8_000);
  register("east", "far");
  world.run(1_000);
  expect([clustersAt("w1"), clustersAt("w2")]).toEqual([["far"], ["far"]]);
});

test("LEAN-4: a lean hub refers a route to the full hubs, and its status counts the whole catalog", () => {
  const { world, api, register } = planet();
  register("east", "far");
  world.run(6_000);
  const question = plainQuestion("web", { latitude: 0, longitude: 0 });
  expect(api.ask("w3", { kind: "route", question })).toMatchObject({
    problem: { status: 503, extra: { synced: false, full_hubs: ["w1", "w2", "west"] } },
  });
  expect(answerOf(api.ask("w1", { kind: "route", question })).chosen.cluster_id).toBe("far");
  expect(answerOf(api.ask("w3", { kind: "status" })).catalog).toMatchObject({ clusters: 1, services: 1, lean: true });
});

test("LEAN-4: a long poll reports no removals when its hub becomes lean", () => {
  const { world, api, restart, register } = planet();
  register("east", "far");
  world.kill("w1");
  world.run(15_000);
  restart("w1");
  world.run(STAY_FULL_MS - 5_000);
  const mirror = { kind: "mirror", protocolVersion: NEWEST_VERSION } as const;
  const { hub_id, version } = answerOf(api.ask("w3", { ...mirror, standing: null }));
  const polled = api.send("w3", { ...mirror, standing: { hubId: hub_id, version }, waitMs: 20_000 } as never);
  world.run(10);
  expect(polled()).toBeUndefined();
  world.run(8_000);
  expect(polled()).toMatchObject({ problem: { extra: { full_hubs: expect.arrayContaining(["w2"]) } } });
});

test("LEAN-5: a lean hub redirects to an owner in another region, and keeps a tenant from taking its id", () => {
  const { world, api, register, clustersAt } = planet();
  register("east", "far");
  world.run(1_000);
  expect(register("w4", "far")).toMatchObject({ problem: { code: "redirect", extra: { hub_id: "east" } } });
  expect(answerOf(api.ask("w4", { kind: "cluster-get", clusterId: "far" })).hub_id).toBe("east");
  const tenant = { subject: "t", role: "operator", tokenId: "t", requestId: "r", namespaces: ["other"] } as never;
  const own = { clusterId: "far", namespace: "other", endpoints: [], services: [] };
  expect(api.ask("w4", { kind: "cluster-register", assigned: true, cluster: own }, tenant)).toMatchObject({
    problem: { status: 403 },
  });
  expect(clustersAt("w4")).toEqual([]);
});

test("LEAN-5: a registration after a removal in another region wins at once", () => {
  const { world, api, hub, register } = planet();
  register("east", "moved");
  api.ask("east", { kind: "cluster-remove", clusterId: "moved" });
  world.run(1_000);
  expect(register("w4", "moved")).toMatchObject({ status: 201 });
  world.run(100);
  expect(hub("east").registry.catalog.cluster("moved")?.owner).toBe("w4");
  expect(world.trace.flatMap(({ effects }) => effects)).not.toContainEqual(
    expect.objectContaining({ event: "cluster_claimed_again" }),
  );
});

test("LEAN-5: a cluster of another region counts as capacity for a maintenance window", () => {
  const { world, api, register } = planet();
  register("w4", "near");
  world.run(1_000);
  const window = { kind: "cluster-maintenance", clusterId: "near", startsAt: 0, endsAt: world.now + 1e6 } as const;
  expect(api.ask("w4", window)).toMatchObject({ problem: { code: "capacity_unsafe" } });
  register("east", "far");
  world.run(1_000);
  expect(answerOf(api.ask("w4", window)).state).toBe("maintenance");
});

test("LEAN-5: a request is refused if the full hubs are silent, and applied once they have failed", () => {
  const { world, register } = planet();
  world.island = new Set(["w4"]);
  expect(register("w4", "near")).toMatchObject({ problem: { status: 503, code: "hub_starting" } });
  world.run(15_000);
  expect(register("w4", "near")).toMatchObject({ status: 201 });
});

test("LEAN-5: without a live full hub, a cluster of another region is reported unknown only to its agent", () => {
  const { world, api, hub, register } = planet();
  register("east", "far");
  expect(api.ask("w4", { kind: "cluster-get", clusterId: "none" })).toMatchObject({ problem: { status: 404 } });
  world.island = new Set(["w4"]);
  world.run(25_000);
  expect(hub("w4").lean.fullHubs()).toEqual([]);
  for (const kind of ["cluster-get", "cluster-drain", "cluster-remove"] as const)
    expect(api.ask("w4", { kind, clusterId: "far" })).toMatchObject({
      problem: { code: "hub_starting", extra: { synced: false } },
    });
  expect(api.ask("w4", { kind: "cluster-heartbeat", clusterId: "far" })).toMatchObject({ problem: { status: 404 } });
});

test("LEAN-5: a full hub that is starting lends nothing, so no cluster is reported unknown", () => {
  const { world, api, restart, register } = planet();
  register("east", "far");
  world.run(1_000);
  restart("w1");
  const replies = Array.from({ length: 40 }, () => {
    world.run(5);
    return api.send("w4", { kind: "cluster-drain", clusterId: "far", onlyIfSynced: true });
  });
  world.run(3_000);
  for (const reply of replies) expect(reply()).toMatchObject({ problem: { code: "redirect" } });
});

test("LEAN-5: a request is refused at once if no full hub is synced", () => {
  const { world, api, hub } = planet();
  for (const id of ["west", "w1", "w2"]) vi.spyOn(hub(id).catchUp, "done").mockReturnValue(false);
  const reply = api.send("w4", { kind: "cluster-drain", clusterId: "far" });
  world.run(100);
  expect(reply()).toMatchObject({ problem: { status: 503, code: "hub_starting" } });
});

test("LEAN-5: a request that waits for claims is refused when its hub leaves", () => {
  const { world, api } = planet();
  world.island = new Set(["w4"]);
  const reply = api.send("w4", { kind: "cluster-drain", clusterId: "far" });
  api.send("w4", { kind: "shutdown", withinMs: 0 });
  world.run(100);
  expect(reply()).toMatchObject({ problem: { status: 503 } });
});

test("LEAN-6: after a partition, a lean hub gives up a cluster that was removed elsewhere, and keeps a later drain", () => {
  const { world, api, hub, register, clustersAt } = planet();
  for (const id of ["removed", "drained"]) register("w4", id);
  world.run(1_000);
  world.island = new Set(WEST.map(({ id }) => id));
  world.run(20_000);
  const adopter = hub("east").registry.catalog.cluster("removed")?.owner as string;
  expect(hub(adopter).self.region).toBe("east");
  answerOf(api.ask(adopter, { kind: "cluster-remove", clusterId: "removed" }));
  answerOf(api.ask("w4", { kind: "cluster-drain", clusterId: "drained" }));
  world.island = new Set();
  world.run(30_000);
  expect([clustersAt("w4"), clustersAt("east")]).toEqual([["drained"], ["drained"]]);
  expect(hub("east").registry.catalog.cluster("drained")).toMatchObject({ owner: "w4", record: { draining: true } });
});

test("LEAN-6: a full hub sends a new defeat at once, and repeats older ones less and less often", () => {
  const { world, hub, register } = planet();
  const ids = Array.from({ length: 10 }, (_, i) => `c${i}`);
  for (const id of ids) register("w4", id);
  world.run(1_000);
  vi.spyOn(hub("w4").claims, "receive").mockReturnValue();
  const relay = vi.spyOn(hub("w1").lean, "relay");
  const sent = () => relay.mock.calls.flatMap(([, message]) => (message.kind === "claims" && message.claims) || []);
  for (const id of ids) {
    const record = hub("east").registry.catalog.cluster(id)?.record as ClusterRecord;
    const body = { ...record, incarnation: record.incarnation + 1 };
    world.act("east", ({ registry }, ctx) => registry.publish(recordKeys.cluster(id), body, "urgent", null, ctx));
    world.run(150);
  }
  world.run(300);
  expect(sent().map(({ key }) => key)).toEqual(ids.map(recordKeys.cluster));
  const merges = vi.spyOn(ClusterIndex.prototype, "entry");
  expect(hub("w1").registry.unseenDefeats()).toHaveLength(ids.length);
  expect(merges).not.toHaveBeenCalled();
  merges.mockRestore();
  world.run(20_000);
  expect(sent()).toHaveLength(4 * ids.length);
});

test("LEAN-7: a tombstone is confirmed without reaching lean hubs, and only after each has echoed it", () => {
  const { world, api, hub, register, logOf } = planet();
  register("east", "far");
  api.ask("east", { kind: "cluster-remove", clusterId: "far" });
  const { tombstoneTtlMs } = hub("east").config.registry;
  world.stepClock(tombstoneTtlMs);
  const tombstone = () => logOf("east", "east").find(({ key }) => key === recordKeys.cluster("far"));
  const listed = (at: string, field: "graves" | "echoed") =>
    logOf(at, at).some(({ body }) => body.kind === "state-graves" && body[field].length > 0);
  let hasEchoed = false;
  for (let waited = 0; tombstone()?.expiresAt === null; waited += 5) {
    expect(waited).toBeLessThan(120_000);
    world.run(5);
    hasEchoed ||= listed("w3", "echoed") && listed("w4", "echoed");
    if (listed("w1", "graves") || listed("west", "graves")) expect(hasEchoed).toBe(true);
  }
  expect(hasEchoed).toBe(true);
  world.run(40_000);
  expect(listed("w3", "echoed")).toBe(false);
});

test("LEAN-8: declared clusters reach a lean hub once, and it updates and removes them", () => {
  const { world, api, hub, clustersAt } = planet();
  for (const id of ["w1", "w2"]) api.ask(id, { kind: "drain" });
  const far = cluster("far", "east");
  api.apply("g", declaration([service("web", [far, cluster("near", "west")])]));
  world.run(8_000);
  const near = () => hub("g").registry.catalog.cluster("near");
  expect(near()).toMatchObject({ owner: "w3", vouched: true, record: { incarnation: 1, homeHub: "w3" } });
  expect(hub("g").registry.catalog.cluster("far")?.record.incarnation).toBe(1);
  api.apply("g", declaration([service("web", [far, cluster("near", "west", { version: "2.0.0" })])]));
  expect(near()).toMatchObject({ owner: "w3", record: { services: [{ version: "2.0.0" }] } });
  api.apply("g", declaration([service("web", [far])]));
  world.run(8_000);
  expect([clustersAt("g"), clustersAt("w3")]).toEqual([["far"], []]);
});

test("LEAN-8: services keep clusters while more are replaced than one round of assignments holds", () => {
  const { world, api, hub } = planet(9);
  for (const id of ["w1", "w2"]) api.ask(id, { kind: "drain" });
  const names = ["a", "b", "c", "d", "e", "f"];
  const clusters = (prefix: string) => Array.from({ length: 50 }, (_, i) => cluster(`${prefix}-${i}`, "west"));
  const apply = (version: string) =>
    api.apply("g", declaration(names.map((name) => service(name, clusters(name + version)))));
  const counts = () => names.map((name) => [...hub("g").registry.catalog.clustersOffering(name)].length);
  apply("1");
  world.run(2_000);
  apply("2");
  for (let i = 0; i < 8; i++) {
    expect(Math.min(...counts())).toBeGreaterThanOrEqual(50);
    world.run(500);
  }
  expect(counts()).toEqual(names.map(() => 50));
});

test("LEAN-8: a coordinator builds each record once, although one round of assignments cannot hold them all", () => {
  const { world, api, hub } = planet(9);
  for (const id of ["w1", "w2"]) api.ask(id, { kind: "drain" });
  const built = vi.spyOn(hub("west").registry.declared, "recordFor");
  const clusters = (name: string) => Array.from({ length: 100 }, (_, i) => cluster(`${name}-${i}`, "west"));
  api.apply("g", declaration([..."abcde"].map((name) => service(name, clusters(name)))));
  world.run(3_000);
  expect([...hub("g").registry.catalog.clusters()]).toHaveLength(500);
  expect(built).toHaveBeenCalledTimes(500);
});

test("LEAN-9: a lean hub does not count traffic that another region has spilled as demand", () => {
  const demandAfter = (isSpilling: boolean) => {
    const { world, api, hub, register } = planet();
    const beat = (at: string, clusterId: string, load: number) =>
      api.ask(at, { kind: "cluster-heartbeat", clusterId, load });
    register("east", "far");
    register("w4", "near");
    beat("east", "far", 0.5);
    beat("w4", "near", 0.2);
    if (isSpilling) api.ask("east", { kind: "cluster-drain", clusterId: "far" });
    world.run(6_000);
    for (let i = 0; i < 20; i++) {
      beat("w4", "near", 0.7);
      world.run(2_000);
    }
    return hub("w4").registry.catalog.cluster("near")?.record.services[0]?.demand as number;
  };
  expect(demandAfter(false)).toBeGreaterThan(0.4);
  expect(demandAfter(true)).toBeLessThanOrEqual(0.2);
});

test("LEAN-10: after a hub's update, the others repeat the records that it could not forward whole", () => {
  const { world, restart, register, hub } = planet();
  const space = () => hub("w4").registry.status().limits.catalog_space.used;
  register("east", "far");
  world.run(20_000);
  const numbers = () => ["hub", "occupancy"].map((key) => hub("w4").registry.storeFor(null).newest("east", key)?.seq);
  const before = numbers();
  restart("w2", { protocolVersion: NEWEST_VERSION + 1 });
  world.run(20_000);
  expect(numbers().filter((seq) => before.includes(seq))).toEqual([]);
  expect(space()).toBeGreaterThan(0);
});

test("LEAN-10: a hub that becomes full logs the reason, and the hub that has caused it", () => {
  const { world } = planet();
  world.kill("w1");
  world.run(15_000);
  const logged = world.trace.flatMap(({ hub, effects }) =>
    effects.flatMap((effect) =>
      effect.kind === "log" && effect.event === "became_full" ? { hub, ...effect.fields } : [],
    ),
  );
  expect(logged).toEqual([{ hub: "w3", reason: "replacement", hub_id: "w1" }]);
});

test("LEAN-11: a lean owner ejects an endpoint whose only peer is in another region", () => {
  const { world, api, hub, register } = planet();
  api.apply("g", declaration([service("web", [])]));
  register("w4", "near");
  register("east", "far");
  world.run(1_000);
  const name = { namespace: "default", service: "web", cluster: "near", endpoint: hash32("https://near.example") };
  const times = { since: world.now, changedAt: world.now };
  const verdicts = [{ ...name, ...times, state: "ejected", ejections: 1, kinds: [], detail: "5xx" }];
  world.act("west", ({ registry }, ctx) => registry.publishRecord({ kind: "verdicts", verdicts }, ctx));
  world.run(3_000);
  expect(hub("g").registry.catalog.cluster("near")?.record.failingEndpoints).toHaveLength(1);
  expect(answerOf(api.ask("w4", { kind: "cluster-use", clusterId: "far" })).hub_id).toBe("w4");
});

test("LEAN-11: no lean hub waits for DNS to name an ejected cluster of another region", () => {
  const { world, api, hub } = planet();
  const at = (id: string, url: string) => cluster(id, "east", { endpoints: [{ url }] });
  const check = { path: "/", interval_ms: 2_000, timeout_ms: 1_000 };
  const web = service("web", [at("far", "https://203.0.113.1"), at("other", "https://203.0.113.2")], { check });
  const sites = [{ hosts: ["web.example.com"], service: "web", paths: [], delivery: "dns" }] as const;
  const dns = { provider: "cloudflare", zone: "example.com", token: "token", ttl_ms: 60_000 } as const;
  api.allow = ["take-over"];
  api.apply("g", { ...declaration([web]), sites, dns });
  world.run(10_000);
  const name = { namespace: "default", service: "web", cluster: "far", endpoint: hash32("https://203.0.113.1") };
  const times = { since: world.now, changedAt: world.now };
  const verdicts = [{ ...name, ...times, state: "ejected", ejections: 1, kinds: [], detail: "5xx" }];
  world.act("west", ({ registry }, ctx) => registry.publishRecord({ kind: "verdicts", verdicts }, ctx));
  world.run(3_000);
  expect(hub("g").registry.catalog.cluster("far")?.record.failingEndpoints).toHaveLength(1);
  const dnsAt = (id: string) => answerOf(api.ask(id, { kind: "cluster-use", clusterId: "far" })).dns;
  expect(dnsAt("w1")).toMatchObject([{ is_back: true }]);
  expect(dnsAt("w4")).toEqual([]);
});

test("LEAN-11: a canary takes its steps although the lean hubs do not see its clusters", () => {
  const { world, api, register } = planet();
  for (const version of ["1", "2"]) register("east", `web-${version}`, { services: [{ name: "web", version }] });
  world.run(1_000);
  const web = { namespace: "default", service: "web" };
  const plan = { steps: [10, 100], everyMs: 3_000, minRequests: 20, slowMs: null };
  answerOf(api.ask("east", { kind: "canary-start", id: "run", version: "2", ...web, ...plan }));
  const empty = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
  for (let number = 1; number <= 8; number++) {
    const served = { ...noFigures(), ...web, site: "", statuses: [0, 50, 0, 0, 0], at: world.now };
    const rows = ["web-1", "web-2"].map((cluster) => ({ ...served, cluster }));
    api.send("east", { kind: "edge-sync", ...empty, traffic: { sender: "edge", number, rows } });
    world.run(1_000);
  }
  expect(answerOf(api.ask("east", { kind: "canary-list" })).canaries).toMatchObject([{ state: "promoted" }]);
});

test("LEAN-11: no lean hub is asked for a second opinion", () => {
  const { world, hub, register } = planet();
  register("east", "far");
  const { self, config, metrics, registry } = hub("east");
  const catalog = registry.catalog as Catalog;
  // Without a next hop, the exchange tries every candidate.
  const nextHop = vi.fn((_to: string) => null);
  const exchange = new OpinionExchange({ self, config, catalog, metrics, assignments: { nextHop } as never });
  const record = catalog.cluster("far")?.record as ClusterRecord;
  world.act("east", (_, ctx) => exchange.ask(record, { url: "https://far.example.com", timeoutMs: 1_000 }, null, ctx));
  expect(nextHop.mock.calls.flat()).toEqual(["west", "w1", "w2"]);
});

test("LEAN-2: a lean hub forgets a hub that has left, although it never saw another region adopt its cluster", () => {
  const { world, api, hub, register, clustersAt } = planet();
  register("w3", "near");
  world.run(1_000);
  for (const id of ["west", "w1", "w2", "w4"]) api.ask(id, { kind: "drain" });
  world.kill("w3");
  world.run(30_000);
  expect(hub(hub("g").registry.catalog.cluster("near")?.owner as string).self.region).toBe("east");
  answerOf(api.ask("west", { kind: "hub-remove", hubId: "w3" }));
  world.run(1_000);
  expect(clustersAt("w4")).toEqual(["near"]);
  world.stepClock(Math.max(COMPACT_EVERY_MS, hub("w4").config.registry.tombstoneTtlMs));
  world.run(10_000);
  expect([hub("w4").registry.outlines.isLean, clustersAt("w4")]).toEqual([true, []]);
});

test("REG-24: a hub's new number of clusters makes no other hub review all hubs", () => {
  const { world, hub, register } = planet();
  const { catalog } = hub("w3").registry;
  const before = [catalog.changes.hubs, catalog.changes.presence];
  register("east", "far");
  world.run(1_000);
  expect(catalog.hub("east")?.record?.clusters).toBe(1);
  expect([catalog.changes.hubs, catalog.changes.presence]).toEqual(before);
});

test("LEAN-5: a window finds the spare capacity of services whose clusters do not fit into one message", () => {
  const { world, api, register } = planet();
  register("w4", "near", { services: ["web", "mail"].map((name) => ({ name, capacity: 1_000 })) });
  answerOf(api.ask("w4", { kind: "cluster-heartbeat", clusterId: "near", load: 0.5 }));
  const endpoints = Array.from({ length: 11 }, (_, i) => ({ url: `https://far.example/${i}${"x".repeat(2_000)}` }));
  for (let i = 0; i < 30; i++)
    answerOf(register("east", `a${i}`, { endpoints, services: [{ name: "web", capacity: 1 }] }));
  for (const name of ["web", "mail"]) register("east", name, { services: [{ name, capacity: 1_000 }] });
  world.run(3_000);
  const window = { kind: "cluster-maintenance", clusterId: "near", startsAt: 0, endsAt: world.now + 1e6 } as const;
  expect(api.ask("w4", window)).toMatchObject({ value: { state: "maintenance" } });
});

test("REG-10: the full hubs of a large region share one record, which stays shared when another hub becomes lean", () => {
  const { world, hub, register } = planet();
  register("east", "shared", { metadata: { team: "blue" } });
  world.run(2_000);
  const record = hub("west").registry.catalog.cluster("shared")?.record;
  expect(record?.metadata).toEqual({ team: "blue" });
  expect(hub("w1").registry.catalog.cluster("shared")?.record).toBe(record);
  hub("w2").registry.outlines.setLean(true, world.now);
  expect(sharedCluster("east", "shared")).toBe(record);
});

test("REG-47: an assignment reaches a regional hub to which the sender has no link", () => {
  const regional = (n: number): WorldHub => ({ id: `r${n}`, region: `r${n}`, tier: "regional", parent: "g" });
  const world = new HubWorld([...EAST, ...Array.from({ length: 9 }, (_, n) => regional(n))]);
  world.run(6_000);
  const sender = world.hubs.get("r0") as Hub;
  const to = [...world.hubs.keys()].find((id) => id !== "r0" && !sender.links.connected(id)) as string;
  const message = { kind: "assigned", assignment: 1, from: "r0", to, hops: 0, taken: [], refused: [] } as const;
  const received = vi.spyOn((world.hubs.get(to) as Hub).registry, "receive");
  vi.spyOn(sender.claims, "review").mockImplementationOnce((ctx) => sender.registry.receive("r0", message, ctx));
  world.run(2_000);
  expect(received.mock.calls.map(([, { kind }]) => kind)).toEqual(["assigned"]);
});
