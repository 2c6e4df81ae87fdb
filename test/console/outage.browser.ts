/** An operator opens the console after an outage has begun. The tests run in order, and the outage grows. */
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { GroupStatus } from "../../hub-core/protocols/consensus/index.ts";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { startBrowser } from "./browser.ts";
import { viewsOf } from "./screenshots.ts";
import { Visitor } from "./visitor.ts";

let planet: LocalPlanet;
let browser: Browser;
let visitor: Visitor;
let page: Page;
let banner: Locator;
let killedAt: number;

async function write(scope: string): Promise<boolean> {
  const question = { method: "PUT", role: "operator", timeoutMs: 60_000, body: `in ${scope}` } as const;
  return (await planet.call("us-east", `/api/state/flag?scope=${scope}`, question)).status < 300;
}

beforeAll(async () => {
  planet = await LocalPlanet.at("test/planet/three-regions.yaml");
  [browser] = await Promise.all([startBrowser(), planet.start()]);
  // A group accepts writes before all of its hubs vote. The outages below count on a voter in each region.
  await until("all global voters", 60_000, async () => {
    const { body } = await planet.call("us-east", "/hubs/global-hub/api/consensus/status");
    const { voters, learners, outgoing } = (body as { groups: { global: GroupStatus } }).groups.global;
    return voters.length === 3 && learners.includes("regional-us") && outgoing === null;
  });
  for (const scope of ["global", "region:us-east"]) await until(`a write in ${scope}`, 30_000, () => write(scope));
  killedAt = Date.now();
  await planet.kill("eu-west");
  await until("eu-west is failed", 60_000, async () => {
    const { hubs } = await planet.registry("us-east");
    return hubs.every(({ region, state }) => region !== "eu-west" || state === "failed");
  });
  visitor = await Visitor.arrive(browser, planet.region("us-east").url);
  page = visitor.page;
  page.setDefaultTimeout(60_000);
  banner = page.getByRole("region", { name: "Federation status" });
  await visitor.open("", planet.state.tokens.operator);
});

afterAll(async () => {
  await browser?.close();
  await planet?.remove();
});

afterEach(() => expect(visitor.errors).toEqual([]));

test("every view says what is down, whether writes work and who is affected", async () => {
  for (const view of await viewsOf(page)) {
    await visitor.open(view);
    await banner.getByRole("status").getByText("eu-west is down").waitFor();
    await banner.getByText("Failing in eu-west (unreachable). Working in global, ap-southeast, us-east.").waitFor();
    await banner.getByText("Rerouted away from eu-west: checkout, search.").waitFor();
    await visitor.findsItGood();
  }
  await until("a global write", 30_000, () => write("global"));
  expect(await write("region:eu-west")).toBe(false);
});

test("the banner dates the outage from the failure, not from the visit, and says what to do", async () => {
  const visitedAt = Date.now();
  await visitor.open("events");
  await banner.getByText("What to do").click();
  const advice = banner.getByRole("listitem").filter({ hasText: "eu-west is down" });
  const since = Date.parse((await advice.locator("time").getAttribute("datetime")) ?? "");
  expect(since).toBeGreaterThanOrEqual(killedAt);
  expect(since).toBeLessThan(visitedAt);
  await advice.getByText("See EdgeDown").waitFor();
  await visitor.findsItGood();
  await advice.getByRole("link").click();
  await page.getByRole("region", { name: "Regions" }).getByRole("link", { name: "local-lon" }).waitFor();
});

test("the timeline shows that a failed hub ran before", async () => {
  await visitor.open("membership?span=1+h");
  const row = page.getByRole("row").filter({ hasText: "local-lon" });
  await row.getByRole("img", { name: /^ran before.*then failed for/ }).waitFor();
});

test("the state and metrics views name the region that they cannot read", async () => {
  await visitor.open("state");
  await page.getByRole("region", { name: "Scope eu-west" }).getByText("No hub of this scope answers").waitFor();
  await page.getByRole("region", { name: "Scope us-east" }).getByText("in region:us-east").waitFor();
  await visitor.open("metrics?region=eu-west");
  await visitor.sees("No hub of eu-west is reachable");
});

test("without a quorum, hubs are shown as degraded, writes as failing, and keys as possibly out of date", async () => {
  await visitor.open("map?hub=regional-us");
  await page.locator('.node.good[data-id="regional-us"]').waitFor();
  await planet.kill("ap-southeast");
  await banner.getByText(/Failing in global \(\d of \d required votes\)/).waitFor();
  await page.getByRole("region", { name: "regional-us" }).getByText("no quorum").waitFor();
  await page.locator('.node.doubtful[data-id="regional-us"]').waitFor();
  await page.getByRole("link", { name: /^us-east .*hubs degraded/ }).waitFor();
  expect(await write("global")).toBe(false);
  await visitor.open("state");
  const global = page.getByRole("region", { name: "Scope global" });
  await global.getByText("may be out of date").waitFor();
  await global.getByText('"in global"').waitFor();
});
