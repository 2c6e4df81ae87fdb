import { describe, expect, test } from "vitest";
import { latencyRecords } from "./latency-report.ts";
import { clusterView, hubView, MemoryCatalog } from "./testing/memory-catalog.ts";

const LONDON = { latitude: 51.5, longitude: -0.1 };
const PARIS = { latitude: 48.85, longitude: 2.35 };

describe("reports from outside", () => {
  const catalog = new MemoryCatalog()
    .putHub(hubView({ hubId: "lon", at: LONDON, region: "eu" }))
    .putCluster(clusterView("c", { at: PARIS }));

  test("ROUTE-45: become records, with the position of a hub or cluster filled in", () => {
    const observations = [
      { from: "lon", coordinates: null, to: "c", rttMs: 8.04 },
      { from: "eu", coordinates: null, to: "c", rttMs: 9 },
    ];
    expect(latencyRecords(observations, catalog, 77)).toEqual({
      ok: true,
      status: 200,
      value: {
        publications: [
          {
            key: "latency/lon/c",
            record: {
              kind: "latency",
              from: "lon",
              coordinates: LONDON,
              to: "c",
              rttMs: 8,
              observedAt: 77,
              callers: 0,
            },
          },
          {
            key: "latency/eu/c",
            record: { kind: "latency", from: "eu", coordinates: null, to: "c", rttMs: 9, observedAt: 77, callers: 0 },
          },
        ],
        ignored: [],
      },
    });
  });

  test("ROUTE-45: clusters at one position are separate sources, and no record has their ids", () => {
    const teams = new MemoryCatalog();
    for (const id of ["payroll-1", "payroll-2", "c"]) teams.putCluster(clusterView(id, { at: PARIS }));
    const observations = ["payroll-1", "payroll-2"].map((from) => ({ from, coordinates: null, to: "c", rttMs: 9 }));
    const report = latencyRecords(observations, teams, 77);
    expect(new Set(report.ok ? report.value.publications.map(({ key }) => key) : []).size).toBe(2);
    expect(JSON.stringify(report)).not.toContain("payroll");
  });

  test("LAT-2: an observation faster than light is listed as ignored, and the others are accepted", () => {
    const observations = [
      { from: "lon", coordinates: null, to: "c", rttMs: 1 },
      { from: "lon", coordinates: null, to: "c", rttMs: 8 },
    ];
    expect(latencyRecords(observations, catalog, 0)).toMatchObject({
      value: {
        publications: [{ record: { rttMs: 8 } }],
        ignored: [{ path: "[0].rtt_ms", message: expect.stringContaining("light in fibre needs 3.5") }],
      },
    });
  });

  test("ROUTE-45: one invalid observation rejects the report, and all errors are listed", () => {
    const observations = [
      { from: "lon", coordinates: null, to: "c", rttMs: 8 },
      { from: "nowhere", coordinates: null, to: "nobody", rttMs: -1 },
    ];
    const reply = latencyRecords(observations, catalog, 0);
    expect(reply).toMatchObject({
      ok: false,
      problem: { extra: { errors: [{ path: "[1].from" }, { path: "[1].to" }, { path: "[1].rtt_ms" }] } },
    });
    expect(latencyRecords([], catalog, 0).ok).toBe(false);
  });
});
