import { expect, test } from "vitest";
import { federation } from "./requests/requests.test-helper.ts";

test.each([
  ["a new cluster", false],
  ["a registered cluster", true],
])("REG-140: %s is restored with its drain and window, although nothing else offers its service", (_, isKnown) => {
  const { world, ask, register } = federation();
  if (isKnown) register("r1-l1", "a", {}, { assigned: true });
  const restored = { draining: true, maintenance: { startsAt: world.now - 1_000, endsAt: world.now + 60_000 } };
  expect(register("r1-l1", "a", { region: "removed" }, { assigned: true, restored })).toMatchObject({ ok: true });
  const seenBy = (hub: string) => ask(hub, { kind: "cluster-get", clusterId: "a" });
  expect(seenBy("r1-l1")).toMatchObject({ value: { region: "removed", state: "maintenance", draining: true } });
  world.run(61_000);
  expect(seenBy("r2-l1")).toMatchObject({ value: { state: "draining", draining: true, maintenance: null } });
});
