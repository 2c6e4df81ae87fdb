/** Tests how a hub handles reports that a cluster is unreachable. */
import { expect, test } from "vitest";
import { contextAt } from "../common/context.test-helper.ts";
import type { CheckOutcome } from "../common/outbox.ts";
import { World } from "./federation.test-helper.ts";
import { hub } from "./planet.test-helper.ts";

const SLOWLY_CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 60_000, timeoutMs: 1_000 } };
const REFUSED: CheckOutcome = { kind: "refused" };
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
  return { world, node, state, suspect: () => ask("cluster-check"), heartbeat: () => ask("cluster-heartbeat") };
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
  const [before, checks] = [told(), node.checks.length];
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
  world.outcome = () => REFUSED;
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
