/**
 * Follows a new user from an empty folder to a site and back, with the installed package, its wrangler and a stand-in for
 * Cloudflare. The tests are the steps of one story. `MPREG_TRANSCRIPT=FILE` records the output of the commands in FILE,
 * and the calls of the API in FILE.json.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { appendFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, get, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, expect, inject, test } from "vitest";
import { OFFLINE } from "../deploy/offline.ts";
import { ACCOUNT, Cloudflare, type RunningApi, serveApi } from "../deploy/stand-in/api.ts";
import { Network } from "../deploy/stand-in/network.ts";
import { Project } from "./project.ts";

const { MPREG_TRANSCRIPT: TRANSCRIPT } = process.env;
const WWW = "www.shop.test";
const TRIAL = "try.shop.test";
const TENANTS = "*.tenants.shop.test";
const LIVE = { name: WWW, type: "A", content: "192.0.2.7", ttl: 300, proxied: false };
const MAIL = { name: WWW, type: "MX", content: "mail.shop.test" };
const PROXIED = { name: "london.shop.test", type: "A", content: "192.0.2.8", proxied: true };
const RECORDS = [MAIL, { ...MAIL, type: "TXT" }, PROXIED, { ...PROXIED, name: TENANTS }, LIVE];

const cloudflare = new Cloudflare();
const servers = new Map<string, Server>();
const checked = new Set<string>();
let directory: string;
let project: Project;
let api: RunningApi;
let network: Network;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-first-hour-"));
  project = await Project.empty();
  await project.run(`npm install '${inject("sources").tarball}'`);
  cloudflare.accounts = [...["a", "b"].map((name) => ({ id: name.repeat(32), name })), ACCOUNT];
  cloudflare.records = RECORDS.map((record, i) => ({ id: String(i), ...record }));
  cloudflare.namespaces = ["one", "two"].map((title) => ({ id: title, title }));
  api = await serveApi(cloudflare);
  network = new Network(cloudflare, join(directory, "network"));
  await network.listen();
  for (const name of ["london", "virginia"]) {
    const server = createServer(({ headers }, response) => {
      if (headers["user-agent"]?.includes("health-check")) checked.add(`${name} for ${headers.host}`);
      response.end(`${name} for ${headers.host} from ${headers["x-forwarded-for"]}`);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    servers.set(name, server);
    network.servers.set(`${name}.shop.test`, (server.address() as AddressInfo).port);
  }
});

afterEach(() => expect([cloudflare.unknownCalls, cloudflare.faults]).toEqual([[], []]));

afterAll(async () => {
  await network.close();
  for (const each of [api, ...servers.values()]) each.close();
  await Promise.all([project.remove(), rm(directory, { recursive: true, force: true })]);
  if (TRANSCRIPT) await writeFile(`${TRANSCRIPT}.json`, JSON.stringify(cloudflare.calls));
});

const inProject = (file: string): string => project.path(file);
const scripts = (): string[] => [...cloudflare.scripts.keys()].sort();

async function mpreg(line: string, variables: Record<string, string> = {}): Promise<{ code: number; told: string }> {
  const env = {
    PATH: [dirname(process.execPath), "/usr/bin", "/bin"].join(":"),
    HOME: directory,
    NODE_OPTIONS: `--import=${join(import.meta.dirname, "../deploy/stand-in/loopback.ts")}`,
    // wrangler starts some thirty times, and would compile its code each time.
    NODE_COMPILE_CACHE: join(directory, "compiled"),
    STAND_IN_NETWORK: String(network.port),
    ...OFFLINE,
    ...api.env,
    ...variables,
  };
  const ended = await new Promise<{ code: number; told: string }>((resolve) =>
    execFile(
      inProject("node_modules/.bin/mpreg"),
      line.split(" "),
      { cwd: project.folder, env },
      (error, stdout, stderr) => resolve({ code: Number(error?.code ?? 0), told: stderr + stdout }),
    ),
  );
  if (TRANSCRIPT) await appendFile(TRANSCRIPT, `$ mpreg ${line}\n${ended.told}[exit ${ended.code}]\n\n`);
  return ended;
}

async function expectEnd(line: string, code: number, ...parts: (string | RegExp)[]): Promise<void> {
  const ended = await mpreg(line);
  expect(ended.code, ended.told).toBe(code);
  for (const part of parts) expect(ended.told).toMatch(part);
}

async function visit(host: string): Promise<string> {
  const headers = { host, "x-forwarded-for": "198.51.100.1" };
  const [response] = await once(get({ host: "127.0.0.1", port: network.port, headers }), "response");
  return `${response.statusCode} ${await text(response)}`;
}

/** The first address is the visitor's and not the one that it claims. Cloudflare has appended the second. */
const servedBy = (copy: string, host: string): string => `200 ${copy} for ${host} from 203.0.113.9,2a06:98c0:3600::103`;

test("deploy in an empty folder points to init", () => expectEnd("deploy", 2, "mpreg init"));

test("init writes the files, keeps the secrets out of git, and overwrites nothing", async () => {
  await writeFile(inProject(".gitignore"), "node_modules");
  const copies = "--copy London=https://london.shop.test us-east-1=https://virginia.shop.test";
  await expectEnd(`init --host ${WWW} --copy Nairobbi=https://london.shop.test`, 2, "such as Nairobi");
  await expectEnd(`init --host ${WWW} --trial-host ${TRIAL} ${copies}`, 0, `deploy --only-host ${TRIAL}`);
  expect(await readFile(inProject(".gitignore"), "utf8")).toMatch(/^node_modules\nmpreg-secrets\.env\n/);
  await expectEnd(`init --host ${WWW} ${copies}`, 2, "this folder already has");
});

test("a missing or wrong token is named before anything else", async () => {
  expect((await mpreg("deploy", { CLOUDFLARE_API_TOKEN: "" })).told).toContain("Workers Scripts > Edit");
  expect((await mpreg("deploy", { CLOUDFLARE_API_TOKEN: "wrong" })).told).toContain("Check CLOUDFLARE_API_TOKEN");
});

test("of several accounts, none is chosen unless it has the site's zone", async () => {
  const { zones } = cloudflare;
  cloudflare.zones = [];
  await expectEnd("deploy --yes", 1, "the token has 3 accounts", `CLOUDFLARE_ACCOUNT_ID=${ACCOUNT.id}`);
  cloudflare.zones = zones;
});

test("all missing permissions are listed at once, also after a 429", async () => {
  cloudflare.limited = { scripts: "read", storage: "none", routes: "read", dns: "read" };
  cloudflare.faults = [{ call: /^GET \/accounts$/, status: 429 }];
  await expectEnd(
    "deploy --yes --take-over",
    1,
    "waiting 1 s",
    /Scripts > Edit\n.*KV Storage > Edit\n.*Routes > Edit.*\n.*DNS > Edit/,
  );
  cloudflare.limited = {};
  expect([cloudflare.subdomain, scripts()]).toEqual([null, []]);
});

test("a live host that could lose https stops the deployment", async () => {
  cloudflare.settings.ssl = "flexible";
  await expectEnd("deploy --yes --take-over", 1, "SSL mode of shop.test is flexible", `${WWW} could lose https`);
  cloudflare.settings.ssl = "strict";
});

test("a live DNS record is listed, and --yes does not change it", async () => {
  Object.assign(cloudflare, { plans: [], hasBotFightMode: true });
  const warnings = [
    "no Workers Paid plan",
    /Bot Fight Mode is on in shop.test.* to mpreg-checks.www.shop.test, www.shop.test, london.shop.test\n/,
  ];
  await expectEnd(
    "deploy --yes",
    2,
    `in front of ${WWW} A 192.0.2.7`,
    "so SSH and other ports end",
    "give --take-over",
    ...warnings,
  );
  Object.assign(cloudflare, { plans: ["workers_paid"], hasBotFightMode: false });
  expect([cloudflare.subdomain, scripts(), cloudflare.records]).toMatchObject([null, [], RECORDS]);
});

test("a deployment that fails in the middle is completed by the same command", { timeout: 900_000 }, async () => {
  const line = `deploy --yes --take-over --only-host ${TRIAL}`;
  cloudflare.faults = [
    { call: /^PUT .*\/scripts\/mpreg-shop-enam$/, status: 429 },
    // wrangler has created the KV namespace by then.
    { call: /^PUT .*\/scripts\/mpreg-sites-shop$/, status: 400 },
  ];
  await expectEnd(line, 1, "the site script failed", "run the same command again");
  const versions = [...cloudflare.scripts.values()].slice(0, 3).map(({ version }) => version);
  expect(scripts()).toHaveLength(4);

  cloudflare.ignoresOverrides = true;
  await expectEnd(
    `${line} --sites-only --wait 1s`,
    1,
    "Cloudflare ignores the override",
    /a tunnel.*DNS delivery.*nginx.*Caddy/s,
  );
  expect(scripts()).not.toContain("mpreg-sites-shop");
  cloudflare.ignoresOverrides = false;

  await expectEnd(line, 0, "verify: shop passed", `site: https://${TRIAL}`);
  expect([...cloudflare.scripts.values()].slice(0, 3).map(({ version }) => version)).toEqual(versions);
  expect([servedBy("london", TRIAL), servedBy("virginia", TRIAL)]).toContain(await visit(TRIAL));
  expect(cloudflare.records).toContainEqual(expect.objectContaining(LIVE));
});

test("apply finds the deployment by itself", async () => {
  const sites = await readFile(inProject("sites.yaml"), "utf8");
  const edited = sites
    .replace("place: us-east-1", "place: us-east-1, priority: 1")
    .replace(TRIAL, `${TRIAL}, "${TENANTS}"`);
  await writeFile(inProject("sites.yaml"), edited);
  await expectEnd("apply", 0, "using the deployment at https://mpreg-shop-", "now at version 2");
  expect([...checked]).toEqual(expect.arrayContaining([`london for ${TRIAL}`, `virginia for ${TRIAL}`]));
  await expect.poll(() => visit(TRIAL)).toBe(servedBy("london", TRIAL));
});

test("the real host and a wildcard move, and a gateway is added", { timeout: 900_000 }, async () => {
  const file = inProject("mpreg-federation.yaml");
  await writeFile(file, (await readFile(file, "utf8")).replace("  profile:", "  tunnels: true\n  profile:"));
  const line = "deploy --yes --take-over --region shop-weur --sites sites.yaml --no-verify";
  await expectEnd(line, 0, "the gateway mpreg-tunnels-shop runs", `site: https://${WWW}`);
  expect(cloudflare.records).toContainEqual(expect.objectContaining({ ...LIVE, ttl: 1, proxied: true }));
  for (const host of [WWW, "acme.tenants.shop.test"])
    await expect.poll(() => visit(host)).toBe(servedBy("london", host));
});

test("verify visits the deployed sites, sends a request through a tunnel, and tells a site from another server", async () => {
  const found = [`https://${WWW} answered 200`, "bytes went through it and back"];
  await expectEnd("verify --region shop-weur --only sites tunnels", 0, ...found);
  await expectEnd(
    "verify --only sites --site https://virginia.shop.test --wait 1s",
    1,
    "other than MPREG answered 200",
  );
});

test("visitors fail over when Cloudflare answers 521 for a dead server", async () => {
  servers.get("london")?.close().closeAllConnections();
  expect(await visit(WWW)).toBe(servedBy("virginia", WWW));
});

test("destroy asks first, can be repeated, and leaves the account as it was", async () => {
  await expectEnd("destroy", 2, `restore the DNS record ${WWW} A 192.0.2.7`, "give --yes");
  expect(scripts()).toHaveLength(6);
  cloudflare.faults = [{ call: /^DELETE .*\/mpreg-shop-enam$/, status: 500 }];
  await expectEnd("destroy --yes", 1, "could not delete the script mpreg-shop-enam");
  await expectEnd("destroy --yes", 0, "shop is removed");
  expect([scripts(), cloudflare.domains, cloudflare.routes]).toEqual([[], [], []]);
  expect(cloudflare.namespaces.map(({ title }) => title)).toEqual(["one", "two"]);
  expect(cloudflare.records).toMatchObject(RECORDS);
});
