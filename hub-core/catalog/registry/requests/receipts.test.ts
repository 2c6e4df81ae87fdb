import { expect, test } from "vitest";
import { federation } from "./requests.test-helper.ts";

const KEYED = { clusterId: "a", idempotencyKey: "k" } as const;

function start() {
  const { world, ask, register } = federation();
  const first = register("r1-l1", "a", {}, { assigned: true, idempotencyKey: "first" });
  world.run(1_000);
  const registerAbroad = (): void => {
    world.run(1_000);
    expect(register("r2-l1", "a", {}, { assigned: true })).toMatchObject({ status: 201 });
    world.run(1_000);
  };
  const move = (): void => {
    ask("r1-l1", { kind: "cluster-remove", clusterId: "a" });
    registerAbroad();
  };
  const read = () => {
    world.run(1_000);
    return world.registry("r2-l1").catalog.cluster("a")?.record;
  };
  return { world, ask, register, first, registerAbroad, move, read };
}

test.each([{}, { byAgent: true as const }])(
  "REG-170: a repeated removal spares a newer registration, also after a restart: %j",
  (by) => {
    const { world, ask, registerAbroad, read } = start();
    const remove = { kind: "cluster-remove", ...KEYED, ...by } as const;
    ask("r1-l1", remove);
    registerAbroad();
    for (const hub of [...world.nodes.keys()]) world.kill(hub);
    world.start("r2-l1");
    expect(ask("r2-l1", remove)).toMatchObject({ status: 204 });
    expect(read()).toBeDefined();
    ask("r2-l1", { ...remove, idempotencyKey: "new" });
    expect(read()).toBeUndefined();
  },
);

test("REG-170: a repeated removal spares a registration that the hub has missed", () => {
  const { world, ask, registerAbroad, read } = start();
  ask("r1-l1", { kind: "cluster-remove", ...KEYED });
  world.run(1_000);
  world.cut(["r1-l2"]);
  registerAbroad();
  expect(ask("r1-l2", { kind: "cluster-remove", ...KEYED })).toMatchObject({ status: 204 });
  world.heal(["r1-l2"]);
  world.run(20_000);
  expect(read()).toBeDefined();
});

test.each([
  ["cluster-drain", "cluster-undrain"],
  ["cluster-undrain", "cluster-drain"],
  ["cluster-maintenance", "cluster-maintenance-end"],
  ["cluster-maintenance-end", "cluster-maintenance"],
] as const)("REG-170: a repeated %s at a new owner does not undo a later %s", (kind, later) => {
  const { world, ask, register, move, read } = start();
  register("r1-l1", "spare", {}, { assigned: true });
  const period = { startsAt: world.now, endsAt: world.now + 600_000 };
  expect(ask("r1-l1", { kind, ...KEYED, ...period })).toMatchObject({ status: 200 });
  move();
  expect(ask("r2-l1", { kind: later, clusterId: "a", ...period })).toMatchObject({ status: 200 });
  const state = read()?.state;
  expect(ask("r2-l1", { kind, ...KEYED, ...period })).toMatchObject({ status: 200, value: { state } });
  expect(read()?.state).toBe(state);
});

test("REG-170: a repeated registration neither replaces its successor nor undoes a removal", () => {
  const { ask, register, first, move, read } = start();
  const repeat = (hub: string) => register(hub, "a", {}, { assigned: true, idempotencyKey: "first" });
  const { registration } = (first as { value: { registration: number } }).value;
  move();
  const successor = read()?.registeredAt;
  expect(repeat("r2-l1")).toMatchObject({ status: 201, value: { registration } });
  expect(read()?.registeredAt).toBe(successor);
  ask("r2-l1", { kind: "cluster-remove", clusterId: "a" });
  read();
  repeat("r2-l2");
  expect(read()).toBeUndefined();
});
