import { describe, expect, test } from "vitest";
import { hash32 } from "../../base/random.ts";
import { kindOfRequest } from "../traffic/kinds.ts";
import { LATE_MS, type Sample } from "../traffic/samples.ts";
import { diagnose } from "./diagnosis.ts";
import { History } from "./history.ts";
import { Judge } from "./judge.test-helper.ts";
import { WaitTimeline } from "./wait-timeline.ts";

type Outcome = readonly [result: Sample["result"], ms: number];
/** `at` counts from the start of the event, and is negative before it. */
type Scene = (at: number, id: number) => Outcome;

const QUICK: Outcome = ["served", 50];
const BEGINS_AT = 10_000;
const NAME = { namespace: "default", service: "web", cluster: "a", endpoint: hash32("https://a.example") };

const byReport = (a: Sample, b: Sample) => a.at + a.ms - (b.at + b.ms);

/** Requests to ten routes in turn, in the order of their reports. A late one is first reported as waiting. */
function samplesOf(scene: Scene, rate: number): Sample[] {
  return Array.from({ length: 30 * rate }, (_, id): Sample => {
    const at = (1_000 * id) / rate;
    const [result, ms] = scene(at - BEGINS_AT, id);
    const kind = kindOfRequest("GET", `/${"abcdefghij"[id % 10]}`, "");
    return { ...NAME, id, at, visitor: id, page: id, kind, isDocument: false, isRepeat: false, result, ms };
  })
    .flatMap((sample): Sample[] =>
      sample.ms > LATE_MS ? [{ ...sample, result: "waiting", ms: LATE_MS }, sample] : [sample],
    )
    .toSorted(byReport);
}

function makesSuspect(scene: Scene, rate: number): boolean {
  const judge = new Judge();
  return samplesOf(scene, rate).some((sample) => {
    judge.report([sample], sample.at + sample.ms);
    return judge.health.findings(sample.at + sample.ms).cautions?.[0]?.state === "suspect";
  });
}

const pause: Scene = (at) => (at < 0 ? QUICK : ["served", Math.max(50, 2_800 - at)]);
const slow: Scene = (at) => (at < 0 ? QUICK : ["served", 1_500]);
const besideRoute =
  (outcome: Outcome, scene: Scene): Scene =>
  (at, id) =>
    id % 10 === 0 && at > -8_000 ? outcome : scene(at, id);

describe.each([10, 50, 200])("PASSIVE-16: at %i requests a second", (rate) => {
  test.each<[string, Scene]>([
    ["one pause", pause],
    ["one pause, while a route always fails", besideRoute(["failed", 5], pause)],
    ["one pause, while the callers of a route always give up", besideRoute(["unanswered", 500], pause)],
    ["one pause, while a route's callers wait 2 s in vain", besideRoute(["unanswered", 2_000], pause)],
    ["one pause, in which callers give up after 300 ms", (at) => (at >= 0 && at < 2_500 ? ["unanswered", 300] : QUICK)],
    ["a pause every 6 s", (at, id) => pause(at < 0 ? at : at % 6_000, id)],
  ])("%s makes no suspect", (_, scene) => {
    expect(makesSuspect(scene, rate)).toBe(false);
  });

  test.each<[string, Scene]>([
    ["responses that all take 1.5 s", slow],
    ["slow responses, with a quick one now and then", (at, id) => (id % 21 === 0 ? ["served", 400] : slow(at, id))],
    [
      "callers of whom every other one gives up after 2 s",
      (at, id) => (at >= 0 && (id + Math.floor(id / 10)) % 2 ? ["unanswered", 2_000] : QUICK),
    ],
  ])("%s make a suspect", (_, scene) => {
    expect(makesSuspect(scene, rate)).toBe(true);
  });
});

test("PASSIVE-16: quick files do not hide that the callers of a busy copy keep giving up", () => {
  const file = { kind: kindOfRequest("GET", "/app.js", ""), result: "served", ms: 5 } as const;
  const samples = samplesOf((at) => (at < 0 ? QUICK : ["unanswered", 800]), 70).map((sample) =>
    sample.id % 7 < 5 ? { ...sample, ...file } : sample,
  );
  const history = new History();
  for (const sample of samples.toSorted(byReport)) history.add(sample, 50);
  expect(diagnose(history, [], 31_000)).not.toBeNull();
});

test("PASSIVE-16: a request that is reported several times counts as one wait", () => {
  const timeline = new WaitTimeline();
  const kind = kindOfRequest("GET", "/", "");
  const addWaits = (): void => {
    for (const at of [0, 500, 1_000, 1_500])
      for (const [result, ms] of [
        ["waiting", 1_000],
        ["waiting", 2_000],
        ["unanswered", 2_500],
      ] as const)
        timeline.add({ at, kind, result, ms }, true);
  };
  addWaits();
  expect(timeline.waitingSince(1_500)).toBe(1_500);
  addWaits();
  expect(timeline.waitingSince(1_500)).toBe(500);
});

test("PASSIVE-16: a slow start is a pause, even if the last request before the idle time has failed", () => {
  const history = new History();
  const [first] = samplesOf(() => ["failed", 5], 1) as [Sample];
  history.add({ ...first, at: -60_000 }, 50);
  for (const sample of samplesOf(() => ["served", 1_500], 10).slice(1, 11)) history.add(sample, 50);
  expect(diagnose(history, [], 3_000)).toBeNull();
});

describe.each([
  [40, 80],
  [3, 300],
])("PASSIVE-16: a domain of %i members with %i requests a second", (members, rate) => {
  test.each([
    ["one pause", pause, 2_800, false],
    ["responses that all take 1.5 s", slow, 8_000, true],
  ])("is judged like one endpoint in %s", (_, scene, afterMs, isUnusual) => {
    const histories = Array.from({ length: members }, () => new History());
    const now = BEGINS_AT + afterMs;
    for (const sample of samplesOf(scene, rate))
      if (sample.at + sample.ms <= now && (sample.at < BEGINS_AT || sample.ms >= 1_000))
        histories[hash32(String(sample.id)) % members]?.add(sample, 50);
    expect(diagnose(History.merged(histories, now), [], now) !== null).toBe(isUnusual);
  });
});
