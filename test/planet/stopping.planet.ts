/** `mpreg stop` completes requests in flight, but does not wait for watches. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet, until } from "./local-planet.ts";

/** Longer than the grace period for idle connections. */
const SLOW_MS = 8_000;

let planet: LocalPlanet;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  await planet.start();
});

afterAll(() => planet.remove());

interface Health {
  readonly in_flight: number;
}

/** Requests in flight at the cluster that serves clients in `us-east`. */
async function inFlight(): Promise<number> {
  const { body } = await planet.call("us-east", "/api/route?service=checkout&from=Ashburn");
  const { url } = (body as { chosen: { url: string } }).chosen;
  return ((await (await fetch(`${url}/health`)).json()) as Health).in_flight;
}

test("requests in flight end first, at the front door and at a region's own address", async () => {
  const path = `/proxy/checkout/order?delay_ms=${SLOW_MS}`;
  const answers = [null, "us-east"].map((where) =>
    planet.call(where, path, { method: "POST", body: 1, timeoutMs: 30_000 }).then(
      ({ status }) => status,
      (error: unknown) => String(error),
    ),
  );
  const watched = await fetch(`${planet.state.url}/api/watch?kinds=hubs`, {
    headers: { authorization: `Bearer ${planet.state.tokens.viewer}` },
  });
  expect(watched.status).toBe(200);
  await until("both are at the cluster", 5_000, async () => (await inFlight()) === 2);
  const { code, stdout, stderr } = await planet.stop();
  expect(await Promise.all(answers)).toEqual([200, 200]);
  expect([code, stdout]).toEqual([0, expect.stringContaining("its state stays in")]);
  expect(stderr).toContain("requests in flight have 30 s to end");
});
