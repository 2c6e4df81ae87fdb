/** What a hub gets back from its peers after its disk was replaced. */
import { expect, test } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../apply/sites.test-helper.ts";
import { readStored } from "../catalog/registry/index.ts";
import { CANARY_RECORDS, type CanaryRecord } from "../services/canary/records.ts";
import type { Hub } from "./hub.ts";
import { EMPTY, HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

const WEB = { namespace: "default", service: "web" } as const;
const DAY_MS = 86_400_000;

function withSite(): Servers {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const clusters = [cluster("old", "west", { version: "1.0.0" }), cluster("new", "west", { version: "2.0.0" })];
  servers.api.apply(
    "a",
    declaration([service("web", clusters), service("other", [cluster("other", "south", { version: "1.0.0" })])]),
  );
  return servers;
}

/** Replaces the disk of b before any hub adopts its clusters, and runs until b has noticed the loss. */
function beginRecovery(servers: Servers): void {
  const { world } = servers;
  servers.swapDisk("b").boot("b");
  world.introduce("b", (world.hubs.get("a") as Hub).self);
  const store = (world.hubs.get("b") as Hub).registry.storeFor(null);
  world.run(1);
  for (let waited = 0; waited < 20_000 && store.completeTo("b") > 0; waited++) world.run(1);
  expect(store.completeTo("b")).toBe(0);
}

test("REG-12: a new disk does not undrain a declared cluster", () => {
  const servers = withSite();
  answerOf(servers.api.ask("b", { kind: "cluster-drain", clusterId: "old" }));
  servers.world.run(1_000);
  beginRecovery(servers);
  const states = new Set<string | undefined>();
  for (let poll = 0; poll < 200; poll++) {
    servers.world.run(100);
    states.add(servers.world.hubs.get("a")?.registry.catalog.cluster("old")?.record.state);
  }
  expect([...states]).toEqual(["draining"]);
});

test("REG-12: a new disk does not store a stopped canary as running", () => {
  const servers = withSite();
  const { api, world } = servers;
  const plan = { version: "2.0.0", steps: [50, 100], everyMs: DAY_MS, minRequests: 10, slowMs: null };
  // A cleared canary keeps the first slot of the old disk, so the new disk stores the next one in another slot.
  const other = { ...WEB, service: "other" };
  answerOf(api.ask("b", { kind: "canary-start", id: "other", ...other, ...plan }));
  answerOf(api.ask("b", { kind: "canary-stop", id: "stop other", ...other }));
  answerOf(api.ask("b", { kind: "canary-clear", ...other }));
  answerOf(api.ask("b", { kind: "canary-start", id: "first", ...WEB, ...plan }));
  world.run(1_000);
  world.kill("b");
  answerOf(api.ask("a", { kind: "canary-stop", id: "stop", ...WEB }));
  const since = world.trace.length;
  beginRecovery(servers);
  world.run(20_000);
  const states = world.trace.slice(since).flatMap(({ hub, effects }) =>
    effects.flatMap((effect) => {
      if (hub !== "b" || effect.kind !== "persist" || effect.write.table !== "record") return [];
      const stored = effect.write.bytes && readStored(effect.write.bytes, CANARY_RECORDS);
      if (!stored || stored instanceof Error || stored.body.kind !== "carried") return [];
      const { run } = stored.body.record as CanaryRecord;
      return run.service === "web" ? [run.state] : [];
    }),
  );
  expect([...new Set(states)]).toEqual(["stopped"]);
});

test.each(["restart", "partition"])("REG-101: a %s during the recovery costs no registration", (fault) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const { api, world } = servers;
  const offer = { endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
  answerOf(api.ask("b", { kind: "cluster-register", cluster: { clusterId: "manual", region: "west", ...offer } }));
  // Hubs that drain adopt nothing, so only b can save the cluster.
  for (const id of "ac") answerOf(api.ask(id, { kind: "drain" }));
  world.run(1_000);
  beginRecovery(servers);
  world.run(50);
  if (fault === "restart") servers.stop("b").start("b");
  else servers.cutOff("b").cutOff("b");
  world.island = new Set();
  world.run(60_000);
  world.stepClock(2 * DAY_MS);
  world.run(5_000);
  for (const { registry } of world.hubs.values()) expect(registry.catalog.cluster("manual")?.owner).toBe("b");
});

test("REG-12: the recovery of a log of many pages ends", () => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  for (let i = 0; i < 40; i++) {
    const offer = { endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
    const large = { clusterId: `c${i}`, region: "west", metadata: { text: "x".repeat(4_000) }, ...offer };
    answerOf(servers.api.ask("b", { kind: "cluster-register", cluster: large }));
  }
  servers.world.run(5_000);
  beginRecovery(servers);
  servers.world.run(60_000);
  const { registry } = servers.world.hubs.get("b") as Hub;
  const compaction = registry.storeFor(null).newest("b", "compaction")?.body;
  expect([registry.clustersOwned, compaction?.kind === "compaction" && compaction.upTo > 0]).toEqual([40, true]);
});

function register({ api }: Servers, clusterId: string): void {
  const offer = { endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
  answerOf(api.ask("b", { kind: "cluster-register", cluster: { clusterId, region: "west", ...offer } }));
}

const COUNT = { kind: "state-eventual-put", key: "k", op: { type: "counter", op: "increment", by: 7 } } as const;

function withRecordsAtB() {
  const servers = withSite();
  register(servers, "manual");
  answerOf(servers.api.ask("b", COUNT));
  answerOf(servers.api.ask("b", { kind: "cluster-drain", clusterId: "old" }));
  servers.world.run(1_000);
  return servers;
}

test.each(["stays away", "has a new disk"])("REG-104: a restart of all hubs loses nothing of one that %s", (fate) => {
  const servers = withRecordsAtB();
  const { world } = servers;
  servers.stop("a", "b", "c").boot("a", "c");
  if (fate === "has a new disk") servers.swapDisk("b").boot("b");
  const states = new Set<string>();
  for (let poll = 0; poll < 400; poll++) {
    world.run(50);
    for (const { registry } of world.hubs.values())
      states.add(registry.catalog.cluster("old")?.record.state ?? "draining");
  }
  expect([...states]).toEqual(["draining"]);
  const seen = () =>
    [...world.hubs.values()].map(({ registry: { catalog }, eventual }) =>
      [catalog.cluster("old")?.record.state, catalog.cluster("manual")?.record.state, eventual.read("k")?.value].join(),
    );
  expect(new Set(seen())).toEqual(new Set(["draining,passing,7"]));
  servers.stop("b").start("b");
  expect(seen()).toEqual(Array(3).fill("draining,passing,7"));
});

test("REG-104: the spares of a hub that was away undo no removal, deletion or undrain", () => {
  const servers = withRecordsAtB();
  const { api, world } = servers;
  servers.stop("c");
  answerOf(api.ask("b", { kind: "cluster-remove", clusterId: "manual" }));
  answerOf(api.ask("b", { kind: "state-eventual-delete", key: "k" }));
  answerOf(api.ask("b", { kind: "cluster-undrain", clusterId: "old" }));
  world.run(1_000);
  servers.stop("a", "b").start("c").start("a");
  for (const {
    registry: { catalog },
    eventual,
  } of world.hubs.values())
    expect([catalog.cluster("old")?.record.draining, catalog.cluster("manual"), eventual.read("k")]).toEqual([
      false,
      undefined,
      undefined,
    ]);
});

test.each([
  ["cluster-undrain", false],
  ["cluster-remove", false],
  [null, true],
] as const)("REG-104: after a missed %s, an early registration leaves draining %s", (kind, draining) => {
  const servers = withRecordsAtB();
  const { api, world } = servers;
  answerOf(api.ask("b", { kind: "cluster-drain", clusterId: "manual" }));
  world.run(1_000);
  servers.stop("c");
  if (kind) answerOf(api.ask("b", { kind, clusterId: "manual" }));
  else servers.stop("a", "b");
  world.run(1_000);
  servers.boot("c");
  const offer = { endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
  answerOf(api.ask("c", { kind: "cluster-register", cluster: { clusterId: "manual", ...offer }, assigned: true }));
  world.run(kind ? 4_000 : 31_000);
  for (const { registry } of world.hubs.values())
    expect(registry.catalog.cluster("manual")?.record.draining).toBe(draining);
});

test("REG-16: a spare that an early registration brings back does not go to another namespace", () => {
  const servers = withRecordsAtB();
  const { api, world } = servers;
  servers.stop("c");
  servers.boot("c");
  const cluster = { clusterId: "manual", namespace: "lab", endpoints: [{ url: "https://lab.example" }], services: [] };
  expect(api.ask("c", { kind: "cluster-register", cluster, assigned: true })).toMatchObject({
    problem: { code: "id_taken" },
  });
  world.run(10_000);
  for (const { registry } of world.hubs.values())
    expect(registry.catalog.cluster("manual")?.record.namespace).toBe("default");
});

test.each([
  [0, "runs"],
  [3, "is down"],
  [3, "has a new disk"],
])("REG-104: a copy of a disk that is %i days old revives nothing of a hub that %s", (days, fate) => {
  const servers = withRecordsAtB();
  const { api, world } = servers;
  const startCopy = servers.copyDisk("c");
  answerOf(api.ask("b", { kind: "cluster-remove", clusterId: "manual" }));
  answerOf(api.ask("a", { kind: "state-eventual-delete", key: "k" }));
  world.run(60_000);
  for (let day = 0; day < days; day++) {
    world.stepClock(DAY_MS);
    world.run(25_000);
  }
  expect(world.hubs.get("a")?.eventual.status(world.now).removed_keys).toBe(0);
  if (fate === "is down") servers.stop("b");
  if (fate === "has a new disk") servers.loseDisks("b").start("b").stop("c").start("c");
  servers.stop("c");
  startCopy().cutOff();
  for (const { registry, eventual } of world.hubs.values())
    expect([registry.catalog.cluster("manual"), eventual.read("k")]).toEqual([undefined, undefined]);
});

test("REG-104: spares bring back what the copy of their origin's disk lacks", () => {
  const servers = withSite();
  const { api, world } = servers;
  const startCopy = servers.copyDisk("b");
  register(servers, "manual");
  answerOf(api.ask("b", COUNT));
  world.run(1_000);
  servers.stop("a", "b", "c");
  world.stepClock(DAY_MS);
  servers.boot("a", "c");
  startCopy();
  for (const { registry, eventual } of world.hubs.values())
    expect([registry.catalog.cluster("manual")?.record.state, eventual.read("k")?.value]).toEqual(["passing", 7]);
});

test.each([
  ["joins", 0],
  ["joins without its application", 1],
  ["never joins", 1],
])("INC-2: an added server that %s causes %i incidents", (fate, count) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b");
  const { api, world } = servers;
  let isReached = false;
  world.answerCheck = (id) =>
    id === "added" && !isReached ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 5 };
  for (const [clusterId, node] of Object.entries({ first: "b", added: "c" })) {
    const healthCheck = { url: `http://${node}.test.node.internal:3000` };
    const offer = { endpoints: [healthCheck], healthCheck, services: [{ name: "web" }] };
    answerOf(api.ask("b", { kind: "cluster-register", cluster: { clusterId, region: "west", ...offer } }));
  }
  const incidents = () => answerOf(api.ask("a", { kind: "incident-list", limit: 10 })).incidents;
  world.run(70_000);
  expect(incidents()).toEqual([]);
  isReached = fate === "joins";
  if (fate === "never joins") world.stepClock(1_800_000);
  else servers.start("c");
  world.run(50_000);
  expect(incidents()).toHaveLength(count);
});

test.each([
  ["the other regions", 0],
  ["its child", 1_000],
  ["its child, six minutes", 360_000],
])("REG-12: all hubs agree after a whole region has lost its disks, if the parent hears %s first", (_, cutMs) => {
  const world = new HubWorld(TWO_REGIONS);
  world.run(6_000);
  const offer = { endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
  const manual = { clusterId: "manual", region: "west", ...offer };
  answerOf(new Applier(world).ask("l-west-1", { kind: "cluster-register", cluster: manual, assigned: true }));
  // Hubs that drain adopt nothing, so only its own region can save the cluster.
  for (const { id, region } of TWO_REGIONS) if (region === "east") world.ask(id, `drain ${id}`, { kind: "drain" });
  world.run(1_000);
  const west = ["r-west", "l-west-1"];
  for (const id of west) world.kill(id);
  world.run(1_000);
  if (cutMs > 0) world.island = new Set(west);
  for (const id of west) world.boot(id, EMPTY, 99);
  world.run(cutMs);
  world.island = new Set();
  world.run(120_000);
  const owners = [...world.hubs.values()].map(({ registry }) => registry.catalog.cluster("manual")?.owner);
  expect(owners).toEqual(Array(6).fill("l-west-1"));
});
