/** Notifications from real hubs to servers that behave like the five services. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { Service } from "../hubs/service.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { HTTP_TYPES, type Received, Receivers, TOKEN } from "./receivers.ts";

const receivers = new Receivers();
let planet: LocalPlanet;
let application: Service;

async function mpreg(expectedCode: number, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await planet.mpreg(...args);
  expect(stdout + stderr).not.toContain(TOKEN);
  expect(code, stdout + stderr).toBe(expectedCode);
  return stdout || stderr;
}

async function saved(text: string): Promise<string> {
  const file = join(planet.stateDir, "sites.yaml");
  await writeFile(file, text);
  return file;
}

const client = (region = "eu-west") =>
  connect({ edges: [planet.region(region).url], token: planet.state.tokens.operator });
const typesReceived = (): string[] => receivers.received.map(({ type }) => type).sort();

/** Waits until nothing is pending, and returns the one message that each service has got since the last call. */
async function oneForEach(region = "eu-west"): Promise<Record<string, Received>> {
  await until("every service has a message", PATIENCE_MS, async () => {
    const hasAll = new Set(typesReceived()).size === HTTP_TYPES.length;
    return hasAll && (await client(region).notifications()).receivers.every(({ waiting }) => waiting === 0);
  });
  expect(typesReceived(), receivers.received.map(({ text }) => text).join("\n")).toEqual(HTTP_TYPES.toSorted());
  return Object.fromEntries(receivers.received.splice(0).map((each) => [each.type, each]));
}

beforeAll(async () => {
  application = await Service.start();
  planet = await LocalPlanet.at(join(import.meta.dirname, "two-regions.yaml"));
  await planet.start();
  const clusters = [{ id: "web-a", region: "eu-west", endpoints: [application.url] }];
  const services = [{ name: "web", check: { path: "/health", interval: "1s" }, clusters }];
  await mpreg(0, "apply", await saved(JSON.stringify({ services, notifications: await receivers.start() })));
});

beforeEach(() => {
  receivers.refuses = null;
  receivers.received.length = 0;
  receivers.refusals.length = 0;
});

afterAll(async () => {
  await planet.remove();
  receivers.stop();
  application.crash();
});

test("every service accepts the test message, also after the export was applied", async () => {
  expect(await mpreg(0, "apply", await saved(await mpreg(0, "export")))).toContain("nothing changed");
  expect(await mpreg(0, "notifications", "test")).toBe(HTTP_TYPES.map((type) => `${type}: delivered\n`).join(""));
  // The second message to PagerDuty resolves the alert of the test.
  await expect.poll(typesReceived, { timeout: PATIENCE_MS }).toEqual([...HTTP_TYPES, "pagerduty"].sort());
  for (const { text } of receivers.received) expect(text).toContain("This is a test");
});

test("messages that are sent together stay within every rate limit", async () => {
  await Promise.all([1, 2, 3].map(() => client().testNotifications()));
  expect(receivers.refusals).toEqual([]);
  await expect.poll(typesReceived, { timeout: PATIENCE_MS }).toHaveLength(3 * (HTTP_TYPES.length + 1));
});

test("a revoked URL fails the test command, and is listed with its reason", async () => {
  receivers.refuses = "revoked";
  expect(await mpreg(1, "notifications", "test", "slack")).toMatch(/^slack: failed, status 404 no_service/);
  await client().testNotifications();
  expect(await mpreg(0, "notifications")).toMatch(/^webhook is failing: status 410/m);
  const listed = await client().notifications();
  expect(listed.receivers.map(({ state }) => state)).toEqual(HTTP_TYPES.map(() => "failing"));
  expect(await mpreg(1, "notifications", "test", "sms")).toContain("Its receivers are webhook, slack");
  expect(await mpreg(0, "audit")).toContain("notifications.test");
  expect(await mpreg(0, "logs")).toContain("notification_failed");
});

test("NOTIFY-2: the loss of either region is reported once by the other, also without a quorum", async () => {
  // A region that has returned is the younger one, so the second loss is that of the sender.
  for (const [lost, other] of [
    ["eu-west", "us-east"],
    ["us-east", "eu-west"],
  ] as const) {
    await planet.kill(lost, { clustersLiveOn: true });
    const opened = await oneForEach(other);
    const { data } = JSON.parse(opened.webhook?.body ?? "");
    expect(data).toMatchObject({ text: expect.stringContaining(lost), url: expect.stringContaining(data.id) });
    expect(new URL(data.url).origin).toBe(planet.region(other).url);
    await planet.revive(lost);
    const ended = await oneForEach(other);
    const { dedup_key } = JSON.parse(opened.pagerduty?.body ?? "");
    expect(JSON.parse(ended.pagerduty?.body ?? "")).toMatchObject({ event_action: "resolve", dedup_key });
    // A region that misses the news of a delivery repeats it.
    await until(`${lost} knows of the end`, PATIENCE_MS, async () => {
      const { state } = await client(lost).incident(data.id);
      return state !== "open" && (await client(lost).notifications()).receivers.every(({ waiting }) => waiting === 0);
    });
  }
});

test("NOTIFY-3: a drain causes no message, and a failure is reported after refusals and a restart", async () => {
  await mpreg(0, "clusters", "drain", "web-a", "--yes");
  await mpreg(0, "clusters", "undrain", "web-a");
  expect(receivers.received).toEqual([]);
  receivers.refuses = "limited";
  application.crash();
  await until(
    "every service has refused",
    PATIENCE_MS,
    async () => new Set(receivers.refusals).size === HTTP_TYPES.length,
  );
  await planet.stop();
  receivers.refuses = null;
  await planet.start();
  const { slack } = await oneForEach();
  expect(slack?.text).toContain("web-a");
});
