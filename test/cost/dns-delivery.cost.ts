/** Follows a site at bare addresses through both deliveries, with the real wrangler and the stand-in. The tests are one story. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, get, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { OFFLINE } from "../deploy/offline.ts";
import { Cloudflare, type RunningApi, serveApi, TOKEN } from "../deploy/stand-in/api.ts";
import { Network } from "../deploy/stand-in/network.ts";
import { describeInPrivateNetwork } from "../interop/private-network.ts";

const WWW = "www.shop.test";
/** It begins as a custom domain, whose server has a name. */
const BLOG = "blog.eu.shop.test";
const NAMED = "blog.hosting.test";
/** Hubs take the addresses of documentation for private. The stand-in maps these to loopback, in a namespace without a way out. */
const LONDON = "93.184.215.1";
const ASHBURN = "93.184.215.2";
const NEW = "93.184.215.3";
const DEPLOY = "deploy --yes --take-over --no-verify";
const SLOW = { timeout: 900_000 };

const cloudflare = new Cloudflare();
const servers: Server[] = [];
/** The stand-in stops a script during its upload, which Cloudflare does not. So visits and uploads take turns. */
const inTurn = pLimit(1);
let directory: string;
let api: RunningApi;
let network: Network;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-dns-delivery-"));
  cloudflare.records = [{ id: "live", name: WWW, type: "A", content: LONDON, ttl: 300, proxied: false }];
  api = await serveApi(cloudflare);
  network = new Network(cloudflare, join(directory, "network"));
  await network.listen();
  const { onScript } = cloudflare;
  cloudflare.onScript = (name) => inTurn(() => onScript(name));
  network.servers.set("api.cloudflare.com", Number(new URL(api.env.CLOUDFLARE_API_BASE_URL ?? "").port));
  for (const address of [LONDON, ASHBURN, NEW, NAMED]) {
    const server = createServer(({ headers }, response) => {
      const way = headers["x-request-id"] ? "proxy" : "dns";
      response.writeHead([WWW, BLOG, NAMED].includes(headers.host ?? "") ? 200 : 421, { "x-way": way }).end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    servers.push(server);
    network.servers.set(address, (server.address() as AddressInfo).port);
  }
});

afterEach(() => expect(cloudflare.unknownCalls).toEqual([]));

afterAll(async () => {
  await network.close();
  for (const each of [api, ...servers]) each.close();
  await rm(directory, { recursive: true, force: true });
});

async function mpreg(line: string, code = 0): Promise<string> {
  const env = {
    PATH: [dirname(process.execPath), "/usr/bin", "/bin"].join(":"),
    HOME: directory,
    NODE_OPTIONS: `--import=${join(import.meta.dirname, "../deploy/stand-in/loopback.ts")}`,
    NODE_COMPILE_CACHE: join(directory, "compiled"),
    STAND_IN_NETWORK: String(network.port),
    DNS_TOKEN: TOKEN,
    ...OFFLINE,
    ...api.env,
  };
  const words = [join(import.meta.dirname, "../../infra/bin/mpreg.js"), ...line.split(" ")];
  const [ended, told] = await new Promise<[unknown, string]>((resolve) =>
    execFile(process.execPath, words, { cwd: directory, env }, (error, out, err) =>
      resolve([error?.code ?? 0, err + out]),
    ),
  );
  expect(ended, told).toBe(code);
  return told;
}

async function visit(host: string): Promise<string> {
  const [response] = await once(get({ host: "127.0.0.1", port: network.port, headers: { host } }), "response");
  return `${response.resume().statusCode} ${response.headers["x-way"]}`;
}

/** Returns the distinct answers that a visitor gets while the command runs, and just after it. */
async function answersDuring(line: string, host = WWW): Promise<string[]> {
  const answers = new Set<string>();
  const command = mpreg(line);
  do answers.add(await inTurn(visit, host));
  while ((await Promise.race([command, sleep(100)])) === undefined);
  return [...answers.add(await visit(host))];
}

async function edit(from: string, to: string): Promise<void> {
  const file = join(directory, "sites.yaml");
  await writeFile(file, (await readFile(file, "utf8")).replace(from, to));
}

const published = (): string[] =>
  cloudflare.records.flatMap(({ name, content, proxied }) => (name === WWW && proxied ? content : [])).sort();

describeInPrivateNetwork([], "delivery by DNS on Cloudflare", () => {
  test("deploy stops if checks could not tell the servers of an unproxied host apart", SLOW, async () => {
    await mpreg(`init --host ${WWW} --delivery dns --copy London=https://${LONDON} Ashburn=http://${ASHBURN}`);
    expect(await mpreg(DEPLOY, 1)).toMatch(/may replace www.shop.test A 93.184.215.1.*hubs cannot check https:/s);
    expect(cloudflare.records.filter(({ name }) => name === WWW)).toMatchObject([{ proxied: false }]);
  });

  test("the hubs publish both servers, and no Worker gets a visitor", SLOW, async () => {
    Object.assign(cloudflare.records[0] as object, { proxied: true });
    expect(await answersDuring(`${DEPLOY} --sites-only`)).toEqual(["200 dns"]);
    await expect.poll(published, { timeout: 120_000 }).toEqual([LONDON, ASHBURN]);
  });

  test("a change to proxy fails no request", SLOW, async () => {
    await edit("delivery: dns", "delivery: proxy");
    expect(await answersDuring(`${DEPLOY} --sites-only`)).toEqual(["200 dns", "200 proxy"]);
  });

  test(
    "a change to dns fails no request, although the record behind the route is dead and a server is new",
    SLOW,
    async () => {
      const comment = "created for mpreg-sites-shop";
      const dead = { id: "dead", name: WWW, type: "AAAA", content: "100::", proxied: true, comment };
      cloudflare.records = [dead, ...cloudflare.records.filter(({ name }) => name !== WWW)];
      await edit("delivery: proxy", "delivery: dns");
      await edit("    host_header: site\n", "");
      await edit(LONDON, NEW);
      expect(await answersDuring(`${DEPLOY} --sites-only`)).toEqual(["200 proxy", "200 dns"]);
      await expect.poll(published, { timeout: 120_000 }).toEqual([ASHBURN, NEW]);
    },
  );

  test("a custom domain changes to dns and back, and fails no request while a record leads to it", SLOW, async () => {
    const cluster = `{ id: blog, place: London, endpoints: ["https://${NAMED}"] }`;
    await edit("\nsites:\n", `$&  - { hosts: [${BLOG}], service: blog }\n`);
    await edit("\nservices:\n", `$&  - { name: blog, check: /, clusters: [${cluster}] }\n`);
    await mpreg(`${DEPLOY} --sites-only`);
    expect(cloudflare.domains.map(({ hostname }) => hostname)).toContain(BLOG);
    await expect.poll(() => visit(BLOG), { timeout: 120_000 }).toBe("200 proxy");
    // It covers the one call of the API during which the host can have no record of its own.
    cloudflare.records.push({ id: "wide", name: "*.eu.shop.test", type: "AAAA", content: "100::", proxied: true });
    await edit("service: blog", "$&, delivery: dns");
    await edit(NAMED, LONDON);
    expect(await answersDuring(`${DEPLOY} --sites-only`, BLOG)).toEqual(["200 proxy", "200 dns"]);
    cloudflare.records = cloudflare.records.filter(({ id }) => id !== "wide");

    await edit("service: blog, delivery: dns", "service: blog");
    expect(await mpreg(`${DEPLOY} --sites-only`, 2)).toContain("Give its service host_header: site");
    await edit("name: blog", "$&, host_header: site");
    expect(await answersDuring(`${DEPLOY} --sites-only`, BLOG)).toEqual(["200 dns", "200 proxy"]);
  });

  test("destroy leaves only the working records", SLOW, async () => {
    expect(await answersDuring("destroy --yes")).toEqual(["200 dns"]);
    expect(cloudflare.records.map(({ content }) => content).sort()).toEqual([LONDON, ASHBURN, NEW]);
    expect([cloudflare.scripts.size, cloudflare.routes, cloudflare.domains]).toEqual([0, [], []]);
  });
});
