import { expect, test } from "vitest";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import { LocalHealth } from "../../../base/load/local-health.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { type CheckOutcome, MAX_CHECKS_AT_ONCE } from "../../../base/machine/outbox.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { FLAP_BURST, SETTLING_CHANGES } from "../health/flap-damper.ts";
import { LOAD_BURST } from "../health/load-pacer.ts";
import { hub, planet } from "../planet.test-helper.ts";

const HEALTH_CHECK = { healthCheck: { url: "http://a/health", intervalMs: 2_000, timeoutMs: 1_000 } };
const REFUSED: CheckOutcome = { kind: "refused" };
const OK: CheckOutcome = { kind: "answered", status: 200, latencyMs: 10 };

function single(registry: Partial<RegistryConfig> = {}) {
  const world = new World({ hubs: [hub("h", "local", "r", null)], registry });
  const node = world.node("h");
  const record = (id = "a") => world.registry("h").catalog.cluster(id)?.record;
  const told = (id = "a") => node.published.filter(({ key }) => key === `cluster/${id}`);
  const request = (request: Parameters<typeof node.registry.request>[0]) =>
    node.registry.request(request, contextAt(world.now, world.outbox(node)));
  const heartbeat = (more: object = {}, clusterId = "a") => request({ kind: "cluster-heartbeat", clusterId, ...more });
  return { world, node, record, told, request, heartbeat };
}

test("REG-31: a missed heartbeat is critical at once, and a heartbeat takes it back, ramped", () => {
  const { world, record, heartbeat } = single();
  world.register("h", "a", { ttlMs: 10_000 });
  world.run(9_000);
  heartbeat();
  world.run(9_999);
  expect(record()?.state).toBe("passing");
  world.run(2);
  expect(record()).toMatchObject({ state: "critical", reason: "no heartbeat for 10000 ms" });
  expect(heartbeat()).toEqual({ ok: true, status: 200, value: { ttl_ms: 10_000 } });
  expect(record()).toMatchObject({ state: "passing", rampUntil: world.now + 1 });
});

test("REG-32: a cluster that refuses connections is critical after one interval and one retry", () => {
  const { world, record } = single();
  world.register("h", "a", HEALTH_CHECK);
  world.run(10_000);
  world.outcome = () => REFUSED;
  world.run(2_200 + 300 + 100);
  expect(record()?.state).toBe("critical");
});

test("REG-32, REG-36: it recovers through the healthy threshold, and then ramps up", () => {
  const { world, record, told } = single({ healthyThreshold: 3 });
  world.register("h", "a", HEALTH_CHECK);
  world.outcome = () => REFUSED;
  world.run(15_000);
  expect(record()?.state).toBe("critical");
  world.outcome = () => OK;
  world.run(10_000);
  const states = told()
    .filter(({ priority }) => priority === "urgent")
    .map(({ body }) => (body as ClusterRecord).state);
  expect(states).toEqual(["passing", "critical", "passing"]);
  expect(record()?.rampUntil).toBe((record()?.stateSince ?? 0) + 10_000);
});

test("REG-96: a cluster that stays critical for another reason says so, at most every 10 s", () => {
  const { world, record, told } = single();
  world.register("h", "a", HEALTH_CHECK);
  world.outcome = () => REFUSED;
  world.run(20_000);
  expect(record()?.reason).toBe("check: cannot connect to http://a/health: does anything listen there?");
  const { stateSince } = record() as ClusterRecord;
  world.outcome = () => ({ kind: "refused", fault: "tls_expected" });
  world.run(4_000);
  const reason = "check: http://a/health speaks TLS: should it begin with https://?";
  expect(record()).toMatchObject({ state: "critical", stateSince, reason });
  const before = told().length;
  let status = 500;
  world.outcome = () => ({ kind: "answered", status: status++, latencyMs: 10 });
  world.run(60_000);
  expect(told().length - before).toBeLessThanOrEqual(6);
});

test("REG-34: at most one check per cluster and four per hub are under way, and every cluster gets its turn", () => {
  const { world, node } = single();
  for (let i = 0; i < 20; i++) world.register("h", `c${i}`, HEALTH_CHECK);
  expect(node.checks.length).toBe(MAX_CHECKS_AT_ONCE);
  world.run(1_000);
  expect(new Set(node.checks.map(({ clusterId }) => clusterId)).size).toBe(20);
});

test.each([
  [0, 3 * MAX_CHECKS_AT_ONCE],
  [500, MAX_CHECKS_AT_ONCE],
])("REG-34: with a lag of %i ms, a hub without a response for 300 ms runs %i checks", (lagMs, running) => {
  const { world, node } = single();
  const health = new LocalHealth();
  health.delayed(lagMs, world.now);
  const at = (now: number) => contextAt(now, { ...world.outbox(node), health });
  for (let i = 0; i < 20; i++) {
    const offer = { endpoints: [{ url: "http://a" }], services: [{ name: "web" }] };
    const cluster = { clusterId: `c${i}`, region: "r", ...offer, ...HEALTH_CHECK };
    node.registry.request({ kind: "cluster-register", cluster, assigned: true }, at(world.now));
  }
  node.registry.tick(at(world.now + 300));
  expect(node.checks).toHaveLength(running);
});

test("REST-1: where a hub may rest, checks that are due between two beats come with the earlier one", () => {
  const restMs = 9_000;
  const world = new World({ hubs: [hub("h", "local", "r", null)], restMs });
  const at: number[] = [];
  world.outcome = () => {
    at.push(world.now);
    return OK;
  };
  for (let i = 0; i < MAX_CHECKS_AT_ONCE; i++) {
    world.register("h", `c${i}`, { healthCheck: { ...HEALTH_CHECK.healthCheck, intervalMs: 30_000 } });
    world.run(1_700);
  }
  world.run(60_000);
  at.length = 0;
  world.run(10 * 60_000);
  expect(at.length).toBeGreaterThanOrEqual(MAX_CHECKS_AT_ONCE * 20);
  expect(at.length).toBeLessThanOrEqual(MAX_CHECKS_AT_ONCE * 24);
  expect(at.filter((time) => time % restMs > 100)).toEqual([]);
});

test("REG-34: a check whose answer is lost is given up, and an answer that comes after that is ignored", () => {
  const { world, node, record } = single({ unhealthyThreshold: 1 });
  const out = { ...world.outbox(node), check: (check: (typeof node.checks)[number]) => void node.checks.push(check) };
  const cluster = { clusterId: "a", endpoints: [], services: [], ...HEALTH_CHECK };
  node.registry.request({ kind: "cluster-register", cluster }, contextAt(world.now, out));
  world.outcome = () => REFUSED;
  world.run(6_100);
  expect(record()?.state).toBe("critical");
  const [lost] = node.checks;
  node.registry.checked("a", lost?.token ?? 0, OK, contextAt(world.now, out));
  expect(record()?.state).toBe("critical");
});

test("REG-35: a flapping cluster's changes are limited, and it stays down in between", () => {
  const { world, told, heartbeat, record } = single({ flapWindowMs: 30_000 });
  world.register("h", "a");
  for (let second = 0; second < 600; second++) {
    heartbeat({ services: { web: { healthy: second % 2 === 0 } } });
    world.run(1_000);
  }
  expect(told().length - 1).toBeLessThanOrEqual(FLAP_BURST + SETTLING_CHANGES + 600 / 30);
  heartbeat({ services: { web: { healthy: false } } });
  expect(record()?.state).toBe("critical");
  heartbeat({ services: { web: { healthy: true } } });
  world.run(120_000);
  expect(record()?.state).toBe("passing");
});

test("REG-35: one crash is not flapping, although the agent and the hub notice it at different times", () => {
  const { world, record, heartbeat } = single();
  world.register("h", "a", HEALTH_CHECK);
  world.run(60_000);
  world.outcome = () => REFUSED;
  world.run(3_000);
  heartbeat({ services: { web: { healthy: false } } });
  world.run(3_000);
  world.outcome = () => OK;
  heartbeat({ services: { web: { healthy: true } } });
  world.run(6_000);
  expect(record()).toMatchObject({ state: "passing", services: [{ healthy: true }] });
});

test("REG-35: a thousand changes an hour of one cluster do not hold another's back", () => {
  const { world, record, heartbeat } = single();
  world.register("h", "a");
  world.register("h", "b");
  for (let i = 0; i < 50; i++) heartbeat({ services: { web: { healthy: i % 2 === 0 } } }, "a");
  heartbeat({ services: { web: { healthy: false } } }, "b");
  expect(record("b")?.state).toBe("critical");
  heartbeat({ services: { web: { healthy: true } } }, "b");
  expect(record("b")?.state).toBe("passing");
});

test("REG-37: load changes of 0.1 are published promptly and smaller ones every 30 s, with bulk priority", () => {
  const { world, told, heartbeat, record } = single();
  world.register("h", "a");
  for (let i = 1; i <= 9; i++) heartbeat({ load: 0.01 * i });
  expect(told().length).toBe(1);
  heartbeat({ load: 0.12, inFlight: 7 });
  expect(told().length).toBe(2);
  expect(told()[1]).toMatchObject({ priority: "bulk", body: { load: 0.12, inFlight: 7 } });
  heartbeat({ load: 0.15 });
  world.run(29_000);
  expect(record()?.load).toBe(0.12);
  world.run(2_000);
  expect(record()?.load).toBe(0.15);
  world.run(300_000);
  expect(told().length).toBe(3);
});

test.each([
  ["a small change of a low load", 0.2, { load: 0.22 }, 120],
  ["a changed number of requests in flight", 0.2, { inFlight: 9 }, 120],
  ["a small change of a high load", 0.8, { load: 0.82 }, 30],
])("REG-99: at a hub with 60 clusters, %s waits for its refresh", (_, load, report, seconds) => {
  const { world, heartbeat, record } = single();
  for (let i = 1; i < 60; i++) world.register("h", `other-${i}`);
  world.register("h", "a");
  heartbeat({ load });
  heartbeat(report);
  world.run((seconds - 1) * 1_000);
  expect(record()).toMatchObject({ load, inFlight: 0 });
  world.run(2_000);
  expect(record()).toMatchObject(report);
});

test("REG-39: maintenance is judged by the latest requests in flight, even if they are not published", () => {
  const { world, node, heartbeat, record } = single();
  world.register("h", "a");
  world.register("h", "b", { services: [{ name: "web", capacity: 100 }] });
  heartbeat({ inFlight: 500 });
  expect(record()?.inFlight).toBe(0);
  const window = { clusterId: "a", startsAt: world.now, endsAt: world.now + 60_000 };
  const reply = node.registry.request(
    { kind: "cluster-maintenance", ...window },
    contextAt(world.now, world.outbox(node)),
  );
  expect(reply).toMatchObject({ problem: { detail: expect.stringContaining("could not carry the load of: web") } });
});

function withBusyLoads() {
  const hub = single();
  hub.world.register("h", "a");
  hub.world.run(1_100 - (hub.world.now % 1_000));
  for (let i = 0; i < LOAD_BURST; i++) hub.heartbeat({ load: i % 2 === 0 ? 0.3 : 0.1 });
  return hub;
}

test("REG-97: beyond a burst, only the newest load is published, at the next full second", () => {
  const { world, told, heartbeat, record } = withBusyLoads();
  expect(told().length).toBe(1 + LOAD_BURST);
  for (const load of [0.25, 0.4, 0.7]) heartbeat({ load });
  world.run(800);
  expect(record()?.load).toBe(0.1);
  world.run(200);
  expect(record()?.load).toBe(0.7);
  expect(told().length).toBe(2 + LOAD_BURST);
});

test("REG-97: a load of 1 does not wait for a batch", () => {
  const { heartbeat, record } = withBusyLoads();
  heartbeat({ load: 0.3 });
  heartbeat({ load: 1 });
  expect(record()?.load).toBe(1);
});

test("REG-97: after a pause, a changed load is published at once again", () => {
  const { world, heartbeat, record } = withBusyLoads();
  world.run(2_000);
  heartbeat({ load: 0.4 });
  expect(record()?.load).toBe(0.4);
});

test("REG-13: the first load and every state are stored, but fluctuations of the load are not", () => {
  const { world, node, heartbeat } = single();
  world.register("h", "a");
  let writes = 0;
  const out = world.outbox(node);
  const counting = {
    ...out,
    persist: (write: Parameters<typeof out.persist>[0]) => {
      writes += 1;
      out.persist(write);
    },
  };
  for (let i = 0; i < 20; i++) {
    node.registry.request(
      { kind: "cluster-heartbeat", clusterId: "a", load: i % 2 === 0 ? 0.2 : 0 },
      contextAt(world.now, counting),
    );
    world.run(5_000);
  }
  expect(writes).toBe(1);
  heartbeat({ services: { web: { healthy: false } } });
  expect(new TextDecoder().decode(node.stored.get("cluster/a"))).toContain("unhealthy: web");
});

test("REG-38: a cluster that is critical and unheard of for long enough is removed, and 0 is never", () => {
  const { world, record, told } = single({ deregisterAfterMs: 60_000 });
  world.register("h", "a", { ttlMs: 10_000 });
  world.run(69_000);
  expect(record()?.state).toBe("critical");
  world.run(2_000);
  expect(record()).toBeUndefined();
  expect(told().at(-1)?.body.kind).toBe("tombstone");
  const never = single({ deregisterAfterMs: 0 });
  never.world.register("h", "a", { ttlMs: 10_000 });
  never.world.run(86_400_000);
  expect(never.record()?.state).toBe("critical");
});

test("REG-38: a dead cluster is removed though its hub restarts again and again, and a living one is not", () => {
  const { world, record, heartbeat } = single({ deregisterAfterMs: 3_600_000 });
  const restart = () => {
    world.kill("h");
    world.start("h");
  };
  world.register("h", "a", { ttlMs: 10_000 });
  for (let i = 0; i < 8; i++) {
    world.run(600_000);
    restart();
  }
  expect(record()).toBeUndefined();
  world.register("h", "a", { ttlMs: 10_000 });
  world.run(3_595_000);
  restart();
  world.run(60_000);
  expect(record()?.state).toBe("critical");
  heartbeat({});
  expect(record()?.state).toBe("passing");
});

test("REG-38: a critical cluster that still sends heartbeats is kept", () => {
  const { world, record, heartbeat } = single({ deregisterAfterMs: 60_000 });
  world.register("h", "a", { ttlMs: 30_000 });
  for (let i = 0; i < 20; i++) {
    heartbeat({ services: { web: { healthy: false } } });
    world.run(20_000);
  }
  expect(record()?.state).toBe("critical");
});

test("REG-38: a cluster without heartbeats or checks is kept while its endpoint is down", () => {
  const { world, record, request } = single({ deregisterAfterMs: 60_000 });
  world.register("h", "a");
  world.outcome = () => REFUSED;
  request({ kind: "cluster-check", clusterId: "a" });
  world.run(200_000);
  expect(record()?.state).toBe("critical");
  world.outcome = () => OK;
  world.run(31_000);
  expect(record()?.state).toBe("passing");
});

test("REG-79: a failed endpoint stays failed across a restart until it responds", () => {
  const { world, record, request } = single();
  world.register("h", "a");
  world.outcome = () => REFUSED;
  request({ kind: "cluster-check", clusterId: "a" });
  world.run(1_000);
  world.kill("h");
  world.start("h");
  world.run(10_000);
  expect(record()?.state).toBe("critical");
  world.outcome = () => OK;
  world.run(31_000);
  expect(record()?.state).toBe("passing");
});

test("REG-39: maintenance starts and ends by itself, and then ramps up", () => {
  const { world, record, request } = single();
  world.register("h", "a");
  world.register("h", "b");
  const startsAt = world.now + 5_000;
  const endsAt = world.now + 9_000;
  expect(request({ kind: "cluster-maintenance", clusterId: "a", startsAt, endsAt })).toMatchObject({ ok: true });
  world.run(4_999);
  expect(record()?.state).toBe("passing");
  world.run(2);
  expect(record()?.state).toBe("maintenance");
  world.run(4_000);
  expect(record()).toMatchObject({ state: "passing", rampUntil: endsAt + 4_000 });
});

test("REG-36: a drained cluster stays drained whatever it reports, and ramps up when undrained", () => {
  const { world, record, request, heartbeat } = single();
  world.register("h", "a", { ttlMs: 60_000 });
  request({ kind: "cluster-drain", clusterId: "a" });
  heartbeat({ load: 0.1 });
  world.register("h", "a", { ttlMs: 60_000 });
  expect(record()?.state).toBe("draining");
  world.run(20_000);
  request({ kind: "cluster-undrain", clusterId: "a" });
  expect(record()).toMatchObject({ state: "passing", rampUntil: world.now + 10_000 });
});

test("REG-36: a ramp-up lasts as long as the whole absence, and a relapse does not shorten it", () => {
  const { world, record, request, heartbeat } = single();
  world.register("h", "a", { ttlMs: 60_000 });
  const drainFor = (ms: number): void => {
    request({ kind: "cluster-drain", clusterId: "a" });
    world.run(ms);
    heartbeat();
    request({ kind: "cluster-undrain", clusterId: "a" });
  };
  world.run(63_000);
  expect(record()?.state).toBe("critical");
  world.kill("h");
  world.start("h");
  world.run(2_000);
  drainFor(2_000);
  expect(record()).toMatchObject({ state: "passing", rampUntil: world.now + 7_000 });
  world.run(3_000);
  drainFor(1_000);
  expect(record()?.rampUntil).toBe(world.now + 5_000);
  world.run(20_000);
  drainFor(1_000);
  expect(record()?.rampUntil).toBe(world.now + 1_000);
});

test("REG-62: timeouts that are reported late are ignored a limited number of times", () => {
  const { world, node, record } = single({ unhealthyThreshold: 1 });
  const out = { ...world.outbox(node), check: (check: (typeof node.checks)[number]) => void node.checks.push(check) };
  const cluster = { clusterId: "a", endpoints: [], services: [], ...HEALTH_CHECK };
  node.registry.request({ kind: "cluster-register", cluster }, contextAt(world.now, out));
  const timesOut = (afterMs: number) => {
    world.now += afterMs;
    node.registry.checked("a", node.checks.at(-1)?.token ?? 0, { kind: "timeout" }, contextAt(world.now, out));
    const before = node.checks.length;
    while (node.checks.length === before && record()?.state === "passing") {
      world.now = Math.max(world.now, node.registry.nextDeadline());
      node.registry.tick(contextAt(world.now, out));
    }
  };
  for (let i = 0; i < 3; i++) {
    timesOut(1_900);
    expect(record()?.state).toBe("passing");
  }
  timesOut(1_900);
  expect(record()?.state).toBe("critical");
});

test("REG-62: a hub that was frozen over a check does not hold it against the cluster", () => {
  const { world, node, record } = single({ unhealthyThreshold: 1 });
  world.register("h", "a", HEALTH_CHECK);
  world.run(10_000);
  const out = { ...world.outbox(node), check: (check: (typeof node.checks)[number]) => void node.checks.push(check) };
  while (node.registry.nextDeadline() <= world.now + 2_500) {
    world.now = node.registry.nextDeadline();
    const before = node.checks.length;
    node.registry.tick(contextAt(world.now, out));
    if (node.checks.length > before) break;
  }
  world.leap(20_000);
  node.registry.tick(contextAt(world.now, out));
  expect(record()?.state).toBe("passing");
});

test("REG-48: a returning cluster gets its home hub's earlier round-trip time", () => {
  const world = new World({ hubs: planet(2, 1) });
  const rtt = () => world.registry("g").catalog.cluster("a")?.record;
  world.outcome = () => ({ kind: "answered", status: 200, latencyMs: world.node("r1-l1").up ? 4 : 90 });
  world.register("r1-l1", "a", HEALTH_CHECK);
  world.run(60_000);
  expect(rtt()?.checkRttMs).toBe(4);
  world.kill("r1-l1");
  world.kill("r1");
  world.kill("g");
  world.start("g");
  world.run(60_000);
  expect(world.registry("g").catalog.cluster("a")?.owner).not.toBe("r1-l1");
  expect(rtt()?.checkRttMs).toBe(90);
  // The first checks of a cold process are slow.
  world.outcome = () => ({ kind: "answered", status: 200, latencyMs: 340 });
  for (const id of ["r1", "r1-l1"]) world.start(id);
  const told = world.node("r1-l1").published.length;
  world.run(20_000);
  expect(world.registry("g").catalog.cluster("a")?.owner).toBe("r1-l1");
  const said = world
    .node("r1-l1")
    .published.slice(told)
    .flatMap(({ body }) => (body.kind === "cluster" ? [body.checkRttMs] : []));
  expect(said.length).toBeGreaterThan(0);
  expect(new Set(said)).toEqual(new Set([4]));
});

test("REG-48: the round-trip time is reset when a cluster moves or its check URL changes", () => {
  const { world, record, request } = single();
  const at = (latitude: number, url = "http://a/health", more = {}) =>
    world.register("h", "a", {
      coordinates: { latitude, longitude: 9.12345678 },
      healthCheck: { ...HEALTH_CHECK.healthCheck, url },
      ...more,
    });
  const answersIn = (latencyMs: number, forMs: number) => {
    world.outcome = () => ({ kind: "answered", status: 200, latencyMs });
    world.run(forMs);
  };
  at(50);
  answersIn(2, 60_000);
  expect(record()?.checkRttMs).toBe(2);
  at(50, "http://a/health", { metadata: { v: 2 } });
  expect(record()?.checkRttMs).toBe(2);
  at(-33);
  expect(record()).toMatchObject({ checkRttMs: null, state: "passing" });
  answersIn(250, 12_000);
  expect(record()?.checkRttMs).toBe(250);
  at(-33, "http://b/health");
  expect(record()?.checkRttMs).toBeNull();
  answersIn(90, 12_000);
  expect(record()?.checkRttMs).toBe(90);
  request({ kind: "cluster-remove", clusterId: "a" });
  at(50);
  expect(record()?.checkRttMs).toBeNull();
  answersIn(4, 12_000);
  expect(record()?.checkRttMs).toBe(4);
});

test("REG-48: rounding of stored coordinates does not count as a move", () => {
  const { world, record } = single();
  const again = () =>
    world.register("h", "a", { coordinates: { latitude: 50.123456789, longitude: 9 }, ...HEALTH_CHECK });
  again();
  world.run(60_000);
  world.kill("h");
  world.start("h");
  again();
  expect(record()?.checkRttMs).toBe(10);
});

test("REG-48: a new owner does not publish the previous owner's round-trip time", () => {
  const world = new World({ hubs: planet(1, 2) });
  world.outcome = () => ({ kind: "answered", status: 200, latencyMs: 4 });
  world.register("r1-l1", "a", HEALTH_CHECK);
  world.run(60_000);
  world.outcome = () => ({ kind: "answered", status: 200, latencyMs: 9 });
  world.kill("r1-l1");
  world.run(20_000);
  const said = [...world.node("r1-l2").published, ...world.node("r1").published, ...world.node("g").published].flatMap(
    ({ body }) => (body.kind === "cluster" ? [body.checkRttMs] : []),
  );
  expect(new Set(said)).toEqual(new Set([null, 9]));
});

test("REG-32: a heartbeat's answer gives the agent a threshold that is not the default", () => {
  const { world, heartbeat } = single({ unhealthyThreshold: 5 });
  world.register("h", "a", { ttlMs: 10_000 });
  expect(heartbeat()).toMatchObject({ value: { unhealthy_threshold: 5 } });
});
