/** docs/reference/LIMITS.md against the hubs and the tests that it speaks of. */
import { expect, test } from "vitest";
import { sections } from "../../hub-core/base/config/section-schemas.ts";
import { BOUNDS } from "../../hub-core/base/telemetry/drops.ts";
import type { Hub } from "../../hub-core/hub/index.ts";
import { limitsOf } from "../../hub-core/hub/reports/limits.ts";
import { SITE_BOUNDS } from "../../hub-core/services/telemetry.ts";
import { ALERTS, RECORDINGS } from "../../infra/monitoring/files.test-helper.ts";
import { read } from "../../infra/monitoring/promql.test-helper.ts";
import { federation, realHubs, World } from "../simulation/index.ts";
import { readText } from "./source-files.ts";

const page = readText("docs/reference/LIMITS.md");
const hubLimits = [...page.matchAll(/^\| `(\w+)` \|.+\| (?:`([A-Z]\w+)`|–) \|$/gm)].map(
  ([, limit = "", alert = null]) => ({ limit, alert }),
);

const specification = readText("hub-core/SPEC/limits.md");
const tests = [...specification.matchAll(/^\| `(\w+)` \| `(.+?)` \| (.+) \|$/gm)].map(
  ([, limit, file = "", title = ""]) => ({ limit, file, title }),
);

test("every limit that a hub tells of is in docs/reference/LIMITS.md, and no other", () => {
  const world = new World({ seed: 1, topology: federation(4, "responsive"), kind: realHubs });
  for (const hub of world.hubs) world.start(hub);
  const told = world.hubs.flatMap(({ machine }) => Object.keys(limitsOf(machine as Hub, world.clock.now)));
  expect(hubLimits.map(({ limit }) => limit).sort()).toEqual([...new Set(told)].sort());
});

/** Limits that an expression looks at, by itself or by what was recorded for it. */
function watchedBy(expr: string): RegExp[] {
  const own = [...expr.matchAll(/federation_limit_used\{limit=~?"([^"]+)"/g)].map(([, limits]) => `^(?:${limits})$`);
  const metrics = read(expr).selectors.map(({ metric }) => metric);
  const recorded = RECORDINGS.filter(({ record }) => metrics.includes(record)).flatMap((rule) => watchedBy(rule.expr));
  return [...own.map((limits) => new RegExp(limits)), ...recorded];
}

test("docs/reference/LIMITS.md: each limit has the alert that it is said to have, and no other", () => {
  const alerts = ALERTS.map(({ alert, expr }) => ({ alert, watched: watchedBy(expr) }));
  const alertsOf = (limit: string) =>
    alerts.filter(({ watched }) => watched.some((limits) => limits.test(limit))).map(({ alert }) => alert);
  for (const { limit, alert } of hubLimits) expect(alertsOf(limit), limit).toEqual(alert === null ? [] : [alert]);
  for (const limit of ["clusters", "consensus_bytes", "memory_bytes"]) expect(alertsOf(limit), limit).toHaveLength(1);
});

test("every limit of the configuration is in docs/reference/LIMITS.md", () => {
  const configured = Object.keys(sections.limits.unwrap().shape).filter((key) => key.startsWith("max_"));
  expect(configured).toContain("max_clusters");
  for (const key of configured) expect(page).toContain(`| \`limits.${key}\` |`);
});

test("hub-core/SPEC/limits.md names a test for every limit of a hub", () => {
  expect(hubLimits.filter(({ limit }) => !tests.some((row) => row.limit === limit))).toEqual([]);
});

function hasTest(text: string, title: string): boolean {
  return [...text.matchAll(/\btest\(\s*"(.+)"/g)].some(([, name]) => name?.includes(title));
}

test.each(tests)("hub-core/SPEC/limits.md: the test for $limit exists", ({ title, file }) => {
  expect(hasTest(readText(file), title)).toBe(true);
});

test("a title in a comment or of a skipped test does not count", () => {
  expect(hasTest('// the queue is full\ntest.skip("the queue is full", () => {});', "the queue is full")).toBe(false);
});

test("hub-core/SPEC/limits.md explains every bound that counts its drops, and no other", () => {
  const rows = specification.slice(specification.indexOf("| bound |")).split("\n");
  const counters = rows.flatMap((row) => row.split("|")[4]?.match(/(?<=`)\w+(?=`)/g) ?? []);
  expect(counters.filter((name) => !name.endsWith("_total")).sort()).toEqual([...BOUNDS, ...SITE_BOUNDS].sort());
});
