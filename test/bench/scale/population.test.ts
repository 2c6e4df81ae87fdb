import { expect, test } from "vitest";
import { checkedUrls } from "../../../hub-core/base/checks/endpoints.ts";
import { recordKeys, rumor } from "../../../hub-core/base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { registrationSchema } from "../../../hub-core/catalog/registry/requests/registration-schemas.ts";
import { bodyOf, clusterOf, publishedBy } from "./population.ts";

const NOW = 1_790_000_000_000;
const clusters = Array.from({ length: 100 }, (_, i) => clusterOf(199 * i, { latitude: 53.3, longitude: -6.2 }));

test("an ordinary record takes 1,400 bytes, or slightly more", () => {
  let bytes = 0;
  for (const cluster of clusters) {
    const key = recordKeys.cluster(cluster.clusterId);
    const body = publishedBy("local-1", "eu-west", cluster, NOW);
    bytes += rumor.size(
      { origin: "local-1", seq: NOW, key, priority: "normal", expiresAt: null, body },
      NEWEST_VERSION,
    );
  }
  expect(bytes / clusters.length).toBeGreaterThanOrEqual(1_400);
  expect(bytes / clusters.length).toBeLessThan(1_430);
});

test("the API accepts an ordinary cluster, and a hub checks it only on loopback", () => {
  for (const cluster of clusters) {
    const { health_check, endpoints } = registrationSchema.parse(bodyOf(cluster));
    const dialled = checkedUrls(
      health_check?.url ?? "",
      endpoints.map(({ url }) => url),
    );
    expect([...dialled.keys()].map((url) => new URL(url).hostname)).toEqual(["127.0.0.1"]);
  }
});
