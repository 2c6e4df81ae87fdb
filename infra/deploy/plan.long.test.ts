import { join } from "node:path";
import { expect, test } from "vitest";
import { idleWork } from "./bill/idle-work.ts";
import { deployable, readDeployable } from "./deployable.ts";
import { memoryWarnings } from "./expected-memory.ts";
import { planOf } from "./plan.ts";

const PROFILES = ["responsive", "economy"] as const;

async function plan(topology: string, rps = 0, env = {}, scrapeInterval = 0) {
  return planOf(await readDeployable(join(import.meta.dirname, "../topologies", topology)), env, {
    profiles: PROFILES,
    rps,
    scrapeInterval,
  });
}

test("each limit is reported for the hub that is closest to it", async () => {
  const { limits, regions } = await plan("largest.yaml");
  expect(regions.flatMap(({ hubs }) => hubs)).toHaveLength(211);
  expect(limits.slice(0, 2)).toEqual([
    { limit: "max_regional_hubs", used: 10, max: 10, of: "global-hub" },
    { limit: "max_child_hubs", used: 20, max: 20, of: "regional-us-east" },
  ]);
});

test("secrets are reported as set or missing, without their values", async () => {
  const told = await plan("smallest.yaml", 0, { MPREG_PEER_KEY: "not to be seen by anyone" });
  expect(told.secrets).toEqual([
    { name: "MPREG_PEER_KEY", state: "set" },
    { name: "JWT_SECRET_KEY", state: "missing" },
  ]);
  expect(JSON.stringify(told)).not.toContain("not to be seen by anyone");
});

test("a short key does not count as set", async () => {
  const { secrets } = await plan("smallest.yaml", 0, {
    MPREG_PEER_KEY: "changeme",
    JWT_SECRET_KEY: "0123456789abcdef",
  });
  expect(secrets.map(({ state }) => state)).toEqual(["too short", "set"]);
});

test.each(PROFILES)("a bill of the profile %s adds up, and grows with hubs and with questions", async (profile) => {
  const bills = [await plan("smallest.yaml"), await plan("largest.yaml"), await plan("largest.yaml", 1_000)].map(
    ({ bills }) => bills[profile],
  );
  for (const bill of bills) {
    const sum = bill?.lines.reduce((cents, { usd }) => cents + Math.round(100 * usd), 0);
    expect(sum).toBe(Math.round(100 * (bill?.monthly ?? 0)));
  }
  const totals = bills.map((bill) => bill?.monthly ?? 0);
  expect(totals).toEqual(totals.toSorted((a, b) => a - b));
  expect(new Set(totals).size).toBe(3);
});

test("warm isolates need less than half the CPU time at one request a second", async () => {
  const { bills, bills_with_warm_isolates: warm } = await plan("three-regions.yaml", 1);
  const cpuMs = (all: typeof bills): number =>
    Number(all.economy?.lines.find(({ item }) => item.startsWith("edge CPU"))?.per_month);
  expect(Object.keys(warm)).toEqual(Object.keys(bills));
  expect(warm.economy?.monthly).toBeLessThan(Number(bills.economy?.monthly));
  expect(cpuMs(warm)).toBeLessThan(cpuMs(bills) / 2);
});

test("checks of clusters keep a hub of the economy profile awake for longer, and ring no alarm of their own", async () => {
  const { federation } = await readDeployable(join(import.meta.dirname, "../topologies/planet.yaml"));
  const [hub] = federation.hubs;
  if (!hub) throw new Error("the planet has hubs");
  const [without, few, many] = [0, 4, 100].map((clusters) => idleWork(federation, hub, "economy", clusters));
  expect(few?.awakeMs).toBeGreaterThan(without?.awakeMs ?? 0);
  expect(many?.awakeMs).toBeGreaterThan(2 * (without?.awakeMs ?? 0));
  expect(many?.alarmsSet).toBe(without?.alarmsSet);
});

test("Prometheus costs a request and a row of each hub, every time", async () => {
  const without = await plan("planet.yaml");
  const scraped = await plan("planet.yaml", 0, {}, 30);
  const hubs = without.regions.flatMap((region) => region.hubs).length;
  const looks = (30 * 24 * 3_600) / 30;
  const more = scraped.bills.economy?.lines.map(({ item, per_month }, i) => {
    return [item, per_month - (without.bills.economy?.lines[i]?.per_month ?? 0)] as const;
  });
  expect(more?.filter(([, amount]) => amount === hubs * looks)).toHaveLength(2);
  // The scrapes also start isolates.
  expect(more?.filter(([, amount]) => amount !== 0)).toHaveLength(4);
  expect(more).toContainEqual(["edge CPU, ms", expect.toSatisfy((amount) => amount > 0)]);
});

test("the region with the global hub is updated last, the smallest first", async () => {
  const { order, regions } = await plan("planet.yaml");
  expect([order[0], order.at(-1)]).toEqual(["us-west", "us-east"]);
  expect(order.toSorted()).toEqual(regions.map(({ region }) => region).toSorted());
});

test("the bill includes the calls of edges, of which only those that need a hub grow with traffic", async () => {
  const planet = await readDeployable(join(import.meta.dirname, "../topologies/planet.yaml"));
  const billed = (rps: number, hubRps = 0): number => {
    const { bills } = planOf(planet, {}, { profiles: PROFILES, rps, hubRps, isolates: 1_000, scrapeInterval: 0 });
    return (
      (bills.responsive?.lines.find(({ item }) => item.startsWith("hub requests"))?.per_month ?? 0) / (30 * 86_400)
    );
  };
  const { length: hubs } = planet.federation.hubs;
  // A rare request causes 2.2 syncs, and about one in a hundred shares a sync with the previous request.
  expect(billed(100) - billed(0)).toBeCloseTo(218.79);
  expect(billed(100_000) - billed(0)).toBeCloseTo(250 * hubs);
  expect(billed(1_000_000, 70) - billed(100_000)).toBeCloseTo(70);
});

test("the gateway is planned at its workers.dev address, and cannot be deployed without an address", () => {
  const file = (more: string) =>
    deployable(
      `federation: { name: My.Shop, tunnels: true${more} }
regions: [{ id: eu, coordinates: { latitude: 53, longitude: -6 }, url: "https://eu.shop.test" }]
hubs: [{ id: top, region: eu, hub_tier: global }, { id: eu, region: eu, hub_tier: regional, parent_hub: top }]`,
      "shop.yaml",
    );
  const planned = (more: string) => planOf(file(more), {}, { profiles: [], rps: 0, scrapeInterval: 0 });
  expect(planned(", workers_subdomain: acme")).toMatchObject({
    gateway: { script: "mpreg-tunnels-my-shop", url: "https://mpreg-tunnels-my-shop.acme.workers.dev" },
    obstacles: [],
  });
  expect(planned("").obstacles).toEqual([expect.stringContaining("the address of the gateway")]);
  expect(planned(', tunnel_url: "https://eu.shop.test"').obstacles).toEqual([expect.stringContaining("region eu has")]);
  expect(planned(', tunnel_url: "http://t.shop.test:81"').obstacles).toEqual([
    expect.stringContaining("own host name"),
  ]);
});

test("a number of clusters replaces those of the file in the limits, the memory and the bill", async () => {
  const largest = await readDeployable(join(import.meta.dirname, "../topologies/largest.yaml"));
  const planned = (clusters: number) =>
    planOf(largest, {}, { profiles: PROFILES, clusters, rps: 0, scrapeInterval: 0 });
  const few = planned(2_000);
  const many = planned(20_000);
  expect(many.limits[2]).toMatchObject({ limit: "max_clusters", used: 20_000, max: 21_100 });
  expect(many.bills.economy?.monthly).toBeGreaterThan(few.bills.economy?.monthly ?? 0);
  expect(many.memory.map(({ hubs }) => hubs)).toEqual([22, ...Array(9).fill(21)]);
  expect(many.memory[1]?.bytes).toBeGreaterThan(few.memory[1]?.bytes ?? 0);
});

test("a warning names the fullest region, and a number of clusters that causes no warning", async () => {
  const { federation } = await readDeployable(join(import.meta.dirname, "../topologies/largest.yaml"));
  const [warning = ""] = memoryWarnings(federation, 50_000);
  expect(warning).toMatch(/^region us-east needs about \d+ MiB of memory with 50000 clusters/);
  const room = Number(/below (\d+) clusters/.exec(warning)?.[1]);
  expect(memoryWarnings(federation, room - 1)).toEqual([]);
  expect(memoryWarnings(federation, room + 2)).toHaveLength(1);
});

test("without a number of clusters, the warning assumes as many as the limits allow", async () => {
  const { federation } = await readDeployable(join(import.meta.dirname, "../topologies/planet.yaml"));
  const { settings } = federation;
  const raised = { ...federation, settings: { ...settings, limits: { ...settings.limits, maxClusters: 4_000 } } };
  expect(memoryWarnings(federation, undefined)).toEqual([]);
  expect(memoryWarnings(raised, undefined)).toEqual([
    expect.stringContaining("100000 clusters that max_clusters allows"),
  ]);
  expect(memoryWarnings(raised, 100)).toEqual([]);
});
