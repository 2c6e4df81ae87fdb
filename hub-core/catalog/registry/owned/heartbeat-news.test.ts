import { expect, test } from "vitest";
import { CLUSTER_DEFAULTS, type ClusterRecord } from "../../../base/wire/catalog.ts";
import { BY_AGENT } from "../health/failing-endpoints.ts";
import { newsOf } from "./heartbeat-news.ts";

const [A, B] = ["https://a.example", "https://b.example"];
const shop = { name: "shop", load: 0.3, healthy: true };
const passing = {
  ...CLUSTER_DEFAULTS,
  state: "passing",
  load: 0.3,
  endpoints: [{ url: A }, { url: B }],
  services: [shop],
};
const withoutB = { failingEndpoints: [{ index: 1, reason: BY_AGENT }] };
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
  [{ load: 0.4 }, {}, "change"],
  [{ services: { shop: { load: 0.2 } } }, {}, "change"],
  [{ load: 1 }, { load: 0.99 }, "change"],
  [{ load: 0.95 }, { load: 1 }, "change"],
  [{}, { state: "critical" }, "change"],
  [{ failingEndpoints: [A, B] }, { state: "critical" }, "change"],
  [{}, withoutB, "change"],
  [{ services: { shop: { healthy: true } } }, withoutShop, "change"],
  [{ load: 1 }, {}, "withdrawal"],
  [{ services: { shop: { load: 1 } } }, {}, "withdrawal"],
  [{ services: { shop: { healthy: false } } }, {}, "withdrawal"],
  [{ failingEndpoints: [A] }, withoutB, "withdrawal"],
])("ROUTE-83: the heartbeat %j of a record with %j is news of the kind %s", (report, fields, news) => {
  expect(newsOf(report, { ...passing, ...fields } as unknown as ClusterRecord)).toBe(news);
});
