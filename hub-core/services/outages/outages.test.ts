import { expect, test } from "vitest";
import { Applier, declaration } from "../../apply/sites.test-helper.ts";
import type { HubOptions } from "../../hub/contract.ts";
import { EMPTY, HubWorld, type WorldHub } from "../../hub/hub-world.test-helper.ts";

const HUBS: readonly WorldHub[] = [
  { id: "east", region: "east", tier: "global", parent: null },
  { id: "west", region: "west", tier: "regional", parent: "east" },
  { id: "south", region: "south", tier: "regional", parent: "east" },
];
const ALL = HUBS.map(({ id }) => id);
const outages = { markEveryMs: 5_000, leastMs: 15_000 };
const OUTAGE = expect.stringMatching(/^All hubs were down from about \S+Z until \S+Z\. /);

function startFederation(hubs = HUBS) {
  const world = new HubWorld(hubs, { outages });
  const api = new Applier(world);
  const texts: string[] = [];
  world.receive = ({ body }) => {
    const { data } = JSON.parse(body);
    if (data.subject === "outage") texts.push(data.text);
    return { kind: "answered", status: 200, retryAfterMs: 0, text: "" };
  };
  world.run(4_000);
  const hook = { name: "hook", type: "webhook", url: "https://hook.example/", secret: "hush".repeat(8) } as const;
  api.apply("east", { ...declaration([]), notifications: [hook] });
  world.run(2_000);
  const kill = (ids: readonly string[], forMs = 20_000): void => {
    for (const id of ids) world.kill(id);
    world.run(forMs);
  };
  const start = (ids: readonly string[], forMs = 10_000, more: Partial<HubOptions> = {}): void => {
    for (const id of ids) world.restart(id, more);
    world.run(forMs);
  };
  return { world, api, texts, kill, start };
}

test.each([1, 3])("NOTIFY-13: each outage of all %i hubs is announced once, and a quick restart is not", (count) => {
  const { texts, kill, start } = startFederation(HUBS.slice(0, count));
  const ids = ALL.slice(0, count);
  // After eight days, the record of the first message has expired.
  for (const downMs of [20_000, 5_000, 8 * 86_400_000, 5_000]) {
    kill(ids, downMs);
    start(ids);
  }
  expect(texts).toEqual([OUTAGE, OUTAGE]);
});

test("NOTIFY-13: hubs that were frozen announce their outage too", () => {
  const { world, texts } = startFederation();
  world.stepClock(60_000);
  world.run(10_000);
  expect(texts).toEqual([OUTAGE]);
});

test("NOTIFY-13: a majority announces the outage with a reservation, and the last hub does not repeat it", () => {
  const { texts, kill, start } = startFederation();
  kill(ALL);
  start(["west"], 45_000);
  expect(texts).toEqual([]);
  start(["south"], 45_000);
  start(["east"]);
  expect(texts).toEqual([expect.stringContaining("except perhaps for 1 that still cannot be reached")]);
});

test("NOTIFY-13: a hub that has lost its disk does not hide the outage", () => {
  const { world, texts, kill, start } = startFederation();
  kill(ALL);
  world.boot("south", EMPTY, 50);
  start(["east", "west"], 40_000);
  expect(texts).toEqual([OUTAGE]);
});

test("NOTIFY-13: there was no outage if one hub ran, even if that one fails later", () => {
  const { texts, kill, start } = startFederation();
  kill(["east", "west"]);
  start(["east", "west"]);
  kill(["south"], 45_000);
  start(["south"]);
  expect(texts).toEqual([]);
});

test.each([
  [ALL, []],
  [["south"], [OUTAGE]],
])("NOTIFY-13: after a shutdown of %j, the hub that stopped last decides", (stopped, expected) => {
  const { world, api, texts, kill, start } = startFederation();
  for (const id of stopped) api.ask(id, { kind: "shutdown", withinMs: 1_000, keepsVote: true });
  world.run(7_000);
  kill(ALL);
  start(ALL);
  expect(texts).toEqual(expected);
});

test("NOTIFY-13: a supervisor's stop excuses only the absence that it began", () => {
  const { world, texts, kill, start } = startFederation();
  const stopped = { outages: { ...outages, stoppedAt: world.now + 1_000 } };
  for (const expected of [[], [OUTAGE]]) {
    kill(ALL);
    start(ALL, 10_000, stopped);
    expect(texts).toEqual(expected);
  }
});

test("NOTIFY-13: the time under a build that stores no marks is no outage", () => {
  const { world, texts, start } = startFederation();
  world.run(100);
  start(ALL, 20_000, { outages: undefined });
  start(ALL);
  expect(texts).toEqual([]);
});
