import { expect, test } from "vitest";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { Catalog } from "../merged/catalog.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { listClusters } from "./listing.ts";

test("a page of large records ends early, and the next one continues it", () => {
  const coordinates = { latitude: 0, longitude: 0 };
  const self = { hubId: "h", tier: "global", region: "r", coordinates, parent: null, address: "" } as const;
  const catalog = new Catalog(self, 1);
  const metadata = { text: "x".repeat(8_000) };
  const ids = Array.from({ length: 600 }, (_, i) => `c${i}`).sort();
  for (const clusterId of ids)
    catalog.changed("h", recordKeys.cluster(clusterId), clusterRecord({ clusterId, metadata }), 0);
  const pages: string[][] = [];
  for (let cursor: string | null = ""; cursor !== null; ) {
    const reply = listClusters(catalog, self, { limit: 1_000, cursor }, 0);
    if (!reply.ok) throw new Error(reply.problem.detail);
    pages.push(reply.value.clusters.map(({ cluster_id }) => cluster_id));
    cursor = reply.value.next_cursor;
  }
  expect(pages).toHaveLength(2);
  expect(pages.flat()).toEqual(ids);
});
