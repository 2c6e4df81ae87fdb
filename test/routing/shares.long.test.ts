/** Tests the properties of the clusters' shares with generated catalogs. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { DnsEndpoint } from "../../addons/dns/formats/index.ts";
import type { RouteAnswer } from "../../hub-core/catalog/routing/index.ts";
import {
  Asked,
  type Cluster,
  distance,
  type Parts,
  PLAIN,
  tally,
  type World,
  worlds,
} from "./generated.test-helper.ts";

const RUNS = 20;
const CLIENTS = 600;
/** Five standard deviations of a fraction of that many clients. */
const BY_CHANCE = 2.5 / Math.sqrt(CLIENTS);
const EXACT = 1e-6;

async function always<T>(cases: fc.Arbitrary<T>, holds: (given: T) => void, times = 1): Promise<void> {
  await fc.assert(fc.property(cases, holds), { numRuns: RUNS * times, endOnFailure: true });
}

function expectAlike(found: Parts, wanted: Parts, within: number): void {
  expect(distance(found, wanted), JSON.stringify({ found, wanted })).toBeLessThan(within);
}

const chosenOf = (answers: readonly RouteAnswer[]): string[] => answers.map(({ chosen }) => chosen.cluster_id);

function srvParts(records: readonly DnsEndpoint[], field: "cluster_id" | "url", wanted = 1): Parts {
  const used = records.filter(({ priority }) => priority === wanted);
  return tally(
    used.map((record) => record[field]),
    used.map(({ weight }) => weight),
  );
}

const askable = worlds.map(
  (world): World => ({ ...world, asked: { ...world.asked, strategy: "best", jurisdiction: null } }),
);

test("ROUTE-30: routes, with any limit, follow the shares that a simulation predicts", async () => {
  await always(fc.tuple(worlds, fc.boolean()), ([world, isSticky]) => {
    const asked = new Asked(world);
    const predicted = asked.shares({ limit: 1, sticky: isSticky ? "any" : null });
    expectAlike(tally(chosenOf(asked.routes(CLIENTS, isSticky))), predicted, BY_CHANCE);
  });
});

test("ROUTE-30: while no load is reported and all clusters serve, sticky clients are shared like the others", async () => {
  await always(worlds, (world) => {
    const asked = new Asked(world, () => ({ demand: 0, state: "passing", vouched: true, hasWindow: false }));
    expectAlike(tally(chosenOf(asked.routes(CLIENTS, true))), asked.shares(), BY_CHANCE);
  });
});

test("ROUTE-34: local routing, from a copy of the catalog, shares clients like an edge", async () => {
  await always(worlds, (world) => {
    const asked = new Asked(world);
    expectAlike(asked.localShares(), asked.shares(), 0.02);
  });
});

test("ROUTE-34: a DNS name gives each endpoint the share that routes give it", async () => {
  await always(askable, (world) => {
    const asked = new Asked(world);
    const urls = tally(asked.routes(CLIENTS).map(({ chosen }) => chosen.url ?? ""));
    for (const keyword of ["service", "nearest"] as const) {
      expectAlike(srvParts(asked.dns(keyword), "cluster_id"), asked.shares(), 0.01);
      expectAlike(srvParts(asked.dns(keyword), "url"), urls, BY_CHANCE);
    }
  });
});

test("ROUTE-34: a region in a DNS name only narrows the candidates", async () => {
  await always(
    askable,
    (world) => {
      const north = { ...world, clusters: world.clusters.filter(({ region }) => region === "north") };
      expect(new Asked(world).dns("service", "north")).toEqual(new Asked(north).dns("service"));
    },
    3,
  );
});

test("ROUTE-35: the names of clusters and the order of their registration change no share", async () => {
  await always(
    worlds,
    (world) => {
      const renamed = (id: string): string => `z${99 - Number(id.slice(1))}`;
      const other = new Asked({ ...world, clusters: world.clusters.toReversed() }, ({ id }) => ({ id: renamed(id) }));
      const asked = new Asked(world);
      const withNewNames = (parts: Parts): Parts =>
        Object.fromEntries(Object.entries(parts).map(([id, part]) => [renamed(id), part]));
      for (const sticky of [null, "any"])
        expectAlike(other.shares({ sticky }), withNewNames(asked.shares({ sticky })), EXACT);
      for (const priority of [1, 2, 3]) {
        const partsIn = (each: Asked): Parts => srvParts(each.dns("service"), "cluster_id", priority);
        expectAlike(partsIn(other), withNewNames(partsIn(asked)), 0.001);
      }
    },
    3,
  );
});

/** The product of the factors that the manual lists for a cluster's share. */
function claimOf({ weight, capacity, demand, endpoints }: Cluster): number {
  const working = endpoints.filter(({ fails }, i) => !fails || i === 0);
  const weightOf = (some: typeof endpoints): number => some.reduce((sum, one) => sum + one.weight, 0);
  const healthy = weightOf(working) > 0 ? weightOf(working) / weightOf(endpoints) : working.length / endpoints.length;
  return weight * (capacity ?? 100) * healthy * (1 - demand);
}

/** A small cluster at the client's place, and equally near neighbours that each have room for all of its clients. */
const neighbourhoods = fc.tuple(worlds, fc.constantFrom(0, 0.6), fc.nat(1)).map(([world, demand, town]) => {
  const neighbours = world.clusters.map(
    ({ id, weight, capacity, endpoints }, i): Cluster => ({
      ...PLAIN,
      ...{ id, town, endpoints, weight: weight || 1, capacity: capacity && 10 * capacity, demand: (i % 3) / 10 },
    }),
  );
  const home: Cluster = { ...PLAIN, id: "home", weight: 1e9, capacity: 2, demand };
  const strategy = world.asked.strategy === "least_loaded" ? "best" : world.asked.strategy;
  const asked = { ...world.asked, strategy, tags: [], limit: 3 };
  const wanted = tally(
    neighbours.map(({ id }) => id),
    neighbours.map(claimOf),
  );
  return { world: { clusters: [home, ...neighbours], splits: {}, asked } satisfies World, wanted };
});

test("ROUTE-30: equally near clusters share clients by weight, healthy endpoints and free capacity, also after a failure", async () => {
  await always(neighbourhoods, ({ world, wanted }) => {
    expectAlike(new Asked({ ...world, clusters: world.clusters.slice(1) }).shares(), wanted, EXACT);
    for (const loss of [{ state: "critical" }, { state: "draining" }, { vouched: false }, { hasWindow: true }] as const)
      expectAlike(new Asked(world, ({ id }) => id === "home" && loss).shares(), wanted, EXACT);
  });
});

test("ROUTE-36: so do a proxy that fails over, a client that excludes the cluster, and the fallbacks of a DNS name", async () => {
  await always(neighbourhoods, ({ world, wanted }) => {
    const asked = new Asked(world);
    const seconds = asked
      .routes(CLIENTS)
      .map(({ chosen, alternatives: [next] }) => (chosen.cluster_id === "home" ? next : chosen));
    expectAlike(tally(seconds.map((target) => target?.cluster_id ?? "")), wanted, BY_CHANCE);
    expectAlike(asked.shares({ exclude: ["home"] }), wanted, EXACT);
    if (world.clusters[1]?.town === 1) expectAlike(srvParts(asked.dns("service"), "cluster_id", 2), wanted, 0.01);
  });
});

test("ROUTE-36: a proxy's failover fills no neighbour beyond its room, like the routes after the failure", () => {
  const clusters: Cluster[] = [
    { ...PLAIN, id: "home", demand: 0.6 },
    { ...PLAIN, id: "busy", town: 1, demand: 0.8 },
    { ...PLAIN, id: "far", town: 2, demand: 0.2 },
  ];
  const world: World = {
    clusters,
    splits: {},
    asked: { strategy: "best", tags: [], jurisdiction: null, part: 0, limit: 3 },
  };
  const seconds = new Asked(world).routes(CLIENTS).map(({ alternatives }) => alternatives[0]?.cluster_id ?? "");
  expectAlike(tally(seconds), { busy: 1 / 6, far: 5 / 6 }, BY_CHANCE);
  expect(chosenOf(new Asked(world, ({ id }) => id === "home" && { state: "critical" }).routes(CLIENTS))).toEqual(
    seconds,
  );
});

test("ROUTE-37: a cluster of weight 0 gets clients only if no other eligible cluster is being checked", async () => {
  await always(
    worlds,
    (world) => {
      const asked = new Asked(world);
      const eligible = asked.route({ explain: true })?.explain?.candidates.filter((one) => one.eligible) ?? [];
      const usable = world.clusters.filter(({ id }) => eligible.some(({ cluster_id }) => cluster_id === id));
      const hasBetter = usable.some(({ weight, vouched }) => weight > 0 && vouched);
      const used = [...Object.keys(asked.shares()), ...chosenOf(asked.routes(20, true))];
      expect(used.length > 0).toBe(usable.length > 0);
      if (hasBetter) expect(world.clusters.filter(({ id, weight }) => weight === 0 && used.includes(id))).toEqual([]);
    },
    3,
  );
});

test("ROUTE-12: a route names as many different eligible clusters as its limit allows", async () => {
  await always(worlds, (world) => {
    for (const { chosen, alternatives, explain } of new Asked(world).routes(10, false, { explain: true })) {
      const eligible = explain?.candidates.flatMap((one) => (one.eligible ? one.cluster_id : [])) ?? [];
      const named = [chosen, ...alternatives].map(({ cluster_id }) => cluster_id);
      expect(named.length).toBe(Math.min(world.asked.limit, eligible.length));
      expect(eligible.filter((id) => named.includes(id)).length).toBe(named.length);
    }
  });
});

/** The sticky clients that a change has moved, with their clusters before it. */
function movedBy(world: World, change: (one: Cluster) => Partial<Cluster> | false): string[] {
  const after = chosenOf(new Asked(world, change).routes(100, true));
  return chosenOf(new Asked(world).routes(100, true)).filter((id, i) => id !== after[i]);
}

/** No cluster spills, and each has room for the clients of all others. */
const roomy = worlds.map((world): World => {
  const clusters = world.clusters.map((one) => ({ ...one, isRamping: false, capacity: null, demand: 0 }));
  return { ...world, clusters };
});

test("ROUTE-31: when a cluster fails, drains, is excluded or loses endpoints, only its own sticky clients move", async () => {
  await always(fc.tuple(roomy, fc.nat(99)), ([world, n]) => {
    const before = chosenOf(new Asked(world).routes(100, true));
    const lost = before[n];
    const changes: Partial<Cluster>[] = [{ state: "critical" }, { state: "draining" }, { hasWindow: true }];
    const { endpoints = [], state } = world.clusters.find(({ id }) => id === lost) ?? {};
    if (endpoints[0]?.weight) changes.push({ endpoints: endpoints.map((one) => ({ ...one, fails: true })) });
    // A record does not say that its cluster had the penalty of a warning before it failed.
    fc.pre(lost !== undefined && state === "passing");
    for (const change of changes)
      expect(movedBy(world, ({ id }) => id === lost && change).filter((id) => id !== lost)).toEqual([]);
    const after = chosenOf(new Asked(world).routes(100, true, { exclude: [lost as string] }));
    expect(before.filter((id, i) => id !== lost && id !== after[i])).toEqual([]);
  });
});

test("ROUTE-31: a sticky client that was not spilled stays when another cluster fails, however busy the clusters are", async () => {
  await always(fc.tuple(worlds, fc.nat(99)), ([world, n]) => {
    const before = new Asked(world).routes(100, true);
    const lost = world.clusters.find(({ id }) => id === before[n]?.chosen.cluster_id);
    fc.pre(lost?.state === "passing");
    const after = chosenOf(new Asked(world, (one) => one === lost && { state: "critical" }).routes(100, true));
    const moved = before.filter(({ chosen }, i) => ![lost?.id, after[i]].includes(chosen.cluster_id));
    expect(moved.filter(({ selection }) => selection.equals)).toEqual([]);
  });
});

test("ROUTE-31: a sticky client stays with a cluster that does not spill, whatever happens to the others' load", async () => {
  await always(fc.tuple(worlds, fc.nat(99), fc.constantFrom(0.1, 0.9, 2)), ([world, n, demand]) => {
    fc.pre(world.asked.strategy !== "least_loaded");
    const serving = world.clusters.map(
      (one): Cluster => ({ ...one, state: "passing", vouched: true, hasWindow: false }),
    );
    const calm = {
      ...world,
      clusters: serving.map((one) => ({ ...one, isRamping: false, demand: Math.min(0.9, one.demand) })),
    };
    const busy = chosenOf(new Asked(calm).routes(100, true))[n];
    const moved = movedBy(calm, ({ id }) => id === busy && { demand });
    expect(moved.filter((id) => id !== busy || demand < 1)).toEqual([]);
  });
});

test("ROUTE-31: a sticky client stays while its cluster is about as near as the others, at any distance", async () => {
  await always(fc.tuple(neighbourhoods, fc.double({ min: 0, max: 40, noNaN: true })), ([{ world }, costMs]) => {
    const twins = { ...world, clusters: world.clusters.slice(1).map((one) => ({ ...one, costMs })) };
    expect(movedBy(twins, ({ id }) => id === "c0" && { costMs: costMs + 1.9 })).toEqual([]);
    expect(movedBy(twins, ({ id }) => id === "c0" && { costMs: costMs + 200 }).filter((id) => id !== "c0")).toEqual([]);
  });
});

test("ROUTE-31: the sticky clients of a failed cluster go to their first alternative, and stay there if another one fails", async () => {
  await always(neighbourhoods, ({ world }) => {
    const failed = {
      ...world,
      clusters: world.clusters.map((one): Cluster => (one.id === "home" ? { ...one, state: "critical" } : one)),
    };
    const next = new Asked(world)
      .routes(100, true)
      .map(({ chosen, alternatives }) => (chosen.cluster_id === "home" ? alternatives[0] : chosen));
    expect(chosenOf(new Asked(failed).routes(100, true))).toEqual(next.map((target) => target?.cluster_id));
    expect(
      movedBy(failed, ({ id }) => id === "c0" && { state: "critical", demand: 0.01 }).filter((id) => id !== "c0"),
    ).toEqual([]);
  });
});

test("ROUTE-60: failing endpoints reduce a cluster's room, but not the traffic that its neighbours must take over", () => {
  const endpoints = (failing: number) => [0, 1, 2, 3, 4].map((i) => ({ weight: 1, fails: i > 0 && i <= failing }));
  const sharesWith = (inLost: number, inNear: number): Parts => {
    const clusters: Cluster[] = [
      { ...PLAIN, id: "lost", endpoints: endpoints(inLost), demand: 0.8, state: "draining" },
      { ...PLAIN, id: "near", town: 1, endpoints: endpoints(inNear), demand: 0.7 },
      { ...PLAIN, id: "far", town: 2, capacity: 500 },
    ];
    const asked = { strategy: "best", tags: [], jurisdiction: null, part: 0, limit: 3 };
    return new Asked({ clusters, splits: {}, asked } as unknown as World).shares();
  };
  expect(distance(sharesWith(0, 0), { near: 0.25, far: 0.75 })).toBeLessThan(0.001);
  expect(distance(sharesWith(4, 0), { near: 0.25, far: 0.75 })).toBeLessThan(0.001);
  expect(distance(sharesWith(0, 2), { far: 1 })).toBeLessThan(0.001);
});
