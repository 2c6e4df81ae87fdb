import { expect, test } from "vitest";
import { ejectionOf } from "../../../base/checks/endpoints.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord } from "../../../base/wire/catalog.ts";
import { newsOf } from "./heartbeat-news.ts";

const A = "https://a.example";
const B = "https://b.example";
const shop = { name: "shop", load: 0.3, healthy: true };
const passing = {
  ...CLUSTER_DEFAULTS,
  state: "passing",
  load: 0.3,
  endpoints: [{ url: A }, { url: B }],
  services: [shop],
};
const withoutB = { failingEndpoints: [{ index: 1, cause: "report" }] };
const ejected = ejectionOf(passing as unknown as ClusterRecord, ["shop"], 100);
const withoutShop = { services: [{ ...shop, healthy: false }] };

test.each([
  [{}, {}, "none"],
  [{ load: 0.39, inFlight: 7, services: { shop: { load: 0.21, healthy: true } } }, {}, "none"],
  [{ services: { other: { healthy: false } } }, {}, "none"],
  [{}, { state: "draining" }, "none"],
  [{ failingEndpoints: [B] }, withoutB, "none"],
  [{ failingEndpoints: [A] }, { endpoints: [{ url: A }] }, "none"],
  [{}, { failingEndpoints: [{ index: 1, reason: "connection refused" }] }, "none"],
  [{ services: { shop: { healthy: false } } }, withoutShop, "none"],
  [{ load: 1 }, { load: 1 }, "none"],
  [{}, { state: "warning" }, "none"],
  [{ load: 0.9, services: { shop: { healthy: false } } }, { ...withoutShop, state: "critical" }, "none"],
  [{ load: 0.4 }, {}, "minor"],
  [{ services: { shop: { load: 0.2 } } }, {}, "minor"],
  [{ load: 1 }, { load: 0.99 }, "minor"],
  [{ load: 0.95 }, { load: 1 }, "minor"],
  [{}, { state: "critical", healthCheck: { url: A } }, "minor"],
  [{}, { state: "critical" }, "major"],
  [{}, withoutB, "major"],
  [{ services: { shop: { healthy: true } } }, { ...withoutShop, state: "critical" }, "major"],
  [{ load: 1 }, {}, "major"],
  [{ services: { shop: { load: 1 } } }, {}, "major"],
  [{ services: { shop: { healthy: false } } }, {}, "major"],
  [{ failingEndpoints: [A, B] }, withoutB, "major"],
  [{ failingEndpoints: [B] }, { failingEndpoints: [{ index: 1, ...ejected }] }, "major"],
])("ROUTE-83: the heartbeat %j of a record with %j is news of the kind %s", (report, fields, news) => {
  expect(newsOf(report, { ...passing, ...fields } as unknown as ClusterRecord)).toBe(news);
});
