import { beforeEach, expect, test } from "vitest";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { clusterView, hubView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { type MirrorAnswer, MirrorSource, MirrorWaits, Pacer } from "./index.ts";
import { GATHER_MS, MAX_WAITING } from "./mirror-waits.ts";

const WAIT_MS = 5_000;
const place = { latitude: 50.11, longitude: 8.68 };

let catalog: MemoryCatalog;
let waits: MirrorWaits<{ now: number }>;
let told: [string, MirrorAnswer][];

beforeEach(() => {
  catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: place }));
  waits = new MirrorWaits(catalog, new MirrorSource("h0", catalog), new Pacer());
  told = [];
});

function ask(name: string, now: number, version = catalog.version): void {
  const request = { standing: { hubId: "h0", version }, protocolVersion: NEWEST_VERSION };
  waits.submit(request, WAIT_MS, { now }, (answer) => told.push([name, answer]));
}

test("ROUTE-56: a long poll without changes is answered when its wait ends", () => {
  ask("e", 0);
  expect(waits.nextDeadline()).toBe(WAIT_MS);
  waits.tick({ now: WAIT_MS - 1 });
  expect(told).toEqual([]);
  waits.tick({ now: WAIT_MS });
  expect(told).toMatchObject([["e", { whole: null, changes: new Uint8Array() }]]);
  expect(waits.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("ROUTE-56: changes within 50 ms are batched, and changes that edges do not mirror end no poll", () => {
  ask("e", 0);
  catalog.putCluster(clusterView("a"));
  waits.tick({ now: 1 });
  catalog.putCluster(clusterView("b"));
  expect(waits.nextDeadline()).toBe(GATHER_MS);
  waits.tick({ now: GATHER_MS });
  expect(told.length).toBe(1);
  expect(told[0]?.[1].changes.length).toBeGreaterThan(0);
  // A hub update that does not affect routing must not end the poll.
  ask("f", 100);
  catalog.putHub(hubView({ hubId: "h0", at: place }));
  waits.tick({ now: 200 });
  expect(told.length).toBe(1);
  expect(waits.nextDeadline()).toBe(100 + WAIT_MS);
});

test("a poll that is behind or over the limit is answered immediately", () => {
  const before = catalog.version;
  catalog.putCluster(clusterView("a"));
  ask("late", 0, before);
  expect(told.map(([name]) => name)).toEqual(["late"]);
  for (let i = 0; i < MAX_WAITING; i++) ask(`e${i}`, 0);
  expect(told.length).toBe(1);
  ask("one too many", 0);
  expect(told.at(-1)?.[0]).toBe("one too many");
});

test("ROUTE-80: 1,000 long polls receive a change at 250 a second", () => {
  const before = catalog.version;
  catalog.putCluster(clusterView("a"));
  for (let i = 0; i < 1_000; i++) ask(`e${i}`, 0, before);
  for (const second of [1, 2, 3, 4]) {
    while (waits.nextDeadline() < second * 1_000) waits.tick({ now: waits.nextDeadline() });
    expect(told.length).toBe(second * 250);
  }
  expect(told.every(([, { changes }]) => changes.length > 0)).toBe(true);
});

test("ROUTE-56: a change of the splits ends a poll, and an equal copy of them does not", () => {
  ask("e", 0);
  waits.noteSplits({});
  expect(waits.nextDeadline()).toBe(WAIT_MS);
  waits.noteSplits({ web: [{ version: "2", tags: [], share: 0, canary: "stopped" }] });
  waits.tick({ now: GATHER_MS });
  expect(told).toHaveLength(1);
});
