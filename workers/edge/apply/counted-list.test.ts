import { expect, test } from "vitest";
import type { SiteList } from "../../../hub-core/apply/answers.ts";
import { withCounts } from "./counted-list.ts";

test("the short list counts all clusters, and names those with failing endpoints", () => {
  const sick = { cluster_id: "b", failing_endpoints: [{ url: "https://b.test", reason: "answers 500" }] };
  const list = { sites: [], services: [{ name: "shop", clusters: [{ cluster_id: "a" }, sick] }] };
  expect(withCounts(list as unknown as SiteList).services).toEqual([
    { name: "shop", clusters: [sick], cluster_count: 2 },
  ]);
});
