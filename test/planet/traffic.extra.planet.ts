/** Compares the traffic that a planet counts with the requests that its clusters receive. */
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Traffic } from "../../hub-core/services/traffic/answers.ts";
import { messageOf } from "../../infra/base/errors.ts";
import { isPrinted } from "../docs/printed.ts";
import { shellSteps } from "../docs/shell-steps.ts";
import { LocalPlanet } from "./local-planet.ts";
import { countOf, PATIENCE_MS, trafficIsSaved } from "./questions.ts";
import { listen } from "./site-lab.ts";
import { pageOf, SHOP } from "./visitors.ts";
import { wrongClock } from "./wrong-clock/index.ts";

const PLACES = { "us-east": "Ashburn", "eu-west": "Dublin" } as const;
const REGIONS = ["us-east", "eu-west"] as const;

let planet: LocalPlanet;
const count = (requests: number): unknown => countOf(planet, requests);
const received = { "web-Ashburn": 0, "web-Dublin": 0 };
const servers = REGIONS.map((region) =>
  createServer(async ({ url = "", headers }, response) => {
    if (!headers["user-agent"]?.endsWith("health-check")) received[`web-${PLACES[region]}`] += 1;
    if (url === "/slow") await sleep(300);
    response.writeHead(Number(url.slice(1)) || 200).end();
  }),
);

async function traffic(query = "", region: string | null = null): Promise<Traffic> {
  return (await planet.call(region, `/api/traffic?service=web&${query}`)).body as Traffic;
}

const expectTraffic = (query = "", region: string | null = null) =>
  expect.poll(() => traffic(query, region), { timeout: PATIENCE_MS, interval: 250 });

/** A visit is not repeated, because a failed one may have been counted. */
async function visit(region: string, path: string, times: number): Promise<void> {
  const outcomeOf = (): Promise<string> => pageOf(planet.region(region).url, { path }).then(() => "200 ", messageOf);
  const outcomes = await Promise.all(Array.from({ length: times }, outcomeOf));
  expect(outcomes).toEqual(Array(times).fill(`${Number(path.slice(1)) || 200} `));
}

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "traffic.yaml"));
  await planet.start("--site-processes", "2");
  const origins = await Promise.all(servers.map(listen));
  const clusters = Object.values(PLACES).map((place, i) => ({ id: `web-${place}`, place, endpoints: [origins[i]] }));
  const sites = [{ hosts: [SHOP, "*.shop.example"], service: "web" }];
  const file = join(planet.stateDir, "sites.yaml");
  await writeFile(file, JSON.stringify({ sites, services: [{ name: "web", check: "/health", clusters }] }));
  await planet.mpregJson("apply", file);
});

afterAll(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await planet.remove();
});

test("every edge reports exactly the requests that the clusters received, from sites and from the proxy", async () => {
  await expectTraffic().toMatchObject({ clusters: Array(2).fill({ uptime: { ratio: expect.any(Number) } }) });
  // A visit before its region knows the site would not be counted.
  for (const region of REGIONS)
    await expect
      .poll(async () => (await planet.call(region, "/api/sites")).body)
      .toMatchObject({ sites: [{ state: "up" }], services: [{ state: "up" }] });
  for (const region of REGIONS) {
    for (let round = 0; round < 8; round++) await visit(region, "/", 10);
    await Promise.all([visit(region, "/slow", 10), visit(region, "/404", 3), visit(region, "/500", 2)]);
    for (let i = 0; i < 5; i++) expect((await fetch(`${planet.region(region).url}/proxy/web/`)).status).toBe(200);
  }
  const statuses = { "2xx": count(190), "4xx": count(6), "5xx": count(4) };
  for (const region of REGIONS) await expectTraffic("", region).toMatchObject({ missing: [], total: { statuses } });
  const { total, clusters, sites, origins } = await traffic();
  const attempts = clusters.map(({ cluster_id, requests, failovers }) => [cluster_id, requests + failovers]);
  expect(Object.fromEntries(attempts)).toEqual({
    "web-Ashburn": count(received["web-Ashburn"]),
    "web-Dublin": count(received["web-Dublin"]),
  });
  expect(total.latency_ms?.p95).toBeGreaterThanOrEqual(295);
  expect(sites).toMatchObject([{ site: SHOP, requests: count(190) }]);
  expect(Object.fromEntries(origins.map(({ from, requests }) => [from, requests]))).toEqual({
    "eu-west": count(100),
    "us-east": count(100),
  });
  expect((await traffic("site=WWW.shop.example")).total.requests).toEqual(count(190));
});

test("the command and the metrics show them", async () => {
  const { stdout } = await planet.mpreg("traffic", "web");
  const [, ...cells] = /^web +(\d+) +(\d+) +(\d+) +([\d.]+)% /m.exec(stdout) ?? [];
  const [requests = 0, refused, failed = 0, percent] = cells.map(Number);
  expect([requests, refused, failed]).toEqual([200, 6, 4].map(count));
  expect(percent).toBeCloseTo((100 * failed) / requests, 1);
  expect(stdout).toMatch(/^web-Dublin +\d+ .+%$/m);
  expect((await planet.mpreg("traffic", "web-Dublin")).stdout).toMatch(/^web-Dublin +\d+ .+%$/m);
  const [, ofSite] = /(\d+) requests from/.exec((await planet.mpreg("traffic", SHOP)).stdout) ?? [];
  expect(Number(ofSite)).toEqual(count(190));
  expect((await planet.mpreg("traffic", "wep")).stdout).toContain("wep had neither requests nor uptime");
  await expect.poll(() => planet.counter("traffic_requests_total", REGIONS)).toEqual(count(200));
  for (const { at, text, printed } of shellSteps("docs/operation/TRAFFIC.md").slice(0, 2)) {
    const output = (await planet.mpreg(...text.trim().split(" ").slice(1))).stdout;
    expect(isPrinted(printed ?? "", output), `${at} printed:\n${output}`).toBe(true);
  }
});

test("TRAFFIC-20: the command lists the failed requests of all regions, and finds one by its id", async () => {
  for (const name of ["web", SHOP]) {
    const listed = async (): Promise<string> => (await planet.mpreg("requests", name, "--kind", "failed")).stdout;
    await expect
      .poll(async () => (await listed()).match(/GET shop.localhost\/500: 500 after/g)?.length)
      .toEqual(count(4));
    const stdout = await listed();
    const one = await planet.mpreg("requests", "--id", /Z {2}(\w{8})/.exec(stdout)?.[1] ?? "");
    expect(one.stdout.match(/web-\w+ http:.+: answered 500/g)?.length).toEqual(count(1));
  }
});

test("a dead cluster shows in failovers and in its uptime", async () => {
  servers[1]?.close().closeAllConnections();
  await visit("eu-west", "/", 10);
  await expectTraffic().toMatchObject({ total: { requests: count(210) } });
  await expect
    .poll(async () => (await traffic("cluster=web-Dublin")).clusters[0]?.uptime?.history[0]?.state, {
      timeout: PATIENCE_MS,
    })
    .toBe("down");
  const { total, clusters } = await traffic("cluster=web-Dublin");
  expect(total.failovers).toBeGreaterThan(0);
  expect(clusters[0]?.uptime?.ratio).toBeLessThan(1);
  await expect
    .poll(async () => (await planet.call(null, "/metrics")).body)
    .toMatch(/^traffic_cluster_up\{.*cluster_id="web-Dublin"\} 0$/m);
});

test("TRAFFIC-8: an answer names a region that is missing", async () => {
  await trafficIsSaved(planet);
  await planet.kill("eu-west");
  expect((await traffic("", "us-east")).missing).toEqual([{ region: "eu-west", hub_id: "regional-eu" }]);
  expect((await planet.mpreg("traffic")).stdout).toContain("region eu-west is missing");
});

test("after a restart a day later, yesterday's figures are there, and the day in between is not uptime", async () => {
  await planet.stop();
  const clock = wrongClock(planet.stateDir);
  clock.setAhead(86_400);
  planet = planet.runBy(join(import.meta.dirname, "../../infra/bin/mpreg.js"), clock.env);
  await planet.start();
  for (const query of ["since=25h&until=23h", "since=7d", "since=90d"])
    await expectTraffic(query).toMatchObject({ missing: [], total: { requests: count(210) } });
  expect((await traffic()).total.requests).toBe(0);
  expect((await planet.mpreg("requests")).stdout).toContain("/500: 500 after");
  expect((await traffic("since=7d")).clusters[0]?.uptime?.up_ms).toBeLessThan(3_600_000);
});
