import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { ClusterRecord, RecordBody } from "../../base/wire/catalog.ts";
import { NO_DECISIONS } from "../../base/wire/decisions.ts";
import { tombstoneOf } from "./conversion/records.ts";
import { World } from "./federation.test-helper.ts";
import { planet } from "./planet.test-helper.ts";
import { clusterRecord } from "./records/records.test-helper.ts";
import type { RegistryRequest } from "./requests/registry-requests.ts";

const ISLAND = ["r2", "r2-l1"] as const;
const EVERYONE = ["g", "r1", "r1-l1", "r2", "r2-l1"] as const;

/** Region 2 is cut off with its cluster, which answers to both sides; the mainland has adopted it. */
function divided(): World {
  const world = new World({ hubs: planet(2, 1) });
  world.run(100);
  world.register("r2-l1", "a", { metadata: { team: "blue" } });
  world.run(1_000);
  world.cut(ISLAND);
  world.run(15_000);
  expect(world.owners("g", ["a"])).toEqual({ a: "r1-l1" });
  expect(world.owners("r2", ["a"])).toEqual({ a: "r2-l1" });
  return world;
}

function ask(world: World, hub: string, request: RegistryRequest): void {
  const node = world.node(hub);
  expect(node.registry.request(request, contextAt(world.now, world.outbox(node))).ok).toBe(true);
}

function everywhere(world: World): Set<string> {
  return new Set(
    EVERYONE.map((id) => {
      const seen = world.registry(id).catalog.cluster("a");
      return `${seen?.owner} ${seen?.record.state}`;
    }),
  );
}

test("REG-15: a request on one side of a partition survives an adoption on the other", () => {
  const world = divided();
  ask(world, "r2-l1", { kind: "cluster-drain", clusterId: "a" });
  world.heal(ISLAND);
  world.run(20_000);
  expect(everywhere(world)).toEqual(new Set(["r2-l1 draining"]));
  expect(world.registry("r2-l1").catalog.cluster("a")?.record.metadata).toEqual({ team: "blue" });
});

test("REG-15: the latest request from either side of a partition wins", () => {
  for (const [first, second] of [
    ["r2-l1", "r1-l1"],
    ["r1-l1", "r2-l1"],
  ] as const) {
    const world = divided();
    ask(world, first, { kind: "cluster-drain", clusterId: "a" });
    world.run(1_000);
    // Undraining a cluster that is not drained still counts as a request.
    ask(world, second, { kind: "cluster-undrain", clusterId: "a" });
    world.heal(ISLAND);
    world.run(20_000);
    expect(everywhere(world)).toEqual(new Set(["r2-l1 passing"]));
  }
});

test("REG-15: a removal outranks whatever was asked of the cluster on the other side", () => {
  const world = divided();
  ask(world, "r1-l1", { kind: "cluster-remove", clusterId: "a" });
  world.run(1_000);
  ask(world, "r2-l1", { kind: "cluster-drain", clusterId: "a" });
  world.heal(ISLAND);
  world.run(20_000);
  for (const id of EVERYONE) expect(world.registry(id).catalog.cluster("a")).toBeUndefined();
});

test.each([
  ["r2-l1", "r1-l1"],
  ["r1-l1", "r2-l1"],
])("REG-15: after a removal and a registration at %s, a later registration at %s wins", (first, second) => {
  const world = divided();
  ask(world, first, { kind: "cluster-remove", clusterId: "a" });
  world.register(first, "a", { metadata: { team: "earlier" } });
  world.run(1_000);
  world.register(second, "a", { metadata: { team: "later" } });
  world.heal(ISLAND);
  world.run(20_000);
  expect(everywhere(world).size).toBe(1);
  expect(world.registry("g").catalog.cluster("a")?.record.metadata).toEqual({ team: "later" });
});

test("REG-15: a request that was not replicated before a crash takes effect after the restart", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  world.register("r1-l1", "a");
  world.run(1_000);
  world.cut(["r1-l1"]);
  ask(world, "r1-l1", { kind: "cluster-drain", clusterId: "a" });
  world.kill("r1-l1");
  world.run(10_000);
  expect(world.registry("g").catalog.cluster("a")).toMatchObject({ owner: "r1-l2", record: { state: "passing" } });
  world.node("r1-l1").island = false;
  world.start("r1-l1");
  world.run(20_000);
  for (const id of ["g", "r1-l1", "r1-l2"])
    expect(world.registry(id).catalog.cluster("a")).toMatchObject({ owner: "r1-l1", record: { state: "draining" } });
});

/** Delivers an assignment that predates the latest request, after the owner has died. */
function assignLate(world: World, to: string, record: ClusterRecord): void {
  const node = world.node(to);
  const assign = { kind: "assign", assignment: 1, from: "r1", to, hops: 0, purpose: "adoption" } as const;
  node.registry.receive("r1", { ...assign, clusters: [record] }, contextAt(world.now, world.outbox(node)));
}

function recordAt(world: World, hub: string): ClusterRecord {
  const view = world.registry(hub).catalog.cluster("a");
  if (!view) throw new Error("it was registered");
  return view.record;
}

test("REG-15: a late assignment does not override a newer request", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  world.register("r1-l1", "a");
  world.run(1_000);
  const late = recordAt(world, "r1");
  ask(world, "r1-l1", { kind: "cluster-drain", clusterId: "a" });
  world.run(100);
  world.kill("r1-l1");
  world.run(700);
  assignLate(world, "r1-l2", late);
  expect(world.registry("r1-l2").catalog.cluster("a")?.owner).toBe("r1-l2");
  expect(recordAt(world, "r1-l2")).toMatchObject({ state: "draining", draining: true, incarnation: 2 });
  world.run(20_000);
  expect(recordAt(world, "g").state).toBe("draining");
});

test("REG-15: a hub that has only the reduced record of a later registration does not publish an earlier one", () => {
  const world = new World({ hubs: planet(2, 1) });
  world.run(100);
  world.register("r2-l1", "a", { metadata: { team: "blue" } });
  world.run(1_000);
  const late = recordAt(world, "r1");
  world.register("r2-l1", "a", { metadata: { team: "red" }, endpoints: [{ url: "http://elsewhere" }] });
  ask(world, "r2-l1", { kind: "cluster-drain", clusterId: "a" });
  world.run(100);
  world.kill("r2-l1");
  world.run(700);
  assignLate(world, "r1-l1", late);
  const taken = { state: "draining", endpoints: [{ url: "http://elsewhere", weight: 1 }] };
  expect(recordAt(world, "r1-l1")).toMatchObject(taken);
  expect(world.registry("r1-l1").owns("a")).toBe(false);
  world.start("r2-l1");
  world.run(20_000);
  expect(everywhere(world)).toEqual(new Set(["r2-l1 draining"]));
  expect(recordAt(world, "g").metadata).toEqual({ team: "red" });
});

test("REG-15: a cluster drained before its maintenance is drained after it, across a restart and a new registration", () => {
  const world = new World({ hubs: planet(1, 1) });
  world.run(100);
  for (const id of ["a", "b"]) world.register("r1-l1", id);
  ask(world, "r1-l1", { kind: "cluster-drain", clusterId: "a" });
  ask(world, "r1-l1", {
    kind: "cluster-maintenance",
    clusterId: "a",
    startsAt: world.now,
    endsAt: world.now + 20_000,
  });
  world.run(1_000);
  world.kill("r1-l1");
  world.run(100);
  world.start("r1-l1");
  world.run(1_000);
  const state = () => world.registry("g").catalog.cluster("a")?.record.state;
  expect(state()).toBe("maintenance");
  world.register("r1-l1", "a");
  world.run(20_000);
  expect(state()).toBe("draining");
});

const REFUSED = { kind: "refused" } as const;
const CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 1_000, timeoutMs: 500 } };
const SIGNS_OF_LIFE = { checks: CHECKED, heartbeats: { ttlMs: 3_000 }, endpoints: {} };

/** Both regions have a cluster that only its own side of the partition reaches. Each side has adopted the other's. */
function blindlyDivided(signOfLife: keyof typeof SIGNS_OF_LIFE): { world: World; run(ms: number): Set<string> } {
  const world = new World({ hubs: planet(2, 1) });
  const homes = { a: "r2-l1", b: "r1-l1" } as const;
  const passes = world.outcome;
  world.outcome = (id, url, by) => (by.startsWith("r2") === (id === "a") ? passes(id, url, by) : REFUSED);
  world.run(100);
  for (const [id, home] of Object.entries(homes)) world.register(home, id, SIGNS_OF_LIFE[signOfLife]);
  /** Returns the views that each side has had of its own cluster. */
  const run = (ms: number): Set<string> => {
    const seen = new Set<string>();
    for (let passed = 0; passed < ms; passed++) {
      world.run(1);
      for (const [clusterId, home] of Object.entries(homes))
        if (signOfLife === "heartbeats" && passed % 1_000 === 999 && world.registry(home).owns(clusterId))
          ask(world, home, { kind: "cluster-heartbeat", clusterId });
      for (const hub of EVERYONE) {
        const view = world.registry(hub).catalog.cluster(hub.startsWith("r2") ? "a" : "b");
        if (world.node(hub).up) seen.add(`${view?.owner} ${view?.record.state === "critical"} ${view?.vouched}`);
      }
    }
    return seen;
  };
  run(1_000);
  world.cut(ISLAND);
  run(15_000);
  // An edge reports that it cannot reach the cluster.
  ask(world, "r1-l1", { kind: "cluster-check", clusterId: "a" });
  run(5_000);
  expect(world.registry("g").catalog.cluster("a")).toMatchObject({ owner: "r1-l1", record: { state: "critical" } });
  return { world, run };
}

test.each(["checks", "heartbeats", "endpoints"] as const)(
  "REG-151: the end of a partition takes no cluster with working %s out of service, and both sides get the other's back",
  (signOfLife) => {
    const { world, run } = blindlyDivided(signOfLife);
    world.heal(ISLAND);
    expect(run(10_000)).toEqual(new Set(["r2-l1 false true", "r1-l1 false true"]));
    for (const hub of EVERYONE) {
      expect(world.owners(hub, ["a", "b"])).toEqual({ a: "r2-l1", b: "r1-l1" });
      expect(world.registry(hub).catalog.contested.size).toBe(0);
    }
  },
);

test.each([
  ["restart", { ttlMs: 60_000 }],
  ["pause", { ttlMs: 60_000 }],
  ["restart", {}],
  ["pause", {}],
])("REG-151: an owner does not revive a dead cluster from before its %s (%j)", (absence, signOfLife) => {
  const world = new World({ hubs: planet(2, 1) });
  world.run(100);
  world.register("r2-l1", "a", signOfLife);
  ask(world, "r2-l1", { kind: "cluster-heartbeat", clusterId: "a" });
  world.run(100);
  if (absence === "restart") world.kill("r2-l1");
  else world.freeze("r2-l1");
  world.outcome = () => REFUSED;
  world.run(15_000);
  ask(world, "r2", { kind: "cluster-check", clusterId: "a" });
  world.run(5_000);
  if (absence === "restart") world.start("r2-l1");
  else {
    world.health.delayed(20_000, world.now);
    world.thaw("r2-l1");
  }
  const states = new Set<unknown>();
  for (let passed = 0; passed < 3_000; passed++) {
    world.run(1);
    for (const hub of ["g", "r1", "r2"]) states.add(world.registry(hub).catalog.cluster("a")?.record.state);
  }
  expect(states).toEqual(new Set(["critical"]));
});

/** Lets one hub alone take r1-l1 for failed. */
function giveUpOnOwner(world: World, by: string): void {
  const node = world.node(by);
  const { identity: hub } = world.node("r1-l1");
  const notice = { kind: "member-changed", group: "r1", hub, incarnation: 1, from: null, to: "failed" } as const;
  node.registry.memberChanged(notice, contextAt(world.now, world.outbox(node)));
}

test("REG-151: the view of an owner that fails before it answers gives way to the adopter's", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  world.register("r1-l1", "a", { ttlMs: 60_000 });
  world.run(1_000);
  world.freeze("r1-l1");
  giveUpOnOwner(world, "r1-l2");
  assignLate(world, "r1-l2", recordAt(world, "r1"));
  world.run(500);
  expect([world.owners("g", ["a"]), world.owners("r1-l2", ["a"])]).toEqual([{ a: "r1-l1" }, { a: "r1-l2" }]);
  world.run(4_000);
  expect(world.owners("g", ["a"])).toEqual({ a: "r1-l2" });
});

test("REG-151: a cluster that its owner has taken back is adopted again only after adopt_after", () => {
  const world = new World({ hubs: planet(1, 1), registry: { adoptAfterMs: 2_000 } });
  world.outcome = (_id, _url, by) => (by === "r1-l1" ? { kind: "answered", status: 200, latencyMs: 1 } : REFUSED);
  world.run(100);
  world.register("r1-l1", "a", CHECKED);
  world.run(1_000);
  giveUpOnOwner(world, "r1");
  world.run(9_000);
  // Each of the four adoptions and each answer raises it by one.
  expect(recordAt(world, "r1-l1").incarnation).toBe(9);
});

test("REG-16: a cluster without a stamp does not outlive its removal by taking over a later decision", () => {
  const world = new World({ hubs: planet(2, 1) });
  world.run(1_000);
  assignLate(world, "r1-l1", clusterRecord({ clusterId: "a", homeHub: "r1-l1", region: "r1", registeredAt: 0 }));
  world.run(1_000);
  const { catalog } = world.registry("r1-l1");
  const receive = (origin: string, body: RecordBody): void => {
    const rumor = { origin, seq: 2 * world.now, key: "cluster/a", priority: "urgent", expiresAt: null, body } as const;
    world.registry("r1-l1").storeFor(null).apply(rumor, "r1", world.now);
    world.run(3_000);
  };
  const removal = { namespace: "default", registration: world.now, at: 0, keptUntil: 0, decisions: NO_DECISIONS };
  const tombstone = tombstoneOf("a", 1, removal, "");
  const decisions = { ...NO_DECISIONS, instanceDrain: { registration: 0, at: world.now + 1, isOn: true } };
  receive("r2", { ...removal, kind: "decision", clusterId: "a", incarnation: tombstone.incarnation, decisions });
  expect(catalog.cluster("a")?.record.incarnation).toBeGreaterThan(tombstone.incarnation);
  expect(catalog.cluster("a")?.record.state).toBe("draining");
  receive("r2-l1", tombstone);
  expect(catalog.cluster("a")).toBeUndefined();
});
