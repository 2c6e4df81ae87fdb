import { expect, test } from "vitest";
import type { Context } from "../../base/machine/outbox.ts";
import { decode, encode } from "../../base/wire/codec.ts";
import type { RecordOf } from "../../base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { clusterView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { filterOf, filterText } from "../serving/visitor-filter.ts";
import { FilterReports } from "./filter-reports.ts";
import { FiltersInUse } from "./filters-in-use.ts";
import { type FilterUse, filtersRecord } from "./records.ts";

type Asked = Partial<Parameters<typeof filterOf>[0]>;
type Result = "served" | "refused";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const EU = { jurisdiction: "eu" };

/** Two hubs that get each other's records at once. Each has one edge. */
class Lab {
  readonly catalog = new MemoryCatalog();
  readonly #records = new Map<string, readonly FilterUse[]>();
  readonly #edges = [new FilterReports(), new FilterReports()];
  #hubs: FiltersInUse[] = [];
  now = 100 * HOUR;
  writes = 0;
  reviews = 0;
  largestRecord = 0;

  constructor() {
    this.add("fra", { jurisdiction: "eu" });
    this.add("iad");
    this.restart();
  }

  add(id: string, { tags = [] as string[], ...record }: Asked & { namespace?: string } = {}): void {
    const { jurisdiction = null, namespace = "default" } = record;
    this.catalog.putCluster(clusterView(id, { service: { tags }, record: { jurisdiction, namespace } }));
  }

  restart(): void {
    this.#hubs = ["a", "b"].map((hubId) => {
      const publishRecord = (record: never): void => {
        const bytes = encode(filtersRecord.codec, record, NEWEST_VERSION);
        const { filters } = decode(filtersRecord.codec, bytes, NEWEST_VERSION) as RecordOf<typeof filtersRecord>;
        this.writes += 1;
        this.largestRecord = Math.max(this.largestRecord, bytes.length);
        this.#records.set(hubId, filters);
        for (const hub of this.#hubs) hub.changed(hubId, filters);
      };
      const parts = { self: { hubId }, metrics: { dropped() {} }, storage: { shortage: null } };
      return new FiltersInUse({ ...parts, registry: { catalog: this.catalog, publishRecord } } as never);
    });
    for (const hub of this.#hubs) for (const record of this.#records) hub.changed(...record);
  }

  visit(asked: Asked, visitor: number, result: Result = "served", { at = 0, namespace = "default" } = {}): this {
    const filter = filterOf({ version: null, tags: [], exclude: [], jurisdiction: null, ...asked });
    const outcome = { isServed: result === "served", hasFailed: result === "refused" };
    this.#edges[at]?.add({ namespace, service: "api", filter, visitors: [visitor], ...outcome });
    return this;
  }

  visits(asked: Asked, result: Result = "served"): this {
    for (const visitor of [1, 2, 3]) this.visit(asked, visitor, result);
    return this.sync();
  }

  sync(afterMs = 5_000): this {
    this.now += afterMs;
    for (const [at, hub] of this.#hubs.entries()) {
      hub.count(this.#edges[at]?.take() ?? [], this.now);
      if (hub.nextDeadline() > this.now) continue;
      this.reviews += 1;
      hub.tick({ now: this.now } as Context);
    }
    return this;
  }

  inUse(namespace = "default"): string[] {
    return this.#hubs[1]?.of(namespace, "api", this.now).map(({ filter }) => filterText(filter)) ?? [];
  }

  get failedAt(): number {
    return Math.max(...(this.#hubs[1]?.of("default", "api", this.now) ?? []).map(({ failedAt }) => failedAt));
  }
}

test("SERVE-2: a filter is in use with its third visitor, at whichever hubs and across restarts", () => {
  const lab = new Lab();
  for (let visits = 0; visits < 10; visits++) lab.visit(EU, 1).sync();
  lab.restart();
  expect(lab.visit(EU, 2, "served", { at: 1 }).sync(HOUR).inUse()).toEqual([]);
  lab.restart();
  expect(lab.visit(EU, 3).sync(HOUR).inUse()).toEqual(["jurisdiction eu"]);
});

test("SERVE-2: a mistyped tag is never in use, and costs no write", () => {
  const lab = new Lab().visits(EU);
  const { writes } = lab;
  for (let round = 0; round < 50; round++) lab.visits({ tags: ["glod"] }, "refused");
  expect([lab.inUse(), lab.writes, lab.reviews]).toEqual([["jurisdiction eu"], writes, 2]);
});

test("SERVE-2: visits without a filter are listed only beside a filter, and cost nothing before", () => {
  const lab = new Lab().visits({});
  expect([lab.inUse(), lab.reviews]).toEqual([[], 0]);
  expect(lab.visits(EU).inUse()).toEqual(["", "jurisdiction eu"]);
});

test("SERVE-2: tenants with one visitor each add up if their tags allow the same clusters", () => {
  const lab = new Lab();
  lab.add("shared", { tags: ["t1", "t2", "t3"] });
  for (const tenant of [1, 2, 3]) lab.visit({ tags: [`t${tenant}`] }, tenant);
  expect(lab.sync().inUse()).toEqual(["tags t1", "tags t2", "tags t3"]);
});

test("SERVE-3: a filter outlasts a quiet night, and ends a day after its last visit without a write", () => {
  const lab = new Lab().visits(EU);
  const { writes } = lab;
  expect(lab.sync(24 * HOUR).inUse()).toEqual(["jurisdiction eu"]);
  expect([lab.sync(2 * HOUR).inUse(), lab.writes]).toEqual([[], writes]);
  expect(lab.visits(EU, "refused").inUse()).toEqual([]);
});

test("SERVE-3: a filter stays in use for a week of failing visits, also without a cluster and at another hub", () => {
  const lab = new Lab().visits(EU);
  lab.catalog.removeCluster("fra");
  for (let hours = 0; hours < 7 * 24; hours += 3) {
    lab.restart();
    lab.visit(EU, 9, "refused", { at: 1 }).sync(3 * HOUR);
  }
  expect([lab.inUse(), lab.failedAt]).toEqual([["jurisdiction eu"], lab.now]);
});

test("SERVE-3: the failing visits of other tenants keep a kind of filter in use", () => {
  const lab = new Lab();
  const tags = Array.from({ length: 200 }, (_, i) => `tenant-${i}`);
  lab.add("shared", { tags });
  for (const [tenant, tag] of tags.slice(0, 10).entries()) lab.visit({ tags: [tag] }, tenant);
  lab.sync();
  for (let tenant = 10; tenant < 200; tenant++) {
    lab.restart();
    lab.visit({ tags: [`tenant-${tenant}`] }, tenant, "refused").sync(20 * MINUTE);
    expect([lab.inUse().length > 0, lab.failedAt]).toEqual([true, lab.now]);
  }
});

test("SERVE-3: steady visits at two hubs cost one write an hour", () => {
  const lab = new Lab().visits(EU).visits({});
  const { writes } = lab;
  for (let minute = 0; minute < 6 * 60; minute++) {
    for (const at of [0, 1]) lab.visit(EU, minute, "served", { at }).visit({}, minute, "served", { at });
    lab.sync(MINUTE);
  }
  expect(lab.writes - writes).toBeLessThanOrEqual(6);
});

test("SERVE-4: thousands of tags and exclude lists displace neither a narrow filter nor another namespace", () => {
  const lab = new Lab();
  const tags = Array.from({ length: 3_000 }, (_, i) => `tenant-${i}`);
  for (let i = 0; i < 40; i++) lab.add(`pool-${i}`, { tags: tags.slice(0, i < 2 ? 3_000 : 0) });
  lab.add("quiet", { jurisdiction: "ch", namespace: "other" });
  const minutes = 20;
  for (let visit = 0; visit < minutes * 12 * 20; visit++) {
    const exclude = [visit % 40, (visit * 7) % 37, (visit * 11) % 31].map((n) => `pool-${n}`);
    lab.visit({ tags: [tags[visit % 3_000] as string] }, visit).visit({ exclude: [...exclude, `id-${visit}`] }, visit);
    if (visit % 50 === 0) lab.visit(EU, visit).visit({ jurisdiction: "ch" }, visit, "served", { namespace: "other" });
    if (visit % 20 === 19) lab.sync();
  }
  expect(lab.inUse().slice(0, 2)).toEqual(["jurisdiction eu", expect.stringMatching(/^tags tenant-/)]);
  expect(lab.inUse("other")).toEqual(["jurisdiction ch"]);
  expect(lab.inUse().length).toBeLessThanOrEqual(128);
  expect(lab.largestRecord).toBeLessThan(12_300);
  expect(lab.reviews).toBeLessThanOrEqual(minutes + 9);
});
