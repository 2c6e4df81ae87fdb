/** Tests monotonic counters and trace propagation on the real runtime. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { counters, everyoneAlive, fallen } from "./answers.ts";
import { call, eventually, type Planet, type Region } from "./region.ts";
import { ALL_HUBS, startTwoRegions } from "./two-regions.ts";

const TRACE = "0af7651916cd43dd8448eb211c80319c";

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  ({ planet, us, eu } = await startTwoRegions({ variables: () => ({ MPREG_LOG_LEVEL: "info" }) }));
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
}, 60_000);

afterAll(() => planet?.stop());

test("no scraped counter decreases when its region restarts", async () => {
  const path = "/hubs/local-lon/metrics";
  const before = await counters(eu, path);
  expect(before.size).toBeGreaterThan(50);
  await eu.stop();
  await eu.start();
  await call(eu, "/health");
  expect(fallen(before, await counters(eu, path))).toEqual([]);
}, 60_000);

test("a crash caused by storage is counted after the restart", async () => {
  await us.sql(
    "local-nyc",
    "CREATE TRIGGER full BEFORE INSERT ON records WHEN NEW.key = 'cluster/c' BEGIN SELECT RAISE(ABORT, 'full'); END",
  );
  const body = { cluster_id: "c", services: [{ name: "s" }], endpoints: [{ url: "http://127.0.0.1:9" }] };
  await call(us, "/hubs/local-nyc/api/clusters", { method: "POST", role: "operator", body }).catch(() => null);
  await eventually("storage that works again", () =>
    us.sql("local-nyc", "DROP TRIGGER IF EXISTS full").catch(() => undefined),
  );
  const series = await eventually("the hub tells of it", async () => {
    const told = await counters(us, "/hubs/local-nyc/metrics");
    return [...told.keys()].some((name) => name.startsWith("federation_crashes_total")) ? told : undefined;
  });
  const of = (name: string) => [...series].find(([key]) => key.startsWith(name));
  expect(of("federation_crashes_total")?.[0]).toContain('cause="storage"');
  expect(of("storage_errors_total")?.[1]).toBeGreaterThan(0);
}, 60_000);

test("the hubs of a region report the counters of its edge isolates", async () => {
  const asked = 5;
  for (let i = 0; i < asked; i++) await call(us, "/api/route?service=nobody-offers-it");
  const series = [...(await counters(us, "/metrics"))].filter(
    ([name]) => name.startsWith("edge_requests_total") && name.includes('route="/api/route"') && name.includes("4xx"),
  );
  expect(series.reduce((sum, [, count]) => sum + count, 0)).toBe(asked);
});

test("one trace leads from the edge through its hub to the leader in another region", async () => {
  const said = await eventually("a write is taken", async () => {
    const headers = { traceparent: `00-${TRACE}-b7ad6b7169203331-01` };
    const answer = await call(eu, "/api/state/traced", { method: "PUT", role: "operator", body: 1, headers });
    return answer.status < 300 ? answer : undefined;
  });
  expect(said.headers.get("traceparent")).toMatch(new RegExp(`^00-${TRACE}-[0-9a-f]{16}-01$`));
  const lines = await eventually("all have logged it", async () => {
    const traced = planet.regions.flatMap((region) => region.lines).filter(({ trace_id }) => trace_id === TRACE);
    const events = new Set(traced.map(({ event }) => event));
    return ["request_answered", "question_asked", "write_taken"].every((event) => events.has(event))
      ? traced
      : undefined;
  });
  const of = (event: string) => lines.filter((line) => line.event === event);
  expect(of("request_answered")).toContainEqual(expect.objectContaining({ node_id: "edge/eu-west", hub_tier: "edge" }));
  const [question] = of("question_asked");
  expect(question).toMatchObject({
    region: "eu-west",
    question: "state-put",
    request_id: said.headers.get("x-request-id"),
  });
  const { body } = await call(eu, "/api/consensus/status", { role: "viewer" });
  const { leader } = (body as { groups: Record<string, { leader: string }> }).groups.global ?? {};
  expect(of("write_taken")).toContainEqual(expect.objectContaining({ node_id: leader, group: "global" }));
}, 60_000);
