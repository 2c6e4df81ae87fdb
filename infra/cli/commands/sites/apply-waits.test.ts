import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();

test.each([
  ["failover", "single_active", [], true],
  ["failover", "single_active", ["--dry-run"], false],
  ["affinity", "cookie", [], false],
])("a change of %s to %s %j waits until the edges know of it: %s", async (field, to, flags, waits) => {
  const changes = [{ action: "change", kind: "service", name: "db", fields: [{ field, from: null, to }] }];
  const lists = { failing: [], unserved: [], pending: [], revived: [], dropped_hosts: [] };
  edge.says = () => [200, { namespace: "default", version: 2, changed: true, changes, spread_ms: 1, ...lists }];
  const { out } = await runGuarded(edge, "rollback", "--yes", "--json", ...flags);
  expect(JSON.parse(out)).toMatchObject({ version: 2 });
  expect(edge.asked.at(-1)?.url.startsWith("/api/traffic/use")).toBe(waits);
});
