/** `mpreg stop` completes requests in flight, does not wait for watches, and alarms nobody. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { Incident } from "../../client/answers.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { served } from "./questions.ts";

/** Longer than the grace period for idle connections. */
const SLOW_MS = 8_000;

let planet: LocalPlanet;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
});

beforeEach(async () => {
  await planet.start();
  return () => planet.stop();
});

afterAll(() => planet.remove());

interface Health {
  readonly in_flight: number;
}

/** The addresses of all clusters with the service. The front door may choose any region, and the router any cluster. */
async function checkoutUrls(): Promise<string[]> {
  const { body } = await served(planet, "us-east", "/api/route?service=checkout&from=Ashburn&limit=10");
  const { chosen, alternatives } = body as { chosen: { url: string }; alternatives: { url: string }[] };
  return [chosen, ...alternatives].map(({ url }) => url);
}

async function inFlightAt(urls: readonly string[]): Promise<number> {
  const healths = await Promise.all(urls.map(async (url) => (await fetch(`${url}/health`)).json() as Promise<Health>));
  return healths.reduce((sum, { in_flight }) => sum + in_flight, 0);
}

async function watchAt(url: string): Promise<Response> {
  const watched = await fetch(`${url}/api/watch?kinds=hubs`, {
    headers: { authorization: `Bearer ${planet.state.tokens.viewer}` },
  });
  expect(watched.status).toBe(200);
  return watched;
}

test("requests in flight end first, at the front door and at a region's own address", async () => {
  const urls = await checkoutUrls();
  expect(urls).toHaveLength(6);
  await watchAt(planet.state.url);
  const path = `/proxy/checkout/order?delay_ms=${SLOW_MS}`;
  const answers = [null, "us-east"].map((where) =>
    planet.call(where, path, { method: "POST", body: 1, timeoutMs: 30_000 }).then(
      ({ status }) => status,
      (error: unknown) => String(error),
    ),
  );
  // An answer that comes first shows why its request is not in flight.
  const arrived = until("both are at a cluster", 30_000, async () => (await inFlightAt(urls)) === 2 && "in flight");
  expect(await Promise.race([arrived, ...answers])).toBe("in flight");
  const { code, stdout, stderr } = await planet.stop();
  expect(await Promise.all(answers)).toEqual([200, 200]);
  expect([code, stdout]).toEqual([0, expect.stringContaining("its state stays in")]);
  expect(stderr).toContain("requests in flight have 30 s to end");
});

test("INC-2: a stop opens no incident, although clients watch in every region and a request comes too late", async () => {
  const watches = await Promise.all(planet.state.regions.map(({ url }) => watchAt(url)));
  const ended = Promise.allSettled(watches.map((watch) => watch.text()));
  const slow = (delayMs: number): Promise<unknown> =>
    planet.call("us-east", `/proxy/checkout/order?delay_ms=${delayMs}`, { timeoutMs: 30_000 }).catch(String);
  // The first request delays the stop, so that the second one arrives after the stop has begun.
  const first = slow(4_000);
  const from = new Date().toISOString();
  const stopped = planet.stop();
  await sleep(3_000);
  const late = slow(15_000);
  expect((await stopped).code).toBe(0);
  const to = new Date().toISOString();
  await Promise.all([ended, first, late]);
  await planet.start();
  for (const { region } of planet.state.regions) {
    const { incidents } = (await served(planet, region, "/api/incidents")).body as { incidents: Incident[] };
    expect(incidents.filter(({ began_at }) => from <= began_at && began_at <= to)).toEqual([]);
  }
});
