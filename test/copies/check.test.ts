import { describe, expect, test } from "vitest";
import { check, RULES, type Rule } from "./check.ts";
import { excerpt } from "./excerpt.ts";
import { emptyHistory, type History, type HubFault, type ItemChange, type Reading, type Value } from "./history.ts";

const AGES = { route: 15_000, flag: 60_000, token: 16_000, site: 45_000 };
const ROUTE = { kind: "route", name: "checkout" } as const;
const FLAG = { kind: "flag", name: "shop/flags/closed" } as const;
const TOKEN = { kind: "token", name: "reader" } as const;
const SITE = { kind: "site", name: "web" } as const;

// The times of these samples are in seconds.
function write(at: number, value: Value, more: Partial<ItemChange> = {}): ItemChange {
  return { ...ROUTE, value, cause: "write", start: at * 1_000, reached: at * 1_000, ...more };
}

function read(at: number, value: Value | undefined, more: Partial<Reading> = {}): Reading {
  const start = at * 1_000;
  const end = at * 1_000 + 10;
  return { ...ROUTE, isolate: `new-${at}`, dataCentre: "IAD", region: "us", visit: at, start, end, value, ...more };
}

function fault(kind: HubFault["kind"], start: number, end = start): HubFault {
  return { kind, detail: "sample", start: start * 1_000, end: end * 1_000, settled: (end + 5) * 1_000 };
}

const run = (at: number, region = "us") => ({ region, start: at * 1_000, end: at * 1_000 + 100 });
const historyOf = (parts: Partial<History>): History => ({ ...emptyHistory(AGES), ...parts });
const brokenBy = (parts: Partial<History>): Rule[] => check(historyOf(parts)).map(({ rule }) => rule);

const OLD = { isolate: "old" };
const moved = (item = {}) => ({ changes: [write(0, "a", item), write(100, "b", item)] });
const undone = (cause: "rewind" | "redeployment", item = {}) => ({
  changes: [write(0, "a", item), write(100, null, { ...item, cause })],
  faults: [fault(cause, 100)],
});
const revoked = { changes: [write(100, "revoked", TOKEN)] };
const outage = fault("all hubs out", 600, 700);
const stored = { ...moved(), faults: [outage], runs: [run(300)] };
const uses = (...times: number[]) => ({
  ...stored,
  readings: [...times.map((at) => read(at, "b")), read(610, undefined)],
});
const waited = (...names: string[]): Reading[] =>
  names.map((name, at) => read(1 + at, null, { ...FLAG, ...OLD, name, visit: 1, hasWaitedForHub: true }));
const flooded = (hubCalls: number, kvWrites: number) => ({
  readings: Array.from({ length: 300 }, (_, at) => read(at / 10, null, { ...OLD, name: `typed-${at}` })),
  floods: [{ dataCentre: "IAD", start: 0, end: 30_000, hubCalls, kvWrites }],
});
const stepped = (errorS: number) => ({
  ...moved(),
  clockSteps: [{ dataCentre: "IAD", at: 150_000, errorMs: errorS * 1_000 }],
});

/** Each sample has a history that breaks the rule, and the nearest one that does not. */
const SAMPLES: readonly [title: string, Rule, broken: Partial<History>, kept: Partial<History>][] = [
  [
    "a value before its write",
    "never written",
    { ...moved(), readings: [read(99, "b")] },
    { ...moved(), readings: [read(100, "b")] },
  ],
  [
    "a route after the greatest age",
    "too old",
    { ...moved(), readings: [read(116, "a")] },
    { ...moved(), readings: [read(115, "a")] },
  ],
  [
    "a flag after a minute",
    "too old",
    { ...moved(FLAG), readings: [read(161, "a", FLAG)] },
    { ...moved(FLAG), readings: [read(159, "a", FLAG)] },
  ],
  [
    "an old route, unless its write has not reached the hubs",
    "too old",
    { ...moved(), readings: [read(130, "a")] },
    { changes: [write(0, "a"), write(100, "b", { reached: 120_000 })], readings: [read(130, "a")] },
  ],
  [
    "an old route while a region is out, but not while it is cut off",
    "too old",
    { ...moved(), faults: [fault("region out", 90, 200)], readings: [read(150, "a")] },
    { ...moved(), faults: [fault("region cut off", 90, 200)], readings: [read(150, "a")] },
  ],
  [
    "an old route at a wrong clock, unless the clock makes it look recent",
    "too old",
    { ...stepped(-3_600), readings: [read(200, "a")] },
    { ...stepped(-100), readings: [read(200, "a")] },
  ],
  [
    "a destroyed federation's flag after the catalog's greatest age",
    "outlives a redeployment",
    { ...undone("redeployment", FLAG), readings: [read(120, "a", FLAG)] },
    { ...undone("redeployment", FLAG), readings: [read(119, "a", FLAG)] },
  ],
  [
    "a destroyed federation's route that claims to be synced in an outage",
    "outlives a redeployment",
    {
      ...undone("redeployment"),
      faults: [fault("redeployment", 100), outage],
      readings: [read(610, "a", { isSynced: true })],
    },
    {
      ...undone("redeployment"),
      faults: [fault("redeployment", 100), outage],
      readings: [read(610, "a", { isSynced: false })],
    },
  ],
  [
    "a lost flag five minutes after a rewind",
    "outlives a rewind",
    { ...undone("rewind", FLAG), readings: [read(405, "a", FLAG)] },
    { ...undone("rewind", FLAG), readings: [read(404, "a", FLAG)] },
  ],
  [
    "a lost route after the catalog's greatest age",
    "outlives a rewind",
    { ...undone("rewind"), readings: [read(120, "a")] },
    { ...undone("rewind"), readings: [read(119, "a")] },
  ],
  [
    "a token that was revoked soon after a rewind",
    "revoked token accepted",
    { ...revoked, faults: [fault("rewind", 50)], readings: [read(117, null, TOKEN)] },
    { ...revoked, faults: [fault("rewind", 50)], readings: [read(115, null, TOKEN)] },
  ],
  [
    "an old flag while a region hangs, unless the read has waited its full time",
    "too old",
    { ...moved(FLAG), faults: [fault("region out", 90, 300)], readings: [read(200, "a", FLAG)] },
    { ...moved(FLAG), faults: [fault("region out", 90, 300)], readings: [read(200, "a", { ...FLAG, end: 200_800 })] },
  ],
  [
    "an older value after a newer one in the same isolate",
    "went back",
    { ...moved(), readings: [read(101, "b", OLD), read(102, "a", OLD)] },
    { ...moved(), readings: [read(101, "b", OLD), read(102, "a")] },
  ],
  [
    "an older value that no rewind has brought back",
    "went back",
    { ...moved(), readings: [read(101, "b", OLD), read(103, "a", OLD)] },
    {
      changes: [...moved().changes, write(102, "a", { cause: "rewind" })],
      readings: [read(101, "b", OLD), read(103, "a", OLD)],
    },
  ],
  [
    "a token after the end of its revocation's delay",
    "revoked token accepted",
    { ...revoked, readings: [read(117, null, TOKEN)] },
    { ...revoked, readings: [read(116, null, TOKEN)] },
  ],
  [
    "a new isolate's route from before its region's scheduled run",
    "stored copy too old",
    { ...stored, readings: [read(610, "a")] },
    { ...stored, runs: [run(300, "eu")], readings: [read(610, "a")] },
  ],
  [
    "an outdated stored copy, unless KV may still cache it",
    "stored copy too old",
    { ...stored, runs: [run(549)], readings: [read(610, "a")] },
    { ...stored, runs: [run(551)], readings: [read(610, "a")] },
  ],
  [
    "an outdated stored copy, unless KV went back after the run",
    "stored copy too old",
    { ...stored, rollbacks: [{ at: 299_000, detail: "", affectsKv: true }], readings: [read(610, "a")] },
    { ...stored, rollbacks: [{ at: 301_000, detail: "", affectsKv: true }], readings: [read(610, "a")] },
  ],
  [
    "an outdated stored copy of a site that has had visitors",
    "stored copy too old",
    {
      ...stored,
      ...moved(SITE),
      readings: [...[190, 250, 310, 370, 430, 490].map((at) => read(at, "b", SITE)), read(610, "a", SITE)],
    },
    { ...stored, ...moved(SITE), readings: [read(610, "a", SITE)] },
  ],
  ["an error in an outage for a service in use", "left out", uses(370, 430, 490), uses(430, 490)],
  [
    "an error without a fault",
    "unanswered",
    { faults: [outage], readings: [read(590, undefined)] },
    { faults: [outage], readings: [read(610, undefined)] },
  ],
  [
    "two waits for flags of one folder",
    "round trips in turn",
    { readings: waited("a/x", "a/y") },
    { readings: waited("a/x", "b/y") },
  ],
  ["a call for each name", "unbounded calls", flooded(141, 0), flooded(140, 0)],
  ["many writes for many names", "unbounded writes", flooded(0, 4), flooded(0, 3)],
];

describe("the checker of copies", () => {
  test.each(SAMPLES)("refuses %s", (_, rule, broken, kept) => {
    expect(brokenBy(broken)).toEqual([rule]);
    expect(brokenBy(kept)).toEqual([]);
  });

  test("has a sample for each rule", () => {
    expect(new Set(SAMPLES.map(([, rule]) => rule))).toEqual(new Set(RULES));
  });

  test("shows the changes and faults that led to a violation", () => {
    const history = historyOf({ ...undone("rewind"), readings: [read(405, "a")] });
    expect(check(history).flatMap((violation) => excerpt(history, violation).split(/\n +/))).toEqual([
      "outlives a rewind, expected the value of 06:30.0 or later",
      "00:00.0  write: a, at the hubs by 00:00.0",
      "01:40.0  rewind (sample), settled at 01:45.0",
      "01:40.0  rewind: null, at the hubs by 01:40.0",
      "06:45.0  > new-405 answers route checkout: a (10 ms)",
    ]);
  });
});
