/** Tests monotonic counters and trace propagation on the real runtime. */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { counters, everyoneAlive, fallen, scraped } from "./answers.ts";
import { call, type Planet, type Region, SOON, served } from "./region.ts";
import { ALL_HUBS, startTwoRegions } from "./two-regions.ts";

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  ({ planet, us, eu } = await startTwoRegions({ variables: () => ({ MPREG_LOG_LEVEL: "info" }) }));
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
});

afterAll(() => planet?.stop());

test("no scraped counter decreases when its region restarts", async () => {
  const path = "/hubs/local-lon/metrics";
  const before = await scraped(eu, path);
  await eu.stop();
  await eu.start();
  expect(fallen(before, await scraped(eu, path))).toEqual([]);
});

test("a crash caused by storage is counted after the restart", async () => {
  await us.sql(
    "local-nyc",
    "CREATE TRIGGER full BEFORE INSERT ON records WHEN NEW.key LIKE 'cluster/c-%' BEGIN SELECT RAISE(ABORT, 'full'); END",
  );
  let attempts = 0;
  // A busy hub may refuse a registration before it writes anything.
  const series = await until("the hub reports a crash", SOON, async () => {
    const body = {
      cluster_id: `c-${attempts++}`,
      services: [{ name: "s" }],
      endpoints: [{ url: "http://127.0.0.1:9" }],
    };
    await call(us, "/hubs/local-nyc/api/clusters", { method: "POST", role: "operator", body }).catch(() => null);
    const told = await scraped(us, "/hubs/local-nyc/metrics");
    return [...told.keys()].some((name) => name.startsWith("federation_crashes_total")) ? told : undefined;
  });
  await until("storage that works again", SOON, () =>
    us.sql("local-nyc", "DROP TRIGGER IF EXISTS full").catch(() => undefined),
  );
  const of = (name: string) => [...series].find(([key]) => key.startsWith(name));
  expect(of("federation_crashes_total")?.[0]).toContain('cause="storage"');
  expect(of("storage_errors_total")?.[1]).toBeGreaterThan(0);
});

test("the hubs of a region report the counters of its edge isolates", async () => {
  const asked = 5;
  for (let i = 0; i < asked; i++)
    expect((await served("a route", () => call(us, "/api/route?service=nobody-offers-it"))).status).toBe(404);
  const counted = async (): Promise<number> =>
    [...(await counters(us, "/metrics"))]
      .filter(([name]) => /^edge_requests_total(?=.*route="\/api\/route")(?=.*4xx)/.test(name))
      .reduce((sum, [, count]) => sum + count, 0);
  await expect.poll(counted).toBe(asked);
});

test("one trace leads from the edge through its hub to the leader in another region", async () => {
  const leadership = async (): Promise<{ leader?: string; term?: number }> => {
    const { body } = await call(eu, "/api/consensus/status", { role: "viewer" });
    return (body as { groups?: Record<string, object> }).groups?.global ?? {};
  };
  // Each attempt has its own trace, and counts only if no election interrupts it.
  const { trace, said, leader } = await until("a write is taken", SOON, async () => {
    const trace = randomBytes(16).toHex();
    const { leader, term } = await leadership();
    const headers = { traceparent: `00-${trace}-b7ad6b7169203331-01` };
    const said = await call(eu, "/api/state/traced", { method: "PUT", role: "operator", body: 1, headers });
    return leader && said.status < 300 && (await leadership()).term === term ? { trace, said, leader } : undefined;
  });
  expect(said.headers.get("traceparent")).toMatch(new RegExp(`^00-${trace}-[0-9a-f]{16}-01$`));
  const lines = () => planet.regions.flatMap((region) => region.lines).filter(({ trace_id }) => trace_id === trace);
  const request_id = said.headers.get("x-request-id");
  for (const line of [
    { event: "request_answered", node_id: "edge/eu-west", hub_tier: "edge" },
    { event: "question_asked", region: "eu-west", question: "state-put", request_id },
    { event: "write_taken", node_id: leader, group: "global" },
  ])
    await expect.poll(lines).toContainEqual(expect.objectContaining(line));
});
