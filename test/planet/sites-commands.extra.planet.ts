/** The commands and client methods that manage sites, in the order in which a team meets them. */
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../client/index.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";

const SECRET = "never-printed";
const PAGE = "<h1>Back soon, for $5 or {{less}}</h1>\n";

/** Healthy only for a check that still has its secret. */
const application = createServer(({ headers }, response) => {
  response.writeHead(headers.authorization === SECRET ? 200 : 403).end("ok");
});
let planet: LocalPlanet;
let endpoint: string;

beforeAll(async () => {
  vi.stubEnv("CI", "");
  await once(application.listen(0, "127.0.0.1"), "listening");
  endpoint = `http://127.0.0.1:${(application.address() as AddressInfo).port}`;
  planet = await LocalPlanet.at(join(import.meta.dirname, "../../infra/topologies/smallest.yaml"));
  await planet.start();
  await saved("down.html", PAGE);
});

afterAll(async () => {
  await planet.remove();
  application.close();
});

async function saved(name: string, text: string, folder = planet.stateDir): Promise<string> {
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, name), text);
  return join(folder, name);
}

function sitesFile(priority = 2, secret = SECRET): Promise<string> {
  const text = `
sites: [{ hosts: [Shop.localhost], service: web, when_down: { page: down.html } }]
services:
  - name: web
    check: { path: /health, headers: { Authorization: ${secret} }, status: 200, interval: 1s }
    clusters:
      - { id: web-a, place: London, endpoints: ["${endpoint}"], priority: 1 }
      - { id: web-b, place: Paris, endpoints: ["${endpoint}"], priority: ${priority} }`;
  return saved("sites.yaml", text);
}

async function mpreg(expectedCode: number, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await planet.mpreg(...args);
  expect(stdout + stderr).not.toContain(SECRET);
  expect(code, stdout + stderr).toBe(expectedCode);
  return stdout || stderr;
}

const client = () => connect({ edges: [planet.state.url], token: planet.state.tokens.operator });

test("apply prints what it adds, and a second apply changes nothing", async () => {
  const file = await sitesFile();
  expect(await mpreg(0, "apply", file)).toMatch(/^\+ site shop.localhost$[\s\S]*version 1: 4 added/m);
  expect(await mpreg(0, "apply", file)).toBe("nothing changed: the namespace default stays at version 1\n");
  await until("the site is up", PATIENCE_MS, async () => (await client().sites()).sites[0]?.state === "up");
  expect(await mpreg(0, "sites")).toMatch(/^shop.localhost +up +web[\s\S]*^web +up +2\/2 +none +web-a, web-b$/m);
});

test("an export changes nothing when it is applied from another folder", async () => {
  const file = await saved("exported.yaml", await mpreg(0, "export"), join(planet.stateDir, "elsewhere"));
  expect(await planet.mpregJson("apply", file)).toMatchObject({ changed: false, version: 1 });
  const { declaration } = await client().exportSites();
  expect(declaration.pages).toEqual({ "down.html": PAGE });
  expect(await client().applySites(declaration)).toMatchObject({ changed: false });
});

test("a dry run prints the difference and the clients that would move", async () => {
  const printed = await mpreg(0, "apply", await sitesFile(0), "--dry-run");
  expect(printed).toMatch(/^~ cluster web-b\n +priority: 2 → 0$[\s\S]* web-a +web-b +[+-]\d+ ms$/m);
  expect((await client().siteVersions()).versions).toHaveLength(1);
});

test("a change that breaks the site needs --force, and rollback restores the secret", async () => {
  const file = await sitesFile(2, "wrong");
  expect(await mpreg(1, "apply", file, "--dry-run")).toContain("would be refused");
  expect(await mpreg(1, "apply", file)).toContain("site_unserved");
  expect(await mpreg(0, "apply", file, "--force")).toContain("now at version 2");
  expect(await client().rollBackSites({ dryRun: true })).toMatchObject({ changed: true, version: 2 });
  expect(await mpreg(0, "rollback")).toContain("now at version 3");
  expect(await mpreg(0, "apply", await sitesFile())).toContain("nothing changed");
  expect(await mpreg(0, "sites", "--versions")).toMatch(/^ +3 .* 1$/m);
});

test("a folder that has not seen a colleague's site removes it only with --overwrite", async () => {
  const { declaration } = await client().exportSites();
  const sites = [...declaration.sites, { hosts: ["blog.localhost"], service: "web" }];
  await connect({ edges: [planet.state.url], token: planet.state.tokens.admin }).applySites({ ...declaration, sites });
  const file = await sitesFile();
  expect(await mpreg(1, "apply", file, "--dry-run")).toContain("- site blog.localhost");
  expect(await mpreg(1, "apply", file, "--force")).toMatch(/version 3: site blog.localhost was added.*mpreg export/);
  expect(await mpreg(0, "apply", file, "--overwrite", "--yes")).toContain("version 5: 0 added, 0 changed, 1 removed");
});

test("register takes the description of a cluster as the sites file has it", async () => {
  const file = await saved("cluster.yaml", `{ id: web-c, place: Oslo, endpoints: ["${endpoint}"], priority: 3 }`);
  await mpreg(0, "register", "--file", file, "--service", "web");
  expect((await planet.call(null, "/api/clusters/web-c")).body).toMatchObject({
    metadata: { routing: { priority: 3 } },
  });
});

// A service without an active cluster has no leases to wait for, which take 30 s with this profile.
test("promote reports a failed promotion, and follows the next one to its end", async () => {
  const signatures: unknown[] = [];
  let status = 500;
  const hook = createServer(({ headers }, response) => {
    signatures.push(headers["webhook-signature"]);
    response.writeHead(status).end();
  });
  await once(hook.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void hook.close());
  const url = `http://127.0.0.1:${(hook.address() as AddressInfo).port}/${SECRET}`;
  const promotion = `{ type: webhook, url: "${url}", secret: ${"k".repeat(32)}, timeout: 5s }`;
  const text = `{ namespace: ledger, services: [{ name: db, failover: Single-Active, promotion: ${promotion} }] }`;
  await mpreg(0, "apply", await saved("ledger.yaml", text));
  const standby = `{ id: db-b, namespace: ledger, place: Oslo, endpoints: ["${endpoint}"], priority: 1 }`;
  await mpreg(0, "register", "--file", await saved("standby.yaml", standby), "--service", "db");
  const promote = ["services", "promote", "--namespace", "ledger", "db", "db-b"];
  expect(await mpreg(1, ...promote)).toContain("the promotion of db-b failed: the webhook answered with status 500");
  status = 204;
  expect(await mpreg(0, ...promote)).toContain("db-b is the active cluster of db");
  expect(signatures[0]).toMatch(/^v1,/);
  expect(await client().promote("db", "db-b", { namespace: "ledger" })).toMatchObject({ change: null });
  expect(await mpreg(0, "audit", "--action", "service.promote")).toContain("ledger/db → db-b");
});

test("a file with a thousand sites is applied, listed and exported", async () => {
  const names = Array.from({ length: 1_000 }, (_, i) => `s${i}`);
  const sites = names.map(
    (name) => `- { hosts: [${name}.localhost], service: ${name}, when_down: { page: down.html } }`,
  );
  const services = names.map((name) => `- { name: ${name}, request_headers: { x-key: ${SECRET} } }`);
  const file = await saved("many.yaml", ["namespace: many", "sites:", ...sites, "services:", ...services].join("\n"));
  expect(await mpreg(0, "apply", file)).toContain("2000 added");
  expect((await client().sites("many")).sites).toHaveLength(1_000);
  const exported = await saved("many.yaml", await mpreg(0, "export", "--namespace", "many"));
  expect(await mpreg(0, "apply", exported)).toContain("nothing changed");
});
