/** Tests the views with a map: the overview, routes and what-if. */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { LocalPlanet } from "../planet/local-planet.ts";
import { startBrowser } from "./browser.ts";
import { Visitor } from "./visitor.ts";

let planet: LocalPlanet;
let browser: Browser;
let visitor: Visitor;

beforeAll(async () => {
  planet = await LocalPlanet.at("test/planet/three-regions.yaml");
  [browser] = await Promise.all([startBrowser(), planet.start()]);
});

afterAll(async () => {
  await browser?.close();
  await planet?.remove();
});

afterEach(async () => {
  expect(visitor.errors).toEqual([]);
  await visitor.leave();
});

async function arrive(role: "viewer" | "operator" | "admin", view: string): Promise<Page> {
  visitor = await Visitor.arrive(browser, planet.state.url);
  await visitor.open(view, planet.state.tokens[role]);
  return visitor.page;
}

test("a sign-in link's token is removed from the address bar, and is sent only in a request header", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const asked: string[] = [];
  visitor.page.on("request", (request) => asked.push(request.url()));
  await visitor.open("map", planet.state.tokens.viewer);
  await visitor.sees("All is well");
  expect(visitor.page.url()).toBe(`${planet.state.url}/console/map`);
  const [, , signature = ""] = planet.state.tokens.viewer.split(".");
  // The browser sends no fragment, though the first address has one.
  expect(asked.map((url) => url.split("#")[0]).filter((url) => url?.includes(signature))).toEqual([]);
});

test("a click on the map requests a route from there, and the decision can be replayed", async () => {
  const page = await arrive("viewer", "routes?service=search&from=London");
  await visitor.sees("london-1");
  await page.getByRole("row").filter({ hasText: "singapore-1" }).waitFor();
  await page.locator(".planet").getByText("ap-southeast").click({ force: true });
  await page
    .getByRole("region", { name: "Chosen cluster" })
    .getByRole("link", { name: "singapore-1" })
    .first()
    .waitFor();
  expect(page.url()).toMatch(/lat=-?\d+\.\d+&lon=\d+\.\d+/);
  await page.getByRole("link", { name: "Replay this route" }).click();
  await page
    .getByRole("region", { name: "Replayed route" })
    .getByRole("link", { name: "singapore-1" })
    .first()
    .waitFor();
  // A click repeats the same request from another position.
  await page.locator(".planet").getByText("us-east").click({ force: true });
  await page.getByRole("region", { name: "Chosen cluster" }).getByRole("link", { name: "ashburn-1" }).first().waitFor();
  expect(page.url()).toContain("service=search");
});

test("an unknown place gets a suggestion, and typed input is kept", async () => {
  const page = await arrive("viewer", "routes?service=checkout&from=Londom");
  await page.getByRole("button", { name: "London" }).click();
  await page.getByRole("region", { name: "Chosen cluster" }).waitFor();
  const place = page.getByLabel("Client location");
  expect(await place.inputValue()).toBe("London");
  await place.clear();
  await place.pressSequentially("Singa");
  for (let read = 0; read < 2; read++) await page.waitForResponse(/api\/topology/);
  await place.pressSequentially("pore");
  await place.press("Enter");
  await page
    .getByRole("region", { name: "Chosen cluster" })
    .getByRole("link", { name: "singapore-1" })
    .first()
    .waitFor();
});

test("the map follows what-if assumptions as they are added and removed", async () => {
  const page = await arrive("viewer", "what-if");
  await page.getByRole("button", { name: "eu-west" }).click();
  await page.getByRole("row").filter({ hasText: "stockholm-1" }).waitFor();
  await page.getByLabel("Scenario").selectOption("demand");
  await page.getByLabel("From", { exact: true }).fill("London");
  await page.getByLabel("Service", { exact: true }).fill("checkout");
  await page.getByLabel("Requests per second").fill("90000");
  await page.getByRole("button", { name: "Simulate" }).click();
  await page.getByText("London sends 90000 requests per second to checkout").waitFor();
  // This demand exceeds the total capacity.
  await page
    .locator(".outcome .bad")
    .getByText(/^[\d,]+ requests$/)
    .waitFor();
  await page.getByRole("button", { name: "Remove eu-west" }).click();
  await page.getByText("eu-west fails").waitFor({ state: "detached" });
  await visitor.findsItGood();
});

test("only an authorised user can drain and undrain a hub", async () => {
  let page = await arrive("viewer", "map?hub=local-lon");
  await page.getByRole("link", { name: "What if it fails?" }).waitFor();
  expect(await page.getByRole("button", { name: "Drain", exact: true }).count()).toBe(0);
  await visitor.leave();
  page = await arrive("admin", "map?hub=local-lon");
  await page.getByRole("button", { name: "Drain", exact: true }).click();
  await page.getByRole("button", { name: "Undrain" }).click();
  await page.getByRole("button", { name: "Drain", exact: true }).waitFor();
});

test("the page reports nothing as healthy while no edge answers, and recovers afterwards", async () => {
  const page = await arrive("viewer", "map");
  await visitor.sees("All is well");
  await page.context().setOffline(true);
  await page.getByRole("status").getByText("no edge answers").waitFor();
  await page.getByRole("link", { name: "Metrics" }).click();
  await page.context().setOffline(false);
  await visitor.sees("Routes chosen");
  await page.getByRole("link", { name: "Map" }).click();
  await visitor.sees("All is well");
});

test("the map shows a region's failure and where its clients go", async () => {
  const page = await arrive("viewer", "map");
  await visitor.sees("All is well");
  await planet.mpreg("chaos", "kill", "eu-west");
  await page.getByRole("status").getByText("eu-west is down").waitFor();
  await page.getByRole("region", { name: "Rerouted clients" }).getByText("search near").waitFor();
  await page.locator(".planet .lost").first().waitFor();
  await visitor.findsItGood();
  await planet.revive("eu-west");
  // The page reports slow links until the restarted region's round-trip times have settled.
  await visitor.sees("All is well", 60_000);
});
