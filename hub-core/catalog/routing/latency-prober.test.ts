import { describe, expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Check, Outbox } from "../../base/machine/outbox.ts";
import { Beat } from "../../base/time/beat.ts";
import type { Coordinates } from "../../base/types.ts";
import { LatencyModel } from "./latency-model.ts";
import { LATENCY_PROBE_INTERVAL_MS, LatencyProber } from "./latency-prober.ts";
import { clusterView, hubView, MemoryCatalog } from "./testing/memory-catalog.ts";

const SELF = hubView({ hubId: "self", at: { latitude: 0, longitude: 0 } });

class Checks implements Outbox {
  readonly asked: Check[] = [];
  send(): boolean {
    return false;
  }
  connected(): boolean {
    return false;
  }
  dial(): boolean {
    return true;
  }
  persist(): void {}
  notify(): void {}
  log(): void {}
  check(check: Check): void {
    this.asked.push(check);
  }
}

function catalogOf(cities: number, owner = "other"): MemoryCatalog {
  const catalog = new MemoryCatalog()
    .putHub(SELF)
    .putHub(hubView({ hubId: "other", at: { latitude: 30, longitude: 30 } }));
  for (let i = 0; i < cities; i++) put(catalog, `c-${i}`, { latitude: 10 + i / 2, longitude: 20 }, owner);
  return catalog;
}

function put(catalog: MemoryCatalog, id: string, at: Coordinates, owner: string): void {
  const healthCheck = { url: `https://${id}.example/health`, intervalMs: 10_000, timeoutMs: 2_000 };
  catalog.putCluster(clusterView(id, { at, owner, record: { healthCheck } }));
}

function soundingsOver(catalog: MemoryCatalog): LatencyProber {
  const latencyProber = new LatencyProber(SELF, catalog, () => LatencyModel.of(catalog), new Beat(0));
  latencyProber.tick(contextAt(0, new Checks()));
  return latencyProber;
}

/** Every check is answered after 40 ms and a little more each time. @returns the reports, published as they come. */
function run(
  latencyProber: LatencyProber,
  catalog: MemoryCatalog,
  hours: number,
  status = 200,
): { to: string; rttMs: number }[] {
  const reports: { to: string; rttMs: number }[] = [];
  const out = new Checks();
  for (let now = 0; now <= hours * 3_600_000; now += 60_000) {
    if (latencyProber.nextDeadline() <= now) latencyProber.tick(contextAt(now, out));
    for (let check = out.asked.shift(); check; check = out.asked.shift()) {
      expect(latencyProber.awaits(check.token)).toBe(true);
      const outcome = { kind: "answered", status, latencyMs: 40 + (check.token % 7) } as const;
      const told = latencyProber.checked(check.token, outcome, contextAt(now, out));
      if (!told) continue;
      catalog.putLatency("self", told.record);
      reports.push({ to: told.record.to, rttMs: told.record.rttMs });
    }
  }
  return reports;
}

describe("latency probes", () => {
  test("ROUTE-48: a hub measures a twentieth of the places and then stops, none twice", () => {
    const catalog = catalogOf(60);
    const reports = run(soundingsOver(catalog), catalog, 12);
    expect(reports.length).toBe(3);
    expect(new Set(reports.map(({ to }) => to)).size).toBe(3);
  });

  test("ROUTE-48: each interval runs one probe of three requests and publishes the fastest", () => {
    const catalog = catalogOf(40);
    const latencyProber = soundingsOver(catalog);
    const out = new Checks();
    latencyProber.tick(contextAt(LATENCY_PROBE_INTERVAL_MS, out));
    latencyProber.tick(contextAt(LATENCY_PROBE_INTERVAL_MS, out));
    expect(out.asked.length).toBe(1);
    const answers = [90, 33.33, 35];
    const told = answers.map((latencyMs, i) => {
      const check = out.asked[i] as Check;
      return latencyProber.checked(
        check.token,
        { kind: "answered", status: 200, latencyMs },
        contextAt(LATENCY_PROBE_INTERVAL_MS, out),
      );
    });
    expect(out.asked.length).toBe(3);
    expect(told.map((one) => one?.record.rttMs)).toEqual([undefined, undefined, 33.3]);
    expect(told[2]?.record).toMatchObject({ from: "self", to: out.asked[0]?.clusterId, coordinates: SELF.coordinates });
    expect(latencyProber.nextDeadline()).toBe(2 * LATENCY_PROBE_INTERVAL_MS);
  });

  test("ROUTE-48: timeouts, late results and unrelated checks publish nothing", () => {
    const catalog = catalogOf(40);
    const latencyProber = soundingsOver(catalog);
    const out = new Checks();
    latencyProber.tick(contextAt(LATENCY_PROBE_INTERVAL_MS, out));
    const [first] = out.asked as [Check];
    expect(latencyProber.awaits(1)).toBe(false);
    expect(latencyProber.nextDeadline()).toBe(LATENCY_PROBE_INTERVAL_MS + first.timeoutMs + 1_000);
    latencyProber.tick(contextAt(latencyProber.nextDeadline(), out));
    expect(latencyProber.awaits(first.token)).toBe(false);
    const answer = { kind: "answered", status: 200, latencyMs: 5 } as const;
    expect(latencyProber.checked(first.token, answer, contextAt(LATENCY_PROBE_INTERVAL_MS + 9_000, out))).toBeNull();
    expect(out.asked.length).toBe(1);
    latencyProber.tick(contextAt(2 * LATENCY_PROBE_INTERVAL_MS, out));
    const second = out.asked[1] as Check;
    expect(
      latencyProber.checked(second.token, { kind: "refused" }, contextAt(2 * LATENCY_PROBE_INTERVAL_MS, out)),
    ).toBeNull();
    expect(out.asked.length).toBe(2);
  });

  test("ROUTE-48: own clusters, failing clusters and clusters without a check are not probed", () => {
    const own = catalogOf(40, "self");
    expect(run(soundingsOver(own), own, 6)).toEqual([]);
    const silent = new MemoryCatalog().putHub(SELF);
    for (let i = 0; i < 40; i++) silent.putCluster(clusterView(`c-${i}`, { at: { latitude: i, longitude: 0 } }));
    expect(run(soundingsOver(silent), silent, 6)).toEqual([]);
  });

  test("ROUTE-48: a probed location counts as measured", () => {
    const catalog = catalogOf(40);
    const [report] = run(soundingsOver(catalog), catalog, 2);
    const to = catalog.cluster(report?.to ?? "");
    if (!to) throw new Error("a known cluster");
    const { ms, source } = LatencyModel.of(catalog).between(SELF.coordinates, to.record.coordinates);
    expect({ ms, source }).toEqual({ ms: report?.rttMs, source: "measured" });
  });
});

test("Cloudflare's answer for a dead cluster is not a measurement of its latency", () => {
  expect(run(soundingsOver(catalogOf(60)), catalogOf(60), 6, 521)).toEqual([]);
});
