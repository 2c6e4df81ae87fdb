/** Measures a real runtime's memory while clients ask for far more data than it could hold. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Session } from "../../client/session.ts";
import { LocalPlanet, type PlanetState, until } from "./local-planet.ts";
import { PATIENCE_MS, served } from "./questions.ts";

const LISTINGS = 100;
const LISTING_PATH = "/api/state?prefix=large/";

let planet: LocalPlanet;

beforeAll(async () => {
  // The heap of an isolate at Cloudflare. Without a limit, V8 leaves 50 to 100 MiB more of garbage, by chance.
  vi.stubEnv("MPREG_V8_FLAGS", "--max-old-space-size=128");
  planet = await LocalPlanet.at(join(import.meta.dirname, "../../infra/topologies/smallest.yaml"));
  await planet.start();
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await planet.remove();
});

async function residentMiB(pid: number): Promise<number> {
  return Number((await promisify(execFile)("ps", ["-o", "rss=", "-p", String(pid)])).stdout) / 1_024;
}

test("listings of a megabyte, over a session and over HTTP, all arrive and add less than 200 MiB", async () => {
  const write = { method: "PUT", role: "operator", body: "x".repeat(63_000) } as const;
  for (let i = 0; i < 16; i++)
    expect((await served(planet, null, `/api/state/large/${i}`, write)).status).toBeLessThan(300);
  const { url, pid } = planet.state.regions[0] as PlanetState["regions"][number];
  // A client closes its session if the runtime stands still for three seconds, and opens another.
  const open = (): Promise<Session> =>
    until("a session", PATIENCE_MS, () =>
      Session.open(url, `Bearer ${planet.state.tokens.viewer}`, () => {
        session = open();
      }),
    );
  let session = open();
  await session;
  onTestFinished(async () => (await session).close());
  const before = await residentMiB(pid);
  const asks = [
    async () => (await session).request({ method: "GET", path: LISTING_PATH }),
    () => planet.call(null, LISTING_PATH, { role: "viewer", timeoutMs: 60_000 }),
  ];
  for (const ask of asks) {
    // A slow machine refuses some of them as overload, and a client then asks again.
    const statusOf = (): Promise<number | undefined> =>
      until("the listing is admitted", 2 * PATIENCE_MS, async () => {
        const status = (await ask())?.status;
        return status === 503 ? undefined : status;
      });
    const statuses = await Promise.all(Array.from({ length: LISTINGS }, statusOf));
    expect(statuses).toEqual(Array(LISTINGS).fill(200));
    // The runtime returns freed memory only after a while, so this is close to the peak.
    expect((await residentMiB(pid)) - before).toBeLessThan(200);
  }
});
