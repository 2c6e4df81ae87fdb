/** A good version is promoted, and a broken one is stopped while the region of the global leader is down. */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { LocalPlanet } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { Receivers } from "./receivers.ts";
import { listen } from "./site-lab.ts";
import { ask } from "./tunnel-lab.ts";
import { SHOP } from "./visitors.ts";

class Version {
  /** Every fifth request fails while this is set. */
  isBroken = false;
  requests = 0;
  failed = 0;
  readonly server = createServer(({ headers }, response) => {
    const fails = !headers["user-agent"]?.endsWith("health-check") && ++this.requests % 5 === 0 && this.isBroken;
    this.failed += Number(fails);
    response.writeHead(fails ? 500 : 200, { "x-age": this === old ? "old" : "new" }).end();
  });
}

const old: Version = new Version();
const fresh = new Version();
const receivers = new Receivers();
const POLL = { timeout: PATIENCE_MS, interval: 100 };
let planet: LocalPlanet;
let isVisited = true;
let visits: Promise<void>;

const client = () => connect({ edges: [planet.region("eu-west").url], token: planet.state.tokens.operator });
const canary = async () => (await client().canaries({ service: "web" }))[0];

async function mpreg(line: string): Promise<string> {
  const { stdout, stderr } = await planet.mpreg(...line.split(" "), "--region", "eu-west");
  console.info(`$ mpreg ${line}\n${stdout}${stderr}`);
  return `${stdout}${stderr}`.replace(/\s+/g, " ");
}

/** A split assigns visitors by their address, so each has one of its own. */
async function visit(visitor: number, cookie = ""): Promise<{ age: unknown; cookie: string }> {
  const options = {
    headers: { host: SHOP, cookie, "user-agent": "a browser" },
    localAddress: `127.0.0.${1 + (visitor % 250)}`,
    agent: false,
  };
  const [response] = (await once(get(planet.region("eu-west").url, options), "response")) as [IncomingMessage];
  const { headers } = response.resume();
  return { age: headers["x-age"], cookie: headers["set-cookie"]?.[0]?.split(";")[0] ?? cookie };
}

/** The clusters that routes, DNS, a client's own router and the proxy lead to. */
async function destinations(): Promise<unknown[]> {
  const { url } = planet.region("eu-west");
  const ended = new AbortController();
  const local = connect({ edges: [url], token: planet.state.tokens.viewer, localRouting: { signal: ended.signal } });
  const decisions = await Promise.all([client(), local].map((each) => each.route({ service: "web" })));
  ended.abort();
  const dns = await client().call(({ api }) => api.dns.$get({ query: { name: "web.service.mpreg" } }));
  const proxied = await ask(`${url}/proxy/web/`, {});
  return [
    ...decisions.map(({ chosen }) => chosen.cluster_id),
    dns.endpoints.filter(({ priority }) => priority === 1).map(({ cluster_id }) => cluster_id),
    proxied.resume().headers["x-age"],
  ];
}

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "two-regions.yaml"));
  await planet.start("--site-processes", "1");
  const clusters = [];
  for (const [version, { server }] of Object.entries({ "2.4.0": old, "2.5.0": fresh }))
    clusters.push({ id: `web-${version}`, place: "Dublin", endpoints: [await listen(server)], version });
  const notifications = (await receivers.start()).filter(({ type }) => type === "webhook");
  const file = join(planet.stateDir, "sites.yaml");
  const services = [{ name: "web", affinity: "cookie", check: "/health", clusters }];
  await writeFile(file, JSON.stringify({ sites: [{ hosts: [SHOP], service: "web" }], services, notifications }));
  await planet.mpregJson("apply", file);
});

afterAll(async () => {
  isVisited = false;
  await visits;
  for (const { server } of [old, fresh]) server.close().closeAllConnections();
  receivers.stop();
  await planet.remove();
});

test("a canary waits for traffic, and then promotes a good version", async () => {
  expect(await mpreg("canary start web --to 2.5.0 --steps 50,100 --every 2s --min-requests 10")).toContain(
    "too little traffic",
  );
  visits = (async () => {
    for (let visitor = 0; isVisited; visitor++) await Promise.all([visit(visitor).catch(String), sleep(50)]);
  })();
  await expect.poll(canary, POLL).toMatchObject({ state: "promoted", percent: 100 });
  await expect.poll(destinations, POLL).toEqual(["web-2.5.0", "web-2.5.0", ["web-2.5.0"], "new"]);
});

test("without a quorum, the version can be stopped by hand", async () => {
  await planet.kill("us-east");
  expect(await mpreg("config unset routing.splits --yes")).toMatch(/503.*mpreg canary stop SERVICE/);
  expect(await mpreg("canary stop web")).toContain("was stopped by an operator");
  await expect.poll(() => visit(0), POLL).toMatchObject({ age: "old" });
  await expect.poll(destinations, POLL).toEqual(["web-2.4.0", "web-2.4.0", ["web-2.4.0"], "old"]);
});

test("without a quorum, a broken version stops itself, and loses the visitors that have its cookie", async () => {
  await mpreg("canary start web --to 2.5.0");
  let visitor = 0;
  let cookie = "";
  const signIn = async (): Promise<boolean> => {
    const first = await visit(++visitor);
    cookie = first.cookie;
    return first.age === "new";
  };
  await expect.poll(signIn, POLL).toBe(true);
  expect(await visit(visitor + 1, cookie)).toEqual({ age: "new", cookie });

  fresh.isBroken = true;
  const brokenAt = Date.now();
  await expect.poll(canary, { ...POLL, timeout: 60_000 }).toMatchObject({ state: "stopped", stopped_by: "errors" });
  const afterMs = Date.now() - brokenAt;
  await expect.poll(() => visit(visitor, cookie), POLL).toMatchObject({ age: "old" });
  const before = { old: old.requests, fresh: fresh.requests };
  await expect.poll(() => old.requests, POLL).toBeGreaterThan(before.old + 60);
  expect(fresh.requests).toBe(before.fresh);
  console.info(`stopped after ${(afterMs / 1_000).toFixed(1)} s and ${fresh.failed} failed requests`);

  const messages = () => receivers.received.map(({ text }) => text).filter((text) => text.includes("2.5.0 of web"));
  await expect.poll(messages, POLL).toEqual([expect.stringMatching(/stopped at 5 %: \d+ of \d+ compared requests/)]);
  expect(await mpreg("canary status web")).toContain("VERSION REQUESTS FAILED SLOW");
  expect(await mpreg("status")).toContain("canaries Version 2.5.0 of web was stopped");
  expect(await mpreg("canary clear web --yes")).toContain("no canary any more");
});
