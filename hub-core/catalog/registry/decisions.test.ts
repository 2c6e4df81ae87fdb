import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Reply } from "../../base/problem.ts";
import { planet } from "./planet.test-helper.ts";
import { federation } from "./requests/requests.test-helper.ts";

const HOUR = 3_600_000;
const R2 = ["r2", "r2-l1", "r2-l2"];
const A = { clusterId: "a" };
const codeOf = (reply: Reply) => (reply.ok ? reply.status : reply.problem.code);

function scene() {
  const { world, ask } = federation();
  const register = (hub: string, more: object = {}, options: object = {}) => {
    const cluster = { ...A, endpoints: [{ url: "http://old" }], services: [{ name: "web" }], ...more };
    return ask(hub, { kind: "cluster-register", cluster, assigned: true, ...options });
  };
  const start = (hub: string, more: object = {}) => {
    const reply = register(hub, more);
    world.run(1_000);
    return { ifRegistration: (reply.ok && (reply.value as { registration: number }).registration) || 0 };
  };
  /** Returns the distinct views of the cluster among the running hubs. */
  const shown = () => {
    const records = [...world.nodes.values()].flatMap(({ up, registry }) =>
      up ? [registry.catalog.cluster("a")?.record] : [],
    );
    return [
      ...new Set(
        records.map((each) => (each ? `${each.namespace} ${each.endpoints[0]?.url} ${each.state}` : "absent")),
      ),
    ];
  };
  const ownerAt = (hub: string) => world.owners(hub, ["a"]).a as string;
  return { world, ask, register, start, shown, ownerAt };
}

test("REG-15: a drain on one side of a partition and a new address on the other both hold", () => {
  const { world, ask, start, shown, ownerAt } = scene();
  start("r2-l1");
  world.cut(R2);
  world.run(20_000);
  expect(codeOf(ask(ownerAt("r1"), { kind: "cluster-drain", ...A }))).toBe(200);
  world.run(1_000);
  start("r2-l1", { endpoints: [{ url: "http://new" }] });
  world.heal(R2);
  world.run(20_000);
  expect(shown()).toEqual(["default http://new draining"]);
});

test("REG-29: a local hub leaves another region's cluster to a hub that has its metadata", () => {
  const { world, ask, start } = scene();
  start("r2", { ttlMs: HOUR, metadata: { team: "shop" } });
  for (const hub of R2) world.kill(hub);
  world.run(700);
  expect(ask("r1-l1", { kind: "cluster-heartbeat", ...A })).toMatchObject({ problem: { extra: { hub_id: "r1" } } });
  expect(codeOf(ask("r1-l1", { kind: "cluster-drain", ...A }))).toBe(200);
  world.run(30_000);
  expect(world.registry("g").catalog.cluster("a")?.record).toMatchObject({
    metadata: { team: "shop" },
    state: "draining",
  });
});

test("REG-29: any hub publishes a decision, and the owner refuses the request that the edge has given up", () => {
  const { world, ask, start, shown } = scene();
  start("r2-l1");
  const notAfter = world.now + 5_000;
  world.run(5_000);
  expect(ask("r1", { kind: "cluster-drain", ...A, withoutOwner: true })).toMatchObject({
    value: { state: "draining" },
  });
  world.run(1_000);
  expect(shown()).toEqual(["default http://old draining"]);
  expect(world.registry("g").storeFor(null).newest("r1", "cluster/a")?.body.kind).toBe("withdrawn");
  ask("r1", { kind: "cluster-undrain", ...A, withoutOwner: true });
  world.run(1_000);
  expect(codeOf(ask("r2-l1", { kind: "cluster-drain", ...A, notAfter }))).toBe("region_unreachable");
  expect(shown()).toEqual(["default http://old passing"]);
});

test("REG-60: a replaced instance cannot remove, drain, keep alive or displace its successor", () => {
  const { ask, register, start, shown } = scene();
  const old = start("r1-l1");
  start("r1-l1", { endpoints: [{ url: "http://new" }] });
  for (const kind of ["cluster-heartbeat", "cluster-drain", "cluster-undrain", "cluster-remove"] as const)
    expect(codeOf(ask("r1-l1", { kind, ...A, ...old }))).toBe("version_mismatch");
  expect(codeOf(register("r1-l1", {}, old))).toBe("version_mismatch");
  expect(shown()).toEqual(["default http://new passing"]);
});

test("REG-60: a start ends the instance's drain, and a reconnection does not", () => {
  const { world, ask, register, start, shown } = scene();
  const own = start("r1-l1");
  ask("r1-l1", { kind: "cluster-drain", ...A, ...own });
  expect(register("r1-l1", {}, own)).toMatchObject({ value: { registration: own.ifRegistration } });
  world.run(1_000);
  expect(shown()).toEqual(["default http://old draining"]);
  start("r1-l1");
  expect(shown()).toEqual(["default http://old passing"]);
});

test("REG-60: the reason of an instance's drain ends with it, also if the next start has another check", () => {
  const { world, ask, start } = scene();
  ask("r1-l1", { kind: "cluster-drain", ...A, ...start("r1-l1") });
  world.run(1_000);
  start("r1-l1", { healthCheck: { url: "http://old/health" } });
  expect(world.registry("g").catalog.cluster("a")?.record).toMatchObject({ state: "passing", reason: "registered" });
});

test("REG-60: two hubs give out different identities in the same millisecond", () => {
  const { register } = scene();
  const [first, second] = ["r1-l1", "r2-l1"].map((hub) => register(hub)).map((reply) => reply.ok && reply.value);
  expect(first).toMatchObject({ registration: expect.toSatisfy(Number.isSafeInteger) });
  expect(second).not.toMatchObject({ registration: (first as { registration: number }).registration });
});

test.each([
  ["its instance leaves", null, 60_000, "draining"],
  ["deregister_after has passed", null, HOUR + 1_000, "passing"],
  ["an operator ends it meanwhile", "cluster-undrain", 60_000, "passing"],
  ["an operator removes the cluster meanwhile", "cluster-remove", 60_000, "passing"],
] as const)("REG-60: an operator's drain after %s", (_, kind, awayMs, state) => {
  const { world, ask, start, shown } = scene();
  const own = start("r1-l1", { deregisterAfterMs: HOUR });
  ask("r1-l1", { kind: "cluster-drain", ...A });
  ask("r1-l1", { kind: "cluster-remove", ...A, ...own });
  world.run(1_000);
  expect(shown()).toEqual(["absent"]);
  if (kind) expect(codeOf(ask("r2", { kind, ...A }))).toBe(204);
  world.leap(awayMs);
  world.run(1_000);
  start("r2-l1");
  expect(shown()).toEqual([`default http://old ${state}`]);
});

test("REG-38: a cluster that died during its own drain is removed", () => {
  const { world, ask, start, shown } = scene();
  const own = start("r1-l1", { endpoints: [{ url: "tcp://old:1" }], ttlMs: 10_000, deregisterAfterMs: 60_000 });
  ask("r1-l1", { kind: "cluster-drain", ...A, ...own });
  world.run(60_000);
  expect(shown()).toEqual(["default tcp://old:1 draining"]);
  world.run(20_000);
  expect(shown()).toEqual(["absent"]);
});

test.each([
  ["stays", false, "lab"],
  ["is removed", true, "shop"],
])("REG-16: of two namespaces that register one id, the first %s", (_, isRemoved, holder) => {
  const { world, ask, register, start, shown, ownerAt } = scene();
  world.cut(R2);
  start("r2-l1", { namespace: "lab" });
  start("r1-l1", { namespace: "shop" });
  if (isRemoved) ask("r2-l1", { kind: "cluster-remove", ...A });
  world.heal(R2);
  world.run(90_000);
  expect(shown()).toEqual([`${holder} http://old passing`]);
  expect(codeOf(register(ownerAt("g"), { namespace: "shop" }))).toBe(isRemoved ? 200 : "id_taken");
  expect([...world.nodes.values()].filter(({ registry }) => registry.clustersOwned > 0)).toHaveLength(1);
});

test("REG-16: a hub that was paused does not yield to a namespace whose cluster was removed meanwhile", () => {
  const { world, ask, start, shown } = scene();
  world.cut(R2);
  start("r2-l1", { namespace: "lab" });
  start("r1-l1", { namespace: "shop" });
  world.heal(R2);
  world.run(10_000);
  expect(shown()).toEqual(["lab http://old passing"]);
  world.leap(60_000);
  expect(codeOf(ask("r2-l1", { kind: "cluster-remove", ...A }))).toBe(204);
  world.run(90_000);
  expect(shown()).toEqual(["shop http://old passing"]);
});

test("REG-16: a hub that is late again and again still yields to the first namespace", () => {
  const { world, start } = scene();
  world.cut(R2);
  start("r2-l1", { namespace: "lab" });
  start("r1-l1", { namespace: "shop" });
  world.heal(R2);
  for (let round = 0; round < 4; round++) {
    world.run(20_000);
    world.leap(5_000);
  }
  expect(world.registry("r1-l1").clustersOwned).toBe(0);
});

test("REG-60: an identity from the far future is refused", () => {
  const { ask, start } = scene();
  start("r1-l1");
  expect(codeOf(ask("r1-l1", { kind: "cluster-remove", ...A, ifRegistration: 9e12 }))).toBe("version_mismatch");
});

test("REG-16: a drain waits for the next instance, although another namespace uses the id in between", () => {
  const { ask, start, shown } = scene();
  const own = start("r1-l1", { deregisterAfterMs: HOUR });
  ask("r1-l1", { kind: "cluster-drain", ...A });
  ask("r1-l1", { kind: "cluster-remove", ...A, ...own });
  start("r1-l1", { namespace: "lab" });
  expect(shown()).toEqual(["lab http://old passing"]);
  ask("r1-l1", { kind: "cluster-remove", ...A });
  start("r1-l1");
  expect(shown()).toEqual(["default http://old draining"]);
});

test("REG-60: a replaced instance does not end its successor's drain at a hub that has not seen the successor", () => {
  const { world, ask, start, shown, ownerAt } = scene();
  const old = start("r2-l1");
  world.cut(R2);
  world.run(20_000);
  const successor = start(ownerAt("r1"), { endpoints: [{ url: "http://new" }] });
  ask("r2-l1", { kind: "cluster-drain", ...A, ...successor });
  ask("r2-l1", { kind: "cluster-undrain", ...A, ...old });
  world.heal(R2);
  world.run(20_000);
  expect(shown()).toEqual(["default http://new draining"]);
});

test("REG-29: at its limit of waiting decisions, a hub refuses a drain and loses none that it has acknowledged", () => {
  const { world, ask } = federation({ hubs: planet(2, 8), limits: { maxClusters: 2 } });
  const hubs = [...world.nodes.keys()];
  for (const hub of hubs) for (const i of [1, 2]) world.register(hub, `${hub}-c${i}`);
  const cutOff = hubs.filter((hub) => hub.startsWith("r2"));
  const ids = cutOff.flatMap((hub) => [`${hub}-c1`, `${hub}-c2`]);
  world.run(3_000);
  world.cut(cutOff);
  world.run(30_000);
  const drainAll = () => ids.map((clusterId) => codeOf(ask("r1", { kind: "cluster-drain", clusterId })));
  const codes = [...Array(6).fill(200), ...Array(12).fill("capacity_exhausted")];
  expect([drainAll(), drainAll()]).toEqual([codes, codes]);
  world.heal(cutOff);
  world.run(60_000);
  const states = ids.map((id) => world.registry("r2").catalog.cluster(id)?.record.state);
  expect(states).toEqual(codes.map((code) => (code === 200 ? "draining" : "passing")));
  expect(codeOf(ask("r1", { kind: "cluster-drain", clusterId: ids[17] as string, withoutOwner: true }))).toBe(200);
});

test("REG-140: a restore ends neither the drain nor the window that wait for an absent cluster", () => {
  const { world, ask, register, start, ownerAt } = scene();
  const own = start("r1-l1");
  start("r1-l1", { clusterId: "b" });
  const maintenance = { startsAt: world.now + HOUR, endsAt: world.now + 2 * HOUR };
  ask("r1-l1", { kind: "cluster-maintenance", ...A, ...maintenance });
  ask("r1-l1", { kind: "cluster-drain", ...A });
  ask("r1-l1", { kind: "cluster-remove", ...A, ...own });
  register("r1-l1", {}, { restored: { draining: false, maintenance: null } });
  world.run(1_000);
  expect(world.registry(ownerAt("g")).catalog.cluster("a")?.record).toMatchObject({ state: "draining", maintenance });
});

test.each([
  ["after orphans have found no room", 0],
  ["after its clock was set back", 600_000],
])("REG-43: a draining hub hands its clusters over %s", (_, backMs) => {
  const { world, ask } = federation({ hubs: planet(1, 1), limits: { maxClusters: 1 } });
  for (const hub of ["g", "r1", "r1-l1"]) world.register(hub, `${hub}-c`);
  world.run(2_000);
  world.kill("r1-l1");
  world.run(30_000);
  const r1 = world.registry("r1");
  expect(r1.status().catalog.clusters_waiting_for_room).toBe(1);
  world.start("r1-l1");
  world.run(30_000);
  expect(r1.status().catalog.clusters_waiting_for_room).toBe(0);
  ask("r1-l1", { kind: "cluster-remove", clusterId: "r1-l1-c" });
  world.run(5_000);
  world.now -= backMs;
  r1.setDraining(true, contextAt(world.now, world.outbox(world.node("r1"))));
  expect(r1.evacuates).toBe(true);
  world.run(5_000);
  expect([r1.evacuates, r1.clustersOwned]).toEqual([false, 0]);
});

test("REG-60: an instance's drain is later than its registration, even at a hub whose clock is behind", () => {
  const { world, ask, start } = scene();
  start("r1-l1");
  const ifRegistration = world.now + 20_000;
  ask("r1-l1", { kind: "cluster-drain", ...A, ifRegistration });
  const { instanceDrain } = world.registry("r1-l1").catalog.cluster("a")?.record.decisions ?? {};
  expect(instanceDrain).toEqual({ registration: ifRegistration, at: ifRegistration + 1, isOn: true });
});

test("REG-15: a drain that follows an operator's removal holds for the next registration", () => {
  const { world, ask, start, shown, ownerAt } = scene();
  start("r2-l1");
  world.cut(R2);
  world.run(20_000);
  ask(ownerAt("r1"), { kind: "cluster-remove", ...A });
  world.run(1_000);
  ask("r2-l1", { kind: "cluster-drain", ...A });
  world.heal(R2);
  world.run(20_000);
  expect(shown()).toEqual(["absent"]);
  start("r2-l1", { endpoints: [{ url: "http://new" }] });
  expect(shown()).toEqual(["default http://new draining"]);
});
