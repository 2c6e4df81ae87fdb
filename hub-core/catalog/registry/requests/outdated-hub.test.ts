import { expect, test } from "vitest";
import { LocalHealth } from "../../../base/load/local-health.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { testConfig } from "../planet.test-helper.ts";
import { federation } from "./requests.test-helper.ts";

const R2 = ["r2", "r2-l1", "r2-l2"];
const REMOVE = { kind: "cluster-remove", clusterId: "a", idempotencyKey: "k" } as const;
const DRAIN = { kind: "cluster-drain", clusterId: "a", idempotencyKey: "k" } as const;

/** The region r2 has the cluster's tombstone, and has missed its second registration. */
function registeredAgain() {
  const { world, ask, register } = federation();
  const start = () => {
    register("r1-l1", "a", {}, { assigned: true });
    world.run(1_000);
    return world.registry("r1-l1").catalog.cluster("a")?.record.registeredAt;
  };
  const first = start();
  ask("r1-l1", { kind: "cluster-remove", clusterId: "a" });
  world.run(1_000);
  world.cut(R2);
  const second = start();
  const listedAfterHealing = () => {
    world.heal(R2);
    world.run(20_000);
    return [...new Set([...world.nodes.values()].map(({ registry }) => registry.catalog.cluster("a") !== undefined))];
  };
  return { ask, first, second, listedAfterHealing };
}

test("REG-30: an operator's acknowledged removal ends a registration that the hub has missed", () => {
  const { ask, listedAfterHealing } = registeredAgain();
  expect(ask("r2", REMOVE)).toMatchObject({ status: 204 });
  expect(listedAfterHealing()).toEqual([false]);
});

test("REG-30: a tombstone confirms an instance's removal only if it covers that registration", () => {
  const { ask, first, second, listedAfterHealing } = registeredAgain();
  expect(ask("r2", { ...REMOVE, ifRegistration: first })).toMatchObject({ status: 204 });
  expect(ask("r2", { ...REMOVE, idempotencyKey: "other", ifRegistration: second })).toMatchObject({
    problem: { code: "cluster_unknown" },
  });
  expect(listedAfterHealing()).toEqual([true]);
});

test("REG-29: a hub with only a tombstone refuses a removal that the edge has given up", () => {
  const { ask, first, listedAfterHealing } = registeredAgain();
  expect(ask("r2", { ...REMOVE, notAfter: first })).toMatchObject({ problem: { code: "region_unreachable" } });
  expect(listedAfterHealing()).toEqual([true]);
});

test("just after a pause, a hub leaves a decision about an unknown cluster to other hubs", () => {
  const { world } = federation();
  const node = world.node("r2");
  const health = new LocalHealth();
  health.delayed(20_000, world.now);
  const drain = (options: object) =>
    node.registry.request({ ...DRAIN, ...options }, contextAt(world.now, { ...world.outbox(node), health }));
  expect(drain({ onlyIfSynced: true })).toMatchObject({ problem: { code: "hub_starting", extra: { synced: false } } });
  expect(drain({ idempotencyKey: "last-resort" })).toMatchObject({ problem: { code: "cluster_unknown" } });
  world.run(5_000);
  expect(drain({ onlyIfSynced: true })).toMatchObject({ problem: { code: "cluster_unknown" } });
});

test("REG-98: a retry with the same key finds the cluster once its new owner's record has arrived", () => {
  const { world, ask, register } = federation();
  const former = world.node("r1");
  const expiresAt = world.now + testConfig(former.identity).registry.tombstoneTtlMs;
  const ctx = contextAt(world.now, world.outbox(former));
  former.registry.publish(recordKeys.cluster("a"), { kind: "withdrawn", incarnation: 0 }, "normal", expiresAt, ctx);
  world.run(1_000);
  expect(ask("r2", DRAIN)).toMatchObject({ problem: { extra: { changing_owner: true } } });
  register("r1-l1", "a", {}, { assigned: true });
  world.run(1_000);
  expect(ask("r2", DRAIN)).toMatchObject({ problem: { code: "redirect", extra: { hub_id: "r1-l1" } } });
});

test.each([
  ["is refused after the hub's pause", { lateMs: 5_000, pausedMs: 15_000, isRemoved: false }, false],
  ["is refused after a later removal", { lateMs: 5_000, pausedMs: 0, isRemoved: true }, false],
  ["is refused if no clock error explains the delay", { lateMs: 70_000, pausedMs: 0, isRemoved: false }, false],
  ["is accepted if the hub's clock may just be ahead", { lateMs: 5_000, pausedMs: 0, isRemoved: false }, true],
  ["is accepted in time, even after a pause", { lateMs: -5_000, pausedMs: 5_000, isRemoved: true }, true],
])("REG-29: a registration with a deadline %s", (_, { lateMs, pausedMs, isRemoved }, isAccepted) => {
  const { world, ask, register } = federation();
  const node = world.node("r2");
  const health = new LocalHealth();
  world.run(80_000);
  if (isRemoved) {
    register("r2", "a", {}, { assigned: true });
    ask("r2", REMOVE);
  }
  health.delayed(pausedMs, world.now);
  const cluster = { clusterId: "a", endpoints: [{ url: "http://old" }], services: [{ name: "web" }] };
  const reply = node.registry.request(
    { kind: "cluster-register", cluster, assigned: true, notAfter: world.now - lateMs },
    contextAt(world.now, { ...world.outbox(node), health }),
  );
  expect(reply).toMatchObject(isAccepted ? { status: 201 } : { problem: { code: "region_unreachable" } });
  expect(node.registry.catalog.cluster("a") !== undefined).toBe(isAccepted);
});

test.each([DRAIN, REMOVE])("REG-76: the edge's repeat of $kind finds a cluster that was just registered", (write) => {
  const { world, ask, register } = federation();
  const decide = (hub: string) => ask(hub, { ...write, onlyIfSynced: true });
  register("r1-l1", "a", {}, { assigned: true });
  for (const hub of ["r2", "g"])
    expect(decide(hub)).toMatchObject({ problem: { status: 404, extra: { may_be_new: true } } });
  world.run(750);
  expect(decide("r2")).toMatchObject({ problem: { code: "redirect", extra: { hub_id: "r1-l1" } } });
  // A later retry gets the first result (REG-30).
  world.run(2_000);
  expect(decide("g")).toMatchObject({ problem: { status: 404 } });
});

test.each([
  ["r1-l1", "r2"],
  ["r2-l1", "r1"],
])("REG-76: a drain of a cluster that %s has registered behind a partition gets 503 at %s", (owner, hub) => {
  const { world, ask, register } = federation();
  world.cut(R2);
  world.run(20_000);
  register(owner, "a", {}, { assigned: true });
  const drain = { ...DRAIN, onlyIfSynced: true };
  expect(ask(hub, drain)).toMatchObject({ problem: { code: "region_unreachable", extra: { reached: false } } });
  expect(ask(hub, { ...drain, idempotencyKey: "own", ifRegistration: 1 })).toMatchObject({ problem: { status: 404 } });
  expect(ask(hub, { kind: "cluster-remove", clusterId: "a", onlyIfSynced: true })).toMatchObject({
    problem: { status: 404, detail: expect.stringContaining("cannot reach") },
  });
  world.heal(R2);
  world.run(20_000);
  expect(ask(hub, drain)).toMatchObject({ problem: { code: "redirect", extra: { hub_id: owner } } });
});
