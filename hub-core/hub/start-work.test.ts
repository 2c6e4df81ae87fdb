import { expect, test, vi } from "vitest";
import { encodeFrames } from "../base/wire/frame.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import { HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import type { Hub } from "./index.ts";

test("a hub that waits for the log of an unknown hub does not list all hubs again at each step", () => {
  const world = new HubWorld(TWO_REGIONS);
  world.kill("l-west-1");
  world.run(1_000);
  const { catchUp, registry } = world.hubs.get("g") as Hub;
  const listed = vi.spyOn(registry.catalog, "hubs");
  expect(catchUp.done(world.now)).toBe(false);
  expect(listed).not.toHaveBeenCalled();
  world.run(4_000);
  expect(catchUp.done(world.now)).toBe(true);
});

test("REST-2: frames that arrive together are all handled, and answered in one frame", () => {
  const world = new HubWorld(TWO_REGIONS);
  world.run(2_000);
  const hub = world.hubs.get("l-west-1") as Hub;
  const link = hub.links.greeted()[0]?.id ?? 0;
  const options = { version: NEWEST_VERSION, maxBytes: 1e6, compression: false };
  const [bytes = new Uint8Array()] = encodeFrames([{ kind: "gossip-sent", number: 0 }], options).frames;
  const queued = vi.spyOn(hub.links, "queue");
  const frame = { link, bytes };
  const effects = hub.step({ kind: "frame", ...frame, following: [frame, frame] }, world.now);
  expect(queued.mock.calls.filter(([, { kind }]) => kind === "gossip-ack")).toHaveLength(3);
  expect(effects.filter(({ kind }) => kind === "send")).toHaveLength(1);
});

test("GOSSIP-24: the log of a hub that joins is complete in other regions without anti-entropy", () => {
  const world = new HubWorld(TWO_REGIONS);
  world.run(6_000);
  world.join({ id: "new", region: "west", tier: "local", parent: "r-west" }, "r-west");
  world.run(200);
  expect([...world.hubs].filter(([, { registry }]) => !registry.hasLogOf("new")).map(([id]) => id)).toEqual([]);
});
