import { expect, test, vi } from "vitest";
import { type ClusterRecord, type OfferedService, recordKeys } from "../../../base/wire/catalog.ts";
import { Catalog } from "../merged/catalog.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import type { RegistryAnswers } from "./answers.ts";
import { listClusters } from "./listing.ts";
import type { ClusterFilter } from "./registry-requests.ts";

type Page = RegistryAnswers["cluster-list"];

const coordinates = { latitude: 0, longitude: 0 };
const self = { hubId: "h", tier: "global", region: "r", coordinates, parent: null, address: "" } as const;

test("a page of large records ends early, and the next one continues it", () => {
  const catalog = new Catalog(self, 1);
  const metadata = { text: "x".repeat(8_000) };
  const ids = Array.from({ length: 600 }, (_, i) => `c${i}`).sort();
  for (const clusterId of ids)
    catalog.changed("h", recordKeys.cluster(clusterId), clusterRecord({ clusterId, metadata }), 0);
  const pages: string[][] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const reply = listClusters(catalog, self, { limit: 1_000, cursor }, 0);
    if (!reply.ok) throw new Error(reply.problem.detail);
    pages.push(reply.value.clusters.map(({ cluster_id }) => cluster_id));
    cursor = reply.value.next_cursor;
  }
  expect(pages).toHaveLength(2);
  expect(pages.flat()).toEqual(ids);
});

function catalogOf(records: readonly Partial<ClusterRecord>[]): (filter: ClusterFilter) => Page {
  const catalog = new Catalog(self, 1);
  vi.spyOn(catalog.directory, "isGone").mockReturnValue(false);
  for (const record of records.map((given) => clusterRecord({ verified: true, ...given })))
    catalog.changed("h", recordKeys.cluster(record.clusterId), record, 0);
  return (filter) => {
    const reply = listClusters(catalog, self, filter, 0);
    if (!reply.ok) throw new Error(reply.problem.detail);
    return reply.value;
  };
}

function offering(...names: string[]): Pick<ClusterRecord, "services"> {
  const [usual] = clusterRecord({}).services as [OfferedService];
  return { services: names.map((name) => ({ ...usual, name })) };
}

const SHOP: readonly Partial<ClusterRecord>[] = [
  { clusterId: "A-Dublin", region: "eu-west", ...offering("Checkout", "search") },
  { clusterId: "b", region: "eu-west", state: "critical", ...offering("search") },
  { clusterId: "c", namespace: "mail", state: "draining", ...offering("search") },
  { clusterId: "d", endpoints: [{ url: "http://127.0.0.1:8123/v(2)", weight: 1 }], ...offering("pay") },
];

test.each([
  ["a-DUB", "A-Dublin"],
  ["checkout", "A-Dublin"],
  ["MAIL", "c"],
  [" search,  eu-west ", "A-Dublin b"],
  [":8123/v(2", "d"],
  ["drain", "c"],
  ["healthy", "A-Dublin d"],
  ["unhealthy eu-west", "b"],
  ["down", "b c"],
  ["dr", ""],
  [".*", ""],
  [" ", "A-Dublin b c d"],
])("REG-172: the search %j finds %j", (search, expected) => {
  const { clusters, totals } = catalogOf(SHOP)({ search, totals: "services" });
  expect(clusters.map(({ cluster_id }) => cluster_id).join(" ")).toBe(expected);
  expect(totals?.found).toBe(clusters.length);
  expect(catalogOf(SHOP)({ search }).clusters).toEqual(clusters);
});

test("REG-172: totals count a service in each namespace, with all its clusters, and only what the caller may see", () => {
  const list = catalogOf(SHOP);
  const inMail = { namespace: "mail", name: "search", clusters: 1, healthy: 0 };
  const inDefault = { namespace: "default", name: "search", clusters: 2, healthy: 1 };
  const all = { clusters: 4, unhealthy: 2, has_namespaces: true };
  expect(list({ totals: "services", search: "search" }).totals).toEqual({
    ...all,
    found: 3,
    found_services: 2,
    services: [inMail, inDefault],
  });
  expect(list({ totals: "services", search: "dublin", service: "search" }).totals?.services).toEqual([inDefault]);
  expect(list({ totals: "services", within: ["mail"] }).totals).toMatchObject({ clusters: 1, services: [inMail] });
  expect(list({ totals: "services", within: ["default"] }).totals?.has_namespaces).toBe(false);
  expect(list({}).totals).toBeUndefined();
});

test("REG-172: a page with totals stays small with 20,000 clusters and services, and begins with the one that is down", () => {
  const list = catalogOf(
    Array.from({ length: 20_000 }, (_, i) => ({
      clusterId: `c${i}`,
      state: i === 9_999 ? "critical" : "passing",
      ...offering(`s${i}`),
    })),
  );
  const page = list({ totals: "services", limit: 50 });
  expect(page.totals).toMatchObject({ clusters: 20_000, found_services: 20_000, unhealthy: 1 });
  expect([page.totals?.services.length, page.totals?.services[0]?.name]).toEqual([100, "s9999"]);
  expect(JSON.stringify(page).length).toBeLessThan(64_000);
  expect(list({ search: "C19999" }).clusters).toHaveLength(1);
});
