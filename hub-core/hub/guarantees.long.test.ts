/** Tests the guarantees for watchers and lock holders, with whole hubs on virtual time. */
import { expect, test } from "vitest";
import { answerOf, cluster, declaration, service } from "../apply/sites.test-helper.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import { revisionAfterRestore } from "../protocols/consensus/index.ts";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

const WATCH = { kind: "state-watch", group: "global", prefix: "", since: 0, waitMs: 1_000, confirm: "wait" } as const;

function tokenAt({ api }: Servers, hub: string, key: string): number {
  return answerOf(api.ask(hub, { kind: "state-put", group: "global", key, value: 1 })).fencing_token;
}

test.each(["a", "c"])("WATCH-1, WATCH-3: %s reports keys and clusters as not current while it is cut off", (hub) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const currentAt = (id: string): object => ({
    keys: answerOf(servers.api.ask(id, WATCH)).confirmed,
    catalog:
      answerOf(servers.api.ask(id, { kind: "mirror", standing: null, protocolVersion: NEWEST_VERSION }))
        .cut_off_since === undefined,
  });
  expect(currentAt(hub)).toEqual({ keys: true, catalog: true });
  servers.cutOff(hub);
  expect(currentAt(hub)).toEqual({ keys: false, catalog: false });
  expect(currentAt("b")).toEqual({ keys: true, catalog: true });
  servers.cutOff();
  expect(currentAt(hub)).toEqual({ keys: true, catalog: true });
});

test("FENCE-1: a sole voter's copy issues higher tokens, and ends only the watches that saw a lost write", () => {
  const servers = new Servers(THREE_SERVERS).start("a");
  const kept = tokenAt(servers, "a", "kept");
  const startCopy = servers.copyDisk("a");
  let lost = tokenAt(servers, "a", "lost");
  for (const key of ["first", "second"]) {
    servers.stop("a");
    const token = tokenAt(startCopy(), "a", key);
    expect(token).toBeGreaterThan(lost);
    expect(servers.api.ask("a", { ...WATCH, since: lost })).toMatchObject({ problem: { code: "compacted" } });
    expect(answerOf(servers.api.ask("a", { ...WATCH, since: kept })).changes).toMatchObject([{ key }]);
    lost = token;
  }
});

test("FENCE-1: a later restore of the same backup begins higher, and a wrong clock never lowers the revision", () => {
  const now = Date.UTC(2027);
  for (const saved of [7, revisionAfterRestore(7, now - 1_000)]) {
    expect(revisionAfterRestore(saved, now + 1_000) - revisionAfterRestore(saved, now)).toBe(50_000);
    expect(revisionAfterRestore(saved, 0)).toBeGreaterThan(saved);
  }
});

test("FENCE-2: a follower's copy gets no stored reply of the run that it has forgotten", () => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const startCopy = servers.copyDisk("c");
  const first = tokenAt(servers.stop("c").start("c"), "c", "first");
  servers.stop("c");
  expect(tokenAt(startCopy(), "c", "second")).toBeGreaterThan(first);
});

test("FENCE-3: a copy does not repeat the epoch of a promotion that it has lost", () => {
  const servers = new Servers(THREE_SERVERS).start("a");
  const clusters = ["one", "two", "three"].map((id) => cluster(id, "east"));
  servers.api.apply("a", declaration([service("db", clusters, { failover: "single_active" })]));
  const epochOf = (to: string): number => {
    const asked = {
      kind: "active-promote",
      namespace: "default",
      service: "db",
      clusterId: to,
      force: true,
      skipPromotion: true,
    } as const;
    servers.api.ask("a", { ...asked, idempotencyKey: to });
    return answerOf(servers.cutOff().api.ask("a", { ...asked, idempotencyKey: to })).epoch;
  };
  epochOf("one");
  const startCopy = servers.copyDisk("a");
  const lost = epochOf("two");
  servers.stop("a");
  startCopy();
  expect(epochOf("three")).toBeGreaterThan(lost);
});

test.each(["c", "abc"])("FENCE-4: a copy revives no eventual key that its hub wrote, if %s restart", (stopped) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const { api, world } = servers;
  const count = (key: string): unknown =>
    answerOf(api.ask("c", { kind: "state-eventual-put", key, op: { type: "counter", op: "increment" } }));
  const valuesOf = (key: string): unknown[] => [...world.hubs.values()].map((hub) => hub.eventual.read(key)?.value);
  for (const key of ["stays", "goes"]) count(key);
  const startCopy = servers.copyDisk("c");
  answerOf(api.ask("c", { kind: "state-eventual-delete", key: "goes" }));
  world.run(60_000);
  expect(world.hubs.get("a")?.eventual.status(world.now).removed_keys).toBe(0);
  servers.stop(...stopped).boot(...stopped.replace("c", ""));
  startCopy();
  expect(valuesOf("goes")).toEqual([undefined, undefined, undefined]);
  world.run(60_000);
  count("goes");
  world.run(1_000);
  expect([...valuesOf("stays"), ...valuesOf("goes")]).toEqual(Array(6).fill(1));
});

test("FENCE-5: a sole voter's copy issues higher tokens while it is alone, and stops when it meets the later log", () => {
  const servers = new Servers(THREE_SERVERS, ["a", "b", "c"]).start("a", "b", "c").shutDown("c", "b");
  const startCopy = servers.copyDisk("a");
  const later = tokenAt(servers.start("b", "c").stop("a"), "b", "later");
  const alone = tokenAt(startCopy("a"), "a", "alone");
  expect(alone).toBeGreaterThan(later);
  expect([servers.cutOff().put("a", "k"), servers.get("b", "later")]).toEqual([503, 200]);
  expect(servers.health("a")).toContain("contradict each other");
  expect(tokenAt(servers, "b", "afterwards")).toBeGreaterThan(alone);
});

test.each([
  ["", 201],
  ["bc", 503],
])("FENCE-5: a copy that knows no other hub holds its first write until they could dial it: '%s'", (others, status) => {
  const servers = new Servers(THREE_SERVERS).start("a");
  const bootCopy = servers.snapshot("a");
  servers.start(...others).stop("a");
  expect(bootCopy().put("a", "k")).toBe(status);
});

test.each([
  ["c", 0],
  ["c", 3],
  ["abc", 3],
])("FENCE-6: a copy revives no cluster that its hub owned, if %s restart after %i days", (stopped, days) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const { api, world } = servers;
  const offer = { region: "south", endpoints: [{ url: "https://manual.example" }], services: [{ name: "manual" }] };
  const register = (clusterId: string): unknown =>
    answerOf(api.ask("c", { kind: "cluster-register", cluster: { clusterId, ...offer } }));
  const hubsWith = (id: string): number =>
    [...world.hubs.values()].filter((hub) => hub.registry.catalog.cluster(id)).length;
  for (const id of ["stays", "goes"]) register(id);
  const startCopy = servers.copyDisk("c");
  answerOf(api.ask("c", { kind: "cluster-remove", clusterId: "goes" }));
  for (let day = 0; day < days; day++) {
    world.stepClock(86_400_000);
    world.run(25_000);
  }
  world.run(1_000);
  expect(world.hubs.get("a")?.registry.remembers("goes")).toBe(days === 0);
  servers.stop(...stopped).boot(...stopped.replace("c", ""));
  startCopy();
  expect([hubsWith("stays"), hubsWith("goes")]).toEqual([3, 0]);
  register("goes");
  world.run(5_000);
  expect(hubsWith("goes")).toBe(3);
});
