import { describe, expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { HubRecord } from "../../base/wire/catalog.ts";
import { type Rumor, recordKeys, rumor as rumorCodec } from "../../base/wire/catalog.ts";
import { decode, encode } from "../../base/wire/codec.ts";
import { NEWEST_VERSION, RELEASED_VERSION } from "../../base/wire/versions.ts";
import { World } from "./federation.test-helper.ts";
import { hub, planet } from "./planet.test-helper.ts";
import { SEQ_BLOCK } from "./records/own-log.ts";
import { isOwnLogKey, readStored, storedForm } from "./records/stored-records.ts";

test("REG-11: no number is used twice, whatever is stored between", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  for (let run = 0; run < 5; run++) {
    for (let i = 0; i < 30; i++) {
      world.register("h", `c${i}`);
      world.run(600);
    }
    expect(node.seqCeiling).toBeGreaterThan(Math.max(...node.published.map(({ seq }) => seq)));
    world.kill("h");
    world.start("h");
  }
  const numbers = node.published.map(({ seq }) => seq);
  expect(new Set(numbers).size).toBe(numbers.length);
  expect(numbers.every((seq, i) => i === 0 || seq > (numbers[i - 1] ?? 0))).toBe(true);
});

test("REG-11: numbers are reserved in blocks, before the first of a block is used", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  const reserved = node.seqCeiling;
  expect(reserved).toBe((node.published[0]?.seq ?? 0) + SEQ_BLOCK);
  for (let i = 0; i < SEQ_BLOCK - 1; i++) world.register("h", "a");
  expect(node.seqCeiling).toBe(reserved);
  world.register("h", "a");
  expect(node.seqCeiling).toBe(reserved + SEQ_BLOCK);
});

test("REG-13: clusters, drains and tombstones survive a restart without being republished", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  for (const id of ["a", "b", "c"]) world.register("r1-l1", id);
  const node = world.node("r1-l1");
  node.registry.request({ kind: "cluster-drain", clusterId: "b" }, contextAt(world.now, world.outbox(node)));
  node.registry.request({ kind: "cluster-remove", clusterId: "c" }, contextAt(world.now, world.outbox(node)));
  world.run(100);
  world.kill("r1-l1");
  world.start("r1-l1");
  const before = node.published.length;
  world.run(2_000);
  const kinds = node.published.slice(before).map(({ body }) => body.kind);
  expect(kinds).not.toContain("cluster");
  for (const hubId of ["r1-l1", "g"]) {
    const { catalog } = world.registry(hubId);
    expect([...catalog.clusters()].map(({ record }) => [record.clusterId, record.state]).sort()).toEqual([
      ["a", "passing"],
      ["b", "draining"],
    ]);
  }
});

describe("REG-82: a load that was stored before the last heartbeat does not come back with a restart", () => {
  const heartbeat = (world: World, load: number) => {
    const node = world.node("r1-l1");
    const services = { web: { load } };
    const beat = { kind: "cluster-heartbeat", clusterId: "a", load, inFlight: 100 * load, services } as const;
    expect(node.registry.request(beat, contextAt(world.now, world.outbox(node))).ok).toBe(true);
  };
  const loads = (world: World) =>
    ["r1-l1", "r1", "g"].map((hub) => {
      const record = world.registry(hub).catalog.cluster("a")?.record;
      return [record?.load, record?.services[0]?.load, record?.inFlight];
    });
  const restarted = (): World => {
    const world = new World({ hubs: planet(1, 2), registry: { adoptsEarly: false } });
    world.run(100);
    world.register("r1-l1", "a");
    heartbeat(world, 0.97);
    world.run(1_000);
    heartbeat(world, 0.1);
    world.run(6_000);
    world.kill("r1-l1");
    world.run(500);
    world.start("r1-l1");
    world.run(1_000);
    return world;
  };

  test("its hub does not know it, and the others keep the last one", () => {
    expect(loads(restarted())).toEqual([
      [0, 0, 0],
      [0.1, 0.1, 10],
      [0.1, 0.1, 10],
    ]);
  });

  test.each([0.02, 0.1, 0.5])("the first heartbeat counts everywhere at once, also when it says %d", (load) => {
    const world = restarted();
    heartbeat(world, load);
    world.run(500);
    expect(loads(world)).toEqual(Array(3).fill([load, load, 100 * load]));
  });

  test("without a heartbeat all hubs agree after half a minute, and a second restart changes nothing", () => {
    const world = restarted();
    world.run(30_000);
    expect(loads(world)).toEqual(Array(3).fill([0, 0, 0]));
    world.kill("r1-l1");
    world.start("r1-l1");
    const before = world.node("r1-l1").published.length;
    world.run(40_000);
    expect(loads(world)).toEqual(Array(3).fill([0, 0, 0]));
    expect(
      world
        .node("r1-l1")
        .published.slice(before)
        .some(({ key }) => key === "cluster/a"),
    ).toBe(false);
  });
});

test("REG-13: the previous build can read the stored log after a rollback", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  world.register("r1-l1", "a");
  const node = world.node("r1-l1");
  node.registry.selfRecords.setDraining(true, contextAt(world.now, world.outbox(node)));
  world.run(2_000);
  for (const [key, bytes] of node.stored) {
    expect(bytes[0], key).toBe(RELEASED_VERSION);
    const expected = isOwnLogKey(key) ? { key, origin: "r1-l1" } : { origin: expect.any(String) };
    expect(decode(rumorCodec, bytes.subarray(1), RELEASED_VERSION), key).toMatchObject(expected);
  }
  const hubRecord = decode(rumorCodec, node.stored.get("hub")?.subarray(1) ?? new Uint8Array(), RELEASED_VERSION);
  expect(hubRecord).toMatchObject({ body: { kind: "hub", draining: true } });
});

test.each([false, true])("WIRE-15: a restart ends the roles in a hub's stored record (leaving: %s)", (leaving) => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  const node = world.node("r1-l1");
  const stored = readStored(node.stored.get("hub") as Uint8Array, []) as Rumor;
  world.kill("r1-l1");
  const dataCentre = { code: "FRA", coordinates: { latitude: 50, longitude: 8 } };
  const roles = { leaving, keepsVote: leaving, isLean: true, declaredStamp: 9, dataCentre };
  node.stored.set("hub", storedForm({ ...stored, body: { ...(stored.body as HubRecord), ...roles } }));
  world.start("r1-l1");
  const fresh = {
    leaving: false,
    keepsVote: false,
    isLean: false,
    declaredStamp: 0,
    dataCentre: null,
    draining: false,
  };
  expect(world.registry("r1-l1").catalog.hub("r1-l1")?.record).toMatchObject(fresh);
  world.run(2_000);
  expect(world.registry("r1-l2").catalog.hub("r1-l1")?.record).toMatchObject(fresh);
});

test.each(["leaving", "stopping"] as const)("WIRE-15: a hub that was %s takes clusters after its restart", (how) => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  const node = world.node("r1-l1");
  node.registry.selfRecords.setDraining(how, contextAt(world.now, world.outbox(node)));
  world.run(2_000);
  const seen = () => world.registry("r1-l2").catalog.hub("r1-l1")?.record;
  expect(seen()).toMatchObject({ leaving: true, draining: true });
  world.kill("r1-l1");
  world.start("r1-l1");
  world.run(2_000);
  expect(seen()).toMatchObject({ leaving: false, keepsVote: false, draining: false });
});

test("REG-12: a hub that lost its storage gets its log back from its peers, above every number they have seen", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  for (const id of ["a", "b", "c"]) world.register("r1-l1", id, { metadata: { id } });
  const node = world.node("r1-l1");
  node.registry.request({ kind: "cluster-remove", clusterId: "c" }, contextAt(world.now, world.outbox(node)));
  world.run(2_000);
  const seen = Math.max(...node.published.map(({ seq }) => seq));
  world.kill("r1-l1", "lost");
  world.start("r1-l1");
  world.register("r1-l1", "d");
  world.run(5_000);
  for (const hubId of ["r1-l1", "r1", "g"]) {
    const ids = [...world.registry(hubId).catalog.clusters()].map(({ record }) => record.clusterId).sort();
    expect(ids).toEqual(["a", "b", "d"]);
  }
  expect(world.registry("r1-l1").status().limits.clusters.used).toBe(3);
  expect(world.registry("r1-l1").catalog.cluster("a")?.record.metadata).toEqual({ id: "a" });
  expect(node.published.at(-1)?.seq).toBeGreaterThan(seen);
  world.run(30_000);
  expect(world.registry("r1-l1").storeFor(null).digest()).toEqual(world.registry("g").storeFor(null).digest());
  const settled = node.published.length;
  world.run(60_000);
  expect(node.published.length).toBe(settled);
});

test.each([
  ["at once", 0],
  ["when its peers have seen its new numbers", 200],
] as const)("REG-12: a hub that lost its storage and starts again %s still gets its log back", (_, ms) => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  for (const id of ["a", "b"]) world.register("r1-l1", id);
  // Sequence numbers start from the clock, so the next log begins above this one.
  world.run(5_000);
  world.kill("r1-l1", "lost");
  world.start("r1-l1");
  world.run(ms);
  world.kill("r1-l1");
  world.start("r1-l1");
  world.run(200_000);
  for (const { registry } of world.nodes.values())
    expect([...registry.catalog.clusters()].map(({ record }) => record.clusterId).sort()).toEqual(["a", "b"]);
  expect(world.registry("r1-l1").status().limits.clusters.used).toBe(2);
  expect(world.registry("r1-l1").storeFor(null).digest()).toEqual(world.registry("g").storeFor(null).digest());
});

test("REG-12: one message to its former replica makes a hub ask for its own log", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(5_000);
  const registry = world.registry("r1-l1");
  registry.mistakenForFormerReplica(world.now);
  const isAsking = [9_000, 2_000, 200_000].map((ms) => {
    world.run(ms);
    return !registry.storeFor(null).vector().has("r1-l1");
  });
  expect(isAsking).toEqual([false, true, false]);
});

/** Returns the placeholder that a peer without eventual keys would forward. */
const uncarried = (origin: string, seq: number): Rumor => {
  const body = { kind: "withdrawn", incarnation: 0 } as const;
  return { origin, seq, key: recordKeys.state("a", "k"), priority: "normal", expiresAt: null, body };
};

test("REG-77: log recovery ignores placeholders and restores eventual keys from newer peers", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(2_000);
  world.kill("r1-l1", "lost");
  world.start("r1-l1");
  const node = world.node("r1-l1");
  const meets = (rumor: Rumor): void => {
    node.registry.storeFor(null).apply(rumor, "r1", world.now);
    world.run(2_000);
  };
  const said = (): Rumor[] => node.published.filter(({ key }) => key.startsWith("state/"));
  const { seq } = node.published.at(-1) as Rumor;
  meets(uncarried("r1-l1", seq + 100));
  expect(said()).toEqual([]);
  expect(node.metrics.value("registry_log_recoveries_total")).toBe(1);
  expect(node.published.at(-1)?.seq).toBeGreaterThan(seq + 100);
  const whole: Rumor = { ...uncarried("r1-l1", seq + 100), body: { kind: "state", contribution: null, saidIn: 1 } };
  meets({ ...whole, seq: (node.published.at(-1) as Rumor).seq + 100 });
  expect(said().map(({ body }) => body.kind)).toEqual(["state"]);
  world.run(30_000);
  expect(node.registry.storeFor(null).digest()).toEqual(world.registry("g").storeFor(null).digest());
});

test("REG-77: stored placeholders are deleted and leave no gap at peers", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(2_000);
  const node = world.node("r1-l1");
  world.kill("r1-l1");
  const rumor = uncarried("r1-l1", node.seqCeiling);
  node.stored.set(rumor.key, Uint8Array.of(NEWEST_VERSION, ...encode(rumorCodec, rumor, NEWEST_VERSION)));
  node.seqCeiling += 1;
  world.start("r1-l1");
  world.run(30_000);
  expect(node.stored.has(rumor.key)).toBe(false);
  expect(world.registry("g").storeFor(null).vector().get("r1-l1")).toBeGreaterThan(rumor.seq);
  expect(node.registry.storeFor(null).digest()).toEqual(world.registry("g").storeFor(null).digest());
});

test("REG-61: a parent publishes each child as alive once, and again after losing its storage", () => {
  const world = new World({ hubs: planet(1, 2) });
  const parent = world.node("r1");
  const words = (): unknown[] =>
    parent.published
      .splice(0)
      .flatMap(({ body }) => (body.kind === "hub-state" ? [`${body.hubId} ${body.state}`] : []));
  const children = ["r1-l1 alive", "r1-l2 alive"];
  world.run(2_000);
  expect(words().sort()).toEqual(children);
  for (const id of ["r1", "r1-l1"]) {
    world.kill(id);
    world.start(id);
    world.run(60_000);
  }
  expect(words()).toEqual([]);
  world.kill("r1", "lost");
  world.start("r1");
  world.run(2_000);
  expect(words().sort()).toEqual(children);
});

test("REG-12: a jump of the clock does not end the recovery of a lost log", () => {
  const world = new World({ hubs: planet(1, 1) });
  world.run(2_000);
  const node = world.node("r1");
  const store = node.registry.storeFor(null);
  const isAskingAfter = (ms: number): boolean => {
    node.registry.tick(contextAt(world.now + ms, world.outbox(node)));
    return !store.vector().has("r1");
  };
  // A peer whose copy ends before the first number reveals the loss.
  store.changesSince("r1", 1, 1_000);
  expect([0, 3_600_000].map(isAskingAfter)).toEqual([true, true]);
  expect(Array.from({ length: 120 }, (_, second) => isAskingAfter(3_600_000 + 1_000 * second)).at(-1)).toBe(false);
});

test("REG-12: a hub still detects its lost log after a further restart", () => {
  const world = new World({ hubs: planet(1, 1) });
  const node = world.node("r1");
  world.register("r1", "a");
  node.registry.request({ kind: "cluster-remove", clusterId: "a" }, contextAt(world.now, world.outbox(node)));
  world.run(2_000);
  const away = ["g", "r1-l1"];
  world.cut(away);
  world.kill("r1", "lost");
  world.run(5_000);
  world.start("r1");
  world.run(10_000);
  world.kill("r1");
  world.start("r1");
  world.run(10_000);
  node.published.splice(0);
  world.heal(away);
  world.run(60_000);
  expect(node.published.map(({ body }) => body.kind)).toContain("tombstone");
});

test("REG-7: an expired tombstone is kept while it suppresses another hub's record", () => {
  const world = new World({ hubs: planet(1, 2), registry: { tombstoneTtlMs: 60_000, adoptAfterMs: 600_000 } });
  world.run(100);
  world.register("r1-l1", "a");
  world.run(1_000);
  world.kill("r1-l1");
  world.run(1_000);
  const r1 = world.node("r1");
  r1.registry.request({ kind: "cluster-remove", clusterId: "a" }, contextAt(world.now, world.outbox(r1)));
  for (let minute = 0; minute < 10; minute++) {
    world.run(60_000);
    for (const { registry, up } of world.nodes.values()) if (up) expect(registry.catalog.cluster("a")).toBeUndefined();
  }
});

test("REG-17: of two hubs that registered one id at once the earlier withdraws, and both agree", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.run(100);
  world.register("r1-l1", "a");
  world.leap(world.nodes.size);
  world.register("r1-l2", "a");
  world.run(2_000);
  for (const { registry } of world.nodes.values()) expect(registry.catalog.cluster("a")?.owner).toBe("r1-l2");
  expect(world.registry("r1-l1").status().limits.clusters.used).toBe(0);
  expect(world.node("r1-l1").published.at(-1)).toMatchObject({ body: { kind: "hub", clusters: 0 } });
});

test("REG-24: a burst of registrations is one change of the hub's own record", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const before = world.node("h").published.filter(({ key }) => key === "hub").length;
  for (let i = 0; i < 50; i++) world.register("h", `c${i}`);
  world.run(10_000);
  const records = world
    .node("h")
    .published.filter(({ key }) => key === "hub")
    .slice(before);
  expect(records.map(({ body }) => body)).toMatchObject([{ clusters: 50, capacity: 100, load: 0.5 }]);
});

test("REG-24: a count that keeps changing is published every 5 s, and within 500 ms near the capacity", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const records = () => world.node("h").published.filter(({ key }) => key === "hub");
  const before = records().length;
  for (let i = 0; i < 20; i++) {
    world.register("h", `c${i}`);
    world.run(1_000);
  }
  const counts = [1, 6, 11, 16].map((clusters) => ({ priority: "bulk", body: { clusters } }));
  expect(records().slice(before)).toMatchObject(counts);
  world.run(1_000);
  for (let i = 20; i < 90; i++) world.register("h", `c${i}`);
  world.run(500);
  expect(records().at(-1)).toMatchObject({ priority: "normal", body: { clusters: 90 } });
});

test("REG-25: links are published with their minimum round trip on every significant change and every hour", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  const measure = (rttMs: number, loss = 0, ...more: string[]) => {
    const links = ["p", ...more].map((peer) => ({ peer, rttMs, loss, utilisation: 0 }));
    node.registry.selfRecords.setLinks(links, contextAt(world.now, world.outbox(node)));
  };
  const told = () => node.published.filter(({ key }) => key === "links").length;
  measure(50);
  expect(told()).toBe(1);
  const rtts = () => node.published.flatMap(({ body }) => (body.kind === "links" ? [body.links[0]?.rttMs] : []));
  for (const [afterMs, rtt, loss, expected] of [
    [2_000, 90, 0, [50]],
    [30_000, 90, 0, [50]],
    [1_000, 90, 0.06, [50, 50]],
    [1_000, 49, 0.06, [50, 50]],
    [1_000, 40, 0.06, [50, 50, 40]],
  ] as const) {
    world.run(afterMs);
    measure(rtt, loss);
    expect(rtts()).toEqual(expected);
  }
  for (let look = 0; look < 15; look++) {
    world.run(5_000);
    measure(57, 0.06);
    expect(rtts()).toEqual([50, 50, 40]);
  }
  world.run(5_000);
  measure(57, 0.06);
  expect(rtts()).toEqual([50, 50, 40, 57]);
  world.run(1_000);
  measure(57, 0.06, "q");
  expect(told()).toBe(5);
  for (let hour = 0; hour < 3; hour++) {
    world.run(3_600_000);
    measure(57, 0.06, "q");
  }
  expect(told()).toBe(8);
});

test("REG-25: a link that slows down by 100 ms is published within 40 s, and its recovery at once", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  const measure = (rttMs: number, times: number) => {
    for (let i = 0; i < times; i++) {
      world.run(5_000);
      const links = [{ peer: "p", rttMs, loss: 0, utilisation: 0 }];
      node.registry.selfRecords.setLinks(links, contextAt(world.now, world.outbox(node)));
    }
    return [...node.registry.catalog.links()].map(({ record }) => record.links[0]?.rttMs);
  };
  expect([measure(70, 20), measure(170, 6), measure(170, 1), measure(70, 1)].flat()).toEqual([70, 70, 170, 70]);
});

test("REG-25: link round-trip times survive a restart despite slow first samples", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  const measure = (rttMs: number) => {
    world.run(5_000);
    node.registry.selfRecords.setLinks(
      [{ peer: "p", rttMs, loss: 0, utilisation: 0 }],
      contextAt(world.now, world.outbox(node)),
    );
  };
  measure(40);
  world.kill("h");
  world.start("h");
  const told = () => [...node.registry.catalog.links()].map(({ record }) => record.links[0]?.rttMs);
  expect(told()).toEqual([40]);
  for (let look = 0; look < 15; look++) {
    measure(400 - look);
    expect(told()).toEqual([40]);
  }
  measure(400);
  expect(told()).toEqual([386]);
});

test("REG-26: a regional hub summarises its region on change, at most every 5 s", () => {
  const world = new World({ hubs: planet(2, 1) });
  world.run(10_000);
  const told = () => world.node("r1").published.filter(({ key }) => key === "summary");
  const before = told().length;
  for (let i = 0; i < 20; i++) {
    world.register("r1-l1", `c${i}`);
    world.run(500);
  }
  world.run(6_000);
  expect(told().length - before).toBeLessThanOrEqual(4);
  expect([...world.registry("r2-l1").catalog.summaries()].find(({ region }) => region === "r1")).toMatchObject({
    hubs: 3,
    clusters: 20,
    healthy: 20,
    services: [{ name: "web", clusters: 20, healthy: 20 }],
  });
  const settled = told().length;
  world.run(60_000);
  expect(told().length).toBe(settled);
});

test("a stored record that cannot be read is reported, counted and removed", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  world.register("h", "a");
  world.kill("h");
  world.node("h").stored.set("cluster/b", new Uint8Array([2, 255, 255]));
  world.node("h").stored.set("cluster/c", new Uint8Array());
  world.start("h");
  expect([...world.node("h").stored.keys()].sort()).toEqual(["cluster/a", "hub"]);
  expect(world.node("h").metrics.value("registry_stored_records_unreadable_total")).toBe(2);
  expect(world.registry("h").catalog.cluster("a")?.owner).toBe("h");
});

test("REG-6: the hub's own log has a limit for each kind: latencies are refused, tests displace the oldest", () => {
  const world = new World({ hubs: [hub("h", "local", "r", null)] });
  const node = world.node("h");
  const publish = (key: string, body: Parameters<typeof node.registry.publish>[1]) =>
    node.registry.publish(key, body, "bulk", world.now + 60_000, contextAt(world.now, world.outbox(node)));
  const latency = (i: number) =>
    publish(`latency/x${i}/y`, {
      kind: "latency",
      callers: 0,
      from: `x${i}`,
      coordinates: null,
      to: "y",
      rttMs: 1,
      observedAt: 1,
    });
  for (let i = 0; i < 1_000; i++) expect(latency(i)).toBe(true);
  expect(latency(1_000)).toBe(false);
  expect(latency(7)).toBe(true);
  for (let i = 0; i < 150; i++) {
    expect(publish(`test/${i}`, { kind: "test", messageId: `${i}`, payload: null, startedAt: 1 })).toBe(true);
  }
  expect(node.registry.status().limits.records.used).toBe(1 + 1_000 + 100);
  world.run(70_000);
  expect(node.registry.status().limits.records.used).toBe(1);
});

test("REG-104: a spare's drain applies before the sync when the cluster registers at a hub without spares", () => {
  const world = new World({ hubs: planet(1, 2), onCloudflare: true });
  world.run(100);
  world.register("r1-l1", "a");
  const node = world.node("r1-l1");
  node.registry.request({ kind: "cluster-drain", clusterId: "a" }, contextAt(world.now, world.outbox(node)));
  world.run(60_000);
  for (const id of world.nodes.keys()) world.kill(id);
  for (const id of ["g", "r1", "r1-l2"]) world.start(id);
  world.run(1_000);
  expect(world.registry("r1").catalog.cluster("a")).toBeUndefined();
  world.register("r1-l2", "a");
  world.run(1_000);
  expect(world.registry("r1").catalog.cluster("a")).toMatchObject({ owner: "r1-l2", record: { state: "draining" } });
});
