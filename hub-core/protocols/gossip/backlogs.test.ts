import { expect, test } from "vitest";
import { type GroupOptions, type Traffic, VirtualGroup } from "./testing/virtual-group.test-helper.ts";
import { RANGE_BYTES_PER_TURN } from "./transmitter.ts";

const RUMORS = 300;
/** No periodic exchange repairs what these tests leave undone. */
const config = { antiEntropyIntervalMs: 3_600_000, maxInFlightBytes: 4_096, maxMessageBytes: 2_048 };

/** The first four hubs are linked, and have the log of hub 0. The others have nothing. */
function withBacklog(options: GroupOptions): { group: VirtualGroup; traffic: Traffic[] } {
  const traffic: Traffic[] = [];
  const group = new VirtualGroup({ ...options, config, onSent: (sent) => traffic.push(sent) });
  for (const other of [1, 2, 3]) group.link(0, other);
  for (let n = 0; n < RUMORS; n++) group.hub(0).publish(`key/${n}`, { padding: 100 });
  group.run(20_000);
  traffic.length = 0;
  return { group, traffic };
}

const rumorsTo = (hub: string, traffic: readonly Traffic[]): number =>
  traffic.reduce((sum, { to, message }) => sum + (to === hub && "rumors" in message ? message.rumors.length : 0), 0);

test("GOSSIP-38: hubs that start together receive each missed rumor once, however many peers have it", () => {
  const { group, traffic } = withBacklog({ size: 8 });
  for (const other of [0, 1, 2, 3]) group.link(4, other);
  for (const starter of [4, 5, 6]) for (let other = starter + 1; other < 8; other++) group.link(starter, other);
  group.run(1_500);
  for (const { id, store } of group.hubs.slice(4)) {
    expect(store.completeTo("hub-00")).toBe(RUMORS);
    expect(rumorsTo(id, traffic)).toBeLessThan(1.1 * RUMORS);
  }
});

test.each(["falls silent", "closes its link"])("GOSSIP-38: another peer continues a backlog whose source %s", (end) => {
  let isSilent = false;
  const { group, traffic } = withBacklog({ size: 5, conditions: { lost: (from) => isSilent && from === "hub-01" } });
  group.link(4, 1);
  group.run(6);
  group.link(4, 2);
  group.run(6);
  expect(group.hub(4).store.completeTo("hub-00")).toBeGreaterThan(0);
  expect(group.hub(4).store.completeTo("hub-00")).toBeLessThan(RUMORS / 2);
  if (end === "falls silent") isSilent = true;
  else group.cut(4, 1);
  group.run(end === "falls silent" ? 2_200 : 200);
  expect(group.hub(4).store.completeTo("hub-00")).toBe(RUMORS);
  expect(rumorsTo("hub-04", traffic)).toBeLessThan(1.3 * RUMORS);
});

test("GOSSIP-38: a source that was only slow stops sending when it is replaced", () => {
  let isSlow = false;
  const delay = (from: string): number => (isSlow && from === "hub-01" ? 3_000 : 1);
  const { group, traffic } = withBacklog({ size: 5, conditions: { delay } });
  group.link(4, 1);
  group.run(6);
  group.link(4, 2);
  isSlow = true;
  group.run(2_500);
  isSlow = false;
  group.run(10_000);
  expect(group.hub(4).store.completeTo("hub-00")).toBe(RUMORS);
  expect(rumorsTo("hub-04", traffic)).toBeLessThan(1.2 * RUMORS);
});

test("GOSSIP-38: a peer that cannot supply a log is not asked for it", () => {
  const { group, traffic } = withBacklog({ size: 5, isSource: (peer) => peer !== "hub-01" });
  group.link(4, 1);
  group.run(100);
  expect(rumorsTo("hub-04", traffic)).toBe(0);
  group.link(4, 2);
  group.run(100);
  expect(group.hub(4).store.completeTo("hub-00")).toBe(RUMORS);
});

test.each([false, true])("GOSSIP-38: peers abroad share many backlogs (the first falls silent: %s)", (fallsSilent) => {
  const origins = Array.from({ length: 60 }, (_, n) => `far-${n}`);
  const each = 12;
  const traffic: Traffic[] = [];
  const lost = (from: string): boolean => fallsSilent && from === "hub-01" && rumorsTo("hub-00", traffic) > 0;
  const group = new VirtualGroup({ size: 4, config, conditions: { lost }, onSent: (sent) => traffic.push(sent) });
  for (const { store } of group.hubs.slice(1))
    for (const origin of origins)
      for (let seq = 1; seq <= each; seq++) {
        const body = { kind: "withdrawn", incarnation: 0 } as const;
        store.apply({ origin, seq, key: `key/${seq}`, priority: "normal", expiresAt: null, body });
      }
  for (const other of [1, 2, 3]) group.link(0, other);
  group.run(3_000);
  expect(origins.filter((origin) => group.hub(0).store.completeTo(origin) < each)).toEqual([]);
  for (const peer of ["hub-02", "hub-03"])
    expect(
      rumorsTo(
        "hub-00",
        traffic.filter(({ from }) => from === peer),
      ),
    ).toBeGreaterThanOrEqual(16 * each);
  if (!fallsSilent) expect(rumorsTo("hub-00", traffic)).toBe(origins.length * each);
});

test("GOSSIP-39: within a region, backlogs wait for timers, and the peers take turns", () => {
  const sent: (Traffic & { at: number })[] = [];
  const onSent = (one: Traffic) => one.message.kind === "gossip-range" && sent.push({ ...one, at: group.now });
  const group: VirtualGroup = new VirtualGroup({ size: 11, conditions: { delay: () => 0 }, onSent });
  for (let n = 0; n < RUMORS; n++) group.hub(0).publish(`key/${n}`, { padding: 1_400 });
  for (const other of [5, 10]) group.link(0, other);
  group.run(100);
  expect([5, 10].map((other) => group.hub(other).store.completeTo("hub-00"))).toEqual([RUMORS, RUMORS]);
  const turns = [...Map.groupBy(sent, ({ at }) => at).values()];
  for (const turn of turns)
    expect(turn.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThan(1.25 * RANGE_BYTES_PER_TURN);
  expect(new Set(turns.slice(1, 3).flatMap((turn) => turn.map(({ to }) => to))).size).toBe(2);
});

test("GOSSIP-39: a turn of lean hubs is shorter", () => {
  const sent: Traffic[] = [];
  const onSent = (one: Traffic) => one.message.kind === "gossip-range" && sent.push(one);
  const group = new VirtualGroup({ size: 2, isLargeRegion: true, conditions: { delay: () => 0 }, onSent });
  for (let n = 0; n < RUMORS; n++) group.hub(0).publish(`key/${n}`, { padding: 1_400 });
  group.link(0, 1);
  group.run(100);
  expect(group.hub(1).store.completeTo("hub-00")).toBe(RUMORS);
  for (const turn of Map.groupBy(sent, ({ at }) => at).values())
    expect(turn.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThan(RANGE_BYTES_PER_TURN / 2);
});

test("GOSSIP-40: records keep flowing after only their sender has seen the link go down", () => {
  const { group } = withBacklog({ size: 4 });
  group.replace(0, 1);
  for (let n = 0; n < RUMORS; n++) group.hub(0).publish(`later/${n}`, { padding: 1_000 });
  group.run(20_000);
  expect(group.hub(1).store.completeTo("hub-00")).toBe(2 * RUMORS);
});
