import fc from "fast-check";
import { expect, test } from "vitest";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { clusterView } from "../routing/testing/memory-catalog.ts";
import { HeldClusters } from "./held-clusters.ts";
import { PackedClusters } from "./packed-clusters.ts";

const name = fc.oneof(fc.constantFrom("a", "é", "eu-west", "1"), fc.string({ minLength: 1, maxLength: 20 }));
const service = fc.record({ name, version: fc.option(name), tags: fc.array(name, { maxLength: 3 }) });
const cluster = fc
  .record({
    id: fc.nat(30).map((n) => `c${n}`),
    owner: name,
    region: name,
    url: fc.constantFrom("https://c1.example/", "https://c7.c7.example/c7", "x"),
    services: fc.uniqueArray(service, { maxLength: 4, selector: ({ name }) => name }),
    checkRttMs: fc.option(fc.nat(500)),
    metadata: fc.constantFrom(null, 1, { routing: { cost_ms: 3 } }, "long".repeat(500)),
    vouched: fc.boolean(),
  })
  .map(({ id, owner, url, services, vouched, ...record }): ClusterView => {
    const like = clusterView(id).record.services[0];
    if (!like) throw new Error("it offers one");
    const offered = services.map((each) => ({ ...like, ...each }));
    return clusterView(id, {
      owner,
      vouched,
      record: { ...record, endpoints: [{ url, weight: 2 }], services: offered },
    });
  });

test("a record that is replaced by one of the same size stays in an earlier snapshot", () => {
  const packed = new PackedClusters();
  packed.put(clusterView("a", { vouched: true }));
  const snapshot = packed.snapshot();
  packed.put(clusterView("a", { vouched: false }));
  expect([...snapshot, ...packed.values()].map(({ vouched }) => vouched)).toEqual([true, false]);
});

test("packed clusters and their snapshots read back unchanged after any puts and deletes", () => {
  const step = fc.oneof(
    { weight: 5, arbitrary: cluster },
    fc.nat(30).map((n) => `c${n}`),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const held = new HeldClusters();
      const packed = new PackedClusters();
      const snapshots: (readonly [Iterable<ClusterView>, Iterable<ClusterView>])[] = [];
      for (const [i, one] of steps.entries()) {
        for (const store of [held, packed]) typeof one === "string" ? store.delete(one) : store.put(one);
        if (i % 50 === 5) snapshots.push([packed.snapshot(), held.snapshot()]);
      }
      const byId = (views: Iterable<ClusterView>) =>
        new Map([...views].map((view) => [view.record.clusterId, view] as const));
      expect(byId(packed.values())).toEqual(byId(held.values()));
      for (const [ofPacked, ofHeld] of snapshots) expect(byId(ofPacked)).toEqual(byId(ofHeld));
      expect(new Set(packed.services())).toEqual(new Set(held.services()));
      for (const service of held.services())
        expect(byId(packed.offering(service))).toEqual(byId(held.offering(service)));
      for (let n = 0; n <= 30; n++) expect(packed.get(`c${n}`)).toEqual(held.get(`c${n}`));
    }),
    { numRuns: 200 },
  );
});
