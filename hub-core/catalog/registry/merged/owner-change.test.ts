import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { planet, testConfig } from "../planet.test-helper.ts";

test("REG-98: a hub that has received only the former owner's withdrawal marks its 404, for a short time", () => {
  const world = new World({ hubs: planet(2, 2) });
  world.run(1_000);
  const former = world.node("r1");
  const third = world.node("r2");
  const expiresAt = world.now + testConfig(former.identity).registry.tombstoneTtlMs;
  const withdrawal = { kind: "withdrawn", incarnation: 0 } as const;
  former.registry.publish(
    recordKeys.cluster("c"),
    withdrawal,
    "normal",
    expiresAt,
    contextAt(world.now, world.outbox(former)),
  );
  world.run(1_000);
  const marks = (clusterId: string) =>
    (["cluster-heartbeat", "cluster-get"] as const).map((kind) => {
      const reply = third.registry.request({ kind, clusterId }, contextAt(world.now, world.outbox(third)));
      return !reply.ok && reply.problem.extra?.changing_owner === true;
    });
  expect(marks("c")).toEqual([true, true]);
  expect(marks("never-registered")).toEqual([false, false]);
  world.run(15_000);
  expect(marks("c")).toEqual([false, false]);
});
