import { expect, test } from "vitest";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { Random } from "../../base/random.ts";
import { clusterRecord } from "../../catalog/registry/records/records.test-helper.ts";
import { CALM_MS, ErrorRates, MAX_SERIES, QUIET_MS } from "./error-rates.ts";

const SEED = Number(process.env.SEED ?? 1);

class Traffic {
  readonly cluster = { owner: "h", vouched: true, record: clusterRecord({}) };
  readonly standbys: (typeof this.cluster)[] = [];
  active: string | undefined;
  readonly #catalog = {
    cluster: () => this.cluster,
    clustersOffering: () => [this.cluster, ...this.standbys],
  } as unknown as CatalogView;
  readonly rates = new ErrorRates(this.#catalog, () => ({
    catalog: this.#catalog,
    splits: {},
    sick: [],
    filtersOf: () => [],
    allowsLastResorts: () => true,
    lacksRecords: false,
    activeOf: () => this.active,
  }));
  readonly #random: Random;
  now = 0;
  failed = 0;

  constructor(seed = SEED) {
    this.#random = new Random(seed);
  }

  report(requests: number, failed: number, clusterId: string | null = "c"): void {
    this.now += 1_000;
    this.failed += failed;
    this.rates.count([{ namespace: "default", service: "web", clusterId, requests, failed, failovers: 0 }], this.now);
  }

  /** Sends 20 requests a second until an alarm is raised. Returns whether one was. */
  run(seconds: number, errorRate: number): boolean {
    for (let second = 0; second < seconds && !this.rates.isRaised; second++) {
      const draws = Array.from({ length: 20 }, () => this.#random.uint32() / 2 ** 32);
      this.report(20, draws.filter((draw) => draw < errorRate).length);
    }
    return this.rates.isRaised;
  }

  get alarms(): number {
    return this.rates.review(this.now).length;
  }
}

test("INC-3: a quarter of failing requests is found after about ten failures, however long all was well", () => {
  const failures = Array.from({ length: 101 }, (_, run) => {
    const traffic = new Traffic(SEED + run);
    traffic.run(60, 0);
    expect(traffic.run(15, 0.25)).toBe(true);
    return traffic.failed;
  });
  expect(failures.sort((a, b) => a - b)[50]).toBeLessThanOrEqual(12);
});

test.each([0.01, 0.03])("INC-3: a steady error rate of %f raises no alarm in an hour, but its rise does", (rate) => {
  const traffic = new Traffic();
  for (let second = 0; second < 100; second++) traffic.report(100, 100 * rate);
  expect(traffic.run(3_600, rate)).toBe(false);
  expect(traffic.run(20, 0.3)).toBe(true);
});

test("INC-3: one burst of failures raises no alarm, but a site with one request an hour gets one", () => {
  const traffic = new Traffic();
  traffic.report(50, 50);
  traffic.report(200, 0);
  expect(traffic.alarms).toBe(0);
  for (let hour = 0; hour < 6; hour++) {
    traffic.now += 3_600_000;
    traffic.report(1, 1);
  }
  expect(traffic.rates.review(traffic.now)).toMatchObject([{ requests: 6, failed: 6 }]);
});

test("INC-3: a busy cluster that the proxy has ejected raises an alarm with its first failed trial", () => {
  const traffic = new Traffic();
  const noisy = new Traffic();
  traffic.report(10_000, 0);
  noisy.report(10_000, 100);
  for (const each of [traffic, noisy]) each.report(500, 5);
  expect(traffic.alarms).toBe(0);
  for (const each of [traffic, noisy]) each.report(1, 1);
  expect([traffic.alarms, noisy.alarms]).toEqual([1, 0]);
});

test("INC-3: requests that no cluster answered are judged against all requests of the service", () => {
  const traffic = new Traffic();
  for (let second = 0; second < 100; second++) {
    traffic.report(1, 1, null);
    traffic.report(100, 0);
  }
  expect(traffic.alarms).toBe(0);
  for (let second = 0; second < 7; second++) traffic.report(1, 1, null);
  expect(traffic.alarms).toBe(1);
});

test("INC-3: an alarm ends after successes, or after a long time without requests", () => {
  const busy = new Traffic();
  const idle = new Traffic();
  for (const traffic of [busy, idle]) for (let second = 0; second < 100; second++) traffic.report(20, 20);
  busy.report(150, 0);
  expect([busy.alarms, idle.alarms]).toEqual([1, 1]);
  busy.now += CALM_MS;
  idle.now += CALM_MS;
  expect([busy.alarms, idle.alarms]).toEqual([0, 1]);
  idle.now += QUIET_MS;
  expect(idle.alarms).toBe(0);
});

test("INC-3: errors during a drain raise no alarm, not even those that are reported after it", () => {
  const traffic = new Traffic();
  const { record } = traffic.cluster;
  traffic.cluster.record = { ...record, state: "draining" };
  expect(traffic.run(5, 1)).toBe(false);
  traffic.cluster.record = record;
  expect(traffic.run(5, 1)).toBe(false);
  expect(traffic.run(10, 1)).toBe(true);
});

test("INC-3: the number of series is bounded, and a flood of them evicts none with errors", () => {
  const traffic = new Traffic();
  traffic.report(4, 4);
  for (let i = 0; i < MAX_SERIES + 100; i++) traffic.report(1, 0, `other-${i}`);
  traffic.report(4, 4);
  expect([traffic.rates.size, traffic.alarms]).toEqual([MAX_SERIES, 1]);
});

test.each([
  ["critical", 0],
  ["passing", 1],
] as const)("a healthy standby beside a %s active cluster: errors raise %i alarms", (state, alarms) => {
  const traffic = new Traffic();
  traffic.standbys.push({ ...traffic.cluster, record: clusterRecord({ clusterId: "standby" }) });
  traffic.cluster.record = clusterRecord({ state });
  traffic.active = traffic.cluster.record.clusterId;
  for (let second = 0; second < 5; second++) traffic.report(20, 20, null);
  expect(traffic.alarms).toBe(alarms);
});

test.each([
  ["c", 30],
  ["other", 75],
])("INC-3: errors that come and go are one alarm, which ends once %s has served for %i s", (cluster, seconds) => {
  const traffic = new Traffic();
  for (let second = 0; second < 90; second++) {
    traffic.report(1, Number(second % 20 < 10));
    expect(traffic.alarms).toBe(Number(second >= 5));
  }
  for (let second = 1; second <= seconds; second++) {
    traffic.report(1, 0, cluster);
    expect(traffic.alarms).toBe(Number(second < seconds));
  }
});

test("INC-3: clusters that have left with a failed request do not keep new ones from raising an alarm", () => {
  const traffic = new Traffic();
  for (let i = 0; i < MAX_SERIES; i++) traffic.report(1, 1, `gone-${i}`);
  for (let i = 0; i < 3; i++) traffic.report(4, 4);
  expect([traffic.rates.size, traffic.alarms]).toEqual([MAX_SERIES, 1]);
});

test.each([
  ["its peer fails as often", { service: "web", clusterId: "peer", failed: 6 }, null],
  ["its other service is well", { service: "api", clusterId: "c", failed: 0 }, null],
  ["its peer is well", { service: "web", clusterId: "peer", failed: 0 }, "c"],
  ["its other service fails too", { service: "api", clusterId: "c", failed: 6 }, "c"],
])("INC-3: whether an alarm names a cluster that fails some requests, if %s", (_, other, named) => {
  const traffic = new Traffic();
  for (let second = 0; second < 15; second++) {
    traffic.report(20, 6);
    traffic.rates.count([{ namespace: "default", requests: 20, failovers: 0, ...other }], traffic.now);
  }
  const alarms = traffic.rates.review(traffic.now).filter(({ service }) => service === "web");
  expect(alarms.map(({ clusterId }) => clusterId)).toEqual([named]);
});

test("INC-3: a cluster that fails all requests is named, although its first reports began before the fault", () => {
  const traffic = new Traffic();
  for (const failed of [10, 20]) traffic.report(50, failed);
  expect([traffic.rates.isRaised, traffic.alarms]).toEqual([true, 0]);
  for (const _ of [1, 2]) traffic.report(50, 50);
  expect(traffic.rates.review(traffic.now)).toMatchObject([{ clusterId: "c" }]);
});
