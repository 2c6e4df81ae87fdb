import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";

const OWNER = "r1-l1";
const CHECKED = { healthCheck: { url: "http://a/health", intervalMs: 2_000, timeoutMs: 1_000 } };
/** The socket of an agent of any release sets this field. */
const BY_AGENT = { reportsReadiness: false };
const AWAITED = { state: "critical", cause: "agent" };

function fixture(more: object = { ...CHECKED, ...BY_AGENT }) {
  const world = new World({ hubs: planet(2, 1) });
  const wanted: string[] = [];
  const outbox = world.outbox.bind(world);
  world.outbox = (node) => {
    const out = outbox(node);
    return {
      ...out,
      notify: (notice) => (notice.kind === "agent-wanted" ? void wanted.push(notice.clusterId) : out.notify(notice)),
    };
  };
  const ask = (kind: string, more: object = {}): void => {
    const request = { kind, clusterId: "a", ...more } as Parameters<ReturnType<World["registry"]>["request"]>[0];
    const reply = world.registry(OWNER).request(request, contextAt(world.now, world.outbox(world.node(OWNER))));
    expect(reply.ok).toBe(true);
  };
  const view = () => world.registry("r2").catalog.cluster("a");
  /** Lets the address refuse connections or answer, and returns the record that another region then has. */
  const after = (address: "refuses" | "answers", ms = 10_000): ClusterRecord | undefined => {
    world.outcome = () =>
      address === "refuses" ? { kind: "refused" } : { kind: "answered", status: 200, latencyMs: 10 };
    world.run(ms);
    return view()?.record;
  };
  world.run(2_000);
  world.register(OWNER, "a", more);
  after("answers", 3_000);
  return { world, wanted, ask, view, after };
}

test("a passing check alone does not bring back an agent's cluster, but a heartbeat does", () => {
  const { wanted, ask, after } = fixture();
  expect(after("refuses")).toMatchObject({ state: "critical", cause: "check" });
  expect(wanted).toEqual([]);
  expect(after("answers", 60_000)).toMatchObject(AWAITED);
  expect(wanted).toContain("a");
  ask("cluster-heartbeat");
  wanted.length = 0;
  expect(after("answers", 100)).toMatchObject({ state: "passing", cause: null });
  after("answers");
  expect(wanted).toEqual([]);
});

test("an agent's registration brings the cluster back", () => {
  const { world, after } = fixture();
  after("refuses");
  after("answers");
  world.register(OWNER, "a", { ...CHECKED, ...BY_AGENT });
  expect(after("answers", 100)?.state).toBe("passing");
});

test("a heartbeat counts only if it comes after the last failed check", () => {
  const { ask, after } = fixture();
  after("refuses");
  ask("cluster-heartbeat");
  after("refuses", 3_000);
  expect(after("answers")).toMatchObject(AWAITED);
  after("refuses");
  ask("cluster-heartbeat");
  expect(after("answers")?.state).toBe("passing");
});

test("the heartbeats of an agent whose service is down cause no publications", () => {
  const { world, ask, after } = fixture();
  after("refuses", 30_000);
  const before = world.node(OWNER).published.filter(({ key }) => key === "cluster/a").length;
  for (let i = 0; i < 10; i++) {
    ask("cluster-heartbeat");
    after("refuses", 3_000);
  }
  expect(world.node(OWNER).published.filter(({ key }) => key === "cluster/a")).toHaveLength(before);
});

test("a cluster stays in service without its agent while it passes, and after a single failed check", () => {
  const { world, after } = fixture();
  let checks = 0;
  world.outcome = () => ({ kind: "answered", status: checks++ === 0 ? 500 : 200, latencyMs: 10 });
  world.run(5_000);
  expect(after("answers", 120_000)?.state).toBe("passing");
});

test("a cluster returns by its check if its latest registration is not an agent's", () => {
  const { world, after } = fixture();
  world.register(OWNER, "a", CHECKED);
  after("refuses");
  expect(after("answers")?.state).toBe("passing");
});

test("an answered probe alone does not bring back an agent's cluster", () => {
  const { world, wanted, ask, after } = fixture({ ttlMs: 600_000, ...BY_AGENT });
  ask("cluster-check");
  expect(after("refuses")).toMatchObject({ state: "critical", cause: "probe" });
  expect(after("answers", 60_000)).toMatchObject(AWAITED);
  expect(wanted).toContain("a");
  world.start(OWNER);
  expect(after("answers")).toMatchObject(AWAITED);
  ask("cluster-heartbeat");
  expect(after("answers", 100)?.state).toBe("passing");
});

test.each(["refuses", "answers"] as const)("the agent is awaited after a restart while the address %s", (address) => {
  const { world, ask, after } = fixture();
  after("refuses");
  after(address);
  world.start(OWNER);
  expect(after("answers", 30_000)).toMatchObject(AWAITED);
  ask("cluster-heartbeat");
  expect(after("answers", 100)?.state).toBe("passing");
});

test("the agent is awaited after an adoption and a hand-back", () => {
  const { world, view, after } = fixture();
  after("refuses");
  world.kill(OWNER);
  expect(after("answers", 60_000)).toMatchObject(AWAITED);
  expect(view()?.owner).not.toBe(OWNER);
  world.start(OWNER);
  expect(after("answers", 60_000)).toMatchObject(AWAITED);
  expect(view()?.owner).toBe(OWNER);
});

test("REG-151: a restarted owner does not take back a cluster that has failed meanwhile by its check alone", () => {
  const { world, view, ask, after } = fixture();
  world.kill(OWNER);
  after("refuses", 30_000);
  expect(after("answers")).toMatchObject(AWAITED);
  // The owner's first check passes before the adopter's record arrives.
  world.start(OWNER);
  world.cut([OWNER]);
  after("answers", 2_500);
  world.heal([OWNER]);
  expect(after("answers", 60_000)).toMatchObject(AWAITED);
  expect(view()?.owner).toBe(OWNER);
  ask("cluster-heartbeat");
  expect(after("answers", 100)?.state).toBe("passing");
});

/** Only the restarted owner's check passes. Either the address was just reused, or no other hub can reach it. */
function returnedOwner() {
  const made = fixture();
  const { world, after } = made;
  const passes = world.outcome;
  world.kill(OWNER);
  after("refuses", 30_000);
  world.outcome = (id, url, by) => (by === OWNER ? passes(id, url, by) : { kind: "refused" });
  world.start(OWNER);
  world.cut([OWNER]);
  world.run(2_500);
  return made;
}

test("REG-151: a restarted owner awaits the agent of a cluster that still fails its adopter's check", () => {
  const { world, wanted, view, ask } = returnedOwner();
  world.heal([OWNER]);
  world.run(1_000);
  expect(view()).toMatchObject({ owner: OWNER, record: AWAITED });
  expect(wanted).toContain("a");
  world.run(60_000);
  expect(view()).toMatchObject({ owner: OWNER, record: AWAITED });
  ask("cluster-heartbeat");
  world.run(100);
  expect(view()?.record.state).toBe("passing");
});

test("REG-151: a cluster that only its restarted owner reaches is in service if its agent has reported there", () => {
  const { world, view, ask } = returnedOwner();
  ask("cluster-heartbeat");
  world.heal([OWNER]);
  world.run(1_000);
  expect(view()).toMatchObject({ owner: OWNER, record: { state: "passing" } });
});

test.each([
  ["drain", "cluster-drain", "cluster-undrain"],
  ["window", "cluster-maintenance", "cluster-maintenance-end"],
])("a failure during a %s counts, also after a restart", (_, begin, end) => {
  const { world, ask, after } = fixture();
  world.register(OWNER, "spare");
  ask(begin, { startsAt: world.now, endsAt: world.now + 3_600_000 });
  after("refuses");
  after("answers");
  world.start(OWNER);
  after("answers");
  ask(end);
  expect(after("answers")).toMatchObject(AWAITED);
});

test("an instance that drains is not asked to reconnect", () => {
  const { wanted, ask, after } = fixture();
  ask("cluster-drain", { byAgent: true });
  after("refuses");
  after("answers");
  expect(wanted).toEqual([]);
});

test("a cluster whose agent is awaited is deregistered although its check passes", () => {
  const { after } = fixture({ ...CHECKED, ...BY_AGENT, deregisterAfterMs: 60_000 });
  after("refuses");
  expect(after("answers", 45_000)).toMatchObject(AWAITED);
  expect(after("answers", 15_000)).toBeUndefined();
});

test("the cause is heartbeat whenever the TTL has run out, also with a failing check, a restart or a drain", () => {
  const { world, ask, after } = fixture({ ...CHECKED, ttlMs: 20_000 });
  expect(after("refuses")).toMatchObject({ cause: "check", checkFailure: "down" });
  expect(after("refuses")).toMatchObject({ cause: "heartbeat", reason: expect.stringMatching(/^check: /) });
  world.start(OWNER);
  expect(after("refuses")?.cause).toBe("heartbeat");
  ask("cluster-drain");
  expect(after("answers")).toMatchObject({ state: "draining", cause: "heartbeat", checkFailure: null });
  ask("cluster-heartbeat");
  expect(after("answers", 100)).toMatchObject({ state: "draining", cause: null });
  expect(after("answers", 21_000)).toMatchObject({ state: "draining", cause: "heartbeat" });
});
