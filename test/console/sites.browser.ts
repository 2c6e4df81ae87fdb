/** An operator follows a site through a broken release and a dead cluster. The tests run in order. */
import { writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { PATIENCE_MS, served } from "../planet/questions.ts";
import { listen } from "../planet/site-lab.ts";
import { pageOf, SHOP } from "../planet/visitors.ts";
import { startBrowser } from "./browser.ts";
import { Visitor } from "./visitor.ts";

let planet: LocalPlanet;
let browser: Browser;
let visitor: Visitor;
let page: Page;
let banner: Locator;
let isDublinBroken = false;

const ashburn: Server = createServer((_, response) => response.end("Ashburn"));
const dublin: Server = createServer(({ url }, response) => {
  response.writeHead(isDublinBroken && url !== "/health" ? 500 : 200).end("Dublin");
});

const pay: Server = createServer(({ url }, response) => response.writeHead(url === "/wrong" ? 404 : 200).end());
let payUrl: string;

/** Returns the name of the copy that answered, or the error. */
const visitFrom = (region: string): Promise<string> => pageOf(planet.region(region).url).catch(String);

/**
 * Visits until Ashburn has answered `count` times, and returns the number of all visits that a copy has answered. The
 * copies run in this process, so they fail their checks while it stands still.
 */
async function visitAshburn(count: number): Promise<number> {
  const answers: string[] = [];
  const answeredBy = (copy: string): number => answers.filter((answer) => answer === copy).length;
  await until(`Ashburn answers ${count} visits`, PATIENCE_MS, async () => {
    answers.push(await visitFrom("us-east"));
    return answeredBy("Ashburn") === count;
  });
  return count + answeredBy("Dublin");
}

const rowOf = (table: string, name: string): Locator =>
  page.getByRole("table", { name: table }).getByRole("row").filter({ hasText: name });

/** Opens the dialog of an action, and returns it once it shows the preview. */
async function preview(action: string, expected: string | RegExp): Promise<Locator> {
  await page.getByRole("button", { name: `${action} …`, exact: true }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("row", { name: expected }).waitFor();
  return dialog;
}

beforeAll(async () => {
  planet = await LocalPlanet.at("test/planet/two-regions.yaml");
  [browser] = await Promise.all([startBrowser(), planet.start()]);
  payUrl = await listen(pay);
  const clusters = [
    { id: "web-ashburn", place: "Ashburn", endpoints: [await listen(ashburn)] },
    { id: "web-dublin", place: "Dublin", endpoints: [await listen(dublin)] },
  ];
  const file = join(planet.stateDir, "sites.yaml");
  const services = [{ name: "web", check: "/health", clusters }];
  await writeFile(file, JSON.stringify({ sites: [{ hosts: [SHOP], service: "web" }], services }));
  await planet.mpregJson("apply", file);
  visitor = await Visitor.arrive(browser, planet.state.url);
  page = visitor.page;
  page.setDefaultTimeout(60_000);
  banner = page.getByRole("region", { name: "Federation status" });
});

afterAll(async () => {
  await browser?.close();
  await planet?.remove();
  for (const server of [ashburn, dublin, pay]) server.close().closeAllConnections();
});

afterEach(() => expect(visitor.errors).toEqual([]));

test("the console opens on sites, and two clicks lead to a cluster's check", async () => {
  const visits = await visitAshburn(17);
  await visitor.open("", planet.state.tokens.viewer);
  await banner.getByText("All is well").waitFor();
  await rowOf("Sites", SHOP)
    .getByRole("cell", { name: `${visits}`, exact: true })
    .first()
    .waitFor();
  await page.getByRole("table", { name: "Applied versions" }).getByRole("rowheader", { name: "1" }).waitFor();
  await visitor.findsItGood();
  await page.getByRole("link", { name: SHOP }).click();
  await rowOf("Clusters", "web-ashburn").getByRole("cell", { name: "17", exact: true }).waitFor();
  await visitor.findsItGood();
  await page.getByRole("link", { name: "web-dublin" }).click();
  await visitor.sees(/GET http:\/\/127.0.0.1:\d+\/health/);
  await rowOf("Uptime", "web").getByText("up", { exact: true }).waitFor();
  await visitor.findsItGood();
  expect(await page.getByRole("button", { name: /Drain|maintenance/ }).count()).toBe(0);
});

async function add(fields: Readonly<Record<string, string>>): Promise<Locator> {
  const dialog = page.getByRole("dialog");
  if (!(await dialog.isVisible())) await page.getByRole("button", { name: "Add a cluster" }).click();
  for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label, { exact: true }).fill(text);
  await dialog.getByRole("button", { name: "Add", exact: true }).click();
  return dialog;
}

async function act(action: string, id: string, loss?: string): Promise<void> {
  await page.getByRole("button", { name: `${action} ${id}`, exact: true }).click();
  const dialog = page.getByRole("dialog");
  const button = dialog.getByRole("button", { name: action });
  if (loss) {
    await dialog.getByRole("alert").getByText(loss).waitFor();
    expect(await button.isDisabled()).toBe(true);
    await dialog.getByLabel("I accept this loss").check();
  }
  await button.click();
  await dialog.waitFor({ state: "detached" });
}

test("an operator adds clusters, and sees the edge's refusal or the result of the first check", async () => {
  await visitor.open("services", planet.state.tokens.operator);
  await rowOf("Services", "web").getByText("2 of 2").waitFor();
  expect(await page.getByRole("button", { name: "Remove" }).count()).toBe(0);
  const copy = { Service: "pay@1.2.0", Namespace: "shop", Endpoint: payUrl.replace("http://", ""), Check: "/health" };
  const dialog = await add({ ...copy, Id: "pay-1", Place: "Dublinn" });
  await dialog.getByRole("alert").getByText("did you mean Dublin").first().waitFor();
  await visitor.findsItGood();
  await add({ Place: "Dublin" });
  await dialog.getByText(`${payUrl}/health has passed`).waitFor();
  await dialog.getByRole("button", { name: "Close" }).click();
  await rowOf("Clusters", "pay-1").filter({ hasText: payUrl }).getByText("eu-west").waitFor();

  // The form proposes the namespace of the service.
  await add({ Id: "pay-2", Service: "pay", Endpoint: payUrl, Check: "/wrong" });
  await dialog.getByText("It is in the namespace shop").waitFor();
  await dialog.getByText("HTTP 404").waitFor();
  await dialog.getByRole("button", { name: "Close" }).click();
  await rowOf("Clusters", "pay-2").getByText("HTTP 404").waitFor();
  await rowOf("Services", "pay shop").getByText("degraded").waitFor();
  await visitor.findsItGood();
});

test("a search is kept in the address, and finds clusters by any field in any letter case", async () => {
  const ids = () => page.getByRole("table", { name: "Clusters" }).getByRole("rowheader").allInnerTexts();
  await page.getByRole("searchbox").fill("SHOP critical");
  await expect.poll(ids, { timeout: 20_000 }).toEqual(["pay-2"]);
  await page.reload();
  await visitor.sees("1 of 4 clusters");
  expect(await page.getByRole("searchbox").inputValue()).toBe("SHOP critical");
  await page.getByRole("searchbox").fill("nowhere");
  await visitor.sees("Nothing found");
  await page.getByRole("link", { name: "Show all" }).click();
  await rowOf("Services", "web").getByRole("link", { name: "2 of 2" }).click();
  await expect.poll(ids, { timeout: 20_000 }).toEqual(["web-ashburn", "web-dublin"]);
});

test("replacing, draining or removing the last healthy cluster needs a second step, and a harmless change does not", async () => {
  const clusterOf = async (id: string) => (await served(planet, null, `/api/clusters/${id}`)).body;
  await visitor.open("services");
  const dialog = await add({ Id: "pay-1", Service: "pay", Namespace: "", Endpoint: payUrl, Check: "/health" });
  await dialog.getByText("pay-1 exists in the namespace shop, and would move to the namespace default").waitFor();
  await dialog.getByText("no healthy cluster would be left").waitFor();
  await visitor.findsItGood();
  await dialog.getByLabel("Id", { exact: true }).press("Enter");
  await dialog.getByLabel("I accept this loss").check();
  expect(await clusterOf("pay-1")).toMatchObject({ namespace: "shop" });
  // The acceptance does not carry over to other input.
  await add({ Namespace: "shop", Service: "pay@1.3.0" });
  await dialog.getByText("would be replaced").waitFor();
  expect(await dialog.getByRole("button", { name: "Replace" }).isDisabled()).toBe(true);
  await dialog.getByLabel("I accept this loss").check();
  await dialog.getByRole("button", { name: "Replace" }).click();
  await dialog.getByText("has passed").waitFor();
  await dialog.getByRole("button", { name: "Close" }).click();
  await rowOf("Clusters", "pay-1").getByText("pay@1.3.0").waitFor();

  await act("Remove", "pay-2");
  await act("Drain", "pay-1", "no healthy cluster would be left");
  await rowOf("Services", "pay shop").getByText("down").waitFor();
  await visitor.findsItGood();
  await act("Undrain", "pay-1");
  await rowOf("Services", "pay shop").getByText("up", { exact: true }).waitFor();
  // The guard also holds while no hub can simulate.
  await page.route("**/api/simulate", (route) => route.abort());
  await act("Remove", "pay-1", "no healthy cluster would be left");
  await page.unroute("**/api/simulate");
  await rowOf("Clusters", "pay-1").waitFor({ state: "detached" });
});

test("a copy whose maintenance window is planned covers a drain long before, but no removal", async () => {
  const dialog = page.getByRole("dialog");
  for (const id of ["tax-1", "tax-2"])
    await planet.mpregJson("register", "--id", id, "--service", "tax", "--endpoint", payUrl);
  await planet.mpregJson("clusters", "maintenance", "tax-2", "--from", "2h", "--for", "1h");
  await visitor.open("services", planet.state.tokens.operator);
  await act("Drain", "tax-1");
  await act("Undrain", "tax-1");
  await page.getByRole("button", { name: "Remove tax-1", exact: true }).click();
  await dialog.getByText("tax-2 does not count as healthy, because its maintenance window begins").waitFor();
  expect(await dialog.getByRole("button", { name: "Remove" }).isDisabled()).toBe(true);
  await dialog.getByRole("button", { name: "Cancel" }).click();
  for (const id of ["tax-1", "tax-2"]) await planet.mpregJson("clusters", "remove", id, "--yes");
});

test("maintenance first shows which clients would move, and starts only when it is confirmed", async () => {
  await visitor.open("cluster?id=web-dublin", planet.state.tokens.operator);
  await visitFrom("eu-west");
  const dialog = await preview("Start maintenance", "web near eu-west web-ashburn web-dublin");
  await visitor.findsItGood();
  await expect.poll(() => visitFrom("eu-west")).toBe("Dublin");
  await dialog.getByLabel("Duration").selectOption("1 hour");
  await dialog.getByRole("button", { name: "Start maintenance" }).click();
  await expect.poll(() => visitFrom("eu-west"), { timeout: 20_000 }).toBe("Ashburn");

  await visitor.open("what-if");
  await visitor.page
    .getByRole("table", { name: "Weak spots" })
    .getByText("web would not survive the loss of web-ashburn: no other cluster is left")
    .waitFor();

  await visitor.open("cluster?id=web-ashburn");
  const last = await preview("Drain", "web near eu-west none web-ashburn");
  await last.getByText("web: no healthy cluster would be left").waitFor();
  expect(await last.getByRole("button", { name: "Drain" }).isDisabled()).toBe(true);
  await last.getByRole("button", { name: "Cancel" }).click();
  await expect.poll(() => visitFrom("us-east")).toBe("Ashburn");

  await visitor.open("cluster?id=web-dublin");
  const ending = await preview("End maintenance", "web near eu-west web-dublin web-ashburn");
  await ending.getByRole("button", { name: "End maintenance" }).click();
  await expect.poll(() => visitFrom("eu-west"), { timeout: 60_000, interval: 50 }).toBe("Dublin");
});

test("a cluster that passes its check and answers 500 is named in the banner, and can be drained", async () => {
  await visitor.open("");
  isDublinBroken = true;
  const traffic = setInterval(() => void visitFrom("eu-west"), 50);
  try {
    await banner
      .getByRole("status")
      .getByText(/% of the recent requests to web failed/)
      .waitFor();
    await banner.getByRole("definition").getByText("The errors come from web-dublin.").waitFor();
    await rowOf("Sites", SHOP).getByText("failing").waitFor();
    await page
      .getByText(/web-dublin at http.+: answered 500/)
      .first()
      .waitFor();
    await visitor.findsItGood();
    await banner.getByRole("definition").getByRole("link").first().click();
    await page.getByRole("region", { name: "Who saw what" }).waitFor();
    await visitor.findsItGood();
  } finally {
    clearInterval(traffic);
  }
  await visitor.open("cluster?id=web-dublin");
  await visitor.sees("answers visitors with 5xx");
  await page.getByLabel("Request id").fill("none");
  await visitor.sees("No recent request with this id");
  await (await preview("Drain", "web near eu-west web-ashburn")).getByRole("button", { name: "Drain" }).click();
  await expect.poll(() => visitFrom("eu-west"), { timeout: 20_000 }).toBe("Ashburn");
  isDublinBroken = false;
  await (await preview("Undrain", "web near eu-west web-dublin")).getByRole("button", { name: "Undrain" }).click();
  await page.getByRole("button", { name: "Drain …", exact: true }).waitFor();
});

test("a dead cluster's page shows its downtime, and leads to the incident with the failed check", async () => {
  await visitor.open("cluster?id=web-ashburn");
  ashburn.close().closeAllConnections();
  await rowOf("Uptime", "web").getByText("down", { exact: true }).waitFor();
  await page
    .getByRole("table", { name: "Incidents" })
    .getByRole("link", { name: /web-ashburn/ })
    .first()
    .click();
  await page.getByRole("region", { name: "Who saw what" }).getByText("cannot connect").first().waitFor();
  await visitor.findsItGood();
});

test("a canary is listed with the reason why it waits, and then as stopped", async () => {
  await planet.mpregJson("canary", "start", "web", "--to", "2.5.0");
  await visitor.open("", planet.state.tokens.viewer);
  await rowOf("Canaries", "It waits: no healthy cluster has version 2.5.0").waitFor();
  expect((await planet.mpreg("canary", "stop", "web")).code).toBe(1);
  await rowOf("Canaries", "Version 2.5.0 of web was stopped").waitFor();
  await visitor.findsItGood();
});

test("a host's DNS records are shown with their reason, and a pause is shared with the command", async () => {
  const namespace = "files";
  const host = "files.shop.test";
  // This server is both the cluster and a webhook that cannot list records.
  const server = createServer((_, response) => response.end());
  onTestFinished(() => server.close().closeAllConnections());
  const url = await listen(server);
  const dns = { provider: "webhook", url, secret: btoa("a secret of 24 bytes or more") };
  const sites = [{ hosts: [host], service: "files", delivery: "dns" }];
  const services = [{ name: "files", check: "/", clusters: [{ id: "files-1", place: "Dublin", endpoints: [url] }] }];
  const file = join(planet.stateDir, "files.yaml");
  await writeFile(file, JSON.stringify({ namespace, dns, sites, services }));
  await planet.mpregJson("apply", file, "--take-over");
  await visitor.open("", planet.state.tokens.admin);
  await rowOf(`Changes of ${host}`, "127.0.0.1 (files-1) passes its checks").waitFor();
  await visitor.findsItGood();
  await page.getByRole("button", { name: "Pause failover" }).click();
  await page.getByRole("button", { name: "Resume failover" }).waitFor();
  await planet.mpregJson("dns", "resume", host, "--namespace", namespace);
  await page
    .getByRole("region", { name: `DNS of ${host}` })
    .getByText("in sync")
    .waitFor();
});
