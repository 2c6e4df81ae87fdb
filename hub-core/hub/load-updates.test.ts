import { expect, test } from "vitest";
import { decodeFrame } from "../wire/frame.ts";
import type { Message } from "../wire/messages.ts";
import { LOAD_UPDATES_SINCE } from "../wire/versions.ts";
import { EMPTY, HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";

const OWNER = "l-east-1";

function withCluster(westVersion?: number) {
  const world = new HubWorld(TWO_REGIONS);
  if (westVersion) world.boot("r-west", EMPTY, 7, { protocolVersion: westVersion });
  const register = (url: string) => {
    const metadata = { notes: "n".repeat(800) };
    const cluster = { clusterId: "c", endpoints: [{ url }], services: [{ name: "api" }, { name: "db" }], metadata };
    world.ask(OWNER, url, { kind: "cluster-register", assigned: true, cluster });
    world.run(100);
  };
  const recordAt = (hub: string) => world.hubs.get(hub)?.registry.catalog.cluster("c")?.record;
  /** Returns the traffic that reached the other region in the next 100 ms. */
  const changeLoad = () => {
    const from = world.trace.length;
    const report = { load: 0.4, inFlight: 12, services: { db: { load: 0.7 } } };
    world.ask(OWNER, "heartbeat", { kind: "cluster-heartbeat", clusterId: "c", ...report });
    world.run(100);
    const steps = world.trace.slice(from).filter(({ hub }) => hub === "r-west");
    const frames = steps.flatMap(({ event }) => (event.kind === "frame" ? [event.bytes] : []));
    const kinds = frames.flatMap((bytes) => decodeFrame(bytes, 65_536) as Message[]).map(({ kind }) => kind);
    expect(recordAt(OWNER)).toMatchObject({ load: 0.4, inFlight: 12, services: [{ load: 0 }, { load: 0.7 }] });
    return { kinds, largest: Math.max(...frames.map(({ length }) => length)) };
  };
  world.run(20_000);
  register("https://old.example");
  world.run(1_000);
  return { world, register, recordAt, changeLoad };
}

test("GOSSIP-35: another region gets only the figures of a changed load, and rebuilds the same record", () => {
  const { recordAt, changeLoad } = withCluster();
  const { kinds, largest } = changeLoad();
  expect(kinds).toContain("gossip-loads");
  expect(largest).toBeLessThan(100);
  expect(recordAt("r-west")).toEqual(recordAt(OWNER));
  expect(recordAt("l-west-1")).toEqual({ ...recordAt(OWNER), metadata: null });
});

test("GOSSIP-35: a region that has missed a change requests the whole record", () => {
  const { world, register, recordAt, changeLoad } = withCluster();
  world.island = new Set(["r-west", "l-west-1"]);
  register("https://new.example");
  world.island = new Set();
  expect(recordAt("r-west")?.endpoints).toMatchObject([{ url: "https://old.example" }]);
  expect(changeLoad().kinds).toEqual(expect.arrayContaining(["gossip-loads", "gossip-push"]));
  expect(recordAt("r-west")).toEqual(recordAt(OWNER));
});

test("GOSSIP-35: a hub with an older protocol version gets whole records", () => {
  const { recordAt, changeLoad } = withCluster(LOAD_UPDATES_SINCE - 1);
  expect(changeLoad().largest).toBeGreaterThan(800);
  expect(recordAt("r-west")).toEqual(recordAt(OWNER));
});
