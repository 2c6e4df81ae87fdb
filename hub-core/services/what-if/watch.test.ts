import { expect, test, vi } from "vitest";
import type { Announcement } from "../../base/machine/announcement.ts";
import type { ClusterView, HubView } from "../../base/machine/catalog-view.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { HubId } from "../../base/types.ts";
import { MAX_RECORD_BYTES } from "../../catalog/registry/limits.ts";
import { Kinds } from "../../catalog/registry/records/kinds.ts";
import { recordSize } from "../../catalog/registry/records/own-log.ts";
import type { MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { noFigures } from "../traffic/figures.ts";
import { LossWatch, policyOf } from "./index.ts";
import type { Visitors } from "./policy.ts";
import { MAX_STANDINGS, WATCH_RECORDS, type WatchRecord } from "./records.ts";
import { at, catalogOf } from "./scenes.test-helper.ts";

const PERIOD_MS = 30_000;
const DRAINED = { state: "draining", stateSince: -3_600_000 } as const;
const ALONE = "web would not survive the loss of web-london: no other cluster is left.";

/** Three hubs that share one catalog, and get each other's records at once. `ap-east` watches first. */
class Lab {
  readonly catalog: MemoryCatalog;
  readonly announced: Announcement[] = [];
  readonly records = new Map<string, readonly [origin: HubId, key: string, body: WatchRecord | null]>();
  readonly #watches = new Map<HubId, LossWatch>();
  readonly closed = new Set<string>();
  filters: Visitors["filters"] = {};
  published = 0;
  #now = 0;

  constructor(clusters: readonly ClusterView[]) {
    this.catalog = catalogOf(clusters);
    this.restart();
  }

  get said(): string[] {
    return this.announced.map(({ summary }) => summary);
  }

  restart(): void {
    const { catalog } = this;
    for (const self of catalog.hubs()) {
      const watch = new LossWatch({
        ...{ self, catalog, config: { healthCheckIntervalMs: 2_000 } },
        policy: () => policyOf({}, [], { filters: this.filters, sick: [] }),
        closed: () => this.closed,
        isSynced: () => true,
        publish: (body) => this.#spread(self.hubId, body.kind, body),
        announce: (announcement) => this.announced.push(announcement),
      });
      for (const record of this.records.values()) watch.changed(...record);
      if (self.state === "alive") this.#watches.set(self.hubId, watch);
    }
  }

  /** The hub fails, and its records are lost. */
  lose(hubId: HubId): void {
    this.catalog.putHub({ ...(this.catalog.hub(hubId) as HubView), state: "failed" });
    this.#watches.delete(hubId);
    this.#spread(hubId, "standings", null);
  }

  /** `inFlight` has the concurrent requests that each hub counts at the cluster of its region. */
  run(minutes: number, inFlight: Readonly<Record<HubId, number>> = {}, stepMs = PERIOD_MS): this {
    for (const until = this.#now + minutes * 60_000; this.#now < until; this.#now += stepMs) {
      for (const [hubId, watch] of this.#watches) {
        watch.review({ now: this.#now, log: () => undefined } as unknown as Context);
        const series = { namespace: "default", service: "web", site: "" };
        const cluster = hubId === "eu-west" ? "web-london" : "web-virginia";
        const latency = { [stepMs]: inFlight[hubId] ?? 0 };
        if (inFlight[hubId]) watch.counted([{ at: this.#now, ...series, cluster, ...noFigures(), latency }], this.#now);
      }
    }
    return this;
  }

  put(...clusters: readonly ClusterView[]): this {
    for (const cluster of clusters) this.catalog.putCluster(cluster);
    return this;
  }

  #spread(origin: HubId, key: string, body: WatchRecord | null): void {
    this.published += 1;
    this.records.set(`${origin} ${key}`, [origin, key, body]);
    for (const watch of this.#watches.values()) watch.changed(origin, key, body);
  }
}

const declared = (): ClusterView[] =>
  (["london", "virginia"] as const).map((place) => at(place, { capacity: 100 }, { declaredIn: 1 }));
const both = (inFlight: number) => ({ "eu-west": inFlight, "us-east": inFlight });

test("WHATIF-6: the visitors that several hubs count add up, and steady traffic publishes nothing more", () => {
  const lab = new Lab(declared()).run(3, both(70));
  expect(lab.said).toEqual(["web would not survive the loss of eu-west: web-virginia would be at 140 %."]);
  const { published } = lab;
  expect(lab.run(5, both(71)).published).toBe(published);
  expect(lab.run(2).records.get("eu-west usage")?.[2]).toEqual({ kind: "usage", usages: [] });
  expect(new Lab([at("london")]).run(5, both(70)).published).toBe(0);
});

test("WHATIF-7: a load around 100 % is announced once, and again only after an hour below 90 %", () => {
  const lab = new Lab(declared()).run(2, both(40)).run(0.5, both(90)).run(3, both(40));
  expect(lab.said).toEqual([]);
  for (const inFlight of [54, 46, 54]) lab.run(inFlight > 50 ? 5 : 65, both(inFlight));
  lab.run(50, both(10)).run(5, both(54));
  expect(lab.said).toHaveLength(1);
  lab.run(63, both(10)).run(5, both(54));
  expect(new Set(lab.announced.map(({ id }) => id)).size).toBe(2);
});

test("WHATIF-7: only a service that had a spare is announced, so the first registrations cause nothing", () => {
  const lab = new Lab([at("london")]).run(5).put(at("virginia")).run(0.5);
  lab.catalog.removeCluster("web-virginia");
  lab
    .run(5)
    .put(at("tokyo", {}, { state: "critical" }))
    .run(5);
  lab.catalog.removeCluster("web-tokyo");
  lab.run(5).put(at("dublin")).run(5).put(at("tokyo")).run(5);
  expect(lab.said).toEqual([]);
  lab
    .put(at("tokyo", {}, DRAINED))
    .run(10)
    .put(at("dublin", {}, DRAINED))
    .run(10);
  expect(lab.said).toEqual(["web would not survive the loss of eu-west: no other cluster is left.", ALONE]);
  for (const place of ["london", "dublin", "tokyo"]) lab.catalog.removeCluster(`web-${place}`);
  expect(lab.run(5).put(at("london")).run(5).said).toHaveLength(2);
});

test("WHATIF-8: a failed cluster is left to its incident, and does not hide another cause", () => {
  const lab = new Lab([at("london"), at("virginia")]).run(2);
  expect(lab.put(at("virginia", {}, { state: "critical" })).run(5).said).toEqual([]);
  expect(lab.put({ ...at("virginia"), vouched: false }).run(5).said).toEqual([]);
  lab.catalog.removeCluster("web-virginia");
  expect(lab.run(2).said).toEqual([ALONE]);
  const busy = new Lab([...declared(), at("tokyo", { capacity: 100 }, { state: "critical", declaredIn: 1 })]);
  expect(busy.run(3, both(70)).said).toHaveLength(1);
});

test("WHATIF-9: neither a restart nor the loss of the watcher with its records repeats an announcement", () => {
  const lab = new Lab(declared()).run(3, both(70));
  lab.restart();
  lab.run(5, both(70)).lose("ap-east");
  lab.restart();
  expect(lab.run(10, both(70)).said).toHaveLength(1);
  expect(
    lab
      .put(at("virginia", {}, DRAINED))
      .run(2)
      .said.slice(1),
  ).toEqual([ALONE]);
});

test("WHATIF-9: the weak spots of many services share a message, and the record stays within its size", () => {
  const names = Array.from({ length: MAX_STANDINGS + 100 }, (_, i) => `s${i}`);
  const lab = new Lab(names.flatMap((name) => [at("london", { name }), at("tokyo", { name })])).run(3, {}, 1_000);
  lab.put(...names.map((name) => at("tokyo", { name }, DRAINED))).run(2, {}, 1_000);
  expect(lab.announced).toMatchObject([{ impact: expect.stringContaining("and 1996 more services") }]);
  expect(
    recordSize(
      "standings",
      new Kinds(WATCH_RECORDS).carry(lab.records.get("ap-east standings")?.[2] as WatchRecord).body,
    ),
  ).toBeLessThan(MAX_RECORD_BYTES);
});

test("WHATIF-9: weak spots that follow an announcement wait for five minutes, and share the next one", () => {
  const names = ["a", "b", "c"];
  const lab = new Lab(names.flatMap((name) => [at("london", { name }), at("tokyo", { name })])).run(2);
  for (const name of names) lab.put(at("tokyo", { name }, DRAINED)).run(1.5);
  expect(lab.announced).toHaveLength(1);
  expect(lab.run(3).announced.slice(1)).toMatchObject([{ impact: expect.stringMatching(/weak spots in c\.$/) }]);
});

test("a drain for a release is no weak spot, but a forgotten one is", () => {
  const lab = new Lab([at("london"), at("tokyo")]).run(5);
  expect(lab.put(at("tokyo", {}, { ...DRAINED, stateSince: 5 * 60_000 })).run(25).said).toEqual([]);
  expect(lab.run(20).said).toEqual([ALONE]);
});

test("SITE-32: a copy that is missing during maintenance is announced only after that", () => {
  const lab = new Lab(declared()).run(3);
  lab.closed.add("default/web");
  expect(lab.put(at("virginia", {}, DRAINED)).run(5).said).toEqual([]);
  lab.closed.clear();
  expect(lab.run(5).said).toEqual([ALONE]);
});

test("WHATIF-5: the hub reads about a thousand clusters a second, however large the services are", () => {
  const clusters = Array.from({ length: 6_000 }, (_, i) => at("london", { name: `s${i % 3}` }, { clusterId: `c${i}` }));
  const lab = new Lab(clusters);
  const { calls } = vi.spyOn(lab.catalog, "clustersOffering").mock;
  const read = [1, 2, 2].map((seconds) => lab.run(seconds / 60, {}, 50) && calls.length);
  expect(read).toEqual([1, 2, 3]);
});

test("INC-2: a maintenance window is no weak spot", () => {
  const lab = new Lab(declared()).run(5);
  const window = { state: "maintenance", maintenance: { startsAt: 0, endsAt: 7_200_000 } } as const;
  expect(lab.put(at("virginia", {}, window)).run(60).said).toEqual([]);
});

test("WHATIF-7: a filter in use is announced only when it loses a spare that it had", () => {
  const eu = { jurisdiction: "eu" };
  const lab = new Lab([at("london", {}, eu), at("virginia"), at("tokyo")]).run(5);
  lab.filters = { "default/web": [{ filter: [{ name: "jurisdiction", values: ["eu"] }], failedAt: 0 }] };
  lab.run(5).put(at("dublin", {}, eu));
  expect(lab.run(5).said).toEqual([]);
  lab.put(at("dublin", {}, { ...eu, ...DRAINED }));
  expect(lab.run(5).said).toEqual([ALONE.replace("left", "left for visits with jurisdiction eu")]);
});
