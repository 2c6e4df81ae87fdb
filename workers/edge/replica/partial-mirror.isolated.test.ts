import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { answered } from "../../../hub-core/base/problem.ts";
import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { type MirrorRequest, MirrorSource } from "../../../hub-core/catalog/mirror/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../../hub-core/catalog/routing/testing/question.ts";
import { IsolateClock } from "../../../lib/isolate-clock.ts";
import { anyone } from "../filters/auth/index.ts";
import { EdgeRouter } from "../isolate/edge-router.ts";
import { CatalogFeed } from "../isolate/watch/feed.ts";
import { type HubClient, HubSync } from "./index.ts";

const at = { latitude: 0, longitude: 0 };
const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at }));
for (let i = 0; i < 1_100; i++) catalog.putCluster(clusterView(`c${i}`, { service: { name: `s${i % 110}` } }));
const source = new MirrorSource("hub", catalog);
const update = (request: MirrorRequest) => ({ ...source.since(request), synced: true });
const askAt = async (_: string, { mirror }: { mirror: MirrorRequest }) => ({
  reply: answered({ catalog: update(mirror), revoked: null, wait_ms: 0 }),
});
const client = { hubs: { askAt }, keep: () => undefined } as unknown as HubClient;

let sync: HubSync;
const decide = (service: string) =>
  new EdgeRouter(sync, null, { informed: (question) => question }).decide(
    plainQuestion(service, at),
    anyone("1", ""),
    client,
  );
const held = (): number => [...(sync.held?.mirror.clusters() ?? [])].length;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  const settings = { gossip: { intervalMs: 1_000 }, limits: { maxGraphCacheSize: 100 }, proxy: {} };
  const federation = { name: "test", settings, hubs: [] };
  const deployment = { federation, region: { coordinates: at }, hosted: ["hub"], regionUrls: new Map() };
  const clock = new IsolateClock();
  const metrics = new Metrics();
  sync = new HubSync({
    hubs: ["hub"],
    deployment,
    clock,
    peerKeys: [],
    metrics,
    feature: null,
    dataCentre: () => null,
  } as never);
  expect([(await decide("s0"))?.doubt, held()]).toEqual(["none", 10]);
});
afterEach(() => void vi.useRealTimers());

test("ROUTE-52: a hub decides for a further service until the next sync has brought it", async () => {
  expect(await decide("s1")).toBe(null);
  await vi.advanceTimersByTimeAsync(1_000);
  expect([(await decide("s1"))?.doubt, held()]).toEqual(["none", 20]);
});

test.each(["loaded", "synced"] as const)(
  "ROUTE-52: a reader of all services gets the whole catalog from %s",
  async (how) => {
    expect(await sync.recent(client, 500)).toBe(null);
    expect([(await sync[how](client))?.mirror.isWhole, held()]).toEqual([true, 1_100]);
  },
);

test("ROUTE-52: a watch that starts beside a partial mirror sees every cluster", async () => {
  const feed = new CatalogFeed(sync.catalog, null);
  await feed.current({ ask: async (_, request) => answered(update(request)), keep: () => undefined });
  expect([...feed.snapshot()]).toHaveLength(1 + 1_100);
});

test("ROUTE-52: an isolate that is asked for very many names takes the whole catalog", async () => {
  for (let i = 0; i < 128; i++) await decide(`unknown-${i}`);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(held()).toBe(1_100);
});
