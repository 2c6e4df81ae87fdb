/** A hub with only incoming sockets can hibernate. The next frame wakes a new instance behind the same open sockets. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { openAgent } from "./agent-socket.ts";
import {
  allReceipts,
  everyoneAlive,
  fallen,
  hubsSeenFrom,
  registration,
  scraped,
  startTestMessage,
} from "./answers.ts";
import { call, Planet, type Region, SOON, served } from "./region.ts";

/**
 * The frame limit is too large for HTTP POST, so these hubs use sockets. The lower id dials, so this hub has only
 * incoming ones. It is alone in its region, because the runtime does not evict an object linked to another in the same
 * process.
 */
const SLEEPER = "zz-regional";
const DIALLERS = ["aa-global", "bb-regional"];
const HUBS = [...DIALLERS, SLEEPER];

const FEDERATION = `
federation: { name: test-planet, profile: economy }
gossip: { max_message_size: 262144 }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
hubs:
  - { id: aa-global, region: us-east, hub_tier: global }
  - { id: bb-regional, region: us-east, hub_tier: regional, parent_hub: aa-global }
  - { id: ${SLEEPER}, region: eu-west, hub_tier: regional, parent_hub: aa-global }
`;

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  planet = await Planet.start(["us-east", "eu-west"], { federation: FEDERATION });
  [us, eu] = [planet.region("us-east"), planet.region("eu-west")];
  // The sleeper dials if the others start slowly (LINK-5), and that link would stay. No hub runs before its edge is called.
  await us.wire.cut();
  for (const region of [eu, us]) await call(region, "/health");
  await until("both hubs have dialled the sleeper", SOON, async () => (await openedAt()).every(Boolean));
  await us.wire.heal();
  for (const hub of HUBS) await everyoneAlive(us, HUBS.length, hub);
});

afterAll(() => planet?.stop());

interface LinkLine {
  readonly peer: string;
  readonly dialled_by: string;
  readonly opened_at: string;
}

const read = (path: string) => served(path, () => call(us, path, { role: "viewer" }));

async function linksOf(hub: string): Promise<LinkLine[]> {
  const { body } = await read(`/hubs/${hub}/api/status`);
  return (body as { links: LinkLine[] }).links;
}

/** When each of the others opened its link to the sleeper. */
async function openedAt(): Promise<(string | undefined)[]> {
  const lines = await Promise.all(DIALLERS.map(linksOf));
  return lines.map((links) => links.find(({ peer }) => peer === SLEEPER)?.opened_at);
}

/** Reads the incarnation from the parent, because asking the hub would wake it. */
function incarnation(): Promise<number> {
  return until("the incarnation", SOON, async () => (await hubsSeenFrom(us, "aa-global")).get(SLEEPER)?.incarnation);
}

/** Hibernates the hub as soon as it is idle. Its sockets stay open. */
async function sleep(): Promise<number> {
  const before = await incarnation();
  await eu.evict(SLEEPER, "hibernate");
  return before;
}

async function wokenSince(before: number): Promise<void> {
  // An idle hub wakes only with its next alarm or probe, which can be two beats away.
  await expect.poll(incarnation, { timeout: 60_000 }).toBeGreaterThan(before);
}

test("only the dialled end of a link hibernates, and the lower id dials", async () => {
  const links = await linksOf(SLEEPER);
  expect(links.map(({ peer }) => peer).sort()).toEqual(DIALLERS);
  for (const { peer, dialled_by } of links) expect(dialled_by).toBe(peer);
  for (const hub of DIALLERS)
    expect((await linksOf(hub)).filter(({ peer }) => peer === SLEEPER)).toMatchObject([{ dialled_by: hub }]);
});

test("a rumor wakes a hibernating hub, which repeats the handshake on its open sockets and sends a receipt", async () => {
  const opened = await openedAt();
  const before = await sleep();
  const report = await allReceipts(us, await startTestMessage(us, "bb-regional"));
  expect(report.delivered.map(({ hub_id }) => hub_id).sort()).toEqual(HUBS);
  await wokenSince(before);
  expect(await openedAt()).toEqual(opened);
  for (const hub of HUBS) await everyoneAlive(us, HUBS.length, hub);
});

test("a request wakes a hibernating hub, which publishes over its open sockets", async () => {
  const opened = await openedAt();
  const before = await sleep();
  const body = registration("woken-1", "eu-west", "checkout");
  const path = `/hubs/${SLEEPER}/api/clusters`;
  const { status } = await served(path, () => call(eu, path, { method: "POST", role: "operator", body }));
  // An attempt that timed out may have registered the cluster.
  expect([200, 201]).toContain(status);
  await until("the cluster as the other region sees it", SOON, async () => {
    const seen = await call(us, "/api/clusters/woken-1", { role: "viewer" });
    return seen.status === 200;
  });
  await wokenSince(before);
  expect(await openedAt()).toEqual(opened);
});

test("AGENT-6: an agent's socket and registration survive hibernation", async () => {
  const agent = await until("an agent's socket", SOON, () => openAgent(eu).catch(() => undefined));
  const message = { cluster: registration("sleeps-1", "eu-west", "checkout") };
  expect((await served("the registration", () => agent.ask("register", message))).status).toBeLessThan(300);
  const before = await sleep();
  await agent.ping();
  expect(await served("the heartbeat", () => agent.ask("heartbeat", { load: 0.5 }))).toMatchObject({ status: 200 });
  await wokenSince(before);
  // Until the woken hub has caught up, another region answers, and gossip has to bring the load there first.
  const cluster = async () => (await call(eu, "/api/clusters/sleeps-1", { role: "viewer" })).body;
  await expect.poll(cluster, { timeout: 40_000 }).toMatchObject({ state: "passing", load: 0.5 });
  await agent.ask("leave");
});

test("an idle hibernating hub is woken by its alarm or a probe, and is never declared failed", async () => {
  const failures = async () => {
    const { body } = await read("/hubs/aa-global/metrics");
    return /^membership_failures_total\{[^}]*\} (\d+)/m.exec(String(body))?.[1] ?? "0";
  };
  const failed = await failures();
  const opened = await openedAt();
  await wokenSince(await sleep());
  expect(await failures()).toBe(failed);
  for (const hub of HUBS) await everyoneAlive(us, HUBS.length, hub);
  expect(await openedAt()).toEqual(opened);
});

test("no scraped counter decreases after hibernation", async () => {
  const path = `/hubs/${SLEEPER}/metrics`;
  const told = await scraped(eu, path);
  await wokenSince(await sleep());
  expect(fallen(told, await scraped(eu, path))).toEqual([]);
});
