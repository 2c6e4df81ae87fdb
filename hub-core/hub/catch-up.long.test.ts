import { expect, test, vi } from "vitest";
import type { Reply } from "../base/problem.ts";
import { LONGEST_PATIENCE_MS, PATIENCE_MS } from "../base/time/patience.ts";
import { plainQuestion } from "../catalog/routing/testing/question.ts";
import { FEATURES } from "../features.ts";
import { FIRST_RUN_PATIENCE_MS } from "./catch-up.ts";
import type { StoredState } from "./contract.ts";
import { Hub } from "./hub.ts";
import { EMPTY, HubWorld, storedAfter, type WorldHub } from "./hub-world.test-helper.ts";
import type { Request } from "./requests/requests.ts";

const PLANET: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-east", region: "east", tier: "regional", parent: "g" },
  { id: "l-east-1", region: "east", tier: "local", parent: "r-east" },
  { id: "r-west", region: "west", tier: "regional", parent: "g" },
  { id: "l-west-1", region: "west", tier: "local", parent: "r-west" },
  { id: "l-west-2", region: "west", tier: "local", parent: "r-west" },
];
const WEST = ["r-west", "l-west-1", "l-west-2"];
const CLUSTERS_EACH = 20;

/** Each hub owns some clusters. */
function populated(): HubWorld {
  const world = new HubWorld(PLANET);
  world.run(3_000);
  for (const { id } of PLANET) {
    for (let i = 0; i < CLUSTERS_EACH; i++) {
      const cluster = {
        clusterId: `${id}-${i}`,
        endpoints: [{ url: "https://c.example" }],
        services: [{ name: "api" }],
      };
      world.ask(id, `${id}-${i}`, { kind: "cluster-register", assigned: true, cluster });
    }
  }
  world.run(2_000);
  return world;
}

function storedBy(world: HubWorld, id: string): StoredState {
  return storedAfter(world.trace.filter(({ hub }) => hub === id).flatMap(({ effects }) => effects));
}

/** Hubs that have caught up by then, in steps of 50 ms, with how many clusters each knew at that moment. */
function caughtUp(world: HubWorld, ids: readonly string[], withinMs: number): Map<string, number> {
  const known = new Map<string, number>();
  for (let ms = 0; ms < withinMs && known.size < ids.length; ms += 50) {
    world.run(50);
    for (const id of ids) {
      const hub = world.hubs.get(id) as Hub;
      if (!known.has(id) && hub.catchUp.done(world.now)) known.set(id, [...hub.registry.catalog.clusters()].length);
    }
  }
  return known;
}

const everything = (ids: readonly string[]) => new Map(ids.map((id) => [id, PLANET.length * CLUSTERS_EACH]));
const sorted = (known: ReadonlyMap<string, number>) => new Map([...known].sort(([a], [b]) => (a < b ? -1 : 1)));

test.each([
  ["g", []],
  ["r-east", []],
  ["l-west-1", []],
  ["r-west", ["l-west-1", "l-west-2"]],
])("ROUTE-69: %s, which lost its disk together with %j, is synced only with its own clusters", (id, others) => {
  const world = populated();
  const lost = [id, ...others];
  for (const each of lost) world.kill(each);
  world.run(200);
  const [{ catchUp, registry }] = lost.map((each, i) => world.boot(each, EMPTY, 8 + i)) as [Hub];
  const seen: (number | false)[] = [];
  for (let ms = 0; ms < 40_000; ms += 20) {
    world.run(20);
    const own = [...registry.catalog.clusters()].filter(({ record }) => record.clusterId.startsWith(`${id}-`));
    const count = catchUp.isSynced(world.now) && own.length;
    if (seen.at(-1) !== count) seen.push(count);
    if (ms === 3_000) expect(count).toBe(CLUSTERS_EACH);
  }
  expect(seen).toEqual([false, CLUSTERS_EACH]);
});

test("ROUTE-50: the hubs of a region that returns catch up, and each knows then every cluster that the others know", () => {
  const world = populated();
  const stored = new Map(WEST.map((id) => [id, storedBy(world, id)]));
  for (const id of WEST) world.kill(id);
  world.run(1_000);
  for (const id of WEST) world.boot(id, stored.get(id) as StoredState);
  expect(sorted(caughtUp(world, WEST, PATIENCE_MS / 3))).toEqual(sorted(everything(WEST)));
});

test.each([
  ["l-east-1", "arrives"],
  ["l-east-1", "stalls"],
  ["r-east", "arrives"],
])("ROUTE-50: a hub that gave up on the log of %s is not synced until its late copy %s", (origin, end) => {
  const world = populated();
  world.island = new Set(WEST);
  const stored = new Map(WEST.map((id) => [id, storedBy(world, id)]));
  for (const id of WEST) world.kill(id);
  for (const id of WEST) world.boot(id, stored.get(id) as StoredState);
  world.run(2 * PATIENCE_MS);
  const { catchUp, registry } = world.hubs.get("r-west") as Hub;
  const synced = [catchUp.isSynced(world.now)];
  const { rumors } = (world.hubs.get(origin) as Hub).registry.storeFor(null).changesSince(origin, 0, 1e9);
  for (const rumor of rumors.filter(({ body }) => body.kind === "cluster").slice(0, 3)) {
    registry.storeFor(null).completeUpTo(origin, rumor.seq);
    synced.push(catchUp.isSynced(world.now));
    world.run(1_500);
  }
  expect(synced).toEqual([true, true, true, false]);
  expect(catchUp.done(world.now)).toBe(true);
  world.ask("r-west", "get", { kind: "cluster-get", clusterId: "l-east-1-19" });
  world.ask("r-west", "beat", { kind: "cluster-heartbeat", clusterId: "l-east-1-19", onlyIfSynced: true });
  world.ask("r-west", "last resort", { kind: "cluster-heartbeat", clusterId: "l-east-1-19" });
  world.ask("r-west", "own", { kind: "cluster-heartbeat", clusterId: "r-west-0", onlyIfSynced: true });
  world.run(10);
  expect(world.replies.get("get")).toMatchObject({ problem: { status: 503, code: "hub_starting" } });
  expect(world.replies.get("beat")).toMatchObject({ problem: { status: 503, code: "hub_starting" } });
  expect(world.replies.get("last resort")).toMatchObject({ problem: { code: "cluster_unknown" } });
  expect(world.replies.get("own")).toMatchObject({ ok: true });
  if (end === "arrives") world.island = new Set();
  world.run(end === "arrives" ? 10_000 : 20_000);
  expect(catchUp.isSynced(world.now)).toBe(true);
});

test("ROUTE-50: when all hubs start again none has caught up before it has the records of the last one", () => {
  const world = populated();
  const ids = PLANET.map(({ id }) => id);
  const stored = new Map(ids.map((id) => [id, storedBy(world, id)]));
  for (const id of ids) world.kill(id);
  world.run(1_000);
  const late = "l-west-2";
  const early = ids.filter((id) => id !== late);
  for (const id of early) world.boot(id, stored.get(id) as StoredState);
  expect(caughtUp(world, early, 5_000)).toEqual(new Map());
  world.boot(late, stored.get(late) as StoredState);
  expect(sorted(caughtUp(world, ids, PATIENCE_MS / 3))).toEqual(sorted(everything(ids)));
});

test("ROUTE-50: a hub stops waiting for missing peers, sooner on its first start and immediately if alone", () => {
  const { config } = new HubWorld(PLANET).hubs.get("g") as Hub;
  /** When it has caught up, to the second. */
  const syncedAfter = (named: readonly string[], stored: StoredState) => {
    const alone = { ...config, seeds: [], above: [], named };
    const hub = new Hub({ features: FEATURES, relays: [], config: alone, stored, seed: 1, softwareVersion: "test" }, 0);
    const effects = hub.step({ kind: "start" }, 0);
    let ms = 0;
    while (!hub.catchUp.done(ms)) ms += 1_000;
    return { ms, stored: storedAfter(effects) };
  };
  const first = syncedAfter(["g", "r-east"], EMPTY);
  expect(first.ms).toBe(FIRST_RUN_PATIENCE_MS);
  expect(syncedAfter(["g", "r-east"], first.stored).ms).toBe(PATIENCE_MS);
  expect(syncedAfter(["g"], first.stored).ms).toBe(0);
});

test.each([
  ["arrives for a minute", 60_000, 80_000],
  ["never stops growing", Number.POSITIVE_INFINITY, LONGEST_PATIENCE_MS],
])("ROUTE-50: a hub waits for an incomplete log that %s", (_, forMs, syncedAfterMs) => {
  const world = new HubWorld(PLANET.slice(0, 2));
  world.run(3_000);
  world.restart("g");
  const { catchUp, registry, startedAt } = world.hubs.get("g") as Hub;
  vi.spyOn(registry, "hasLogOf").mockReturnValue(false);
  const store = registry.storeFor(null);
  const { completeTo } = store;
  store.completeTo = (origin) =>
    origin === "r-east" ? Math.min(world.now - startedAt, forMs) : completeTo.call(store, origin);
  world.run(syncedAfterMs - 1_000);
  expect(catchUp.done(world.now)).toBe(false);
  world.run(3_000);
  expect(catchUp.done(world.now)).toBe(true);
});

test("ROUTE-69: an unsynced hub never answers 404 and refuses conditional cluster writes", () => {
  const { config } = new HubWorld(PLANET).hubs.get("g") as Hub;
  const hub = new Hub({ features: FEATURES, relays: [], config, stored: EMPTY, seed: 1, softwareVersion: "test" }, 0);
  hub.step({ kind: "start" }, 0);
  const ask = (request: Request, now: number) => {
    const effects = hub.step({ kind: "requests", asked: [{ id: "x", request }] }, now);
    const reply = effects.find((effect) => effect.kind === "reply")?.reply;
    return reply?.ok ? [reply.status, reply.synced] : [reply?.problem.status, reply?.problem.code];
  };
  const position = { latitude: 0, longitude: 0, source: "query" as const };
  const cluster = { clusterId: "mine", endpoints: [{ url: "https://c.example" }], services: [{ name: "api" }] };
  const unknown: readonly [Request, string][] = [
    [{ kind: "cluster-get", clusterId: "c" }, "cluster_unknown"],
    [{ kind: "cluster-heartbeat", clusterId: "c" }, "cluster_unknown"],
    [{ kind: "cluster-remove", clusterId: "c" }, "cluster_unknown"],
    [{ kind: "service-get", name: "api" }, "service_unknown"],
    [{ kind: "route", question: { ...plainQuestion("api", position), decisionId: "d" } }, "service_unknown"],
    [{ kind: "decision-get", decisionId: "other" }, "decision_unknown"],
    [{ kind: "state-eventual-get", key: "k" }, "key_unknown"],
    [{ kind: "state-get", group: "global", key: "k", consistency: "stale" }, "key_unknown"],
    [{ kind: "locate", hubId: "other" }, "hub_unknown"],
  ];
  for (const [request] of unknown)
    expect([request.kind, ...ask(request, 1)]).toEqual([request.kind, 503, "hub_starting"]);
  expect(ask({ kind: "cluster-register", cluster, onlyIfSynced: true }, 1)).toEqual([503, "hub_starting"]);
  expect(ask({ kind: "cluster-register", cluster, assigned: true }, 1)).toEqual([201, undefined]);
  expect(ask({ kind: "cluster-get", clusterId: "mine" }, 1)).toEqual([200, false]);
  expect(ask({ kind: "cluster-heartbeat", clusterId: "mine", onlyIfSynced: true }, 1)).toEqual([503, "hub_starting"]);
  expect(ask({ kind: "cluster-heartbeat", clusterId: "mine" }, 1)).toEqual([200, undefined]);
  expect(ask({ kind: "cluster-remove", clusterId: "mine", onlyIfSynced: true }, 1)).toEqual([503, "hub_starting"]);
  const later = PATIENCE_MS;
  expect(ask({ kind: "cluster-get", clusterId: "mine" }, later)).toEqual([200, undefined]);
  expect(ask({ kind: "cluster-remove", clusterId: "mine", onlyIfSynced: true }, later)).toEqual([204, undefined]);
  for (const [request, code] of unknown)
    expect([request.kind, ...ask(request, later)]).toEqual([request.kind, 404, code]);
});

test.each(["r-west", "l-west-1"])("ROUTE-69: %s knows that a key is absent once it has its group's log", (id) => {
  const world = new HubWorld(PLANET);
  world.run(3_000);
  const stored = storedBy(world, id);
  world.kill(id);
  world.run(5_000);
  world.ask("l-west-2", "put", { kind: "state-put", group: "west", key: "missed", value: 1 });
  world.run(3_000);
  world.island = new Set([id]);
  world.boot(id, stored);
  const status = (key: string) => {
    world.ask(id, key, { kind: "state-get", group: "west", key, consistency: "stale" });
    world.run(0);
    const reply = world.replies.get(key) as Reply | undefined;
    return reply?.ok ? reply.status : reply?.problem.status;
  };
  vi.spyOn((world.hubs.get(id) as Hub).catchUp, "done").mockReturnValue(false);
  vi.spyOn((world.hubs.get(id) as Hub).catchUp, "nextDeadline").mockReturnValue(Number.POSITIVE_INFINITY);
  expect(["missed", "absent"].map(status)).toEqual([503, 503]);
  world.island = new Set();
  world.run(10_000);
  expect(["missed", "absent"].map(status)).toEqual([200, 404]);
});

test("ROUTE-69: no_quorum is marked as unsynced only shortly after a start", () => {
  const world = new HubWorld(PLANET);
  world.run(3_000);
  const stored = storedBy(world, "r-west");
  world.kill("r-west");
  world.run(1_000);
  world.island = new Set(["r-west"]);
  world.boot("r-west", stored);
  const put = { kind: "state-put", group: "global", key: "k", value: 1 } as const;
  world.ask("r-west", "new", put);
  world.run(PATIENCE_MS);
  world.ask("r-west", "old", put);
  world.run(15_000);
  const extra = (id: string) =>
    world.replies.get(id) as { readonly problem: { readonly extra: { readonly synced?: boolean } } };
  expect(extra("new")).toMatchObject({ problem: { code: "no_quorum", extra: { synced: false } } });
  expect(extra("old")).toMatchObject({ problem: { code: "no_quorum" } });
  expect(extra("old").problem.extra.synced).toBeUndefined();
});

test("ROUTE-69: an unknown outcome is marked as catching up only shortly after a start", () => {
  const world = new HubWorld(PLANET);
  const unconfirmed = (id: string): unknown => {
    world.run(6_000);
    world.island = new Set(["r-west"]);
    world.ask("r-west", id, { kind: "proposal-create", proposalKind: "write", key: id, value: 1, timeoutMs: 500 });
    world.run(500);
    world.island = new Set();
    return world.replies.get(id);
  };
  expect(unconfirmed("new")).toMatchObject({ problem: { code: "outcome_unknown", extra: { catching_up: true } } });
  world.run(PATIENCE_MS);
  const old = unconfirmed("old");
  expect(old).toMatchObject({ problem: { code: "outcome_unknown" } });
  expect(old).not.toHaveProperty("problem.extra.catching_up");
});

test("REG-71: a hub that has just started accepts a cluster of a region that it has not met, and hands it over later", () => {
  const world = new HubWorld(PLANET);
  const cluster = { clusterId: "c", region: "west", endpoints: [{ url: "https://c.example" }], services: [] };
  world.ask("l-east-1", "early", { kind: "cluster-register", assigned: true, cluster });
  world.run(0);
  const owner = () => world.hubs.get("l-east-1")?.registry.catalog.cluster("c")?.owner;
  expect(owner()).toBe("l-east-1");
  world.run(20_000);
  expect(WEST).toContain(owner());
});

test("ROUTE-50: a hub that does not know its parent's address yet waits for it", () => {
  const { config } = new HubWorld(PLANET).hubs.get("r-west") as Hub;
  const alone = { ...config, seeds: [], above: [], named: [] };
  const hub = new Hub(
    { features: FEATURES, relays: [], config: alone, stored: EMPTY, seed: 1, softwareVersion: "test" },
    0,
  );
  hub.step({ kind: "start" }, 0);
  expect([0, FIRST_RUN_PATIENCE_MS].map((at) => hub.catchUp.done(at))).toEqual([false, true]);
});

test.each([1, 2])("REG-107: a local hub gets its clusters back after %i quick starts on a new disk", (starts) => {
  const world = populated();
  world.ask("l-west-1", "remove", { kind: "cluster-remove", clusterId: "l-west-1-0" });
  world.run(500);
  const stored = new Map(WEST.map((id) => [id, id === "l-west-1" ? EMPTY : storedBy(world, id)]));
  for (const id of WEST) world.kill(id);
  const lostSteps = world.trace.length;
  // The region's hubs find each other before they find the other region.
  world.island = new Set(WEST);
  for (const id of WEST) world.boot(id, stored.get(id) as StoredState, 99);
  world.run(starts === 1 ? 500 : 2_000);
  if (starts === 2) {
    world.kill("l-west-1");
    const steps = world.trace.slice(lostSteps).filter(({ hub }) => hub === "l-west-1");
    world.boot("l-west-1", storedAfter(steps.flatMap(({ effects }) => effects)));
    world.run(200);
  }
  world.island = new Set();
  world.run(30_000);
  const owned = [...world.hubs.values()].map(
    ({ registry }) => [...registry.catalog.clusters()].filter(({ owner }) => owner === "l-west-1").length,
  );
  expect(owned).toEqual(PLANET.map(() => CLUSTERS_EACH - 1));
  const incarnation = () => world.hubs.get("g")?.registry.catalog.cluster("l-west-1-1")?.record.incarnation;
  const settled = incarnation();
  world.run(30_000);
  expect(incarnation()).toBe(settled);
});

test("ROUTE-50: no synced hub shows a restarted owner's stored record of a cluster that has failed meanwhile", () => {
  const world = new HubWorld(PLANET);
  world.run(3_000);
  const cluster = { clusterId: "c", endpoints: [{ url: "tcp://c.example:1" }], services: [], ttlMs: 5_000 };
  world.ask("l-west-1", "register", { kind: "cluster-register", assigned: true, cluster });
  world.run(1_000);
  const stored = new Map(WEST.map((id) => [id, storedBy(world, id)]));
  for (const id of WEST) world.kill(id);
  world.run(60_000);
  world.island = new Set(WEST);
  for (const id of WEST) world.boot(id, stored.get(id) as StoredState);
  const seen = new Set<string>();
  for (let ms = 0; ms < 10_000; ms += 10) {
    if (ms === 500) world.island = new Set();
    world.run(10);
    for (const { catchUp, registry } of world.hubs.values())
      seen.add(`${catchUp.isSynced(world.now) ? "synced" : "starting"} ${registry.catalog.cluster("c")?.record.state}`);
  }
  expect(world.hubs.get("l-west-1")?.catchUp.isSynced(world.now)).toBe(true);
  expect(seen).toContain("starting passing");
  expect([...seen].filter((each) => each.startsWith("synced"))).toEqual(["synced critical"]);
});
