import { expect, test } from "vitest";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { NO_OVERRIDES } from "../../lib/proxy/overrides.ts";
import { checksOf, checkUsage } from "./bill/check-usage.ts";
import { deployable } from "./deployable.ts";
import { type DeployableSites, deployableSites } from "./deployable-sites.ts";
import { type Answers, federationText, sitesText } from "./first-files.ts";
import { planOf } from "./plan.ts";
import type { SiteScript } from "./site-script.ts";
import { type SiteStep, servesUnrouted, siteStep } from "./site-step.ts";

const WWW = "www.shop.test";
const copies = ["https://93.184.215.1", "http://93.184.215.2"].map((url) => ({
  url,
  place: "London",
  coordinates: { latitude: 51.5, longitude: 0 },
}));
const ANSWERS: Answers = { name: "shop", hosts: [WWW], check: "/", copies, delivery: "dns" };
const deployed = deployable(federationText(ANSWERS), "");

function sitesWith(from = "", to = ""): DeployableSites {
  const parsed = parseSitesFile(sitesText(ANSWERS).replace(from, to), { DNS_TOKEN: "t" }, () => expect.unreachable());
  return deployableSites([parsed.ok ? parsed.value.declaration : expect.unreachable()], deployed.federation);
}

test("a host with delivery: dns gets no Worker, and its bare addresses get records without host_header", () => {
  expect(sitesWith("    host_header: site\n")).toMatchObject({
    hosts: [],
    direct: [WWW],
    warnings: [],
    routed: [{ rule: "site", endpoints: copies.map(({ url }) => url), needRelay: [copies[0]?.url] }],
  });
});

test("a wildcard whose route would cover such a host is an obstacle", () => {
  const { obstacles } = sitesWith("sites:\n", 'sites:\n  - { hosts: ["*.shop.test"], service: web }\n');
  expect(obstacles).toEqual([expect.stringContaining("the same delivery")]);
});

test("plan has both prices, and that of DNS does not depend on the traffic", () => {
  const [quiet, busy] = [0, 10_000].map((siteRps) =>
    planOf(deployed, {}, { profiles: ["economy"], rps: 0, scrapeInterval: 0, siteRps }, sitesWith()),
  );
  expect([busy?.bills, busy?.paid_plan_reasons]).toEqual([quiet?.bills, []]);
  expect(busy?.sites?.monthly_by_delivery.dns).toBeLessThanOrEqual(6);
  expect(busy?.sites?.monthly_by_delivery.proxy).toBeGreaterThan(8_000);
});

test("three regions check a URL from outside at every sixth beat, which is billed", () => {
  const [on = 0, off = 0] = [`"https://${WWW}"`, "false"].map((value) => {
    const checks = checksOf(sitesWith("delivery: dns", `outside_check: ${value}`));
    return checkUsage(deployed.federation, "economy", checks).edge_requests;
  });
  expect(on - off).toBeCloseTo((3 * 30 * 86_400) / 54);
});

test.each([
  [[WWW], [], [WWW]],
  [[WWW], [WWW], [WWW]],
  [[], [WWW], []],
])(
  "after a deployment with the routes %j and DNS for %j, %j is handed over and not released",
  (hosts, direct, handedOver) => {
    const before = { build: "", hosts, overrides: { ...NO_OVERRIDES, direct }, secrets: [] };
    expect(siteStep({} as SiteScript, before, [], false, [WWW])).toMatchObject({ handedOver, released: [] });
  },
);

test("a deployment changes Host only for a host that the script has served without an override", () => {
  const hosts = ["plain.test", "routed.test"];
  const before = { build: "", hosts, overrides: { ...NO_OVERRIDES, zones: { "routed.test": "test" } }, secrets: [] };
  const step = siteStep({} as SiteScript, before, [...hosts, "new.test"], false, [WWW]) as SiteStep;
  expect([...step.hosts, WWW].filter((host) => servesUnrouted(step, host))).toEqual(["plain.test"]);
});
