import { expect, test } from "vitest";
import { DEFAULT_PLAN } from "../../../hub-core/services/canary/requests.ts";
import { type Declaration, emptyDeclaration } from "../../../hub-core/services/declaration/declaration.ts";
import { realHubs } from "../hub-kind.ts";
import { PROFILES } from "../hub-settings.ts";
import { simulate } from "../simulation.ts";
import { federation } from "../topology.ts";
import { Scene } from "./scene.ts";
import { COPIES, clusterAt, entranceOf, FALLBACK, FILES, FOREIGN, STANDBY, TTL_MS, WWW } from "./zone.ts";

const [FIRST, SECOND] = COPIES;
const edited = ({ zone }: Scene, from: string | RegExp, to: string): Declaration =>
  JSON.parse(JSON.stringify(zone.file).replace(from, to));
const aboutDns = ({ zone }: Scene): string[] => zone.messages.filter((text) => /DNS|leads to|not serve/.test(text));

test.each([
  [3, "responsive", 10_000],
  [2, "responsive", 10_000],
  [3, "economy", 45_000],
] as const)(
  "DNS-7: each of %i servers with %s leaves DNS within %i ms of its silent death",
  (count, profile, aimMs) => {
    const scene = new Scene(count, profile).open();
    const { world, zone, hubs } = scene;
    for (const [i, hub] of hubs.entries()) {
      const [dead, other] = i % 2 === 0 ? [FIRST, SECOND] : [SECOND, FIRST];
      world.kill(hub, "silent");
      zone.dead.add(dead);
      const survivors = hubs.filter((each) => each !== hub).map(entranceOf);
      const tookMs = scene.until(FILES, [other]) + scene.until(WWW, survivors);
      expect(tookMs).toBeLessThan(aimMs);
      world.start(hub);
      zone.dead.clear();
      expect(scene.until(WWW, hubs.map(entranceOf))).toBeGreaterThan(30_000);
      scene.until(FILES, COPIES);
    }
    expect(zone.changes).toHaveLength(4 * count);
  },
);

test.each(PROFILES)("DNS-4: with %s, a hub that is cut off changes nothing, even after a restart", (profile) => {
  const scene = new Scene(3, profile).open();
  const {
    world,
    zone,
    hubs: [alone, ...others],
  } = scene;
  scene.separate(alone);
  zone.blindSpots.set(alone.identity.region, FIRST);
  world.run(30_000);
  world.restart(alone);
  world.run(90_000);
  expect([...zone.records.values()]).toEqual([COPIES, others.map(entranceOf)]);
  expect(zone.changes).toHaveLength(1);
  expect(scene.ask({ kind: "dns-list" }).hosts[0]?.detail).toContain("cut off");
  const pause = { kind: "dns-pause", namespace: "default", paused: true } as const;
  expect(scene.ask(pause).hosts[0]?.detail).toContain("Repeat the command");
  expect(scene.ask(pause, others[0]).hosts[0]?.detail).toBe("");
});

test("DNS-4: a hub that has not yet noticed that it is cut off writes nothing", () => {
  const scene = new Scene(3, "economy").open();
  const { world, zone, hubs } = scene;
  scene.separate(hubs[0]);
  world.run(4_000);
  let writes = 0;
  zone.refusal = ({ change }, from) => {
    if (change && from === hubs[0]) writes += 1;
    return null;
  };
  // The end of a pause makes a write due at once.
  for (const paused of [true, false]) scene.ask({ kind: "dns-pause", namespace: "default", paused });
  zone.dead.add(FIRST);
  expect(scene.until(FILES, [SECOND])).toBeLessThan(45_000);
  world.run(150_000);
  expect([writes, zone.records.get(FILES)]).toEqual([0, [SECOND]]);
});

test.each([0, 1] as const)("DNS-5: if server %i of two dies in a long partition, the other removes it", (dying) => {
  const scene = new Scene(2, "economy").open();
  const { world, zone, hubs } = scene;
  scene.separate(hubs[0]);
  world.run(1_500_000);
  expect(zone.records.get(WWW)).toEqual(hubs.map(entranceOf));
  expect(zone.changes.length).toBeLessThanOrEqual(6);
  world.kill(hubs[dying], "silent");
  world.run(1_000_000);
  expect(zone.records.get(WWW)).toEqual(hubs.toSpliced(dying, 1).map(entranceOf));
});

test("DNS-5: two servers in a partition end with both addresses, and do not fight", () => {
  const scene = new Scene(2).open();
  scene.separate(scene.hubs[0]);
  scene.world.run(200_000);
  expect(scene.zone.records.get(WWW)).toEqual(scene.hubs.map(entranceOf));
  scene.separate(scene.hubs[0], "heal");
  scene.world.run(20_000);
  expect(scene.zone.changes).toHaveLength(2);
});

test("DNS-5: a server that returns after the other one has died takes its place", () => {
  const scene = new Scene(2).open();
  const {
    world,
    hubs: [a, b],
  } = scene;
  world.kill(b, "silent");
  scene.until(WWW, [entranceOf(a)]);
  world.kill(a, "silent");
  world.start(b);
  expect(scene.until(WWW, [entranceOf(b)])).toBeLessThan(50_000);
});

test("DNS-6: a flapping server is removed once, and returns after it has been stable", () => {
  const scene = new Scene(3).open();
  const { world, zone } = scene;
  for (let i = 0; i < 9; i++) {
    if (!zone.dead.delete(FIRST)) zone.dead.add(FIRST);
    world.run(8_000);
  }
  zone.dead.clear();
  expect(scene.until(FILES, COPIES)).toBeGreaterThan(30_000);
  expect(zone.changes).toHaveLength(2);
  zone.dead.add(FIRST);
  scene.until(FILES, [SECOND]);
  zone.dead.clear();
  expect(scene.until(FILES, COPIES)).toBeGreaterThan(60_000);
});

test("DNS-1: the standby and then the fallback take over, and each change has its reason", () => {
  const scene = new Scene(3).open();
  for (const each of COPIES) scene.zone.dead.add(each);
  scene.until(FILES, [STANDBY]);
  scene.zone.dead.add(STANDBY);
  scene.until(FILES, [FALLBACK]);
  scene.world.run(10_000);
  const { hosts } = scene.ask({ kind: "dns-list" }, scene.hubs[1]);
  expect(hosts[0]).toMatchObject({ state: "in_sync", published: [{ type: "A", value: FALLBACK }] });
  expect(hosts[0]?.changes[0]?.reason).toMatch(/fallback applies; 198.51.100.3 \(files-3\) fails from \S+ and/);
  expect(aboutDns(scene).join()).toContain(`${FILES} now leads to ${FALLBACK}`);
  expect(scene.zone.messages.join()).toMatch(/trigger: .*files-/);
  expect(scene.zone.messages.join()).toContain(`until DNS leads them to the fallback of ${FILES} (${FALLBACK})`);
});

test("DNS-1: a hub that serves no sites publishes the fallback when the last node dies", () => {
  const scene = new Scene(2, "responsive", 1);
  const { zone, world, hubs } = scene;
  scene.apply({ ...zone.file, sites: [{ hosts: [WWW], service: "files", paths: [], fallback: FALLBACK }] });
  scene.until(WWW, [entranceOf(hubs[0])]);
  world.kill(hubs[0], "silent");
  expect(scene.until(WWW, [FALLBACK])).toBeLessThan(60_000);
});

test("DNS-11: planned work leaves DNS a TTL ahead, returns at once, and causes no message", () => {
  const scene = new Scene(2).open();
  const {
    world,
    zone,
    hubs: [a, b],
  } = scene;
  zone.leaving.add(a);
  expect(scene.ask(zone.entranceRequest(a))).toEqual({ clear_in_ms: null, stays: null });
  scene.until(WWW, [entranceOf(b)]);
  expect(scene.ask(zone.entranceRequest(a)).clear_in_ms).toBeGreaterThan(TTL_MS - 1_000);
  zone.dead.add(entranceOf(a));
  world.run(TTL_MS);
  expect(scene.ask(zone.entranceRequest(a)).clear_in_ms).toBe(0);
  zone.leaving.add(b);
  expect(scene.ask(zone.entranceRequest(b), b).stays).toContain("the last records stay");
  zone.leaving.clear();
  zone.dead.clear();
  expect(scene.until(WWW, [a, b].map(entranceOf))).toBeLessThan(6_000);

  zone.drainedUntil.set(FIRST, Number.POSITIVE_INFINITY);
  const startsAt = world.hubNow(a) + 30_000;
  scene.ask({ kind: "cluster-maintenance", clusterId: clusterAt(FIRST), startsAt, endsAt: startsAt + 5_000 });
  expect(scene.until(FILES, [SECOND])).toBeGreaterThan(5_000);
  expect(startsAt - world.hubNow(a)).toBeGreaterThan(TTL_MS);
  scene.until(FILES, COPIES);
  expect(world.hubNow(a)).toBeGreaterThan(startsAt + 5_000);
  expect(aboutDns(scene)).toEqual([]);
});

test("DNS-8: an edit by hand is reported and corrected, except during a pause, which outlives its hub", () => {
  const scene = new Scene(3).open();
  const { world, zone, hubs } = scene;
  zone.records.set(FILES, [FOREIGN]);
  expect(scene.until(FILES, COPIES)).toBeLessThan(35_000);
  expect(aboutDns(scene)).toEqual([expect.stringContaining(`${FOREIGN}: changed by hand`)]);
  const pause = { kind: "dns-pause", namespace: "default", host: "Files.Shop.Test." } as const;
  scene.ask({ ...pause, paused: true });
  zone.records.set(FILES, [FOREIGN]);
  world.kill(hubs[0], "silent");
  for (const hub of hubs.slice(1)) world.restart(hub);
  world.run(50_000);
  expect([...zone.records.values()]).toEqual([[FOREIGN], hubs.slice(1).map(entranceOf)]);
  scene.ask({ ...pause, paused: false }, hubs[1]);
  expect(scene.until(FILES, COPIES)).toBeLessThan(5_000);
});

test("DNS-9: no call is made before the provider's rate limit has ended", () => {
  const scene = new Scene(2).open();
  const { world, zone } = scene;
  zone.refusal = () => ({ kind: "failed", detail: "HTTP 429", retryAfterMs: 60_000 });
  zone.dead.add(FIRST);
  world.run(10_000);
  zone.refusal = () => null;
  zone.calls.length = 0;
  world.run(45_000);
  expect(zone.calls).toEqual([]);
  expect(scene.until(FILES, [SECOND])).toBeLessThan(15_000);
});

test.each([
  ["is revoked", 60_000, false],
  ["may only read", 3_700_000, true],
])("DNS-10: a token that %s causes one alert while all servers work", (_, withinMs, mayRead) => {
  const scene = new Scene(2, "economy").open();
  const { world, zone } = scene;
  zone.refusal = ({ change }) => (mayRead && !change ? null : { kind: "failed", detail: "HTTP 403" });
  world.run(withinMs);
  expect(aboutDns(scene)).toEqual([expect.stringMatching(/^trigger: .*HTTP 403/)]);
  zone.refusal = () => null;
  world.run(90_000);
  expect(aboutDns(scene).slice(1)).toEqual([expect.stringMatching(/^resolve/)]);
});

test("DNS-10: a node that runs but serves nobody causes an alert", () => {
  const scene = new Scene(2).open();
  scene.zone.dead.add(entranceOf(scene.hubs[1]));
  scene.world.run(45_000);
  expect(aboutDns(scene).at(-1)).toMatch(/^trigger: .*runs, but does not serve www.*\. The hubs keep/);
});

test("DNS-12: only the first plan takes over, nodes enter DNS for their first certificate, and a removal leaves the records", () => {
  const scene = new Scene(2);
  const { world, zone, hubs } = scene;
  const takenOver = (declaration: Declaration): unknown => {
    const asked = { namespace: "default", edges: [], cookieKey: "", request: "dry" };
    const { takeOver } = scene.ask({ kind: "sites-plan", ...asked, wanted: { kind: "apply", declaration } });
    return takeOver?.hosts.map(({ host, records }) => [host, records.length]);
  };
  expect(takenOver(zone.file)).toEqual([
    [FILES, 3],
    [WWW, 2],
  ]);
  expect(zone.calls).toEqual([]);
  zone.hasCertificates = false;
  scene.open();
  expect(takenOver({ ...zone.file, notifications: [] })).toBeUndefined();
  expect(JSON.stringify(scene.ask({ kind: "sites-export", namespace: "default" }))).not.toMatch(/TopSecret|dns\.test/);
  scene.apply(emptyDeclaration("default"));
  zone.calls.length = 0;
  world.run(40_000);
  expect(zone.calls).toEqual([]);
  expect([...zone.records.values()]).toEqual([COPIES, hubs.map(entranceOf)]);
});

test("the rules hold while hubs, servers and the provider fail at random", () => {
  const small = { seed: 1, topology: federation(4, "economy", 3), clients: 0, clusters: 0, stateWritesPerMinute: 1 };
  const { failure } = simulate(
    { ...small, minutes: 4, faults: new Set(["partition", "crash"]), exactly: true, dns: true },
    realHubs,
  );
  expect(failure && `${failure.invariant}: ${failure.detail}`).toBeNull();
});

test("a site with delivery: dns refuses a canary, and its traffic figures name it as uncounted", () => {
  const scene = new Scene(2).open();
  const query = { since: 0, until: 60_000, step: "minute" } as const;
  const uncounted = (filter: object): unknown =>
    scene.ask({ kind: "traffic-read", query: { ...query, ...filter } }).uncounted;
  for (const filter of [{}, { site: FILES }, { cluster: "files-1" }]) expect(uncounted(filter)).toEqual([FILES]);
  for (const filter of [{ site: WWW }, { service: "web" }, { within: ["other"] }])
    expect(uncounted(filter)).toEqual([]);
  const canary = { ...DEFAULT_PLAN, namespace: "default", service: "files", id: "1", version: "2" };
  expect(() => scene.ask({ kind: "canary-start", ...canary })).toThrow("cannot work with delivery: dns");
});

test("SITE-31: every hub reports a drained copy's record until its TTL has passed, and then its return", () => {
  const scene = new Scene(3).open();
  const clusterId = clusterAt(FIRST);
  const expectAll = (entry: object): void => {
    for (const hub of scene.hubs) expect(scene.ask({ kind: "cluster-use", clusterId }, hub).dns).toMatchObject([entry]);
  };
  expectAll({ clear_in_ms: null, is_back: true });
  scene.zone.drainedUntil.set(FIRST, Number.POSITIVE_INFINITY);
  const owner = scene.hubs.find((hub) => scene.ask({ kind: "cluster-use", clusterId }, hub).readiness);
  scene.ask({ kind: "cluster-drain", clusterId }, owner);
  scene.until(FILES, [SECOND]);
  expectAll({ clear_in_ms: expect.toSatisfy((ms) => ms !== 0), is_back: false });
  scene.world.run(TTL_MS + 10_000);
  expectAll({ clear_in_ms: 0 });
  expect(scene.ask({ kind: "cluster-use", clusterId }, owner).readiness).toMatchObject({ fault: null });
  scene.ask({ kind: "cluster-undrain", clusterId }, owner);
  scene.until(FILES, COPIES);
  scene.world.run(2_000);
  expectAll({ is_back: true });
  expect(() => scene.ask({ kind: "sites-switch", namespace: "default", host: FILES, on: true, pass: "p" })).toThrow(
    "delivery: dns",
  );
});

test("DNS-8: a restored pause is in force from the start, outlasts an apply, and does not undo a later resume", () => {
  const pause = { kind: "dns-pause", namespace: "default", host: FILES } as const;
  const old = new Scene(2).open();
  old.ask({ ...pause, paused: true });
  const [saved] = old.ask({ kind: "sites-backup" }).declarations;
  const scene = new Scene(2);
  const restore = (request: string): void => {
    const wanted = { kind: "restore", version: 1, declaration: old.zone.file, ...saved } as const;
    const { write } = scene.ask({
      kind: "sites-plan",
      namespace: "default",
      edges: [],
      cookieKey: "",
      request,
      wanted,
    });
    if (write) scene.ask({ kind: "sites-write", action: "restore", idempotencyKey: request, ...write });
  };
  restore("first");
  scene.apply(edited(scene, "/health", "/up"));
  scene.until(WWW, scene.hubs.map(entranceOf));
  scene.world.run(10_000);
  expect(scene.zone.records.get(FILES)).toEqual([FOREIGN]);
  scene.ask({ ...pause, paused: false });
  restore("second");
  scene.until(FILES, COPIES);
});

test("DNS-8: a new provider's records are no edit by hand, and one that cannot list them is written after a pause", () => {
  const scene = new Scene(2).open();
  const { zone, world } = scene;
  zone.records.set(FILES, []);
  scene.apply(edited(scene, "dns.test", "other.test"));
  scene.until(FILES, COPIES);
  zone.refusal = ({ change }) => (change ? null : { kind: "read", records: null });
  world.run(30_000);
  scene.ask({ kind: "dns-pause", namespace: "default", paused: true });
  zone.records.set(FILES, [SECOND]);
  scene.ask({ kind: "dns-pause", namespace: "default", paused: false });
  expect(scene.until(FILES, COPIES)).toBeLessThan(5_000);
  expect(aboutDns(scene)).toEqual([]);
});

test("DNS-10: an alert ends although its hosts were renamed", () => {
  const scene = new Scene(2).open();
  const { zone, world } = scene;
  zone.refusal = ({ host }) => (host.includes("store") ? null : { kind: "failed", detail: "no such zone" });
  world.run(45_000);
  for (const host of [FILES, WWW]) zone.records.set(host.replace("shop", "store"), []);
  scene.apply(edited(scene, /shop/g, "store"));
  world.run(20_000);
  expect(aboutDns(scene).map((text) => text.split(":")[0])).toEqual(["trigger", "resolve"]);
});

test("DNS-11: a drain waits for the provider's longer TTL, and a cluster is back without its unreachable address", () => {
  const scene = new Scene(2).open();
  const { zone, world } = scene;
  const clusterId = clusterAt(FIRST);
  zone.dead.add("[2001:db8::1]");
  scene.apply(edited(scene, `${FIRST}"}`, '$&,{"url":"https://[2001:db8::1]"}'));
  world.run(5_000);
  expect(scene.ask({ kind: "cluster-use", clusterId }).dns).toMatchObject([{ is_back: true }, { is_back: true }]);
  const listed = (host: string) => zone.records.get(host)?.map((value) => ({ type: "A", value, ttl: 600 }) as const);
  zone.refusal = ({ host, change }) => (change ? null : { kind: "read", records: listed(host) ?? [] });
  zone.drainedUntil.set(FIRST, Number.POSITIVE_INFINITY);
  scene.ask({ kind: "cluster-drain", clusterId });
  expect(scene.until(FILES, [SECOND])).toBeLessThan(2_000);
  expect(scene.ask({ kind: "cluster-use", clusterId }).dns[0]?.clear_in_ms).toBeGreaterThan(590_000);
});

test.each([false, true])(
  "DNS-12: a node with an expired certificate replaces a dead one, restarted: %s",
  (restarts) => {
    const scene = new Scene(2).open();
    const { zone, world, hubs } = scene;
    zone.leaving.add(hubs[0]);
    scene.until(WWW, [entranceOf(hubs[1])]);
    world.run(2_000);
    for (const hub of restarts ? hubs : [hubs[1]]) world.kill(hub, "silent");
    zone.hasCertificates = false;
    world.run(10_000);
    zone.leaving.clear();
    if (restarts) world.start(hubs[0]);
    expect(scene.until(WWW, [entranceOf(hubs[0])])).toBeLessThan(60_000);
  },
);

test("DNS-12: a wildcard without a certificate fails over, and a host's first certificate removes no node", () => {
  const scene = new Scene(3);
  const { zone, world, hubs } = scene;
  const wildcard = "*.team.shop.test";
  zone.records.set(wildcard, []);
  zone.hasCertificates = false;
  scene.apply(edited(scene, '"sites":[', `$&{"hosts":["${wildcard}"],"service":"files","paths":[]},`));
  scene.until(WWW, hubs.map(entranceOf));
  world.run(8_000);
  zone.hasCertificates = true;
  world.run(4_000);
  const { addresses } = scene.ask({ kind: "dns-list" }).hosts.find(({ host }) => host === WWW) ?? {};
  expect(addresses?.map(({ state }) => state)).toEqual(["up", "up", "up"]);
  expect(aboutDns(scene)).toEqual([]);
  zone.hasCertificates = false;
  world.run(30_000);
  world.kill(hubs[0], "silent");
  expect(scene.until(wildcard, hubs.slice(1).map(entranceOf))).toBeLessThan(10_000);
});

test("DNS-11: a drain outlasts a restart of all hubs without the cluster's owner, and can then be ended", () => {
  const scene = new Scene(3).open();
  const { zone, world, hubs } = scene;
  const clusterId = clusterAt(FIRST);
  zone.drainedUntil.set(FIRST, Number.POSITIVE_INFINITY);
  const owns = (hub: (typeof hubs)[0]): unknown => scene.ask({ kind: "cluster-use", clusterId }, hub).readiness;
  const others = hubs.filter((hub) => !owns(hub));
  expect(others).toHaveLength(2);
  scene.ask({ kind: "cluster-drain", clusterId }, hubs.find(owns));
  world.run(10_000);
  for (const hub of hubs) world.kill(hub, "silent");
  for (const hub of others) world.start(hub);
  world.run(90_000);
  expect(zone.records.get(FILES)).toEqual([SECOND]);
  scene.ask({ kind: "cluster-undrain", clusterId }, others.find(owns));
  scene.until(FILES, COPIES);
});

test("DNS-12: a change of delivery onto nodes without a certificate needs a confirmation, unless the host is paused", () => {
  const scene = new Scene(2);
  scene.zone.hasCertificates = false;
  scene.open();
  const wanted = { kind: "apply", declaration: edited(scene, '"delivery":"dns"', '"delivery":"proxy"') } as const;
  const plan = { kind: "sites-plan", namespace: "default", edges: [], cookieKey: "", request: "dry", wanted } as const;
  expect(scene.ask(plan).takeOver?.hosts).toMatchObject([{ host: FILES }]);
  scene.ask({ kind: "dns-pause", namespace: "default", paused: true });
  expect(scene.ask(plan).takeOver).toBeUndefined();
});

test("DNS-8: an incident promises no failover during a pause", () => {
  const scene = new Scene(2).open();
  scene.ask({ kind: "dns-pause", namespace: "default", paused: true });
  scene.zone.dead.add(FIRST);
  scene.world.run(40_000);
  expect(scene.zone.messages.join()).toContain("no other cluster can take over");
});
