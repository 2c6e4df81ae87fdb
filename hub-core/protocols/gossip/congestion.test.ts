import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { Random } from "../../base/random.ts";
import { PRIORITIES } from "../../base/wire/record-kind.ts";
import { MAX_OWN_PUSHES, MAX_URGENT_PUSHES } from "./congestion.ts";
import { type GroupOptions, type Traffic, VirtualGroup } from "./testing/virtual-group.test-helper.ts";

const HUBS = 12;

/** No periodic exchange repairs what these tests leave undone. */
function region(options: Partial<GroupOptions> = {}) {
  const traffic: Traffic[] = [];
  const config = { antiEntropyIntervalMs: 3_600_000_000 };
  const group = new VirtualGroup({
    size: HUBS,
    config,
    isLargeRegion: true,
    onSent: (sent) => traffic.push(sent),
    ...options,
  });
  group.weave([...group.hubs.keys()], 4, new Random(options.seed ?? 1));
  group.run(1_000);
  const sentIn = (kind: string) =>
    traffic.flatMap(({ message }) =>
      message.kind === kind && "rumors" in message ? message.rumors.map(({ rumor }) => rumor.key) : [],
    );
  const lacking = () =>
    group.hubs
      .flatMap(({ id, store }) => store.changesSince(id, 0, Number.POSITIVE_INFINITY).rumors)
      .flatMap(({ origin, seq }) =>
        group.hubs.flatMap(({ id, store }) => (store.get(origin, seq) ? [] : `${id} lacks ${origin} ${seq}`)),
      );
  return { group, traffic, sentIn, lacking };
}

test.each([
  ["bulk", 0, MAX_OWN_PUSHES],
  ["bulk", 500, 0],
  ["urgent", 0, 200],
  ["urgent", 500, MAX_URGENT_PUSHES],
] as const)(
  "GOSSIP-41: of 200 %s changes, a hub with a lag of %i ms pushes %i, and all arrive",
  (priority, lagMs, pushed) => {
    const { group, sentIn, lacking } = region();
    group.hub(0).lag(lagMs);
    for (let n = 0; n < 200; n++) group.hub(0).publish(`cluster/${n}`, { priority });
    group.run(1_000);
    expect(new Set(sentIn("gossip-push")).size).toBe(pushed);
    expect(sentIn("gossip-range").length).toBeLessThanOrEqual(1.1 * (HUBS - 1) * (200 - pushed));
    expect(lacking()).toEqual([]);
  },
);

test("GOSSIP-41: a failure overtakes the changes that wait", () => {
  const { group } = region();
  for (const hub of group.hubs) hub.lag(500);
  for (let n = 0; n < 200; n++) group.hub(0).publish(`cluster/${n}`, { priority: "bulk" });
  const { origin, seq } = group.hub(0).publish("cluster/failed", { priority: "urgent" });
  group.run(20);
  expect(group.hubs.filter(({ store }) => store.get(origin, seq))).toHaveLength(HUBS);
});

/** Three hubs in a row. */
function row(options: Partial<GroupOptions> = {}) {
  const made = region({ size: 3, ...options });
  made.group.cut(0, 2);
  return { ...made, arrived: () => made.group.hub(2).store.changesSince("hub-00", 0, Number.POSITIVE_INFINITY).rumors };
}

test("GOSSIP-41: a deferred failure arrives although its origin has died with an earlier change", () => {
  const { group } = row();
  for (const hub of group.hubs) hub.lag(500);
  for (let n = 0; n < MAX_URGENT_PUSHES; n++) group.hub(1).publish(`cluster/${n}`, { priority: "urgent" });
  group.hub(0).publish("cluster/loaded", { priority: "bulk" });
  const { origin, seq } = group.hub(0).publish("cluster/failed", { priority: "urgent" });
  group.run(10);
  group.kill(0);
  expect(group.hub(2).store.get(origin, seq)).toBeUndefined();
  group.run(2_100);
  expect(group.hub(2).store.get(origin, seq)).toBeDefined();
});

test("GOSSIP-41: a hub that leaves sends what it has deferred", () => {
  const { group, arrived } = row();
  for (let n = 0; n < 50; n++) group.hub(0).publish(`cluster/${n}`);
  group.hub(0).gossip.flush(contextAt(group.now, group.hub(0)));
  group.run(2);
  group.kill(0);
  group.run(1_000);
  expect(arrived()).toHaveLength(50);
});

test("GOSSIP-41: a lost offer is repeated", () => {
  let isLost = false;
  const { group, arrived } = row({ conditions: { lost: () => isLost } });
  group.hub(0).lag(500);
  group.hub(0).publish("cluster/a");
  isLost = true;
  group.run(600);
  isLost = false;
  group.run(2_000);
  expect(arrived()).toHaveLength(1);
});

test("GOSSIP-41: hubs that hibernate offer many changes together", () => {
  const { group, traffic, lacking } = region({ restMs: 9_000 });
  for (let n = 0; n < 200; n++) {
    for (const hub of group.hubs) hub.lag(500);
    group.hub(0).publish(`cluster/${n}`, { priority: "bulk" });
    group.run(10);
  }
  group.run(3_000);
  expect(lacking()).toEqual([]);
  expect(traffic.length).toBeLessThan((200 * HUBS) / 2);
});

test("GOSSIP-38: a lost range is requested again while its source keeps sending other logs", () => {
  let isLost = false;
  let hasLost = false;
  const onSent = ({ to, message }: Traffic) => {
    isLost = !hasLost && to === "hub-02" && message.kind === "gossip-range" && message.origin === "hub-00";
    hasLost ||= isLost;
  };
  const { group, arrived } = row({
    onSent,
    conditions: { lost: () => isLost },
    config: { antiEntropyIntervalMs: 5_000 },
  });
  for (let n = 0; n < 60; n++) group.hub(0).publish(`cluster/${n}`);
  for (let n = 0; n < 30; n++) {
    group.hub(1).lag(500);
    group.hub(1).publish("cluster/other");
    group.run(500);
  }
  expect([hasLost, arrived().length]).toEqual([true, 60]);
});

test("GOSSIP-41: a small region pushes every change", () => {
  const { group, sentIn } = region({ isLargeRegion: false });
  group.hub(0).lag(500);
  for (let n = 0; n < 50; n++) group.hub(0).publish(`cluster/${n}`);
  group.run(500);
  expect(new Set(sentIn("gossip-push")).size).toBe(50);
});

test.each(Array.from({ length: 8 }, (_, n) => n + 1))(
  "GOSSIP-41: every change arrives while hubs lag now and then (seed %i)",
  (seed) => {
    const { group, lacking } = region({ seed });
    const random = new Random(seed);
    for (let burst = 0; burst < 12; burst++) {
      group.hub(random.below(HUBS)).lag(300);
      const hub = group.hub(random.below(3));
      for (let left = random.below(80); left >= 0; left--)
        hub.publish(`cluster/${random.below(100)}`, { priority: random.pick(PRIORITIES) ?? "normal" });
      group.run(random.below(400));
    }
    group.run(3_000);
    expect(lacking()).toEqual([]);
  },
);

test.each([
  [0, true],
  [1_000, false],
])("GOSSIP-4: with a lag of %i ms, a rumor that is a second late is requested: %s", (lagMs, isRequested) => {
  let isLate = false;
  const traffic: Traffic[] = [];
  const delay = (from: string, to: string): number => (isLate && from === "hub-00" && to === "hub-02" ? 1_000 : 1);
  const group = new VirtualGroup({ size: 3, conditions: { delay }, onSent: (sent) => traffic.push(sent) });
  group.weave([0, 1, 2], 2, new Random(1));
  group.run(100);
  group.hub(0).publish("first");
  group.run(500);
  isLate = true;
  group.hub(2).lag(lagMs);
  group.hub(0).publish("second");
  group.run(1_100);
  expect(traffic.some(({ message }) => message.kind === "gossip-graft")).toBe(isRequested);
  expect(group.hub(2).store.get("hub-00", 2)).toBeDefined();
});
