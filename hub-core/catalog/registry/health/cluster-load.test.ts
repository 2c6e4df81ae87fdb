import { expect, test } from "vitest";
import { partKept } from "../../view/fullness.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { ClusterLoad, type HeartbeatReport } from "./cluster-load.ts";

const BEAT = 5_000;
const idle = clusterRecord({ load: 0 });

/** Clients want `wanted` of the capacity, and go elsewhere as far as they are passed on. @returns loads and demands, beat by beat. */
function serve(wanted: (beat: number) => number, beats: number): { load: number; demand: number }[] {
  const cluster = new ClusterLoad(idle, 0);
  let told = idle;
  return Array.from({ length: beats }, (_, beat) => {
    const load = wanted(beat) * partKept(told.services[0]?.demand ?? 0);
    const now = (beat + 1) * BEAT;
    cluster.report({ load: Math.min(1, load) }, now);
    cluster.passTime(true, () => false, now);
    told = cluster.over(told);
    return { load, demand: told.services[0]?.demand ?? 0 };
  });
}

test.each([1.1, 1.5, 2])(
  "SPILL-2: with a demand of %f times its capacity, a cluster's load soon settles below full",
  (wanted) => {
    const beats = serve((beat) => (beat < 5 ? 0.7 : wanted), 60);
    expect(beats.slice(0, 5).every(({ demand }) => demand === 0.7)).toBe(true);
    for (const { load, demand } of beats.slice(20)) {
      expect(load).toBeLessThan(1);
      expect(load).toBeGreaterThan(0.9);
      expect(Math.abs(demand - wanted)).toBeLessThan(0.1);
    }
  },
);

test("SPILL-3: demand excludes spilled traffic and is kept while the cluster does not serve", () => {
  const cluster = new ClusterLoad(idle, 0);
  const demandAt = (load: number, { serves = true, strangers = false }, beat: number) => {
    cluster.report({ load }, beat * BEAT);
    cluster.passTime(serves, () => strangers, beat * BEAT);
    return cluster.over(idle).services[0]?.demand ?? 0;
  };
  expect(demandAt(0.7, {}, 1)).toBe(0.7);
  expect(demandAt(0.88, { strangers: true }, 20)).toBe(0.7);
  expect(demandAt(0, { serves: false }, 40)).toBe(0.7);
  expect(demandAt(0.8, {}, 80)).toBe(0.8);
});

test("REG-91: a load of 1 is published immediately, or after 30 s of spilling for a busy cluster", () => {
  const toldBy = (loads: readonly number[]) => {
    const cluster = new ClusterLoad(idle, 0);
    return loads.map((load, beat) => {
      cluster.report({ load }, beat * BEAT);
      return cluster.over(idle).load;
    });
  };
  expect(toldBy([0.2, 1, 1, 0.2, 1, 1])).toEqual([0.2, 1, 1, 0.2, 0.99, 0.99]);
  expect(toldBy([0.7, 1, 1, 1, 1, 1, 1, 1])).toEqual([0.7, 0.99, 0.99, 0.99, 0.99, 0.99, 0.99, 1]);
});

/** Returns what a hub publishes `ms` after a single heartbeat. */
function after(report: HeartbeatReport, ms: number, cluster = new ClusterLoad(idle, 0), from = 0, record = idle) {
  cluster.report(report, from);
  for (let now = from; now <= from + ms; now = cluster.wakeAt) cluster.passTime(true, () => false, now);
  const { load, services } = cluster.over(record);
  return { load, demand: services[0]?.demand as number, services };
}

test("SPILL-1: a longer queue spills more clients, and never removes its cluster", () => {
  expect(after({ inFlight: 40 }, 6_000)).toMatchObject({ load: 0.4, demand: 0.4 });
  const known = new ClusterLoad(idle, 0);
  after({ inFlight: 200 }, 0, known);
  expect(after({ inFlight: 110 }, 6_000, known).demand).toBeLessThan(1.1);
  expect(after({ inFlight: 600 }, 6_000).demand).toBeGreaterThan(2.5);
  expect(after({ inFlight: 600 }, 600_000)).toMatchObject({ load: 0.99, demand: 12 });
});

test.each([100, 110])("SPILL-1: a server that never counts more than %i requests spills too", (inFlight) => {
  expect(after({ inFlight }, 6_000).demand).toBeGreaterThan(1.3);
});

test("SPILL-1: the one report of an agent that clips its load stands for a growing queue", () => {
  const cluster = new ClusterLoad(idle, 0);
  after({ load: 0.99, inFlight: 200 }, 0, cluster);
  expect(after({ load: 1, inFlight: 110 }, 20_000, cluster).demand).toBeGreaterThan(2);
});

test("SPILL-2: a cluster that closes, or fails with a queue, leaves no great demand behind", () => {
  const closed = new ClusterLoad(idle, 0);
  const failed = new ClusterLoad(idle, 0);
  after({ load: 0.2 }, 0, closed);
  expect(after({ load: 1 }, 120_000, closed).demand).toBe(0.2);
  after({ inFlight: 600 }, 20_000, failed);
  failed.passTime(false, () => false, 20_000);
  expect(failed.over(idle).services[0]?.demand).toBe(2.5);
});

test("SPILL-1: open requests do not end a stated load of 1", () => {
  const cluster = new ClusterLoad(idle, 0);
  after({ load: 1 }, 0, cluster);
  expect(after({ inFlight: 3 }, 0, cluster).load).toBe(1);
});

test("SPILL-1: a queue counts only for the service that is full", () => {
  const two = clusterRecord({ services: idle.services.flatMap((web) => [web, { ...web, name: "mail" }]) });
  const report = { load: 0.3, inFlight: 330, services: { web: { load: 0.99 }, mail: { load: 0.3 } } };
  const { services } = after(report, 6_000, new ClusterLoad(two, 0), 0, two);
  expect(services.map(({ demand }) => demand)).toEqual([after({ inFlight: 300 }, 6_000).demand, 0.3]);
});

test("SPILL-2: clients are back within a minute after the worst queue, and the hub then rests", () => {
  const cluster = new ClusterLoad(idle, 0);
  after({ inFlight: 10_000 }, 120_000, cluster);
  expect(cluster.wakeAt).toBe(Infinity);
  expect(partKept(after({ inFlight: 10 }, 50_000, cluster, 120_000).demand)).toBe(1);
  expect(cluster.wakeAt).toBe(Infinity);
});
