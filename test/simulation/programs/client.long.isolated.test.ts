/** The client's methods against real edges and hubs. All times are virtual. */
import { expect, onTestFinished, test, vi } from "vitest";
import { type Client, connect, type Held } from "../../../client/index.ts";
import { SpareHeartbeats } from "../../../infra/agent/spare-heartbeats.ts";
import { pause, sleep } from "../../../lib/waits.ts";
import { realHubs } from "../hub-kind.ts";
import { federation } from "../topology.ts";
import { World } from "../world.ts";
import type { Internet } from "./internet.ts";
import { onVirtualTime, simulatePrograms } from "./run.ts";

const topology = federation(4, "responsive", 3);
const CLUSTER = { cluster_id: "c", endpoints: [{ url: "tcp://c.example:1" }], services: [{ name: "s" }] };
const untilLost = ({ signal }: Held): Promise<boolean> => pause(Infinity, signal);

interface Scene {
  readonly mpreg: Client;
  readonly internet: Internet;
  readonly world: World;
  /** Silences so many of the edges of `mpreg`, and no others. */
  silence(count: number): void;
  /** Runs a program on another machine. */
  as<T>(name: string, program: (mpreg: Client) => T): T;
}

function scenario(title: string, script: (scene: Scene) => Promise<void>): void {
  test(title, () => {
    const world = new World({ seed: 1, topology, kind: realHubs });
    return onVirtualTime(world, "responsive", 300_000, (internet) => {
      const { edges, silent } = internet;
      const as: Scene["as"] = (name, program) =>
        internet.run(name, edges[0] as string, () => program(connect({ edges })));
      const silence = (count: number): void => {
        silent.clear();
        for (const edge of edges.slice(0, count)) silent.add(`main ${edge}`);
      };
      return as("main", (mpreg) => script({ mpreg, internet, world, silence, as }));
    });
  });
}

scenario("keys are written, updated without loss, listed over pages and deleted", async ({ mpreg: { state } }) => {
  const { version } = await state.put("a", 0, { ifAbsent: true });
  expect(await state.get("a")).toMatchObject({ value: 0, version });
  expect(await state.get("a", { scope: "eu-west" })).toBeUndefined();
  await expect(state.put("a", 1, { ifVersion: version + 1 })).rejects.toMatchObject({ code: "version_mismatch" });
  await expect(state.put("a", undefined)).rejects.toThrow(TypeError);
  expect([await state.delete("a"), await state.delete("a")]).toMatchObject([{ key: "a" }, undefined]);
  expect(await state.put("e", "blue", { consistency: "eventual" })).toMatchObject({ type: "lww", value: "blue" });
  const count = { type: "counter", op: "increment" };
  expect(await state.put("e", count, { consistency: "eventual" })).toMatchObject({ type: "lww", value: count });
  expect(await state.apply("n", count)).toMatchObject({ type: "counter", value: 1 });
  expect(await state.delete("n", { consistency: "strong" })).toBeUndefined();
  expect([await state.delete("n"), await state.get("n")]).toMatchObject([{ key: "n" }, undefined]);
  await Promise.all(Array.from({ length: 8 }, () => state.update<number>("hits", (n = 0) => n + 1)));
  expect(await state.get("hits")).toMatchObject({ value: 8 });
  for (let i = 0; i < 17; i++)
    await state.transaction({
      writes: Array.from({ length: 60 }, (_, j) => ({ op: "put", key: `p/${i}/${j}`, value: j })),
    });
  const keys = new Set<string>();
  for await (const { key } of state.list("p/")) keys.add(key);
  expect(keys.size).toBe(1_020);
});

scenario(
  "a view keeps its values without an edge, says so, and then delivers what it has missed",
  async ({ mpreg, silence, as }) => {
    await mpreg.state.put("c/a", 1);
    await using view = await mpreg.state.follow("c/");
    const changes = view.changes();
    expect(view.isCurrent).toBe(true);
    silence(3);
    await as("other", ({ state }) => state.put("c/a", 2).then(() => state.delete("c/a")));
    await sleep(50_000);
    expect([view.isCurrent, view.get("c/a")?.value]).toEqual([false, 1]);
    silence(0);
    expect([(await changes.next()).value, (await changes.next()).value]).toMatchObject([
      { value: 2 },
      { type: "delete" },
    ]);
    await view.close();
    expect([[...view], (await changes.next()).done, view.isCurrent]).toEqual([[], true, false]);
  },
);

scenario(
  "CLIENT-1: a lease that `call` renews outlives two silent edges, which then get only probes",
  async ({ mpreg, internet, silence }) => {
    const { lease_id: id } = await mpreg.call(({ api }) => api.leases.$post({ header: {}, json: { ttl_ms: 6_000 } }));
    silence(2);
    for (let i = 0; i < 18; i++, await sleep(2_000))
      await mpreg.call(({ api }) => api.leases[":id"].$put({ param: { id }, query: {}, header: {} }));
    const methods = internet.requests
      .filter((line) => line.includes(`${internet.edges[0]}/`))
      .map((line) => line.split(" ")[1]);
    expect(methods).toEqual(["POST", "PUT", "GET"]);
  },
);

scenario(
  "CLIENT-1: the heartbeats of a client and of an agent pass a silent edge",
  async ({ mpreg, internet, silence, as }) => {
    const states = async (): Promise<string[]> =>
      (await as("other", ({ call }) => call(({ api }) => api.clusters.$get({ query: {} })))).clusters.map(
        ({ state }) => state,
      );
    const cluster = await mpreg.register({ ...CLUSTER, ttl_ms: 3_000 });
    await mpreg.call(({ api }) =>
      api.clusters.$post({ header: {}, json: { ...CLUSTER, cluster_id: "agent", ttl_ms: 3_000 } }),
    );
    const agent = {
      token: async () => null,
      stop: new AbortController().signal,
      edges: internet.edges,
      allEdges: () => internet.edges,
      report: async () => ({}),
    };
    new SpareHeartbeats({ ...agent, clusterId: "agent", ttlMs: 3_000 }).confirmed(Date.now());
    silence(1);
    for (let i = 0; i < 40; i++, await sleep(250)) expect(await states()).toEqual(["passing", "passing"]);
    await mpreg.call(({ api }) => api.clusters[":id"].$delete({ param: { id: "c" }, header: {} }));
    await sleep(3_000);
    expect(await states()).toHaveLength(2);
    await cluster.close();
    await sleep(3_000);
    expect(await states()).toHaveLength(1);
  },
);

scenario(
  "CLIENT-1: a cluster stays in service for the majority while its own region is cut off",
  async ({ internet, world }) => {
    await using _cluster = await connect({ edges: internet.edges.toReversed() }).register(CLUSTER);
    await sleep(3_000);
    const [alone, ...others] = world.hubs.toReversed() as [(typeof world.hubs)[0], ...typeof world.hubs];
    for (const hub of world.hubs) hub.trouble();
    for (const other of others) {
      world.network.paths.cut(alone, other);
      world.network.paths.cut(other, alone);
    }
    const { call } = connect({ edges: internet.edges });
    for (let second = 0; second < 90; second++, await sleep(1_000))
      expect(await call(({ api }) => api.clusters[":id"].$get({ param: { id: "c" } })), `${second} s`).toMatchObject({
        state: "passing",
      });
  },
);

scenario(
  "CLIENT-2: a short outage keeps the lock, and a long one aborts the signal with a third of the TTL left",
  async ({ mpreg, silence, as }) => {
    const work = async (held: Held): Promise<void> => {
      silence(3);
      await sleep(5_500);
      silence(0);
      expect(await pause(12_000, held.signal)).toBe(true);
      silence(3);
      const next = as("next", ({ lock }) => lock("l", () => Date.now()));
      await untilLost(held);
      const lostAt = Date.now();
      expect((await next) - lostAt).toBeGreaterThanOrEqual(4_000);
    };
    const loss = await mpreg.lock("l", work, { ttlMs: 12_000 }).catch((error) => error.cause ?? error);
    expect(loss).toMatchObject({ code: "lock_lost", remainingMs: 4_000 });
  },
);

scenario(
  "CLIENT-2: a leader whose key is deleted, replaced or revoked stops, and is elected again",
  async ({ mpreg }) => {
    const stop = new AbortController();
    const ends: ((held: Held) => unknown)[] = [
      () => mpreg.state.delete("l"),
      ({ fence }) => mpreg.state.delete("l").then(() => mpreg.state.put("k", 1, { fence })),
      ({ lease: id }) => mpreg.call(({ api }) => api.leases[":id"].$delete({ param: { id }, query: {}, header: {} })),
      () =>
        mpreg
          .call(({ api }) => api.leases.$post({ header: {}, json: { ttl_ms: 5_000 } }))
          .then(({ lease_id }) => mpreg.state.put("l", 1, { lease: lease_id })),
      () => stop.abort(),
    ];
    const work = async (held: Held): Promise<void> => {
      expect(await mpreg.leader("l")).toEqual({ id: "me", fencingToken: held.fencingToken });
      await ends.shift()?.(held);
      expect(await pause(2_000, held.signal)).toBe(false);
    };
    await mpreg.lead("l", work, { id: "me", signal: stop.signal });
    expect([ends, await mpreg.leader("l"), await mpreg.state.get("k")]).toEqual([[], undefined, undefined]);
  },
);

scenario(
  "a holder that writes its lock's key keeps the lock, and frees it at the end",
  async ({ mpreg: { lock, state } }) => {
    await lock("l@1", async ({ fence, fencingToken: fencing_token, lease }) => {
      await state.put("l@1", "half", { fence });
      await state.transaction({
        conditions: [{ key: "l@1", fencing_token }],
        writes: [{ op: "put", key: "l@1", value: "done" }],
      });
      expect(await state.get("l@1")).toMatchObject({ value: "done", lease, fencing_token });
      expect(await state.put("l", 1, { fence })).toMatchObject({ lease: null });
    });
    expect(await state.get("l@1")).toBeUndefined();
  },
);

scenario(
  "CLIENT-1: a cluster returns past a silent edge within its TTL, and its close spares a successor",
  async ({ mpreg, silence, as }) => {
    const input = { param: { id: "c" }, header: {} };
    const read = (): Promise<unknown> => as("other", ({ call }) => call(({ api }) => api.clusters[":id"].$get(input)));
    const first = await mpreg.register({ ...CLUSTER, ttl_ms: 3_000 });
    silence(1);
    await as("other", ({ call }) => call(({ api }) => api.clusters[":id"].$delete(input)));
    await sleep(3_000);
    expect(await read()).toMatchObject({ ttl_ms: 3_000 });
    const second = await as("next", ({ register }) => register({ ...CLUSTER, ttl_ms: 60_000 }));
    await first.close();
    await sleep(1_000);
    expect(await read()).toMatchObject({ ttl_ms: 60_000 });
    await as("next", () => second.close());
    await sleep(1_000);
    await expect(read()).rejects.toMatchObject({ code: "cluster_unknown" });
  },
);

scenario("CLIENT-3: waiters get the lock in order, and each makes a single claim", async ({ mpreg, internet, as }) => {
  const order: number[] = [];
  const waiters: Promise<unknown>[] = [];
  await mpreg.lock("l", async () => {
    for (let i = 0; i < 10; i++, await sleep(500))
      waiters.push(as(`w${i}`, ({ lock }) => lock("l", () => order.push(i))));
    internet.requests.length = 0;
  });
  const releasedAt = Date.now();
  await Promise.all(waiters);
  expect(order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(Date.now() - releasedAt).toBeLessThan(5_000);
  expect(internet.requests.filter((line) => line.includes("/transactions"))).toHaveLength(10);
  expect(internet.requests.filter((line) => line.includes("/state?")).length).toBeLessThanOrEqual(10);
});

scenario("CLIENT-3: a dead waiter with a TTL of an hour delays the next by seconds", async ({ mpreg, silence, as }) => {
  const first = as("first", ({ lock }) => lock("l", () => sleep(3_000)));
  await sleep(1_000);
  void mpreg.lock("l", untilLost, { ttlMs: 3_600_000 });
  await sleep(1_000);
  silence(3);
  await first;
  expect(await as("last", ({ lock }) => lock("l", () => "ran", { ttlMs: 60_000, timeoutMs: 16_000 }))).toBe("ran");
});

scenario("a timeout, an abort and failing work leave no lease, even with the longest name", async ({ mpreg }) => {
  const name = "é".repeat(256);
  const work = async (): Promise<void> => {
    for (const timeoutMs of [0, 2_000])
      await expect(mpreg.lock(name, untilLost, { timeoutMs })).rejects.toMatchObject({ code: "lock_held" });
    await expect(mpreg.lock(name, untilLost, { signal: AbortSignal.timeout(2_000) })).rejects.toThrow("too late");
    throw new Error("mine");
  };
  await expect(mpreg.lock(name, work, { timeoutMs: 0 })).rejects.toThrow("mine");
  expect(await mpreg.call(({ api }) => api.leases.$get({ query: {} }))).toMatchObject({ leases: [] });
});

scenario("a wait that ends while its lease is being granted leaves no lease", async ({ mpreg }) => {
  await mpreg.lock("l", async () => {
    for (let ms = 10; ms < 250; ms += 30) {
      await expect(mpreg.lock("l", untilLost, { timeoutMs: ms })).rejects.toMatchObject({ code: "lock_held" });
      await expect(mpreg.lock("l", untilLost, { signal: AbortSignal.timeout(ms) })).rejects.toThrow("too late");
      expect((await mpreg.call(({ api }) => api.leases.$get({ query: {} }))).leases, `after ${ms} ms`).toHaveLength(1);
    }
  });
});

scenario("a candidate outlasts an outage of the source of its tokens", async ({ internet: { edges } }) => {
  let downUntil = 0;
  const token = async (): Promise<null> => (Date.now() < downUntil ? Promise.reject(new Error("no token")) : null);
  const { lead, lock } = connect({ edges, token });
  const stop = new AbortController();
  let terms = 0;
  const work = (held: Held): unknown => {
    downUntil = Date.now() + 20_000;
    return ++terms === 1 ? untilLost(held) : stop.abort();
  };
  await lead("l", work, { signal: stop.signal });
  expect(terms).toBe(2);
  await expect(lock("other", untilLost)).rejects.toThrow("no token");
});

scenario("a token that never arrives costs one attempt, and not the lock", async ({ internet: { edges } }) => {
  let hangs = false;
  const token = (): Promise<null> => new Promise((resolve) => hangs || resolve(null));
  const work = async ({ signal }: Held): Promise<boolean> => {
    hangs = true;
    await sleep(4_000);
    hangs = false;
    const isKept = await pause(15_000, signal);
    // The release must end too.
    hangs = true;
    return isKept;
  };
  expect(await connect({ edges: edges.slice(0, 1), token }).lock("l", work)).toBe(true);
});

scenario(
  "a lock's timeout holds if the edges fall silent, before or during the wait",
  async ({ mpreg, silence, as }) => {
    void as("holder", ({ lock }) => lock("l", untilLost));
    await sleep(1_000);
    void sleep(1_500).then(() => silence(3));
    for (const name of ["LockError", "UnreachableError"]) {
      const startedAt = Date.now();
      await expect(mpreg.lock("l", untilLost, { timeoutMs: 3_000 })).rejects.toMatchObject({ name });
      expect(Date.now() - startedAt).toBeLessThan(4_000);
    }
  },
);

scenario(
  "CLIENT-5: a view, a candidate and heartbeats outlast a late token and callbacks that throw",
  async (scene) => {
    const [warned, erred] = (["warn", "error"] as const).map((level) => vi.spyOn(console, level).mockReturnValue());
    onTestFinished(() => void vi.restoreAllMocks());
    let expiry = new AbortController();
    const guarded = async (url: string, init: RequestInit): Promise<Response> => {
      if (expiry.signal.aborted) return Response.json({ code: "unauthenticated", detail: "expired" }, { status: 401 });
      return fetch(url, { ...init, signal: AbortSignal.any([expiry.signal, init.signal as AbortSignal]) });
    };
    const mpreg = connect({ edges: scene.internet.edges, token: () => null, fetch: guarded });
    const throwing = (): never => {
      throw new Error("mine");
    };
    await using view = await mpreg.state.follow("k", { onCurrent: throwing });
    await using cluster = await mpreg.register(CLUSTER, { failed: throwing });
    const stop = new AbortController();
    const candidate = mpreg.lead("l", untilLost, { id: "me", signal: stop.signal });
    const states = async () => [
      view.isCurrent,
      view.get("k")?.value,
      cluster.isCurrent,
      (await scene.mpreg.leader("l"))?.id,
    ];
    await sleep(2_000);
    expiry.abort();
    await sleep(25_000);
    await scene.mpreg.state.put("k", 1);
    expect(await states()).toEqual([false, undefined, false, undefined]);
    expiry = new AbortController();
    await sleep(5_000);
    expect(await states()).toEqual([true, 1, true, "me"]);
    expect(warned?.mock.calls.flat().filter((line) => line.includes("waits for a new token"))).toHaveLength(2);
    expect(erred).toHaveBeenCalled();
    stop.abort();
    await candidate;
  },
);

scenario(
  "`keepLease` keeps a key on its lease under contention, and does not bring it back",
  async ({ mpreg: { lock, state } }) => {
    await lock("l", async ({ lease }) => {
      for (const key of ["kept", "detached"]) await state.put(key, 0, { lease });
      await Promise.all([1, 2, 3].map((value) => state.put("kept", value, { keepLease: true })));
      await state.put("detached", 1);
    });
    await expect(state.put("kept", 4, { keepLease: true })).rejects.toMatchObject({ code: "key_unknown" });
    expect(await state.get("detached")).toMatchObject({ lease: null });
  },
);

test("programs keep their guarantees under faults, and the same seed gives the same run", async () => {
  const options = { seed: 1, topology, minutes: 1, faults: new Set(["crash", "partition"]), exactly: true };
  const first = await simulatePrograms(options, "responsive");
  expect(first.failure?.detail, first.failure?.invariant).toBeUndefined();
  expect((await simulatePrograms(options, "responsive")).traceHash).toBe(first.traceHash);
});

scenario("ROUTE-69: hubs that restart without the owner soon have its cluster and load", async ({ mpreg, world }) => {
  await using _ = await mpreg.register(CLUSTER, { report: () => ({ load: 0.7 }) });
  const read = () => mpreg.call(({ api }) => api.clusters[":id"].$get({ param: { id: "c" } }));
  await sleep(20_000);
  const { hub_id: owner, registration } = await read();
  for (const hub of world.hubs) world.kill(hub, "process");
  for (const hub of world.hubs) if (hub.id !== owner) world.start(hub);
  const restartedAt = world.clock.now;
  await read();
  await sleep(2_000);
  expect(await read()).toMatchObject({ registration, state: "passing", load: 0.7 });
  expect(world.clock.now - restartedAt).toBeLessThan(12_000);
});

test("no timer and no answer wakes a program after its run, although the world goes on", async () => {
  const world = new World({ seed: 1, topology, kind: realHubs });
  const woken = vi.fn();
  await onVirtualTime(world, "responsive", 1_000, async (internet) => {
    const edge = internet.edges[0] as string;
    setTimeout(woken, 500);
    AbortSignal.timeout(500).addEventListener("abort", woken);
    void internet.run("main", edge, () => fetch(`${edge}/health`)).then(woken, woken);
  });
  for (let turn = 0; turn < 10; turn++) {
    world.run(100);
    await sleep(1);
  }
  expect(woken).not.toHaveBeenCalled();
});
