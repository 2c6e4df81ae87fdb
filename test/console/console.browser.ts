/** Tests the console in Chromium against a planet whose regions fail. */
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { LocalPlanet } from "../planet/local-planet.ts";
import { PATIENCE_MS, served } from "../planet/questions.ts";
import { startBrowser } from "./browser.ts";
import { pretendClusters } from "./large-catalog.ts";
import { startReverseProxy } from "./reverse-proxy.ts";
import { viewsOf } from "./screenshots.ts";
import { Visitor } from "./visitor.ts";

/** For each view's URL, a text that only this planet's data produces. */
const SHOWN: Readonly<Record<string, string>> = {
  services: "london-1",
  map: "eu-west",
  sites: "No sites yet",
  incidents: "Nobody is notified",
  "routes?service=checkout&from=london": "london-1",
  "what-if?fail=eu-west": "Rerouted traffic",
  state: "config/rate",
  events: "frankfurt-1",
  membership: "regional-eu",
  gossip: "eu-west",
  consensus: "regional-eu",
  metrics: "regional-us",
};

let planet: LocalPlanet;
let browser: Browser;
let visitor: Visitor;

beforeAll(async () => {
  planet = await LocalPlanet.at("test/planet/three-regions.yaml");
  [browser] = await Promise.all([startBrowser(), planet.start()]);
  await served(planet, null, "/api/state/config%2Frate", { method: "PUT", role: "operator", body: 100 });
});

afterAll(async () => {
  await browser?.close();
  await planet?.remove();
});

afterEach(async () => {
  if (!visitor) return;
  expect(visitor.errors).toEqual([]);
  expect([...visitor.origins]).toEqual([new URL(visitor.url).origin]);
  await visitor.leave();
});

async function arrive(role: "viewer" | "operator" | "admin", view: string): Promise<Visitor> {
  visitor = await Visitor.arrive(browser, planet.state.url);
  await visitor.open(view, planet.state.tokens[role]);
  return visitor;
}

test("the console opens on the map, and the browser's back button still leaves it", async () => {
  const { page } = await arrive("viewer", "");
  await page.getByRole("heading", { level: 1, name: "Map" }).waitFor();
  expect(page.url()).toBe(`${visitor.url}/console/map`);
  await page.goBack();
  expect(page.url()).toBe("about:blank");
});

test("every view opens by URL, shows current data and is accessible in both themes and on a phone", async () => {
  await arrive("admin", "");
  const addressed = Object.keys(SHOWN).map((address) => address.split("?")[0]);
  expect(await viewsOf(visitor.page)).toEqual(addressed);
  for (const [address, text] of Object.entries(SHOWN)) {
    await visitor.open(address);
    await visitor.sees(text);
    await visitor.findsItGood();
  }
});

test("every view works behind a reverse proxy with a sub-path", async () => {
  const proxy = await startReverseProxy(planet.state.url, "/console/mpreg");
  onTestFinished(proxy.close);
  visitor = await Visitor.arrive(browser, proxy.url);
  const { page } = visitor;
  await page.goto(`${proxy.url}/#token=${planet.state.tokens.viewer}`);
  await page.getByRole("link", { name: "Map" }).click();
  await page.locator('.land[d^="M"]').waitFor();
  for (const [address, text] of Object.entries({ ...SHOWN, "state/?key=config/rate": "Revision" })) {
    await visitor.open(address);
    await visitor.sees(text);
  }
  await page.getByRole("link", { name: "Membership" }).click();
  expect(page.url()).toBe(`${proxy.url}/console/membership`);
  expect(proxy.strays).toEqual([]);
});

test("a regional key is created, listed, edited and deleted without touching the global key of that name", async () => {
  const { page } = await arrive("operator", "state");
  const read = async (scope: string) => (await served(planet, null, `/api/state/config%2Frate?scope=${scope}`)).body;
  const list = page.getByRole("region", { name: "Scope eu-west" });
  await page.getByText("New key").click();
  await page.getByRole("textbox", { name: "Key" }).fill("config/rate");
  await page.getByRole("combobox", { name: /^Scope/ }).selectOption("eu-west");
  await page.getByLabel("Value").fill("first");
  await page.getByRole("button", { name: "Write" }).click();
  await list.getByRole("link", { name: "config/rate" }).click();
  await page.getByRole("button", { name: "Edit" }).click();
  await page.getByLabel("New value").fill("second");
  await page.getByRole("button", { name: "Overwrite" }).click();
  await page.getByRole("region", { name: "config/rate" }).getByText('"second"').waitFor();
  expect(await read("region:eu-west")).toMatchObject({ value: "second" });
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("button", { name: "Yes, delete" }).click();
  await list.getByText("No keys").waitFor();
  expect(await read("global")).toMatchObject({ value: 100 });
});

test("a viewer finds a regional lock among the leases, and sees its holder and the lease's other keys", async () => {
  const scope = ["--scope", "eu-west"];
  const lease = (await planet.mpreg("leases", "grant", "1h", ...scope)).stdout.trim();
  onTestFinished(async () => void (await planet.mpreg("leases", "revoke", lease, "--yes", ...scope)));
  for (const key of ["locks/report", "workers/7"]) {
    const path = `/api/state/${encodeURIComponent(key)}?scope=region:eu-west&lease=${lease}`;
    await planet.call(null, path, { method: "PUT", role: "operator", body: "worker-7" });
  }
  const { page } = await arrive("viewer", "state");
  const rowOf = (table: string) => page.getByRole("table", { name: table }).getByRole("row").filter({ hasText: lease });
  await rowOf("Keys of eu-west").filter({ hasText: "locks/report" }).getByText('"worker-7"').waitFor();
  await page.getByRole("button", { name: "Leases" }).click();
  await rowOf("Leases of eu-west").filter({ hasText: "3,600 s" }).getByRole("link", { name: "locks/report" }).click();
  const details = page.getByRole("region", { name: "locks/report" });
  await details.getByText('"worker-7"').waitFor();
  await details.getByRole("link", { name: "workers/7" }).waitFor();
  await visitor.findsItGood();
});

test("a user can sign in and out, and an invalid token is rejected", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  await visitor.open("membership");
  await page.getByLabel("Token").fill("nonsense");
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("alert").waitFor();
  await page.getByLabel("Token").fill(planet.state.tokens.viewer);
  await page.keyboard.press("Enter");
  await visitor.sees("regional-eu");
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByLabel("Token").waitFor();
  expect(await page.getByText("regional-eu").count()).toBe(0);
});

test("a viewer sees neither write controls nor the audit log", async () => {
  await arrive("viewer", "consensus");
  const { page } = visitor;
  await visitor.sees("regional-eu");
  expect(await page.getByText("Propose", { exact: true }).count()).toBe(0);
  await visitor.open("state?key=config/rate");
  await visitor.sees("Revision");
  expect(await page.getByRole("button", { name: /Edit|Delete/ }).count()).toBe(0);
  await visitor.open("services");
  await visitor.sees("frankfurt-1");
  expect(await page.getByRole("button", { name: /Add|Drain|Remove/ }).count()).toBe(0);
  await visitor.open("events");
  await visitor.sees("frankfurt-1");
  expect(await page.getByRole("button", { name: "audit" }).count()).toBe(0);
});

test("the audit log says how far back it reaches, and can show only administrative changes", async () => {
  await planet.mpreg("state", "put", "audited", "1");
  await arrive("admin", "events?kind=audit");
  await visitor.sees("global:audited");
  await visitor.sees(/Administrative changes are complete since \d+ \w+ \d{4}/);
  await visitor.page.getByRole("button", { name: "administrative" }).click();
  await visitor.page.getByText("global:audited").waitFor({ state: "detached" });
});

test("an admin of one namespace sees its actions, but no federation-wide ones", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  const refused: string[] = [];
  page.on("response", (response) => {
    if (response.status() === 403) refused.push(response.url());
  });
  const { stdout: limited } = await planet.mpreg("token", "issue", "--role", "admin", "--namespace", "payments");
  await visitor.open("state", limited.trim());
  await page.getByText("New key").waitFor();
  expect(await page.getByLabel("Key prefix").inputValue()).toBe("payments/");
  await visitor.open("events");
  await visitor.sees("regional-eu");
  expect(await page.getByRole("button", { name: /audit|keys/ }).count()).toBe(0);
  await visitor.open("gossip");
  await visitor.sees("eu-west");
  expect(await page.getByRole("button", { name: "Send" }).count()).toBe(0);
  expect(refused).toEqual([]);
});

test("an event-driven view stays marked as live while no events arrive", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  await page.clock.install({ time: "2030-01-01" });
  await page.addInitScript(`
    globalThis.polls = [];
    const send = fetch;
    globalThis.fetch = (path, init) => {
      const response = send(path, init);
      if (path.endsWith("/api/session")) polls.push(response.then((answer) => answer.clone().text()));
      return response;
    };
  `);
  await visitor.open("events", planet.state.tokens.viewer);
  await visitor.sees("frankfurt-1");
  // The page's clock stands still while a poll is under way, so no answer is late.
  await page.clock.pauseAt("2030-01-02");
  const markAfter = async (ms: number): Promise<string | null> => {
    await page.evaluate("Promise.allSettled(polls)");
    await page.clock.runFor(ms);
    return page.locator(".freshness").textContent();
  };
  // The jump of the clock may have made a poll time out, and this second repeats it.
  await markAfter(1_000);
  for (let second = 1; second <= 20; second++) expect(await markAfter(1_000), `second ${second}`).toBe("live");
});

test("unbreakable names of maximum length do not make any view wider than a phone", async () => {
  const id = "x".repeat(128);
  const url = "http://127.0.0.1:9";
  const place = { latitude: 52.5, longitude: 13.4 };
  const body = { cluster_id: id, coordinates: place, endpoints: [{ url }], services: [{ name: "y".repeat(128) }] };
  await served(planet, null, "/api/clusters", { method: "POST", role: "operator", body });
  await served(planet, null, `/api/state/${"z".repeat(300)}`, {
    method: "PUT",
    role: "operator",
    body: "z".repeat(300),
  });
  await arrive("admin", "");
  const addresses = [`map?region=eu-west&cluster=${id}`, `routes?service=${"y".repeat(128)}`, `what-if?fail=${id}`];
  const details = [`cluster?id=${id}`, `service?name=${"y".repeat(128)}`];
  for (const address of [...addresses, ...details, "services", "events", `state?key=${"z".repeat(300)}`]) {
    await visitor.open(address);
    await visitor.sees(/x{100}|z{100}/);
    await visitor.findsItGood();
  }
  await served(planet, null, `/api/clusters/${id}`, { method: "DELETE", role: "operator" });
});

test("an idle page rarely redraws", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  await page.addInitScript(`
    globalThis.drawn = 0;
    const next = requestAnimationFrame;
    globalThis.requestAnimationFrame = (draw) => { drawn += 1; return next(draw); };
  `);
  await visitor.open("gossip", planet.state.tokens.viewer);
  await visitor.sees("eu-west");
  const drawn = () => page.evaluate<number>("drawn");
  const before = await drawn();
  await page.waitForTimeout(2_000);
  // Ages are drawn each second, and answers as they come.
  expect((await drawn()) - before).toBeLessThan(30);
});

test("the keyboard can skip the menu, switch views, reach their content and list the shortcuts", async () => {
  await arrive("viewer", "state");
  const { page } = visitor;
  await visitor.sees("config/rate");
  await page.getByRole("link", { name: "Skip to the view" }).press("Enter");
  expect(await page.evaluate("document.activeElement.id")).toBe("view");
  // The second key counts only within 1.5 s of the first.
  await vi.waitFor(async () => {
    await page.keyboard.press("g");
    await page.keyboard.press("c");
    await page.getByRole("heading", { level: 1, name: "Consensus" }).waitFor({ timeout: 5_000 });
  }, PATIENCE_MS);
  await page.keyboard.press("?");
  await page.getByRole("dialog").getByText("Consensus").waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: "eu-west" }).focus();
  await page.keyboard.press("Enter");
  await visitor.sees("Replicas of eu-west");
  expect(page.url()).toContain("group=eu-west");
});

test("a ballot commits after an operator votes for two of three hubs", async () => {
  await arrive("operator", "consensus");
  const { page } = visitor;
  await page.getByText("Propose", { exact: true }).click();
  await page.getByRole("textbox", { name: "Key" }).fill("config/limit");
  await page.getByLabel("Value").fill("{max: 5}");
  await page.getByLabel("Timeout").fill("600");
  await page.getByRole("button", { name: "Propose to global" }).click();
  await page.getByRole("alert").getByText("Invalid JSON").waitFor();
  await page.getByLabel("Value").fill('{"max": 5}');
  await page.getByRole("button", { name: "Propose to global" }).dblclick();
  const ballot = page.getByRole("article", { name: "Proposal of config/limit" });
  for (const hub of ["global-hub", "regional-eu"]) {
    await ballot.getByLabel("Vote as").selectOption(hub);
    await ballot.getByLabel("Reason").fill("as agreed");
    await ballot.getByRole("button", { name: "Yes" }).click();
    await ballot.getByRole("listitem").filter({ hasText: hub }).getByText("yes").waitFor();
  }
  await ballot.getByText("committed").waitFor();
  const { body } = await served(planet, null, "/api/state/config%2Flimit");
  expect(body).toMatchObject({ value: { max: 5 } });
  expect(await page.getByRole("rowheader", { name: "config/limit" }).count()).toBe(1);
});

const beat = (id: string, load: number) =>
  served(planet, null, `/api/clusters/${id}/heartbeat`, { method: "PUT", role: "operator", body: { load } });

test("a what-if simulation runs on request and not on every change", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  let asked = 0;
  page.on("request", (request) => {
    if (request.url().endsWith("/api/simulate")) asked += 1;
  });
  await visitor.open("what-if?fail=eu-west", planet.state.tokens.viewer);
  await visitor.sees("Rerouted traffic");
  for (let i = 0; i < 6; i++) {
    await beat("ashburn-1", i % 2 === 0 ? 0.2 : 0.6);
    await page.waitForTimeout(500);
  }
  expect(asked).toBe(1);
  await page.getByRole("button", { name: "Run again" }).click();
  await expect.poll(() => asked).toBe(2);
});

test("a spilled route names the preferred cluster and the reason", async () => {
  await beat("london-1", 0.5);
  const say = (what: string) =>
    served(planet, null, `/api/clusters/london-1/${what}`, { method: "POST", role: "operator" });
  expect((await say("drain")).status).toBeLessThan(300);
  await arrive("viewer", "routes?service=checkout&from=london");
  await visitor.sees(
    "Its own cluster would be london-1, which is draining; this is one of the nearest with room for it.",
  );
  expect((await say("undrain")).status).toBeLessThan(300);
});

test("an edit does not overwrite another user's concurrent change", async () => {
  await arrive("operator", "state?key=config/rate");
  const { page } = visitor;
  await page.getByRole("button", { name: "Edit" }).click();
  const value = page.getByLabel("New value");
  await value.fill("200");
  await served(planet, null, "/api/state/config%2Frate", { method: "PUT", role: "operator", body: 300 });
  await page.getByRole("button", { name: "Overwrite version" }).click();
  await visitor.sees("The key changed while");
  expect((await served(planet, null, "/api/state/config%2Frate")).body).toMatchObject({ value: 300 });
  expect(await value.inputValue()).toBe("200");
  await page.getByRole("button", { name: "Keep my edit" }).click();
  await page.getByRole("button", { name: "Overwrite version" }).click();
  await value.waitFor({ state: "detached" });
  expect((await served(planet, null, "/api/state/config%2Frate")).body).toMatchObject({ value: 200 });
});

test("a switch flips a boolean key by keyboard, keeps a text a text, and overwrites no newer value", async () => {
  const put = (key: string, body: unknown, query = "") =>
    served(planet, null, `/api/state/flags%2F${key}${query}`, { method: "PUT", role: "operator", body });
  const read = async (key: string, query = "") =>
    (await served(planet, null, `/api/state/flags%2F${key}${query}`)).body;
  const EVENTUAL = "?consistency=eventual";
  await Promise.all([put("closed", false), put("banner", "off"), put("limit", 1)]);
  await put("beta", { type: "lww", op: "set", value: false }, EVENTUAL);
  const { page } = await arrive("viewer", "state?prefix=flags/");
  await visitor.sees('"off"');
  expect(await page.getByRole("switch").count()).toBe(0);

  await visitor.open("state?prefix=flags/&only=global", planet.state.tokens.operator);
  const switchOf = (key: string, checked: boolean) => page.getByRole("switch", { name: `flags/${key}`, checked });
  await switchOf("closed", false).press("Space");
  await switchOf("closed", true).waitFor();
  await switchOf("banner", false).click();
  await switchOf("banner", true).waitFor();
  expect([await read("closed"), await read("banner")]).toMatchObject([{ value: true }, { value: "on" }]);
  expect(await page.getByRole("switch").count()).toBe(2);
  await visitor.findsItGood();

  await page.route(
    "**/api/state/flags%2Fclosed?*",
    async (route) => {
      await put("closed", "until noon");
      await route.continue();
    },
    { times: 1 },
  );
  await switchOf("closed", true).click();
  await visitor.sees("nothing was written");
  await visitor.sees('"until noon"');
  expect(await read("closed")).toMatchObject({ value: "until noon" });

  await visitor.open("state?prefix=flags/&consistency=eventual");
  await switchOf("beta", false).click();
  await expect.poll(() => read("beta", EVENTUAL)).toMatchObject({ value: true });
});

test("an edit that changes a key's type is written only after the user has accepted that", async () => {
  const path = "/api/state/typed";
  await served(planet, null, path, { method: "PUT", role: "operator", body: true });
  const { page } = await arrive("operator", "state?key=typed");
  const save = page.getByRole("button", { name: "Overwrite" });
  await page.getByRole("button", { name: "Edit" }).click();
  await page.getByLabel("New value").fill("closed");
  await save.click();
  await visitor.sees("typed holds a boolean, and would hold a text");
  expect([await save.isDisabled(), (await served(planet, null, path)).body]).toMatchObject([true, { value: true }]);
  await page.getByLabel("I accept this loss").check();
  await save.click();
  await save.waitFor({ state: "detached" });
  expect((await served(planet, null, path)).body).toMatchObject({ value: "closed" });
});

test("with 20,000 clusters, the services view draws one page, and asks neither after each event nor after each key", async () => {
  visitor = await Visitor.arrive(browser, planet.state.url);
  const { page } = visitor;
  const searches = await pretendClusters(page, 20_000);
  await page.clock.install({ time: "2030-01-01" });
  await visitor.open("services", planet.state.tokens.operator);
  await visitor.sees("20,000 clusters");
  await visitor.sees("Search to find one of the other 1,900");
  const ids = page.getByRole("table", { name: "Clusters" }).getByRole("rowheader");
  expect(await ids.count()).toBe(50);
  expect(await page.evaluate("document.querySelectorAll('*').length")).toBeLessThan(2_000);
  await page.getByRole("link", { name: "Next 50" }).click();
  await visitor.sees("copy-00050");
  expect(await ids.count()).toBe(50);

  const listings = searches.length;
  const began = Date.now();
  for (const body of [1, 2, 3, 4]) {
    const refreshed = page.waitForRequest("**/api/topology/overview*");
    await served(planet, null, "/api/state/event", { method: "PUT", role: "operator", body });
    await refreshed;
  }
  expect(searches.length - listings).toBeLessThanOrEqual(1 + (Date.now() - began) / 5_000);

  // The typing has no pause while the page's clock stands still.
  await page.clock.pauseAt("2030-01-02");
  await page.getByRole("searchbox").pressSequentially("COPY-1999");
  await vi.waitFor(async () => {
    await page.clock.runFor(100);
    await visitor.sees("10 of 20,000 clusters", 200);
  }, PATIENCE_MS);
  expect([...new Set(searches)]).toEqual(["", "COPY-1999"]);
});

test("an open page shows a region's failure and recovery without a reload", async () => {
  await arrive("viewer", "membership");
  const { page } = visitor;
  const row = page.getByRole("row").filter({ hasText: "regional-ap" }).first();
  await row.getByText("alive", { exact: true }).waitFor();
  await planet.kill("ap-southeast", { clustersLiveOn: true });
  await row.getByText("failed", { exact: true }).waitFor();
  await page.getByRole("link", { name: "Events" }).click();
  await visitor.sees("regional-ap");
  await visitor.sees("failed");
  await visitor.open("consensus");
  await page.getByRole("row").filter({ hasText: "ap-southeast" }).getByText("no answer").waitFor();
  await planet.revive("ap-southeast");
  await page.getByRole("link", { name: "Membership" }).click();
  await row.getByText("alive", { exact: true }).waitFor();
});
