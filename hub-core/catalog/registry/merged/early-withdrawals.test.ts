import { expect, test, vi } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { type ClusterRecord, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";
import { RecordStore } from "../records/record-store.ts";
import { redirectedTo } from "../requests/redirect.ts";
import type { Catalog } from "./catalog.ts";

/** r1-l1 gets its cluster back, and r2 receives the adopter's withdrawal but nothing from r1-l1. */
function handBack() {
  const world = new World({ hubs: planet(2, 1) });
  world.run(1_000);
  world.register("r1-l1", "c");
  world.run(1_000);
  world.kill("r1-l1", "lost");
  world.run(30_000);
  const store = world.registry("r2").storeFor(null);
  const { apply, completeUpTo } = RecordStore.prototype;
  const delays = [
    vi.spyOn(store, "apply").mockImplementation((rumor, ...rest) => {
      const isLate = rumor.origin === "r1-l1" && rumor.key === recordKeys.cluster("c");
      return isLate ? "rejected" : apply.call(store, rumor, ...rest);
    }),
    vi.spyOn(store, "completeUpTo").mockImplementation((origin, upTo) => {
      if (origin !== "r1-l1") completeUpTo.call(store, origin, upTo);
    }),
  ];
  world.start("r1-l1");
  world.run(10_000);
  expect(store.newest("r1", recordKeys.cluster("c"))?.body.kind).toBe("withdrawn");
  const catalog = world.registry("r2").catalog as Catalog;
  const deliver = () => {
    for (const delay of delays) delay.mockRestore();
    world.repair();
  };
  const claimants = () => catalog.claims.of("c").flatMap(({ origin, body }) => (body.kind === "cluster" ? origin : []));
  return { world, catalog, deliver, claimants };
}

test("REG-98: a cluster stays in the routes until its new owner's record has arrived", () => {
  const { catalog, deliver, claimants } = handBack();
  expect([...catalog.clustersOffering("web")]).toMatchObject([{ owner: "r1", vouched: true }]);
  deliver();
  expect(claimants()).toEqual(["r1-l1"]);
});

test("REG-98: a withdrawn record goes after 15 s, even if no other arrives", () => {
  const { world, claimants } = handBack();
  expect(claimants()).toContain("r1");
  world.run(15_000);
  expect(claimants()).not.toContain("r1");
});

test("REG-98: a withdrawn record goes when its hub fails, so that it is not adopted", () => {
  const { world, claimants } = handBack();
  world.kill("r1");
  world.run(1_000);
  expect(claimants()).not.toContain("r1");
});

test("REG-98: a tombstone ends the withdrawal's wait", () => {
  const { world, catalog, deliver, claimants } = handBack();
  const owner = world.node("r1-l1");
  owner.registry.request({ kind: "cluster-remove", clusterId: "c" }, contextAt(world.now, world.outbox(owner)));
  world.run(100);
  deliver();
  expect([catalog.cluster("c"), claimants()]).toEqual([undefined, []]);
});

test("REG-98: a redirected registration is not sent to the hub that has withdrawn", () => {
  const { world } = handBack();
  const cluster = { clusterId: "c", endpoints: [{ url: "http://c" }], services: [{ name: "web" }] };
  const ctx = contextAt(world.now, world.outbox(world.node("r2")));
  const targets = [0, 2].map((redirects) =>
    redirectedTo(world.registry("r2").request({ kind: "cluster-register", cluster, assigned: true, redirects }, ctx)),
  );
  expect(targets[0]).toBe("r1");
  expect(targets[1]).not.toBe("r1");
});

test.each([
  ["its decisions waits", false, "r1"],
  ["a new drain applies at once", true, undefined],
])("REG-98: an owner's record with only %s", (_, isOn, owner) => {
  const world = new World({ hubs: planet(2, 1) });
  world.run(1_000);
  world.register("r1", "c");
  world.run(1_000);
  const store = world.registry("r2").storeFor(null);
  const rumor = store.newest("r1", recordKeys.cluster("c")) as Rumor;
  const { clusterId, namespace, incarnation, registeredAt: registration, decisions } = rumor.body as ClusterRecord;
  const decided = { ...decisions, ...(isOn && { drain: { ...decisions?.drain, isOn, at: world.now } }) };
  const body = { kind: "decision", clusterId, namespace, incarnation, registration, decisions: decided };
  expect(store.apply({ ...rumor, seq: store.completeTo("r1") + 1, body } as Rumor, "r1", world.now)).toBe("applied");
  expect(world.owners("r2", ["c"])).toEqual({ c: owner });
});
