/** Three outages of a site with visitors. It prints each message with its delay, and each incident. */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Incident } from "../../client/answers.ts";
import { connect } from "../../client/index.ts";
import { LocalPlanet } from "./local-planet.ts";
import { countOf, PATIENCE_MS } from "./questions.ts";
import { Receivers } from "./receivers.ts";
import { listen } from "./site-lab.ts";
import { pageOf, SHOP } from "./visitors.ts";
import { wrongClock } from "./wrong-clock/index.ts";

class Copy {
  status = 200;
  url = "";
  readonly answered = { requests: 0, failed: 0 };
  readonly server = createServer(({ headers }, response) => {
    if (headers["user-agent"]?.endsWith("health-check")) return void response.end();
    this.answered.requests += 1;
    this.answered.failed += Number(this.status >= 500);
    response.writeHead(this.status).end();
  });

  kill(): void {
    this.server.close().closeAllConnections();
  }

  async revive(): Promise<void> {
    await once(this.server.listen(Number(new URL(this.url).port), "127.0.0.1"), "listening");
  }
}

const copies = { Ashburn: new Copy(), Dublin: new Copy(), Singapore: new Copy() };
const receivers = new Receivers();
const POLL = { timeout: PATIENCE_MS, interval: 100 };
let planet: LocalPlanet;
let isVisited = true;
let visits: Promise<unknown>;

const client = () => connect({ edges: [planet.region("eu-west").url], token: planet.state.tokens.viewer });
/** Poll this after a message, which can arrive before gossip has brought its incident to this region. */
const newest = async (): Promise<Incident> => (await client().incidents()).incidents[0] as Incident;
const sum = (field: "requests" | "failed"): number =>
  Object.values(copies).reduce((all, { answered }) => all + answered[field], 0);

async function visit(region: string): Promise<void> {
  for (; isVisited; await sleep(25)) await pageOf(planet.region(region).url).catch(String);
}

/** Returns the text of the message that follows the action. */
async function messageAfter(action: () => unknown): Promise<string> {
  const start = Date.now();
  const count = receivers.received.length;
  await action();
  await expect.poll(() => receivers.received.length, POLL).toBeGreaterThan(count);
  const { text = "", at = 0 } = receivers.received[count] ?? {};
  console.info(`after ${((at - start) / 1_000).toFixed(1)} s: ${text}`);
  return text;
}

async function shown(id: string): Promise<string> {
  const { stdout } = await planet.mpreg("incidents", id, "--region", "eu-west");
  console.info(stdout);
  return stdout;
}

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-servers.yaml"));
  await planet.start("--site-processes", "1");
  for (const copy of Object.values(copies)) copy.url = await listen(copy.server);
  const clusters = Object.entries(copies).map(([place, { url }]) => ({
    id: `web-${place}`,
    place,
    endpoints: [url],
    version: "2.4.0",
  }));
  const notifications = (await receivers.start()).filter(({ type }) => type === "webhook");
  const file = join(planet.stateDir, "sites.yaml");
  const services = [{ name: "web", check: "/health", clusters }];
  await writeFile(file, JSON.stringify({ sites: [{ hosts: [SHOP], service: "web" }], services, notifications }));
  await planet.mpregJson("apply", file);
  visits = Promise.all(["eu-west", "ap-southeast"].map(visit));
});

afterAll(async () => {
  isVisited = false;
  await visits;
  for (const copy of Object.values(copies)) copy.kill();
  receivers.stop();
  await planet.remove();
});

test("a killed cluster is a warning, with the failed check and the cluster that took over", async () => {
  for (const { answered } of [copies.Dublin, copies.Singapore])
    await expect.poll(() => answered.requests, POLL).toBeGreaterThan(20);
  expect((await planet.mpreg("incidents")).stdout).toContain("no incidents since");
  const text = await messageAfter(() => copies.Dublin.kill());
  expect(text).toMatch(
    /^Cluster web-Dublin failed \(.*cannot connect.*\)\. Visitors of web can be served by web-Ashburn/,
  );
  await expect
    .poll(async () => (await newest()).traffic.clusters.map(({ cluster_id }) => cluster_id), POLL)
    .toContain("web-Ashburn");
  const incident = await newest();
  expect(incident).toMatchObject({ state: "open", severity: "warning", traffic: { failed: 0 } });
  expect(await shown(incident.id)).toContain("A sites file was applied");
});

test("a cluster that passes its check but answers 500 is a second incident, which counts its failures", async () => {
  const text = await messageAfter(() => Object.assign(copies.Singapore, { status: 500 }));
  expect(text).toMatch(
    /^Errors of the service web rose at cluster web-Singapore .* Some visitors of web get errors\.$/,
  );
  await expect.poll(newest, POLL).toMatchObject({ kind: "errors" });
  const { id } = await newest();
  const ended = await messageAfter(() => planet.mpregJson("clusters", "drain", "web-Singapore"));
  expect(ended).toContain("when cluster web-Singapore was drained");
  await expect
    .poll(async () => (await client().incident(id)).traffic.failed, POLL)
    .toEqual(countOf(planet, sum("failed")));
  expect(await shown(id)).toContain("errors web at web-Singapore");
  expect(await messageAfter(() => copies.Dublin.revive())).toMatch(/^Cluster web-Dublin recovered/);
});

test("the loss of the global leader's region and its cluster is one incident, announced by another region", async () => {
  isVisited = false;
  await visits;
  const counted = async () => (await client().traffic({ service: "web" })).total.requests;
  await expect.poll(counted, POLL).toEqual(countOf(planet, sum("requests")));
  // A hub saves its running minute every two seconds.
  await sleep(4_000);
  const text = await messageAfter(async () => {
    copies.Ashburn.kill();
    await planet.kill("us-east");
  });
  expect(text).toMatch(/^Region us-east became unreachable.* can be served by web-Dublin\.$/);
  await expect.poll(newest, POLL).toMatchObject({ faults: [{ name: "us-east" }, { name: "web-Ashburn" }] });
  expect(await shown((await newest()).id)).toContain("Cluster web-Singapore was drained");
  await copies.Ashburn.revive();
  expect(await messageAfter(() => planet.revive("us-east"))).toMatch(/^Region us-east recovered/);
  expect(receivers.received).toHaveLength(6);
});

test("after a restart a day later, the incidents, their decisions and yesterday's requests are there", async () => {
  await expect.poll(newest, POLL).toMatchObject({ state: "ended" });
  const { incidents } = await client().incidents();
  expect(incidents.map(({ kind, state }) => `${kind} ${state}`)).toEqual([
    "region ended",
    "errors ended",
    "cluster ended",
  ]);
  const decision = incidents[2]?.decisions[0]?.decision_id as string;
  const replayed = await planet.mpregJson("replay", decision);
  expect(replayed).toMatchObject({ chosen: { cluster_id: "web-Ashburn" } });
  await planet.stop();
  const clock = wrongClock(planet.stateDir);
  clock.setAhead(86_400);
  planet = planet.runBy(join(import.meta.dirname, "../../infra/bin/mpreg.js"), clock.env);
  await planet.start();
  await expect
    .poll(() => planet.mpregJson("incidents", "--since", "2d"), POLL)
    .toEqual({ incidents, next_cursor: null });
  expect(await planet.mpregJson("incidents", "--since", "1h")).toMatchObject({ incidents: [] });
  expect(await planet.mpregJson("replay", decision)).toEqual(replayed);
  const yesterday = await planet.mpregJson("traffic", "web", "--since", "2d");
  expect(yesterday).toMatchObject({
    total: { requests: countOf(planet, sum("requests")), statuses: { "5xx": countOf(planet, sum("failed")) } },
  });
  console.info(
    `the clusters received ${sum("requests")} requests\n${(await planet.mpreg("traffic", "web", "--since", "2d")).stdout}`,
  );
  console.info((await planet.mpreg("incidents")).stdout);
  expect(receivers.received).toHaveLength(6);
});
