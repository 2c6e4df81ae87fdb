import { expect, onTestFinished, test, vi } from "vitest";
import { isClusterKey, type Rumor, recordKeys } from "../base/wire/catalog.ts";
import type { DeclaredSet } from "../catalog/registry/index.ts";
import { OpinionExchange } from "../catalog/registry/owned/opinion-exchange.ts";
import { RecordStore } from "../catalog/registry/records/record-store.ts";
import type { Hub } from "../hub/hub.ts";
import { HubWorld } from "../hub/hub-world.test-helper.ts";
import { Applier, answerOf, cluster, declaration, service } from "./sites.test-helper.ts";

test("SITE-7: a hub registers a large declaration in bounded steps, without a scan of its clusters for each", () => {
  const world = new HubWorld([{ id: "east", region: "east", tier: "global", parent: null }]);
  const { config } = world.hubs.get("east") as Hub;
  world.restart("east", { config: { ...config, limits: { ...config.limits, maxClusters: 2_000 } } });
  world.run(4_000);
  const clustersOf = (name: string) => Array.from({ length: 100 }, (_, i) => cluster(`${name}-${i}`, "east"));
  const services = [..."abcdefghijk"].map((name) => service(name, clustersOf(name)));
  // Each scan for due checks calls this once.
  const scans = vi.spyOn(OpinionExchange.prototype, "start");
  onTestFinished(() => scans.mockRestore());
  new Applier(world).apply("east", declaration(services));
  const registered = world.trace.map(
    ({ effects }) =>
      effects.filter((effect) => effect.kind === "log" && effect.event === "declared_cluster_registered").length,
  );
  expect(registered.reduce((sum, count) => sum + count)).toBe(1_100);
  expect(Math.max(...registered)).toBeLessThanOrEqual(500);
  expect(scans).toHaveBeenCalled();
  expect(scans.mock.calls.length).toBeLessThan(600);
});

function twoRegions(maxClusters = 100) {
  const world = new HubWorld([
    { id: "g", region: "east", tier: "global", parent: null },
    { id: "west", region: "west", tier: "regional", parent: "g" },
  ]);
  const hub = (id: string) => world.hubs.get(id) as Hub;
  for (const id of ["g", "west"]) {
    const { config } = hub(id);
    world.restart(id, { config: { ...config, limits: { ...config.limits, maxClusters } } });
  }
  world.run(6_000);
  /** Lets only those cluster records into the store of a hub that `passes` accepts. */
  const filterAt = (id: string, passes: (key: string) => boolean): void => {
    const store = hub(id).registry.storeFor(null);
    const { apply } = store;
    store.apply = (rumor, ...rest) =>
      isClusterKey(rumor.key) && !passes(rumor.key) ? "rejected" : apply.call(store, rumor, ...rest);
  };
  return { world, hub, api: new Applier(world), filterAt };
}

const inWest = (prefix: string, length: number) => Array.from({ length }, (_, i) => cluster(`${prefix}-${i}`, "west"));

test("SITE-7: clusters that a hub has counted but that have not arrived are not registered again", () => {
  const { world, hub, api, filterAt } = twoRegions();
  filterAt("g", () => false);
  api.apply("g", declaration([service("web", inWest("c", 80))]));
  world.run(10_000);
  expect([hub("g").registry.clustersOwned, hub("west").registry.clustersOwned]).toEqual([0, 80]);
});

test("SITE-7: a restarted hub registers no declared cluster while it lacks the log of a live hub", () => {
  const { world, hub, api, filterAt } = twoRegions();
  api.ask("g", { kind: "drain" });
  api.apply("g", declaration([service("web", [cluster("c", "east")])]));
  world.run(6_000);
  expect(hub("west").registry.owns("c")).toBe(true);
  world.restart("g");
  filterAt("g", () => false);
  // The other hub must not hand the cluster back.
  vi.spyOn(hub("g").registry, "receive").mockReturnValue();
  answerOf(api.ask("g", { kind: "undrain" }));
  const from = world.trace.length;
  world.run(60_000);
  expect(hub("g").catchUp.done(world.now)).toBe(true);
  expect(world.trace.slice(from).flatMap(({ effects }) => effects)).not.toContainEqual(
    expect.objectContaining({ event: "declared_cluster_registered" }),
  );
});

/** Services of 100 clusters each, all in the west. */
const hundreds = (prefix: string, length: number) =>
  declaration(Array.from({ length }, (_, i) => service(`s${i}`, inWest(`${prefix}${i}`, 100))));

test("SITE-9: a hub's new stamp has a higher priority than the registrations of a large apply", () => {
  const { hub, api } = twoRegions(1_000);
  const published = vi.spyOn(hub("west").groups[0]?.gossip as Hub["groups"][0]["gossip"], "publish");
  api.apply("g", hundreds("c", 6));
  const own = published.mock.calls.map(([rumor]) => rumor).filter(({ origin }) => origin === "west");
  expect(own.find(({ key }) => key === recordKeys.hub)?.priority).toBe("urgent");
  expect(own.find(({ key }) => isClusterKey(key))?.priority).toBe("normal");
});

test("SITE-9: the others wait longer for a hub's stamp after a large apply", () => {
  const { world, hub, api } = twoRegions(1_000);
  vi.spyOn(hub("west").registry.declared, "set").mockReturnValue();
  api.apply("g", hundreds("c", 8));
  world.run(6_000);
  expect(hub("g").registry.clustersOwned).toBe(0);
  world.run(2_000);
  expect(hub("g").registry.declared.pending("default")).toEqual([]);
});

test("the hubs of an isolate share a declaration, its rules and the index of its clusters", () => {
  const { hub, api } = twoRegions();
  const sets = ["g", "west"].map((id) => vi.spyOn(hub(id).registry.declared, "set"));
  api.apply("g", declaration([service("web", inWest("c", 2))]));
  const here = hub("g").features.view.declarations;
  const there = hub("west").features.view.declarations;
  expect(here.all()[0]?.declaration.services).toHaveLength(1);
  expect(here.all()[0]?.declaration).toBe(there.all()[0]?.declaration);
  expect(here.rules.rules[0]).toBe(there.rules.rules[0]);
  const [set, other] = sets.map(({ mock }) => mock.lastCall?.[0][0] as DeclaredSet);
  expect(set).toBe(other);
  const read = vi.spyOn(set as DeclaredSet, "clusters", "get");
  hub("west").registry.declared.set([set as DeclaredSet], 0);
  expect(read).not.toHaveBeenCalled();
  read.mockRestore();
});

test("SITE-7: an old cluster stays while new ones keep arriving, and goes when they have stopped", () => {
  const { world, hub, api, filterAt } = twoRegions();
  api.apply("g", declaration([service("web", [cluster("old", "east")])]));
  filterAt("g", () => false);
  api.apply("g", declaration([service("other", inWest("c", 4)), service("web", inWest("new", 1))]));
  const store = hub("g").registry.storeFor(null);
  for (let i = 0; i < 4; i++) {
    const rumor = hub("west")
      .registry.storeFor(null)
      .newest("west", recordKeys.cluster(`c-${i}`)) as Rumor;
    world.act("g", ({ registry }, ctx) => {
      RecordStore.prototype.apply.call(store, rumor, "west", ctx.now);
      registry.rumorsApplied(ctx);
    });
    world.run(3_000);
    expect(hub("g").registry.owns("old")).toBe(true);
  }
  world.run(3_000);
  expect(hub("g").registry.owns("old")).toBe(false);
});

test("SITE-7: the clusters of a hub that fails during a large apply go to another hub only after a wait", () => {
  const { world, hub, api } = twoRegions(2_000);
  vi.spyOn(hub("west").registry.declared, "set").mockReturnValue();
  api.apply("g", hundreds("c", 20));
  world.kill("west");
  world.run(6_000);
  expect(hub("g").registry.catalog.hub("west")?.state).not.toBe("alive");
  expect(hub("g").registry.clustersOwned).toBe(0);
  world.run(3_000);
  expect(hub("g").registry.clustersOwned).toBe(2_000);
});
