import { expect, test } from "vitest";
import { partKept } from "../../view/fullness.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { ClusterLoad } from "./cluster-load.ts";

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
  "REG-90: with a demand of %f times its capacity, a cluster's load soon settles below full",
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

test("REG-90: demand excludes spilled traffic and is kept while the cluster does not serve", () => {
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
