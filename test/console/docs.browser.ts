/** Tests the page `/docs` in Chromium. Unlike the console's tests, these leave the Content-Security-Policy on. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { LocalPlanet } from "../planet/local-planet.ts";
import { startBrowser } from "./browser.ts";
import { startReverseProxy } from "./reverse-proxy.ts";

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

interface ApiDocument {
  readonly paths: Readonly<Record<string, object>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

const DESK = { width: 1_280, height: 800 };
const PHONE = { width: 390, height: 844 };

let folder: string;
/** Its open paths are those of the guides' files. */
let planet: LocalPlanet;
/** It needs a token for /openapi.json too. */
let closed: LocalPlanet;
let browser: Browser;
let described: ApiDocument;
/** Errors of scripts, violations of the policy, and requests to other hosts. */
const faults: string[] = [];

async function planetOpening(name: string, paths: string): Promise<LocalPlanet> {
  const file = join(folder, `${name}.yaml`);
  const topology = await readFile("test/planet/one-region.yaml", "utf8");
  await writeFile(file, `${topology}\nsecurity: { authorization: { open: [${paths}] } }\n`);
  return LocalPlanet.at(file);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mpreg-docs-"));
  planet = await planetOpening("guides", "/health, /openapi.json");
  closed = await planetOpening("closed", "/health");
  [browser] = await Promise.all([startBrowser(), planet.start(), closed.start()]);
  described = (await (await fetch(`${planet.state.url}/openapi.json`)).json()) as ApiDocument;
});

afterAll(async () => {
  await browser?.close();
  await Promise.all([planet?.remove(), closed?.remove()]);
  await rm(folder, { recursive: true, force: true });
});

afterEach(() => {
  expect(faults.splice(0)).toEqual([]);
});

async function open(url: string, viewport: typeof DESK = DESK): Promise<Page> {
  const page = await browser.newPage({ viewport });
  onTestFinished(() => page.close());
  page.on("pageerror", (error) => faults.push(String(error)));
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(`requested ${request.url()}`);
  });
  await page.exposeFunction("reportFault", (fault: string) => faults.push(fault));
  await page.addInitScript(
    'addEventListener("securitypolicyviolation", (event) => reportFault("violated " + event.effectiveDirective))',
  );
  await page.goto(url);
  return page;
}

/** The entries of the list at the side, such as `GET /health`. */
async function listed(page: Page): Promise<string[]> {
  const entries = await page.locator(".nav-bar-path").allTextContents();
  return entries.map((entry) => entry.trim().replace(/\s+/, " "));
}

function choose(page: Page, method: string, path: string): Promise<void> {
  const hasText = new RegExp(`^\\s*${method}\\s+${path}\\s*$`);
  return page.locator(".nav-bar-path").filter({ hasText }).click();
}

async function enterToken(page: Page, token: string): Promise<void> {
  await page.getByRole("navigation").getByText("Authentication").click();
  const scheme = page.getByRole("listitem").filter({ hasText: "A user token" });
  await scheme.getByRole("textbox").fill(token);
  await scheme.getByRole("button", { name: "SET" }).click();
}

/** Sends the shown operation, and returns the status that the page then shows. */
async function tryCall(page: Page): Promise<string> {
  await page.getByRole("button", { name: "TRY", exact: true }).click();
  const status = await page.getByText(/Response Status:\D*\d{3}/).textContent();
  return /\d{3}/.exec(status ?? "")?.[0] ?? "";
}

function fieldsOf(schema: Schema | undefined): string[] {
  if (schema === undefined) return [];
  if (schema.$ref) return fieldsOf(described.components.schemas[schema.$ref.replace(/.*\//, "")]);
  const { properties = {}, items, anyOf = [], oneOf = [] } = schema;
  return [...Object.keys(properties), ...[...Object.values(properties), items, ...anyOf, ...oneOf].flatMap(fieldsOf)];
}

test("the page lists every operation, and its filter narrows the list", async () => {
  const page = await open(`${planet.state.url}/docs`);
  const operations = Object.entries(described.paths).flatMap(([path, item]) =>
    Object.keys(item).map((method) => `${method.toUpperCase()} ${path}`),
  );
  await expect.poll(async () => (await listed(page)).sort()).toEqual(operations.sort());
  const order = await listed(page);
  expect(order[0]).toMatch(/ \/api\/clusters$/);
  expect(order.indexOf("GET /api/route")).toBeLessThan(order.indexOf("GET /proxy/{service}/{path}"));
  expect(order.at(-1)).toMatch(/ \/peer\//);
  await page.getByPlaceholder("Filter").fill("/heartbeat");
  await page.keyboard.press("Enter");
  await expect.poll(() => listed(page)).toEqual(["PUT /api/clusters/{id}/heartbeat"]);
});

test("a search for a field leads to the registration, which shows its role and all its fields", async () => {
  const page = await open(`${planet.state.url}/docs`);
  await page.getByRole("button", { name: "SEARCH" }).click();
  await page.getByPlaceholder("search text").pressSequentially("deregister_after_ms");
  await page.locator(".search-match-row").filter({ hasText: "Register or replace" }).click();
  await page.getByText("Needs at least the role operator").waitFor();
  const fields = fieldsOf(described.components.schemas.ClusterRegistration);
  expect(fields).toEqual(expect.arrayContaining(["cluster_id", "latitude", "body_contains"]));
  const shown = page.locator("api-request .key-label").filter({ visible: true });
  const names = async (): Promise<string[]> => (await shown.allInnerTexts()).map((name) => name.replace(/\W+$/, ""));
  await expect.poll(names).toEqual(expect.arrayContaining(fields));
});

test("a tried registration is refused without a token, and registers the cluster with one", async () => {
  const { url, tokens } = planet.state;
  const page = await open(`${url}/docs`);
  await choose(page, "POST", "/api/clusters");
  expect(await tryCall(page)).toBe("401");
  await enterToken(page, tokens.operator);
  await choose(page, "POST", "/api/clusters");
  const request = page.locator("api-request");
  await request.getByRole("button", { name: "EXAMPLE", exact: true }).click();
  const cluster = { cluster_id: "tried", endpoints: [{ url: "http://127.0.0.1:1" }], services: [{ name: "orders" }] };
  await request.locator("textarea:visible").fill(JSON.stringify(cluster));
  expect(await tryCall(page)).toBe("201");
  const headers = { authorization: `Bearer ${tokens.viewer}` };
  await expect.poll(async () => (await fetch(`${url}/api/clusters/tried`, { headers })).status).toBe(200);
  expect(JSON.stringify(await page.context().storageState())).not.toContain(tokens.operator);
});

test.each(["/docs", "/hubs/regional-us/docs"])("%s works below the sub-path of a reverse proxy", async (path) => {
  const proxy = await startReverseProxy(planet.state.url, "/ops/mpreg");
  onTestFinished(() => proxy.close());
  const page = await open(proxy.url + path);
  await choose(page, "GET", "/health");
  expect(await tryCall(page)).toBe("200");
  expect(proxy.strays).toEqual([]);
});

test("if /openapi.json needs a token, the page asks for one, and uses it for calls too", async () => {
  const page = await open(`${closed.state.url}/docs`);
  await page.getByLabel("Token").fill("wrong");
  await page.keyboard.press("Enter");
  await page.getByRole("alert").getByText("did not load").waitFor();
  expect(await listed(page)).toEqual([]);
  await page.getByLabel("Token").fill(closed.state.tokens.viewer);
  await page.keyboard.press("Enter");
  await choose(page, "GET", "/api/session");
  expect(await tryCall(page)).toBe("200");
});

test("a phone reaches the fields of an operation", async () => {
  const page = await open(`${planet.state.url}/docs`, PHONE);
  await page.getByRole("button", { name: "Menu" }).click();
  await choose(page, "POST", "/api/clusters");
  await page.getByTitle("deregister_after_ms").waitFor();
});

test("the policy blocks a request to another origin, and these tests notice the attempt", async () => {
  const page = await open(`${planet.state.url}/docs`);
  const attempt = `fetch("${closed.state.url}/health", { mode: "no-cors" }).then(() => "sent", () => "blocked")`;
  expect(await page.evaluate(attempt)).toBe("blocked");
  await expect.poll(() => faults).toEqual(["violated connect-src"]);
  faults.length = 0;
});
