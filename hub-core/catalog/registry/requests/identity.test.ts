import { expect, test } from "vitest";
import { federation } from "./requests.test-helper.ts";

test("REG-60: a node's stored removal in another namespace does not change a reconnecting instance's identity", () => {
  const { world, ask, register } = federation();
  world.cut(["r2", "r2-l1", "r2-l2"]);
  world.register("r2-l1", "a", { namespace: "lab" });
  world.register("r1-l1", "a", { namespace: "shop" });
  const registration = world.registry("r1-l1").catalog.cluster("a")?.record.registeredAt;
  world.run(1_000);
  expect(ask("r2-l1", { kind: "cluster-remove", clusterId: "a" }).ok).toBe(true);
  const reply = register("r2-l1", "a", { namespace: "shop" }, { assigned: true, ifRegistration: registration });
  expect(reply).toMatchObject({ value: { registration } });
});
