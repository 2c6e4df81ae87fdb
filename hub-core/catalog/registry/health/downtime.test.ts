import { expect, test } from "vitest";
import { planet } from "../planet.test-helper.ts";
import { federation } from "../requests/requests.test-helper.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 10_000 } };
const ANSWERED = { kind: "answered", status: 200, latencyMs: 1 } as const;

/** A federation with the cluster `a` at `r2-l1`, next to another one of the same service. */
function withCluster(more: object = CHECKED) {
  const { world, ask, register } = federation({ hubs: planet(2, 1), registry: { deregisterAfterMs: HOUR } });
  register("r2-l1", "a", more, { assigned: true });
  register("r2-l1", "other", {}, { assigned: true });
  world.run(5_000);
  const setUp = (isUp: boolean) => {
    world.outcome = () => (isUp ? ANSWERED : { kind: "refused" });
  };
  const pass = (ms: number) => {
    world.run(MINUTE);
    world.leap(ms - 2 * MINUTE);
    world.run(MINUTE);
  };
  const state = (hub = "r2-l1") => world.registry(hub).catalog.cluster("a")?.record.state;
  return { world, ask, setUp, pass, state };
}

test("REG-38: a drain does not count as downtime, and the count starts when it ends", () => {
  const { ask, setUp, pass, state } = withCluster();
  ask("r2-l1", { kind: "cluster-drain", clusterId: "a" });
  setUp(false);
  pass(100 * HOUR);
  ask("r2-l1", { kind: "cluster-undrain", clusterId: "a" });
  pass(55 * MINUTE);
  expect(state()).toBe("critical");
  pass(6 * MINUTE);
  expect(state()).toBeUndefined();
});

test("REG-38: Cloudflare's answer for a dead cluster does not restart the count", () => {
  const { world, pass, state } = withCluster();
  world.outcome = () => ({ ...ANSWERED, status: 522 });
  pass(65 * MINUTE);
  expect(state()).toBeUndefined();
});

test("REG-38: a maintenance window does not count as downtime", () => {
  const { world, ask, setUp, pass, state } = withCluster();
  ask("r2-l1", { kind: "cluster-maintenance", clusterId: "a", startsAt: world.now, endsAt: world.now + 4 * HOUR });
  setUp(false);
  pass(4.5 * HOUR);
  expect(ask("g", { kind: "cluster-get", clusterId: "a" })).toMatchObject({
    value: { state: "critical", maintenance: null },
  });
  pass(2 * HOUR);
  expect(state()).toBeUndefined();
});

test("REG-38: time in which the hub is stopped does not count, and time before it does", () => {
  const { world, setUp, pass, state } = withCluster();
  setUp(false);
  pass(30 * MINUTE);
  for (const hub of world.nodes.keys()) world.kill(hub);
  world.leap(72 * HOUR);
  for (const hub of world.nodes.keys()) world.start(hub);
  pass(25 * MINUTE);
  expect(state()).toBe("critical");
  pass(12 * MINUTE);
  expect(state()).toBeUndefined();
});

test("REG-38: a cluster that recovered while its hub was paused is kept", () => {
  const checked = withCluster();
  checked.setUp(false);
  checked.world.run(MINUTE);
  checked.world.leap(72 * HOUR);
  checked.setUp(true);
  checked.world.run(MINUTE);
  expect(checked.state()).toBe("passing");
  const beating = withCluster({ ttlMs: 30_000 });
  beating.world.run(MINUTE);
  beating.world.leap(72 * HOUR);
  beating.world.run(20_000);
  expect(beating.ask("r2-l1", { kind: "cluster-heartbeat", clusterId: "a" }).ok).toBe(true);
});

test.each([
  ["in another region", ["r2", "r2-l1"], "r1"],
  ["in its region", ["r2-l1"], "r2"],
])("REG-38: a hub %s that adopted a cluster behind a partition never removes it", (_, island, seenBy) => {
  const { world, setUp, pass, state } = withCluster();
  world.cut(island);
  setUp(false);
  pass(10 * MINUTE);
  pass(100 * HOUR);
  // The hub behind the partition cannot reach the cluster either. Its removal must not beat the adoption.
  expect([state(seenBy), state()]).toEqual(["critical", undefined]);
  setUp(true);
  world.heal(island);
  world.run(MINUTE);
  expect([state(seenBy), state()]).toEqual(["passing", "passing"]);
});

test("REG-38: a registration's own limit applies, also after a restart, and 0 keeps the cluster", () => {
  const states = [0, 10 * MINUTE].map((deregisterAfterMs) => {
    const { world, setUp, pass, state } = withCluster({ ...CHECKED, deregisterAfterMs });
    world.kill("r2-l1");
    world.start("r2-l1");
    setUp(false);
    pass(deregisterAfterMs === 0 ? 100 * HOUR : 12 * MINUTE);
    return state();
  });
  expect(states).toEqual(["critical", undefined]);
});

test("REG-39: a window and a ramp-up are right again after a clock that was ahead is corrected", () => {
  const { world, ask, pass, state } = withCluster();
  ask("r2-l1", { kind: "cluster-maintenance", clusterId: "a", startsAt: world.now, endsAt: world.now + 4 * HOUR });
  pass(1_000 * HOUR);
  expect(state()).toBe("passing");
  world.kill("r2-l1");
  world.leap(-1_000 * HOUR);
  world.start("r2-l1");
  expect(world.registry("r2-l1").catalog.cluster("a")?.record.rampUntil).toBeNull();
  world.run(5 * MINUTE);
  expect(state()).toBe("maintenance");
});

test("REG-38: checks that the relay has not sent remove no cluster", () => {
  const { world, pass, state } = withCluster();
  world.outcome = () => ({ kind: "refused", fault: "unrelayed" });
  pass(65 * MINUTE);
  expect(state()).toBe("critical");
});
