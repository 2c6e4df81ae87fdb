import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubIdentity } from "../../../base/types.ts";
import { type ClusterRecord, type RecordBody, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import { MAX_AHEAD } from "../limits.ts";
import { Catalog } from "../merged/catalog.ts";
import { downwardView } from "../merged/store-view.ts";
import { hub } from "../planet.test-helper.ts";
import { RecordStore } from "./record-store.ts";
import { clusterRecord, hubRecord } from "./records.test-helper.ts";
import { sharedRumor } from "./shared-rumors.ts";

const SELF: HubIdentity = hub("self", "local", "r", "p");
const NOW = 1_000_000;

function replica() {
  const catalog = new Catalog(SELF, 1);
  const metrics = new Metrics();
  const echoes: Rumor[] = [];
  const store = new RecordStore({
    records: [],
    self: SELF.hubId,
    metrics,
    listener: {
      changed: (origin, key, body, now) => catalog.changed(origin, key, body, now),
      echoed: (rumor) => void echoes.push(rumor),
      numbered: () => {},
      remembered: () => {},
    },
  });
  return { catalog, store, metrics, echoes };
}

function rumor(origin: string, seq: number, body: RecordBody, more: Partial<Rumor> = {}): Rumor {
  const key = body.kind === "cluster" || body.kind === "tombstone" ? `cluster/${body.clusterId}` : body.kind;
  return { origin, seq, key, priority: "normal", expiresAt: null, body, ...more };
}

const cluster = (clusterId: string, incarnation = 1, more: Partial<ClusterRecord> = {}) =>
  clusterRecord({ clusterId, incarnation, ...more });
const tombstone = (clusterId: string, incarnation: number) =>
  ({ kind: "tombstone", clusterId, incarnation, deletedAt: NOW, offer: "", removal: null, usedSince: 0 }) as const;

/** Logs as hubs write them: contiguous numbers, any key at any of them. */
const logs = fc
  .array(
    fc.record({
      origin: fc.constantFrom("a", "b", "c"),
      id: fc.constantFrom("x", "y", "z"),
      incarnation: fc.integer({ min: 1, max: 3 }),
      kind: fc.constantFrom("cluster", "tombstone", "withdrawn"),
      services: fc.uniqueArray(fc.constantFrom("s1", "s2", "s3"), { minLength: 1 }),
    }),
    { maxLength: 30 },
  )
  .map((writes) => {
    const last = new Map<string, number>();
    return writes.map(({ origin, id, incarnation, kind, services }): Rumor => {
      const seq = (last.get(origin) ?? 0) + 1;
      last.set(origin, seq);
      if (kind === "tombstone") return rumor(origin, seq, tombstone(id, incarnation));
      if (kind === "withdrawn")
        return rumor(origin, seq, { kind: "withdrawn", incarnation: 0 }, { key: `cluster/${id}` });
      return rumor(origin, seq, cluster(id, incarnation, { services: services.map((name) => service(name)) }));
    });
  });

const service = (name: string) => {
  return { name, version: null, tags: [], weight: 1, capacity: null, load: 0, healthy: true, demand: 0 };
};

const shuffledTwice = logs.chain((all) =>
  fc.tuple(
    fc.constant(all),
    fc.shuffledSubarray([...all, ...all], { minLength: all.length * 2 }),
    fc.shuffledSubarray([...all, ...all], { minLength: all.length * 2 }),
  ),
);

function view({ catalog, store }: ReturnType<typeof replica>) {
  return {
    clusters: [...catalog.clusters()].map(({ owner, record }) => [record.clusterId, owner, record.incarnation]).sort(),
    digest: store.digest(),
    vector: [...store.vector()].sort(),
  };
}

test("REG-2, REG-5: the same records in any order and repeated give the same view, vector and digest", async () => {
  await fc.assert(
    fc.property(shuffledTwice, ([, first, second]) => {
      const a = replica();
      const b = replica();
      for (const r of first) a.store.apply(r, "peer", NOW);
      for (const r of second) b.store.apply(r, "other", NOW);
      expect(view(a)).toEqual(view(b));
    }),
  );
});

test("REG-2: two replicas with different halves converge by exchanging what differs", async () => {
  await fc.assert(
    fc.property(logs, fc.iterator(fc.boolean(), { minLength: Infinity }), (all, coin) => {
      const a = replica();
      const b = replica();
      for (const r of all) (coin.next().value ? a : b).store.apply(r, "peer", NOW);
      // The origins are alive: they can vouch for their whole logs.
      for (const origin of ["a", "b", "c"]) {
        const log = all.filter((r) => r.origin === origin);
        for (const { store } of [a, b]) {
          for (const r of log) store.apply(r, origin, NOW);
          store.completeUpTo(origin, log.at(-1)?.seq ?? 0);
        }
      }
      expect(view(a)).toEqual(view(b));
    }),
  );
});

test("REG-1: no key ever goes back to an older number", async () => {
  await fc.assert(
    fc.property(shuffledTwice, ([, first]) => {
      const { store } = replica();
      const newest = new Map<string, number>();
      for (const r of first) {
        store.apply(r, "peer", NOW);
        const at = `${r.origin} ${r.key}`;
        newest.set(at, Math.max(newest.get(at) ?? 0, r.seq));
        expect(store.newest(r.origin, r.key)?.seq).toBe(newest.get(at));
      }
    }),
  );
});

test("REG-1: a record with a number not above the one known for its key is stale", () => {
  const { store } = replica();
  expect(store.apply(rumor("a", 3, cluster("x")), "p", NOW)).toBe("applied");
  expect(store.apply(rumor("a", 3, cluster("x")), "p", NOW)).toBe("stale");
  expect(store.apply(rumor("a", 2, cluster("x")), "p", NOW)).toBe("stale");
  expect(store.covers("a", 2, "cluster/x")).toBe(true);
  expect(store.covers("a", 1, "cluster/y")).toBe(false);
});

test("REG-3: a log is complete up to the first number that is missing", () => {
  const { store } = replica();
  for (const seq of [1, 2, 4]) store.apply(rumor("a", seq, cluster(`x${seq}`)), "p", NOW);
  expect(store.vector().get("a")).toBe(2);
  store.apply(rumor("a", 3, cluster("x3")), "p", NOW);
  expect(store.vector().get("a")).toBe(4);
  store.completeUpTo("a", 9);
  expect(store.vector().get("a")).toBe(9);
  store.completeUpTo("a", 5);
  expect(store.vector().get("a")).toBe(9);
});

test("REG-4: records beyond a gap apply immediately, but completeness is reported only up to the gap", () => {
  const { store, catalog } = replica();
  store.apply(rumor("a", 1, cluster("x")), "p", NOW);
  store.apply(rumor("a", 7, cluster("y")), "p", NOW);
  expect(catalog.cluster("y")?.owner).toBe("a");
  const sent = store.changesSince("a", 0, 1_000_000);
  expect(sent.rumors.map(({ seq }) => seq)).toEqual([1, 7]);
  expect(sent).toMatchObject({ upTo: 1, more: false });
});

test("REG-4: a limited number of sequence numbers is tracked beyond a gap", () => {
  const { store } = replica();
  for (let seq = 2; seq < MAX_AHEAD + 100; seq++) store.apply(rumor("a", seq, cluster(`x${seq}`)), "p", NOW);
  store.apply(rumor("a", 1, cluster("x1")), "p", NOW);
  expect(store.vector().get("a")).toBe(MAX_AHEAD + 1);
  expect(store.get("a", MAX_AHEAD + 50)).toBeDefined();
});

test("REG-3: changes are returned in order, within a size limit, with the number that they complete", () => {
  const { store } = replica();
  for (let seq = 1; seq <= 20; seq++) store.apply(rumor("a", seq, cluster(`x${seq % 7}`)), "p", NOW);
  const seen: number[] = [];
  let after = 0;
  for (let calls = 0; calls < 20; calls++) {
    const { rumors, upTo, more } = store.changesSince("a", after, 400);
    expect(rumors.length).toBeGreaterThan(0);
    seen.push(...rumors.map(({ seq }) => seq));
    after = upTo;
    if (!more) break;
  }
  expect(seen).toEqual([14, 15, 16, 17, 18, 19, 20]);
  expect(after).toBe(20);
  expect(store.changesSince("a", 20, 400)).toEqual({ rumors: [], upTo: 20, more: false });
  expect(store.changesSince("nobody", 5, 400)).toEqual({ rumors: [], upTo: 5, more: false });
});

test("REG-3: a page of changes ends at the requested number of records", () => {
  const { store } = replica();
  for (let seq = 1; seq <= 5; seq++) store.apply(rumor("a", seq, cluster(`x${seq}`)), "p", NOW);
  const page = (after: number) => store.changesSince("a", after, 1_000_000, 2);
  expect(page(0)).toMatchObject({ rumors: [{ seq: 1 }, { seq: 2 }], upTo: 2, more: true });
  expect(page(3)).toMatchObject({ rumors: [{ seq: 4 }, { seq: 5 }], upTo: 5, more: false });
});

test("REG-6: more origins than the limit are rejected, unless one is empty", () => {
  const { store } = replica();
  for (let i = 0; i < 512; i++) store.apply(rumor(`o${i}`, 1, cluster(`x${i}`)), "p", NOW);
  expect(store.apply(rumor("late", 1, cluster("l")), "p", NOW)).toBe("rejected");
  store.collect("o7", NOW);
  expect(store.apply(rumor("late", 1, cluster("l")), "p", NOW)).toBe("applied");
  expect(store.origins).toBe(512);
});

test("REG-6: a key that does not belong to its record is rejected", () => {
  const { store } = replica();
  expect(store.apply(rumor("a", 1, cluster("x"), { key: "cluster/y" }), "p", NOW)).toBe("rejected");
});

test("REG-7: expired records go, and one that arrives expired only takes its key away", () => {
  const { store, catalog } = replica();
  store.apply(rumor("a", 1, tombstone("x", 2), { expiresAt: NOW + 10 }), "p", NOW);
  store.apply(rumor("a", 2, cluster("y")), "p", NOW);
  expect(store.nextExpiry).toBe(NOW + 10);
  store.expire(NOW + 10, () => false);
  expect(store.catalogQuota.records).toBe(1);
  expect(
    store.apply(rumor("a", 3, { kind: "withdrawn", incarnation: 0 }, { key: "cluster/y", expiresAt: 5 }), "p", NOW),
  ).toBe("applied");
  expect(catalog.cluster("y")).toBeUndefined();
  expect(store.vector().get("a")).toBe(3);
});

test("the removal of a contribution does not expire while older records are missing", () => {
  const { store } = replica();
  const key = recordKeys.state("1", "k");
  const body = { kind: "state", contribution: null, saidIn: 1 } as const;
  store.apply(rumor("a", 2, body, { key, expiresAt: NOW + 1 }), "p", NOW);
  store.expire(NOW + 10, () => false);
  expect(store.apply(rumor("a", 1, body, { key }), "p", NOW + 10)).toBe("stale");
  store.expire(NOW + 20, () => false);
  expect(store.newest("a", key)).toBeUndefined();
});

test("REG-9: the gaps of a hub that is gone can be given up", () => {
  const { store } = replica();
  store.apply(rumor("a", 5, cluster("x")), "p", NOW);
  expect(store.gapped()).toEqual(["a"]);
  store.giveUpGaps("a");
  expect(store.vector().get("a")).toBe(5);
  expect(store.gapped()).toEqual([]);
});

test("REG-9: abandoned gaps are requested again when the hub returns, and existing records stay", () => {
  const { store, catalog } = replica();
  store.apply(rumor("a", 1, cluster("w")), "p", NOW);
  store.apply(rumor("a", 5, cluster("x")), "p", NOW);
  expect(store.reopen("a")).toBe(false);
  store.giveUpGaps("a");
  expect(store.changesSince("a", 0, 10_000)).toMatchObject({ upTo: 1, more: false });
  expect(store.apply(rumor("a", 2, cluster("v")), "p", NOW)).toBe("applied");
  expect(store.apply(rumor("a", 2, cluster("v")), "p", NOW)).toBe("stale");
  expect(store.reopen("a")).toBe(true);
  expect(store.vector().get("a")).toBe(1);
  expect(catalog.cluster("x")).toBeDefined();
  expect(store.apply(rumor("a", 3, cluster("y")), "p", NOW)).toBe("applied");
  expect(store.apply(rumor("a", 5, cluster("x")), "p", NOW)).toBe("stale");
  store.completeUpTo("a", 5);
  expect(store.vector().get("a")).toBe(5);
  expect(store.reopen("a")).toBe(false);
});

test("REG-9: an abandoned gap of a forgotten hub does not hold back its log when it returns", () => {
  const { store } = replica();
  store.apply(rumor("a", 5, cluster("x")), "p", NOW);
  store.giveUpGaps("a");
  store.collect("a", NOW);
  store.apply(rumor("a", 6, cluster("x")), "p", NOW);
  expect(store.changesSince("a", 0, 10_000)).toMatchObject({ upTo: 6, more: false });
});

test("REG-101: a compaction voids the records in its range, but only once the log is complete", () => {
  const { store, catalog } = replica();
  for (const [i, id] of ["before", "void", "kept"].entries()) store.apply(rumor("a", i + 1, cluster(id)), "p", NOW);
  const body = { kind: "compaction", from: 2, upTo: 3, at: NOW } as const;
  store.apply({ origin: "a", seq: 5, key: "compaction", priority: "normal", expiresAt: null, body }, "p", NOW);
  expect(store.hasVoid).toBe(false);
  store.apply(rumor("a", 4, cluster("kept")), "p", NOW);
  store.dropVoid(NOW);
  expect([catalog.sortedClusterIds(), store.hasVoid]).toEqual([["kept"], false]);
});

test("REG-101: of the records that a hub lost with its storage, a compaction voids clusters and keeps removals", () => {
  const { store } = replica();
  store.apply(rumor("a", 1, cluster("ownerless")), "p", NOW);
  store.apply(rumor("a", 2, tombstone("removed", 1)), "p", NOW);
  const body = { kind: "compaction", from: 3, upTo: 2, at: NOW } as const;
  store.apply({ origin: "a", seq: 3, key: "compaction", priority: "normal", expiresAt: null, body }, "p", NOW);
  store.dropVoid(NOW);
  expect([...store.rumorsOf("a")].map(({ body }) => body.kind)).toEqual(["tombstone", "compaction"]);
});

test("REG-12: a hub never accepts its own records from a peer, and reports unknown ones", () => {
  const { store, echoes } = replica();
  store.putOwn(rumor(SELF.hubId, 5, cluster("x")), NOW);
  expect(store.apply(rumor(SELF.hubId, 5, cluster("x")), "p", NOW)).toBe("stale");
  expect(echoes).toEqual([]);
  store.apply(rumor(SELF.hubId, 9, cluster("y")), "p", NOW);
  expect(echoes.map(({ seq }) => seq)).toEqual([9]);
});

test("REG-16: a tombstoned id is not brought back by a record of its incarnation or older, in any order", async () => {
  const claims = [
    rumor("a", 1, cluster("x", 1)),
    rumor("a", 2, cluster("x", 2)),
    rumor("b", 1, tombstone("x", 3)),
    rumor("c", 1, cluster("x", 3)),
  ];
  await fc.assert(
    fc.property(fc.shuffledSubarray([...claims, ...claims], { minLength: 8 }), (order) => {
      const { store, catalog } = replica();
      let buried = false;
      for (const r of order) {
        store.apply(r, "p", NOW);
        buried ||= r.body.kind === "tombstone";
        if (buried) expect(catalog.cluster("x")).toBeUndefined();
      }
      store.apply(rumor("a", 3, cluster("x", 4)), "p", NOW);
      expect(catalog.cluster("x")?.owner).toBe("a");
    }),
  );
});

test("REG-18: the service index equals a search of all records", async () => {
  await fc.assert(
    fc.property(shuffledTwice, ([, order]) => {
      const { store, catalog } = replica();
      for (const r of order) store.apply(r, "p", NOW);
      const names = new Set<string>();
      for (const { record } of catalog.clusters()) for (const { name } of record.services) names.add(name);
      expect([...catalog.services()].sort()).toEqual([...names].sort());
      for (const name of names) {
        const found = [...catalog.clusters()].filter(({ record }) => record.services.some((s) => s.name === name));
        expect(new Set(catalog.clustersOffering(name))).toEqual(new Set(found));
      }
    }),
  );
});

test("REG-19: the version goes up with every change of the view, and from run to run", () => {
  const { store, catalog } = replica();
  const before = catalog.version;
  store.apply(rumor("a", 1, cluster("x", 1, { updatedAt: NOW - 5 })), "p", NOW);
  const after = catalog.version;
  expect(after).toBeGreaterThan(before);
  expect(catalog.changedAt).toBe(NOW - 5);
  store.apply(rumor("a", 1, cluster("x")), "p", NOW);
  expect(catalog.version).toBe(after);
  expect(new Catalog(SELF, 2).version).toBeGreaterThan(after);
});

test("REG-19: a hub that repeats an incarnation begins at another version, below those of the next", () => {
  const versionOf = (incarnation: number, instance: number) =>
    new Catalog(SELF, incarnation, undefined, instance).version;
  expect(versionOf(1, 5_000_000)).not.toBe(versionOf(1, 9_000_000));
  expect(versionOf(2, 0) - versionOf(1, 2 ** 48 - 1)).toBeGreaterThan(2 ** 31);
});

test("REG-10: local hubs get the records of other regions in routing form, and theirs are not taken", () => {
  const { store, catalog } = replica();
  store.apply(rumor("far", 1, hubRecord({ region: "elsewhere", parent: "q" })), "g", NOW);
  store.apply(rumor("far", 2, cluster("x", 1, { metadata: { a: 1 } })), "g", NOW);
  store.apply(rumor("near", 1, hubRecord({ region: "r", parent: "p" })), "near", NOW);
  store.apply(rumor("near", 2, cluster("y", 1, { metadata: { b: 2 } })), "near", NOW);
  const down = downwardView(store, "r", (origin) => {
    const found = catalog.hub(origin);
    return found ? (found.region === "r" ? "own-region" : "foreign") : "unknown";
  });
  expect(down.get("far", 2)?.body).toMatchObject({ clusterId: "x", metadata: null });
  expect(down.changesSince("near", 0, 9_999).rumors[1]?.body).toMatchObject({ metadata: { b: 2 } });
  expect(down.apply(rumor("far", 3, cluster("x", 2)), "near", NOW)).toBe("stale");
  down.completeUpTo("far", 50);
  expect(store.vector().get("far")).toBe(2);
  expect(down.apply(rumor("near", 3, cluster("y", 2)), "near", NOW)).toBe("applied");
  expect(down.apply(rumor("new", 2, cluster("n")), "near", NOW)).toBe("rejected");
  expect(down.apply(rumor("new", 1, hubRecord({ region: "r", parent: "p" })), "near", NOW)).toBe("applied");
  expect(down.apply(rumor("new", 2, cluster("n")), "near", NOW)).toBe("applied");
});

test("a record in routing form is built once, and shares its services with the whole record", () => {
  const regional = replica().store;
  const local = replica().store;
  const whole = cluster("shared", 1, { metadata: { routing: { weight: 2 }, team: "a" } });
  regional.apply(rumor("far", 1, whole), "g", NOW);
  const down = downwardView(regional, "r", () => "foreign");
  const [sent] = down.changesSince("far", 0, 9_999).rumors;
  expect(down.get("far", 1)).toBe(sent);
  local.apply(structuredClone(sent) as Rumor, "p", NOW);
  const held = local.get("far", 1)?.body as ClusterRecord;
  expect(held.metadata).toEqual({ routing: { weight: 2 } });
  expect(held.services).toBe(whole.services);
});

test.each<[string, (store: RecordStore) => unknown]>([
  ["a tombstone replaces it", (store) => store.apply(rumor("far", 2, tombstone("gone", 1)), "g", NOW)],
  ["it is dropped", (store) => store.drop("far", recordKeys.cluster("gone"), NOW)],
])("the isolate keeps neither form of a record after %s", (_, remove) => {
  const { store } = replica();
  store.apply(rumor("far", 1, cluster("gone", 1, { metadata: { team: "a" } })), "g", NOW);
  const forms = [store, downwardView(store, "r", () => "foreign")].map((view) => view.get("far", 1) as Rumor);
  const isPooled = (form: Rumor): boolean => sharedRumor({ ...form }) === form;
  expect(forms.map(isPooled)).toEqual([true, true]);
  remove(store);
  expect(forms.map(isPooled)).toEqual([false, false]);
});
