import * as fc from "fast-check";
import { expect, test } from "vitest";
import { mapMs } from "./cable-distance.ts";
import { type CallerReport, CallerVotes, MAX_VOTED_PAIRS } from "./caller-votes.ts";
import { EVIDENCE_MS, MAX_PATHS } from "./evidence.ts";
import { clusterView, MemoryCatalog } from "./testing/memory-catalog.ts";

const LONDON = { latitude: 51.5, longitude: -0.1 };
const WATFORD = { latitude: 51.65, longitude: -0.4 };
const MADRID = { latitude: 40.4, longitude: -3.7 };
const WARSAW = { latitude: 52.2, longitude: 21 };

const catalog = new MemoryCatalog()
  .putCluster(clusterView("madrid", { at: MADRID }))
  .putCluster(clusterView("warsaw", { at: WARSAW }));

function voting(over = catalog) {
  const votes = new CallerVotes();
  return (voter: string, times: Record<string, number>, now = 0, more: Partial<CallerReport> = {}) => {
    const paths = Object.entries(times).map(([to, rttMs]) => ({ to, rttMs, ageMs: 0 }));
    return votes.add({ voter, at: LONDON, paths, ...more }, over, now).map(({ record }) => record);
  };
}

test("LAT-9: one caller changes nothing, however often it reports, and a second one in its city does", () => {
  const vote = voting();
  for (let now = 0; now < 300_000; now += 15_000) expect(vote("a", { madrid: 130 }, now)).toEqual([]);
  expect(vote("far", { madrid: 130 }, 300_000, { at: WARSAW })).toEqual([]);
  expect(vote("b", { madrid: 140 }, 300_000, { at: WATFORD })).toMatchObject([
    { to: "madrid", coordinates: LONDON, rttMs: 130, callers: 2, observedAt: 285_000 },
  ]);
});

test("LAT-9: one caller moves the time at most to the map's or to another caller's", async () => {
  const time = fc.integer({ min: 13, max: 2_000 });
  await fc.assert(
    fc.property(fc.array(time, { minLength: 1, maxLength: 6 }), time, (others, odd) => {
      const vote = voting();
      for (const [i, madrid] of others.entries()) vote(`other ${i}`, { madrid });
      const allowed = [...others, mapMs(LONDON, MADRID)];
      for (const { rttMs } of vote("odd", { madrid: odd })) {
        expect(rttMs).toBeGreaterThanOrEqual(Math.min(...allowed));
        expect(rttMs).toBeLessThanOrEqual(Math.max(...allowed) + 0.1);
      }
    }),
  );
});

test("LAT-9: callers that disagree, times faster than light and other namespaces do not count", () => {
  const published = (a: Record<string, number>, b = a, more = {}) => {
    const vote = voting();
    return [...vote("a", a, 0, more), ...vote("b", b, 0, more)];
  };
  expect(published({ madrid: 50 })).toHaveLength(1);
  expect(published({ madrid: 14 }, { madrid: 300 })).toEqual([]);
  expect(published({ madrid: 2, unknown: 50 })).toEqual([]);
  expect(published({ madrid: 50 }, { madrid: 50 }, { within: ["finance"] })).toEqual([]);
});

test("LAT-4: the times of other clusters in a report do not change a cluster's time", () => {
  const vote = voting();
  const times = { madrid: 230, warsaw: 240 };
  expect([...vote("a", times), ...vote("b", times)].map(({ rttMs }) => rttMs)).toEqual([230, 240]);
});

test("LAT-10: a time is renewed while two callers report it, and not by one alone", () => {
  const vote = voting();
  vote("a", { madrid: 50 });
  vote("b", { madrid: 50 });
  expect([...vote("a", { madrid: 51 }, 5_000), ...vote("b", { madrid: 51 }, 5_000)]).toEqual([]);
  expect(vote("a", { madrid: 50 }, 60_000)).toEqual([]);
  expect(vote("b", { madrid: 50 }, 61_000)).toMatchObject([{ observedAt: 60_000 }]);
  expect(vote("a", { madrid: 50 }, 61_000 + EVIDENCE_MS)).toEqual([]);
});

test("LAT-9: neither a caller nor a namespace can use up a hub's pairs", () => {
  const large = new MemoryCatalog().putCluster(clusterView("ours", { at: MADRID, record: { namespace: "ours" } }));
  for (let i = 0; i < 200; i++) large.putCluster(clusterView(`c${i}`, { at: MADRID }));
  const times = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`c${i}`, 400]));
  const pairsOf = (vote: ReturnType<typeof voting>, votersAt: (place: number) => string[]): number => {
    const all = Array.from({ length: 10 }, (_, place) =>
      votersAt(place).flatMap((voter) => vote(voter, times, 0, { at: { latitude: 5 * place, longitude: 20 } })),
    );
    return all.flat().length;
  };
  expect(pairsOf(voting(large), () => ["a", "b"])).toBe(MAX_PATHS);
  const vote = voting(large);
  expect(pairsOf(vote, (place) => [`a${place}`, `b${place}`])).toBe(MAX_VOTED_PAIRS / 2);
  expect(["x", "y"].flatMap((voter) => vote(voter, { ours: 50 }))).toHaveLength(1);
});
