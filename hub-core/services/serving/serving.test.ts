import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Arm } from "../../base/config/hub-config.ts";
import { onItsSide } from "../../catalog/routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../catalog/routing/testing/question.ts";
import { routerOver } from "../../catalog/routing/testing/router.ts";
import { serversOf } from "./serving.ts";

const HERE = { latitude: 0, longitude: 0 };
const arm = (version: string, share: number, canary?: Arm["canary"]): Arm => ({
  version,
  tags: [],
  share,
  ...(canary && { canary }),
});
const anyArms = fc.constantFrom<Arm[]>(
  [],
  [arm("1", 0.5), arm("2", 0.5)],
  [arm("2", 0, "stopped")],
  [arm("3", 0.5, "running"), arm("2", 0, "stopped")],
  [arm("3", 1, "promoted"), arm("2", 0, "stopped"), arm("1", 0, "promoted")],
);
const anyCluster = fc.record({
  state: fc.constantFrom("passing", "passing", "passing", "critical", "draining", "maintenance"),
  version: fc.constantFrom("1", "2", "3", null),
  priority: fc.nat(1),
  vouched: fc.constantFrom(true, true, false),
});
const anyActive = fc.constantFrom(undefined, undefined, undefined, null, "c0");

test("SITE-19: the clusters that serve are exactly those that the router chooses", async () => {
  await fc.assert(
    fc.property(fc.array(anyCluster, { minLength: 1, maxLength: 4 }), anyArms, anyActive, (clusters, arms, active) => {
      const hub = hubView({ hubId: "hub", at: HERE });
      const catalog = new MemoryCatalog().putHub(hub);
      for (const [i, { state, version, priority, vouched }] of clusters.entries()) {
        const record = { state, metadata: { routing: { priority } } };
        catalog.putCluster(clusterView(`c${i}`, { vouched, service: { version }, record }));
      }
      const router = routerOver(catalog, hub);
      const splits = { api: arms };
      const question = { ...plainQuestion("api", HERE), ...(active !== undefined && { active }) };
      const shares = [0, 9_999].flatMap((part) => router.shares(onItsSide({ ...question, part }, splits), 1));
      const serving = serversOf({ catalog, splits, activeOf: () => active }, "default", "api").filter(
        (one) => one.serves,
      );
      expect(new Set(serving.map(({ id }) => id))).toEqual(new Set(shares.map(({ to }) => to)));
    }),
    { numRuns: 500 },
  );
});
