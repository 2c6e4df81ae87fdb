import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { answered, refused } from "../../../../hub-core/base/problem.ts";
import { MirrorSource } from "../../../../hub-core/catalog/mirror/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { Request } from "../../../../hub-core/hub/index.ts";
import { FollowedCatalog } from "../../replica/index.ts";
import { CatalogFeed, type Hubs } from "./feed.ts";
import { CatalogFeeds } from "./feeds.ts";

const PLACE = { latitude: 50.11, longitude: 8.68 };

/** Two hubs of a region that know the same, each with versions of its own. */
class Region implements Hubs {
  readonly catalogs = new Map(
    ["a", "b"].map((id) => [id, new MemoryCatalog().putHub(hubView({ hubId: "a", at: PLACE }))]),
  );
  readonly #sources = new Map([...this.catalogs].map(([id, catalog]) => [id, new MirrorSource(id, catalog)]));
  readonly away = new Set<string>();
  synced = true;
  asked: string[] = [];

  async ask(first: string | null, request: Request) {
    const hub = [first ?? "a", "a", "b"].find((id) => !this.away.has(id));
    if (hub === undefined || request.kind !== "mirror") return refused(503, "hub_unreachable", "");
    this.asked.push(hub);
    return answered({ ...(this.#sources.get(hub) as MirrorSource).since(request), synced: this.synced });
  }

  keep() {}

  both(change: (catalog: MemoryCatalog) => void): void {
    for (const catalog of this.catalogs.values()) change(catalog);
  }
}

let region: Region;
let catalog: FollowedCatalog;
let feed: CatalogFeed;

beforeEach(async () => {
  region = new Region();
  region.both((catalog) => catalog.putCluster(clusterView("c0")));
  // Make the two hubs' version numbers differ.
  for (let i = 0; i < 50; i++) region.catalogs.get("b")?.putHub(hubView({ hubId: "a", at: PLACE }));
  catalog = new FollowedCatalog();
  feed = new CatalogFeed(catalog, null);
  await feed.hear(region, 0);
});

afterEach(() => void vi.useRealTimers());

/** Asks a hub as the periodic sync does. The returned function applies the answer. */
async function sync(hub = "a"): Promise<() => boolean> {
  const { request, apply } = catalog.beginUpdate();
  const reply = await region.ask(hub, { kind: "mirror", ...request });
  return () => reply.ok && apply(reply.value);
}

const since = (standing = feed.standing) =>
  feed.since(standing ?? { hubId: "", version: 0 })?.map(({ name, after }) => `${after ? "put" : "delete"} ${name}`);

test("each change is delivered once and in order, and load updates are not changes", async () => {
  const standing = feed.standing;
  region.both((catalog) => catalog.putCluster(clusterView("c1")).putCluster(clusterView("c2")).removeCluster("c0"));
  await feed.hear(region, 0);
  region.both((catalog) => catalog.putCluster(clusterView("c1", { record: { load: 0.7 } })));
  await feed.hear(region, 0);
  expect(since(standing ?? undefined)).toEqual(["put c1", "put c2", "delete c0"]);
  expect(since()).toEqual([]);
});

test.each([
  [1, 100],
  [500, 500],
  [2_500, 2_000],
])("under steady changes, %i watchers are woken every %i ms", async (watchers, spacingMs) => {
  vi.useFakeTimers();
  await Promise.all(Array.from({ length: watchers }, () => feed.hear(region, 0)));
  region.asked = [];
  void feed.hear(region, 5_000);
  await vi.advanceTimersByTimeAsync(spacingMs - 1);
  expect(region.asked).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(region.asked).toEqual(["a"]);
});

test("however many watch, a hub is asked once", async () => {
  region.asked = [];
  await Promise.all(Array.from({ length: 300 }, () => feed.hear(region, 0)));
  expect(region.asked).toEqual(["a"]);
});

test("a watcher that joins a poll keeps its request alive until it leaves, and the others still get the answer", async () => {
  const change = Promise.withResolvers<void>();
  const ask: Hubs["ask"] = (first, request) => change.promise.then(() => region.ask(first, request));
  const staying = [feed.hear({ ask, keep: () => undefined }, 0), feed.hear(region, 0)];
  const kept: Promise<unknown>[] = [];
  const client = new AbortController();
  const leaving = feed.hear({ ask, keep: (work) => void kept.push(work) }, 0, client.signal);
  expect(kept).toHaveLength(1);
  client.abort();
  await Promise.all([leaving, ...kept]);
  change.resolve();
  expect(await Promise.all(staying)).toEqual([answered(null), answered(null)]);
});

test("an exception in a shared poll reaches each watcher", async () => {
  const broken: Hubs = { ask: () => Promise.reject(new Error("broken")), keep: () => undefined };
  const outcomes = await Promise.allSettled([feed.hear(broken, 0), feed.hear(region, 0)]);
  expect(outcomes.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect(await feed.hear(region, 0)).toEqual(answered(null));
});

test("a revoked token fails only its own watch, even if it started the shared poll", async () => {
  const revoked: Hubs = { ask: async () => refused(401, "token_revoked", ""), keep: () => undefined };
  const heard = await Promise.all([revoked, region, region].map((hubs) => feed.hear(hubs, 0)));
  expect(heard.map(({ ok }) => ok)).toEqual([false, true, true]);
});

test("when the hub dies another is followed, and what was missed comes as changes", async () => {
  const standing = feed.standing;
  region.away.add("a");
  region.both((catalog) => catalog.putCluster(clusterView("c1")));
  region.both((catalog) => catalog.removeCluster("c0"));
  await feed.hear(region, 0);
  expect(feed.standing?.hubId).toBe("b");
  expect(since(standing ?? undefined)?.sort()).toEqual(["delete c0", "put c1"]);
});

test("entries missing from an unsynced hub are not reported as deleted", async () => {
  region.away.add("a");
  region.catalogs.get("b")?.removeCluster("c0");
  region.synced = false;
  const standing = feed.standing;
  await feed.hear(region, 0);
  expect(since(standing ?? undefined)).toEqual([]);
  region.synced = true;
  await feed.hear(region, 0);
  expect(since(standing ?? undefined)).toEqual(["delete c0"]);
});

test("changes that a sync fetches are delivered once, and an answer that was overtaken changes nothing", async () => {
  const standing = feed.standing;
  region.both((catalog) => catalog.putCluster(clusterView("c1")));
  const overtaken = await sync();
  region.both((catalog) => catalog.putCluster(clusterView("c2")));
  const repeated = await sync();
  (await sync())();
  repeated();
  region.both((catalog) => catalog.removeCluster("c1"));
  await feed.hear(region, 0);
  expect(overtaken()).toBe(true);
  expect(since(standing ?? undefined)).toEqual(["put c1", "put c2", "delete c1"]);
  expect(catalog.mirror?.cluster("c1")).toBeUndefined();
});

test("changes of the previous hub are not applied to the mirror of the next", async () => {
  for (let i = 0; i < 100; i++) region.catalogs.get("a")?.putCluster(clusterView("only-at-a"));
  const late = await sync("a");
  (await sync("b"))();
  expect(late()).toBe(false);
  expect([feed.standing?.hubId, catalog.mirror?.cluster("only-at-a")]).toEqual(["b", undefined]);
});

test("watchers see no deletions while routing uses the mirror of an unsynced hub", async () => {
  const standing = feed.standing;
  region.catalogs.get("b")?.removeCluster("c0");
  region.synced = false;
  (await sync("b"))();
  expect([catalog.mirror?.hubId, feed.standing]).toEqual(["b", standing]);
  region.catalogs.get("b")?.putCluster(clusterView("c0")).putCluster(clusterView("c1"));
  region.synced = true;
  await feed.hear(region, 0);
  expect(since(standing ?? undefined)).toEqual(["put c1"]);
});

test("a snapshot keeps the state of its position while the mirror changes", async () => {
  const snapshot = feed.snapshot();
  region.both((catalog) => catalog.putCluster(clusterView("c0", { vouched: false })).putCluster(clusterView("c1")));
  await feed.hear(region, 0);
  expect([...snapshot]).toMatchObject([{ kind: "hubs" }, { view: { vouched: true, record: { clusterId: "c0" } } }]);
});

test("a catalog of several parts is loaded before the feed reports it", async () => {
  region.both((catalog) => {
    for (let i = 1; i < 1_100; i++) catalog.putCluster(clusterView(`c${i}`));
  });
  feed = new CatalogFeed(new FollowedCatalog(), "b");
  await feed.hear(region, 0);
  expect([...feed.snapshot()]).toHaveLength(1 + 1_100);
});

test("an idle feed drops its history instead of skipping the changes that syncs bring", async () => {
  const standing = feed.standing;
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 60_000 });
  region.both((catalog) => catalog.putCluster(clusterView("c1")));
  (await sync())();
  await feed.hear(region, 0);
  expect([since(standing ?? undefined), since()]).toEqual([undefined, []]);
});

test("only a client that resumes from another hub gets a second mirror, even in a new isolate", async () => {
  const feeds = new CatalogFeeds();
  expect(feeds.of("a", "a")).toBe(feeds.of(null));
  await feeds.of(null).hear(region, 0);
  expect([feeds.of("a"), feeds.of("b", "b")].map((each) => each === feeds.of(null))).toEqual([true, false]);
});

test("the feed around a hub is reused after that hub has failed", async () => {
  const feeds = new CatalogFeeds();
  await feeds.of("b", "b").hear({ ask: (_, request) => region.ask("b", request), keep: () => undefined }, 0);
  region.away.add("a");
  const around = feeds.around("a");
  await around.hear(region, 0);
  expect([around.follows, feeds.around("a") === around]).toEqual(["b", true]);
});
