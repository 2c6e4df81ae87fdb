import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";

const OWNER = "r1-l1";
const OTHER = "r1-l2";
const CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 2_000, timeoutMs: 1_000 } };

/** A cluster that has started nearly idle, and has then had each of the loads for two minutes. */
function loaded(...loads: number[]) {
  const world = new World({ hubs: planet(1, 2) });
  const record = () => world.registry(world.node(OWNER).up ? OWNER : OTHER).catalog.cluster("a")?.record;
  const written = new Set<unknown>();
  const beat = (load: number, hub = OWNER): void => {
    const ctx = contextAt(world.now, world.outbox(world.node(hub)));
    expect(world.registry(hub).request({ kind: "cluster-heartbeat", clusterId: "a", load }, ctx).ok).toBe(true);
    world.run(5_000);
    written.add(world.node(OWNER).stored.get("cluster/a"));
  };
  const restart = (): void => {
    world.kill(OWNER);
    world.start(OWNER);
    world.run(1_000);
  };
  world.run(100);
  world.register(OWNER, "a", CHECKED);
  for (const load of [0.05, ...loads]) for (let i = 0; i < 24; i++) beat(load);
  return { world, record, beat, restart, written };
}

test.each([
  [[0.7], 0.5, 0.9],
  [[0.7, 0.1], 0.01, 0.3],
  [[0.7, 0], 0, 0.25],
  [[0.99], 0.7, 0.9],
])("REG-82: after the loads %j and a restart, the demand is between %f and %f", (loads, least, most) => {
  const { record, restart } = loaded(...loads);
  restart();
  expect(record()?.services[0]?.demand).toBeGreaterThanOrEqual(least);
  expect(record()?.services[0]?.demand).toBeLessThanOrEqual(most);
});

test("REG-82: the demand survives a write between two restarts", () => {
  const { world, record, restart } = loaded(0.7);
  restart();
  world.register(OWNER, "a", CHECKED);
  restart();
  expect(record()?.services[0]?.demand).toBeGreaterThan(0.5);
});

test("REG-13: an hour of fluctuations around a steady load takes at most one write", () => {
  const { beat, written } = loaded(0.6);
  const before = written.size;
  for (let i = 0; i < 720; i++) beat(0.6 + 0.25 * Math.sin(i));
  expect(written.size - before).toBeLessThanOrEqual(1);
});

test.each([
  [[0.7], 0.99],
  [[0.7, 0.1], 1],
  [[0.85, 1], 1],
])("REG-91: after the loads %j and a restart, a load of 1 is published as %f", (loads, published) => {
  const { record, restart, beat } = loaded(...loads);
  restart();
  beat(1);
  expect(record()?.load).toBe(published);
});

test("REG-91: a busy cluster that fills up just after its adoption only spills", () => {
  const { world, record, beat } = loaded(0.7);
  world.kill(OWNER);
  world.run(10_000);
  beat(1, OTHER);
  expect(record()?.load).toBe(0.99);
});

test("ROUTE-32: a cluster that returns together with its hub ramps up", () => {
  const { world, record } = loaded(0.7);
  const passes = world.outcome;
  world.kill(OWNER);
  world.outcome = (id, url, by) => (by === OWNER ? passes(id, url, by) : { kind: "refused" });
  world.run(30_000);
  expect(record()?.state).toBe("critical");
  world.node(OWNER).island = true;
  world.start(OWNER);
  const stateSince = world.now;
  world.run(3_000);
  world.heal([OWNER]);
  world.run(2_000);
  expect(record()).toMatchObject({ state: "passing", stateSince });
  expect(record()?.rampUntil).toBeGreaterThan(world.now);
});
