/** Shows a page more clusters than a test could register. The hubs' own code answers its listings. */
import type { Page } from "playwright-core";
import { recordKeys } from "../../hub-core/base/wire/catalog.ts";
import { Catalog } from "../../hub-core/catalog/registry/merged/catalog.ts";
import { clusterRecord } from "../../hub-core/catalog/registry/records/records.test-helper.ts";
import { listClusters } from "../../hub-core/catalog/registry/requests/listing.ts";

const coordinates = { latitude: 0, longitude: 0 };
const HUB = { hubId: "h", tier: "global", region: "r", coordinates, parent: null, address: "" } as const;
const NO_NAMES = { count: 0, names: [], regions: [] };

/** Each service has ten clusters. Returns the searches that the page asks for, as a list that grows. */
export async function pretendClusters(page: Page, count: number): Promise<readonly string[]> {
  const catalog = new Catalog(HUB, 1);
  for (let number = 0; number < count; number++) {
    const clusterId = `copy-${String(number).padStart(5, "0")}`;
    const services = clusterRecord().services.map((one) => ({ ...one, name: `service-${Math.floor(number / 10)}` }));
    catalog.changed(HUB.hubId, recordKeys.cluster(clusterId), clusterRecord({ clusterId, services }), 0);
  }
  const searches: string[] = [];
  await page.route("**/api/clusters?*", (route) => {
    const query = Object.fromEntries(new URL(route.request().url()).searchParams);
    searches.push(query.search ?? "");
    const reply = listClusters(catalog, HUB, { ...query, limit: Number(query.limit ?? 100) }, 0);
    return route.fulfill({ json: reply.ok && reply.value });
  });
  await page.route("**/api/topology/overview*", async (route) => {
    const omitted = { clusters: [], unserved: NO_NAMES, rerouted: NO_NAMES };
    const real = await route.fetch().then(
      (response) => response.json(),
      () => null,
    );
    await route.fulfill({ json: { ...real, omitted } });
  });
  return searches;
}
