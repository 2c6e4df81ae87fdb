import { expect, test, vi } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { hub } from "../planet.test-helper.ts";
import type { RecordStore } from "./record-store.ts";

test("a withdrawal at the limit evicts the oldest one that is left, without a scan of the log", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)], limits: { maxClusters: 1 } });
  const node = world.node("h");
  const store = node.registry.storeFor(null) as RecordStore;
  const withdraw = (id: string, forMs = 1e6) => {
    const ctx = contextAt(world.now, world.outbox(node));
    node.registry.publish(
      recordKeys.cluster(id),
      { kind: "withdrawn", incarnation: 1 },
      "normal",
      ctx.now + forMs,
      ctx,
    );
  };
  const kept = () => [..."abcde"].filter((id) => store.newest("h", recordKeys.cluster(id))).join("");
  withdraw("a");
  withdraw("b");
  withdraw("c", 1_000);
  world.run(10_000);
  const scans = vi.spyOn(store, "rumorsOf");
  withdraw("d");
  expect(kept()).toBe("abd");
  withdraw("a");
  withdraw("e");
  expect(kept()).toBe("ade");
  expect(scans).not.toHaveBeenCalled();
});
