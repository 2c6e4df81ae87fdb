import { expect, test } from "vitest";
import { Random } from "../../base/random.ts";
import { PRIORITIES } from "../../base/wire/record-kind.ts";
import { MAX_OWN_PUSHES, MAX_URGENT_PUSHES } from "./congestion.ts";
import { type GroupOptions, type Traffic, VirtualGroup } from "./testing/virtual-group.ts";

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
    group.run(500);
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
