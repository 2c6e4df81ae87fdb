/** Tests how a hub handles reports that a cluster is unreachable. */
import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { CheckOutcome } from "../../../base/machine/outbox.ts";
import { World } from "../federation.test-helper.ts";
import { hub, planet } from "../planet.test-helper.ts";

const SLOWLY_CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 60_000, timeoutMs: 1_000 } };
const REFUSED: CheckOutcome = { kind: "refused" };
const OUT_OF_REACH: CheckOutcome = { kind: "refused", fault: "not_reachable" };
const OK: CheckOutcome = { kind: "answered", status: 200, latencyMs: 10 };
const NOT_FOUND: CheckOutcome = { kind: "answered", status: 404, latencyMs: 10 };

function fixture(cluster: object) {
  const world = new World({ hubs: [hub("h", "local", "r", null), hub("other", "local", "r", null)] });
  const node = world.node("h");
  world.register("h", "a", cluster);
  world.run(100);
  const ask = (kind: "cluster-check" | "cluster-heartbeat", at = node) =>
    at.registry.request({ kind, clusterId: "a" }, contextAt(world.now, world.outbox(at)));
  const state = () => world.registry("h").catalog.cluster("a")?.record.state;
  /** Every state that the owner has published. */
  const states = () => node.published.flatMap(({ body }) => (body.kind === "cluster" ? [body.state] : []));
  return { world, node, state, states, suspect: () => ask("cluster-check"), heartbeat: () => ask("cluster-heartbeat") };
}

test("REG-78: a cluster that somebody could not reach is checked at once, and critical within half a second", () => {
  const { world, suspect, state } = fixture(SLOWLY_CHECKED);
  world.run(10_000);
  world.outcome = () => REFUSED;
  expect(suspect()).toMatchObject({ ok: true, status: 202 });
  world.run(500);
  expect(state()).toBe("critical");
});

test("REG-78: false reports do not affect a healthy cluster and cause at most one check per second", () => {
  const { world, node, suspect, state } = fixture(SLOWLY_CHECKED);
  world.run(10_000);
  const told = () => node.published.filter(({ key }) => key === "cluster/a").length;
  const before = told();
  const checks = node.checks.length;
  for (let i = 0; i < 1_000; i++) {
    suspect();
    world.run(10);
  }
  expect(state()).toBe("passing");
  // The extra checks can yield a first round-trip time, which is published.
  expect(told() - before).toBeLessThanOrEqual(1);
  expect(node.checks.length - checks).toBeLessThanOrEqual(11);
});

test("REG-78: a report during a passing check triggers another check", () => {
  const { world, suspect, state } = fixture(SLOWLY_CHECKED);
  world.run(10_000);
  suspect();
  suspect();
  world.run(20);
  world.outcome = () => REFUSED;
  world.run(1_500);
  expect(state()).toBe("critical");
});

test("REG-79: without a health check, the endpoint is probed until it responds", () => {
  const { world, node, suspect, state } = fixture({ ttlMs: 600_000 });
  expect(node.checks).toEqual([]);
  world.outcome = () => NOT_FOUND;
  suspect();
  world.run(60_000);
  expect([state(), node.checks.length]).toEqual(["passing", 1]);
  world.outcome = () => REFUSED;
  suspect();
  world.run(500);
  expect(state()).toBe("critical");
  world.outcome = () => OK;
  world.run(31_000);
  expect(state()).toBe("passing");
  const asked = node.checks.length;
  world.run(60_000);
  expect(node.checks.length).toBe(asked);
});

test("REG-79: endpoints that are not HTTP are never probed", () => {
  const probed = (...urls: string[]) => {
    const { world, node, suspect, state } = fixture({ ttlMs: 600_000, endpoints: urls.map((url) => ({ url })) });
    world.outcome = () => REFUSED;
    suspect();
    world.run(1_000);
    return [state(), ...new Set(node.checks.map(({ url }) => url))];
  };
  expect(probed("tcp://a:1")).toEqual(["passing"]);
  expect(probed("grpc://a:1", "http://a")).toEqual(["critical", "http://a"]);
});

test("REG-79: a cluster that only this hub cannot reach fails once, and then only its heartbeats count", () => {
  const { world, suspect, heartbeat, state } = fixture({ ttlMs: 20_000 });
  world.outcome = () => OUT_OF_REACH;
  const states = [];
  for (let i = 0; i < 60; i++) {
    suspect();
    world.run(1_000);
    states.push(state());
    if (i % 5 === 4) heartbeat();
  }
  expect(states.filter((each) => each === "critical").length).toBeLessThanOrEqual(5);
  expect(state()).toBe("passing");
});

test("REG-79: a restarted cluster whose heartbeat precedes the probe is not considered out of reach", () => {
  const { world, suspect, heartbeat, state } = fixture({ ttlMs: 600_000 });
  for (const _ of [1, 2]) {
    world.outcome = () => REFUSED;
    suspect();
    world.run(1_500);
    expect(state()).toBe("critical");
    world.outcome = () => OK;
    heartbeat();
    world.run(1_500);
    expect(state()).toBe("passing");
  }
});

test("REG-79: a cluster stays available until its last endpoint fails", () => {
  const endpoints = ["a", "b", "c"].map((name) => ({ url: `http://${name}` }));
  const { world, suspect, state } = fixture({ ttlMs: 600_000, endpoints });
  world.outcome = (_, url) => (url === "http://c" ? OK : REFUSED);
  suspect();
  world.run(3_000);
  expect(state()).toBe("passing");
  world.outcome = () => REFUSED;
  suspect();
  world.run(1_000);
  expect(state()).toBe("critical");
});

test.each<[string, CheckOutcome]>([
  ["refuses connections", REFUSED],
  ["refuses Cloudflare's connections", { kind: "answered", status: 521, latencyMs: 10 }],
  ["is a gateway without a backend", { kind: "answered", status: 502, latencyMs: 10 }],
])("REG-144: an endpoint that %s stays critical despite heartbeats, registrations and a restart", (_, outcome) => {
  const { world, suspect, heartbeat, state, states } = fixture({ ttlMs: 20_000 });
  world.outcome = () => outcome;
  suspect();
  world.run(1_000);
  const before = states().length;
  for (let i = 1; i <= 30; i++) {
    if (i === 10) world.register("h", "a", { ttlMs: 20_000 });
    if (i === 20) world.start("h");
    heartbeat();
    world.run(3_000);
  }
  expect(new Set(states().slice(before - 1))).toEqual(new Set(["critical"]));
  world.outcome = () => OK;
  heartbeat();
  world.run(1_100);
  expect(state()).toBe("passing");
});

test.each([
  ["stays critical if its endpoint refuses", {}, REFUSED, "critical"],
  ["returns if this hub cannot reach it", {}, OUT_OF_REACH, "passing"],
  ["returns if it is a service of Consul's API", { metadata: { consul: {} } }, REFUSED, "passing"],
])("REG-144: a cluster whose heartbeats resume %s", (_, more, outcome, expected) => {
  const { world, heartbeat, state } = fixture({ ttlMs: 5_000, ...more });
  world.outcome = () => outcome;
  world.run(60_000);
  heartbeat();
  expect(state()).toBe(expected);
  world.run(3_000);
  expect(state()).toBe(expected);
});

test("REG-144: a refusal counts even after the cluster was found out of reach", () => {
  const { world, suspect, heartbeat, state } = fixture({ ttlMs: 600_000 });
  for (const outcome of [OUT_OF_REACH, REFUSED]) {
    world.outcome = () => outcome;
    suspect();
    world.run(2_000);
    heartbeat();
    world.run(2_000);
    expect(state()).toBe(outcome === REFUSED ? "critical" : "passing");
  }
});

test("REG-79: the answer to a probe does not make up for a missed heartbeat, even if the hub lags", () => {
  const { world, state, states } = fixture({ ttlMs: 5_000 });
  world.outcome = () => OK;
  while (state() !== "critical") world.run(1);
  world.health.delayed(200, world.now);
  world.run(3_000);
  expect(states().slice(states().indexOf("critical"))).not.toContain("passing");
});

test("REG-79: the answer to a probe does not make up for a heartbeat that was missed before the hub's restart", () => {
  const { world, suspect, state } = fixture({ ttlMs: 5_000 });
  world.outcome = () => OK;
  world.run(6_000);
  world.kill("h");
  world.start("h");
  suspect();
  world.run(1_000);
  expect(state()).toBe("critical");
});

test("REG-79: an endpoint that dies while the heartbeats are missing stays out of use when they return", () => {
  const { world, heartbeat, state } = fixture({ ttlMs: 5_000 });
  world.outcome = () => OK;
  world.run(10_000);
  world.outcome = () => REFUSED;
  world.run(3_000);
  heartbeat();
  expect(state()).toBe("critical");
});

const SICK = { ttlMs: 5_000, services: [{ name: "web", healthy: false }] };

test("REG-145: a registration that reports a dead service does not bring its cluster back, even for a moment", () => {
  const { world, states } = fixture({ ttlMs: 5_000 });
  world.run(6_000);
  world.register("h", "a", SICK);
  world.run(1_000);
  expect(states().slice(states().indexOf("critical"))).not.toContain("passing");
});

test("REG-145: a registration does not take a service out of use", () => {
  const { world, state } = fixture({ ttlMs: 5_000 });
  world.register("h", "a", SICK);
  expect(state()).toBe("passing");
});

test.each([
  ["an unhealthy service", SICK, { ttlMs: 5_000 }],
  ["a failed check", SLOWLY_CHECKED, SLOWLY_CHECKED],
  ["a refusing endpoint", { ttlMs: 60_000 }, { ttlMs: 60_000 }],
])("REG-145: %s survives a registration at another hub after the owner has failed", (_, first, again) => {
  const world = new World({ hubs: planet(1, 2), registry: { adoptAfterMs: 60_000 } });
  world.run(1_000);
  world.outcome = () => (first === SICK ? OK : REFUSED);
  world.register("r1-l1", "a", first);
  const owner = world.node("r1-l1");
  owner.registry.request({ kind: "cluster-check", clusterId: "a" }, contextAt(world.now, world.outbox(owner)));
  world.run(2_000);
  world.kill("r1-l1");
  world.run(1_000);
  world.register("r1-l2", "a", again);
  world.run(2_000);
  const published = world.node("r1-l2").published.flatMap(({ body }) => (body.kind === "cluster" ? [body.state] : []));
  expect(new Set(published)).toEqual(new Set(["critical"]));
});
