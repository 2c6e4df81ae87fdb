import { describe, expect, test } from "vitest";
import type { Rumor } from "../../base/wire/catalog.ts";
import { readStored, SPARE_PREFIX } from "./records/stored-records.ts";
import { federation } from "./requests/requests.test-helper.ts";

const OWNER = "r1-l1";
const SIBLING = "r1-l2";
const DAY_MS = 86_400_000;

describe.each([
  ["nodes", false],
  ["Durable Objects", true],
])("REG-108: with %s, a decision that another hub has stored survives its owner's lost disk", (_, onCloudflare) => {
  function setUp() {
    const { world, ask } = federation({ onCloudflare });
    const decide = (kind: "cluster-drain" | "cluster-undrain" | "cluster-remove"): void => {
      expect(ask(world.owners("g", ["a"]).a ?? OWNER, { kind, clusterId: "a" }).ok).toBe(true);
      world.run(5_000);
    };
    const states = (): (string | undefined)[] => [
      ...new Set([...world.nodes.values()].map(({ registry }) => registry.catalog.cluster("a")?.record.state)),
    ];
    /** The sibling must be cut off already. */
    const recoverFromSibling = (forMs: number): void => {
      world.kill(OWNER, "lost");
      world.node(OWNER).island = true;
      world.start(OWNER);
      world.run(forMs);
      world.heal([OWNER, SIBLING]);
      world.run(120_000);
    };
    world.register(OWNER, "other");
    return { world, ask, decide, states, recoverFromSibling };
  }

  test.each(["draining", "maintenance"])("if the %s cluster registers again before the recovery", (state) => {
    const { world, ask, decide, states } = setUp();
    world.register(OWNER, "a");
    if (state === "draining") decide("cluster-drain");
    else ask(OWNER, { kind: "cluster-maintenance", clusterId: "a", startsAt: world.now, endsAt: world.now + DAY_MS });
    world.run(5_000);
    expect(states()).toEqual([state]);
    world.kill(OWNER, "lost");
    world.start(OWNER);
    world.register(OWNER, "a");
    world.run(60_000);
    expect(states()).toEqual([state]);
  });

  test("if the drained instance has left, and its successor registers before the recovery", () => {
    const { world, ask, decide, states } = setUp();
    world.register(OWNER, "a");
    decide("cluster-drain");
    const ifRegistration = world.registry(OWNER).catalog.cluster("a")?.record.registeredAt ?? 0;
    ask(OWNER, { kind: "cluster-remove", clusterId: "a", ifRegistration });
    world.run(5_000);
    expect(states()).toEqual([undefined]);
    world.kill(OWNER, "lost");
    world.start(OWNER);
    world.register(OWNER, "a");
    world.run(60_000);
    expect(states()).toEqual(["draining"]);
  });

  test("if the owner recovers an outdated record, and a later undrain holds too", () => {
    const { world, decide, states, recoverFromSibling } = setUp();
    world.register(OWNER, "a");
    world.run(5_000);
    world.node(SIBLING).island = true;
    decide("cluster-drain");
    recoverFromSibling(5_000);
    expect(states()).toEqual(["draining"]);
    decide("cluster-undrain");
    world.run(60_000);
    expect(states()).toEqual(["passing"]);
  });

  test("if the recovery misses the cluster, and a later removal leaves no spare", () => {
    const { world, decide, states, recoverFromSibling } = setUp();
    const countSpares = (): number =>
      [...world.node("r2").stored].filter(
        ([row, stored]) => row.startsWith(SPARE_PREFIX) && "clusterId" in (readStored(stored, []) as Rumor).body,
      ).length;
    world.run(5_000);
    const before = countSpares();
    world.node(SIBLING).island = true;
    world.register(OWNER, "a");
    decide("cluster-drain");
    recoverFromSibling(200_000);
    expect(states()).toEqual(["draining"]);
    decide("cluster-remove");
    world.leap(2 * DAY_MS);
    world.run(60_000);
    expect([states(), countSpares()]).toEqual([[undefined], before]);
  });
});
