import { expect, test } from "vitest";
import { clusterView } from "../../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { standingAtEdge } from "./sessions.ts";

test.each([
  [false, "usable"],
  [true, "closed"],
])("without a lease, a cookie's cluster of a service with single_active: %s is %s", (isSingleActive, standing) => {
  const mirror = { covers: () => true, cluster: () => clusterView("a", { service: { name: "web" } }) };
  const rules = { isSingleActive: () => isSingleActive, declared: () => undefined };
  const env = { sync: { held: { mirror } }, feature: { rules } } as unknown as EdgeBindings;
  expect(standingAtEdge(env, { namespace: "default", service: "web" }, "a", () => [])).toBe(standing);
});
