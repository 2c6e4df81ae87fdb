import { expect, test } from "vitest";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { type ClusterRecord, packedCluster } from "../../base/wire/catalog.ts";
import { clusterView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { Follower, type Mirror, MirrorSource } from "./index.ts";

/** Syncs the follower, and returns the size of the largest answer. */
function sync(follower: Follower, source: MirrorSource, services?: string[]): number {
  for (let largest = 0; ;) {
    const answer = source.since(services ? follower.requestFor(services) : follower.request);
    largest = Math.max(largest, (answer.whole?.length ?? 0) + answer.changes.length);
    if (follower.hear(answer)) return largest;
  }
}

test.each([[undefined], [["api"]]])(
  "few large records, and their changes, arrive in parts (services: %s)",
  (services) => {
    const endpoints = Array.from({ length: 11 }, (_, i) => ({ url: `http://c/${i}`.padEnd(2_000, "x"), weight: 1 }));
    const model = clusterView("c", { record: { endpoints } });
    const record = packedCluster.pack(model.record);
    const catalog = new MemoryCatalog(4_096);
    const source = new MirrorSource("h", catalog);
    const follower = new Follower();
    for (const load of [0.1, 0.2]) {
      for (let i = 0; i < 400; i++)
        catalog.putCluster({ ...model, record: packedCluster.pack(record, { clusterId: `c${i}`, load }) });
      expect(sync(follower, source, services)).toBeLessThan(2.1 * 2 ** 20);
      expect([...(follower.mirror as Mirror).clusters()].filter((each) => each.record.load === load)).toHaveLength(400);
    }
  },
);

test("an edge stores a hub's record if it matches, and shows its readers only what it has received", () => {
  const checkOptions = {
    method: "GET",
    host: null,
    headers: [{ name: "key", value: "secret" }],
    status: [],
    bodyContains: null,
  };
  const metadata = { team: "blue", routing: { cost_ms: 3 }, consul: { node: "n" } };
  const catalog = new MemoryCatalog();
  for (const id of ["same", "ahead"]) catalog.putCluster(clusterView(id, { record: { checkOptions, metadata } }));
  const held = (id: string): ClusterRecord => (catalog.cluster(id) as ClusterView).record;
  const followers = [new Follower((_, id) => (id === "same" ? held(id) : { ...held(id), load: 0.9 })), new Follower()];
  for (const follower of followers) sync(follower, new MirrorSource("h", catalog));
  const [beside, alone] = followers.map(({ mirror }) => mirror) as [Mirror, Mirror];
  const shown = (mirror: Mirror): unknown[] => [
    mirror.cluster("same"),
    ...mirror.clusters(),
    ...mirror.snapshot(),
    ...mirror.clustersOffering("api"),
  ];
  expect(beside.forRouting.cluster("same")?.record).toBe(held("same"));
  expect(shown(beside)).toEqual(shown(alone));
  expect(JSON.stringify(shown(beside))).not.toMatch(/secret|blue/);
});

test("later changes do not affect a mirror's snapshot", () => {
  const catalog = new MemoryCatalog().putCluster(clusterView("old"));
  const source = new MirrorSource("h", catalog);
  const follower = new Follower();
  sync(follower, source);
  const snapshots = [undefined, "api"].map((service) => (follower.mirror as Mirror).snapshot(service));
  catalog.putCluster(clusterView("new")).removeCluster("old");
  sync(follower, source);
  for (const snapshot of snapshots) expect(Array.from(snapshot, ({ record }) => record.clusterId)).toEqual(["old"]);
});
