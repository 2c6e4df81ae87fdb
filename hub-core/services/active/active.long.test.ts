import { beforeEach, expect, test } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import type { Caller } from "../../base/caller.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { Hub } from "../../hub/hub.ts";
import { HubWorld, type WorldHub } from "../../hub/hub-world.test-helper.ts";
import type { DeclaredService } from "../declaration/declaration.ts";
import type { Post, PostOutcome } from "../notifications/index.ts";
import type { ActiveService } from "./answers.ts";
import {
  type ActiveDecision,
  begun,
  epochByClock,
  type SavedDecision,
  savedDecisionSchema,
  UNDECIDED,
} from "./decision.ts";
import { activeText } from "./text.ts";

const THREE_REGIONS: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-east", region: "east", tier: "regional", parent: "g" },
  { id: "r-west", region: "west", tier: "regional", parent: "g", locationHint: "wnam" },
  { id: "l-west", region: "west", tier: "local", parent: "r-west" },
  { id: "r-south", region: "south", tier: "regional", parent: "g", locationHint: "oc" },
];
const ALONE = THREE_REGIONS.slice(0, 1);
const DB = { namespace: "default", service: "db" };
const SECRET = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0";
const WEBHOOK = { type: "webhook", url: "https://promote.example/hush", secret: SECRET } as const;

let world: HubWorld;
let hubs: Applier;
/** The hub that the test asks. */
let at: string;
let failing: Set<string>;
let posts: Post[];
let hookStatus: number;

beforeEach(() => {
  [failing, posts, hookStatus] = [new Set(), [], 200];
});

function start(topology: readonly WorldHub[], options: Partial<DeclaredService> = {}): void {
  world = new HubWorld(topology);
  hubs = new Applier(world);
  at = topology.at(-1)?.id ?? "";
  world.answerCheck = (id) => ({ kind: "answered", status: failing.has(id) ? 500 : 200, latencyMs: 5 });
  world.receive = (post): PostOutcome => {
    posts.push(post);
    return { kind: "answered", status: post.url === WEBHOOK.url ? hookStatus : 200, retryAfterMs: 0, text: "" };
  };
  world.run(6_000);
  declare(options);
}

function declared(options: Partial<DeclaredService> = {}) {
  const standbyIn = world.hubs.has("r-west") ? "west" : "east";
  const clusters = [cluster("b", standbyIn, { priority: 1 }), cluster("a", "east")];
  const db = service("db", clusters, { failover: "single_active", check: { path: "/health" }, ...options });
  return {
    ...declaration([db]),
    notifications: [{ name: "chat", type: "slack", url: "https://chat.example" } as const],
  };
}

const declare = (options: Partial<DeclaredService> = {}) => hubs.apply(at, declared(options));
const state = (hub = at) => world.hubs.get(hub)?.features.view.active.of("default", "db") as ActiveService;
const hookCalls = () => posts.filter(({ url }) => url === WEBHOOK.url).map(({ body }) => JSON.parse(body).data);
const messages = () =>
  posts.filter(({ url }) => url !== WEBHOOK.url).map(({ body }) => JSON.parse(body).text as string);

function promote(clusterId: string, more: object = {}) {
  const asked = { clusterId, force: false, skipPromotion: false, idempotencyKey: `key ${world.now}`, ...more };
  return hubs.ask(at, { kind: "active-promote", ...DB, ...asked });
}

function readmit(clusterId: string, more: object = {}) {
  return hubs.ask(at, { kind: "active-readmit", ...DB, clusterId, idempotencyKey: `key ${world.now}`, ...more });
}

function reportReadiness(cluster_id: string): void {
  answerOf(hubs.ask(at, { kind: "active-report", ...DB, cluster_id, epoch: state().epoch, attempt: 0, error: null }));
}

/** The clusters that some hub permits requests to now. */
function served(): string[] {
  const replies = [...world.hubs.values()].map(({ features }) => {
    const { active } = features.view;
    active.leases.setClock(world.now);
    return active.leases.answer(world.now);
  });
  const leases = replies.flatMap((reply) => (reply.ok ? reply.value.leases : []));
  return [...new Set(leases.filter(({ valid_ms }) => valid_ms > 0).map((each) => `${each.cluster_id}@${each.epoch}`))];
}

/** Runs, and returns the phases of service in order, with the milliseconds that each lasted. */
function watch(forMs: number): [string, number][] {
  const phases: [string, number][] = [];
  for (let ms = 0; ms < forMs; ms += 50) {
    const now = served().join(" and ") || "none";
    if (phases.at(-1)?.[0] !== now) phases.push([now, 0]);
    (phases.at(-1) as [string, number])[1] += 50;
    world.run(50);
  }
  return phases;
}

const order = (phases: readonly [string, number][]) => phases.map(([name]) => name);

test("ACTIVE-1: the first active cluster is the preferred one, without a promotion, and every hub learns of it", () => {
  start(THREE_REGIONS, { promotion: WEBHOOK });
  expect(served()).toEqual(["a@1"]);
  expect(state("l-west")).toMatchObject({ cluster_id: "a", epoch: 1, standby: "b", change: null });
  expect(hubs.ask("l-west", { kind: "active-leases" })).toMatchObject({ problem: { code: "redirect" } });
  expect(posts).toEqual([]);
});

test("ACTIVE-1: an agent's standby that registers first waits for the primary, and is promoted if none comes", () => {
  start(ALONE, { failover: "nearest", clusters: [] });
  const register = (clusterId: string, name: string, priority: number) => {
    const offer = { endpoints: [{ url: "https://db.example" }], services: [{ name }] };
    hubs.ask(at, { kind: "cluster-register", cluster: { clusterId, ...offer, metadata: { routing: { priority } } } });
  };
  const options = { failover: "single_active", promotion: WEBHOOK } as const;
  hubs.apply(at, declaration(["db", "queue"].map((name) => service(name, [], options))));
  register("a-standby", "db", 1);
  register("lonely", "queue", 1);
  world.run(2_000);
  register("primary", "db", 0);
  world.run(3_000);
  expect(served()).toEqual(["primary@1", "lonely@1"]);
  expect(hookCalls()).toMatchObject([{ cluster_id: "lonely" }]);
});

test("ACTIVE-2: questions of edges cause no message, and a hub without a quorum has no lease after 4 s", () => {
  start(THREE_REGIONS);
  const framesDuring = (work: () => void): number => {
    const from = world.trace.length;
    work();
    world.run(2_000);
    return world.trace.slice(from).filter(({ event }) => event.kind === "frame").length;
  };
  const idle = framesDuring(() => undefined);
  const busy = framesDuring(() => Array.from({ length: 200 }, () => hubs.send(at, { kind: "active-leases" })));
  expect(busy).toBeLessThan(1.3 * idle);
  world.island = new Set([at]);
  world.run(4_000);
  expect(hubs.ask(at, { kind: "active-leases" })).toMatchObject({ problem: { code: "no_quorum" } });
  expect(promote("b")).toMatchObject({ problem: { code: "no_quorum" } });
});

test("ACTIVE-12: a hub whose clock is behind the question deducts the difference, and never adds one", () => {
  start(ALONE);
  const endOf = (aheadMs: number): number | null => {
    const { now } = world;
    const [lease] = answerOf(hubs.ask(at, { kind: "active-leases", askedAt: now + aheadMs })).leases;
    return lease?.valid_ms ? now + lease.valid_ms : null;
  };
  endOf(0);
  const end = endOf(0) as number;
  expect([endOf(1_000), endOf(60_000), endOf(-60_000)]).toEqual([end - 1_000, null, end]);
});

test("a region without a quorum lists the service as down, and says why, until it has one again", () => {
  start(THREE_REGIONS);
  const listed = (hub: string) => answerOf(hubs.ask(hub, { kind: "sites-list" })).services[0];
  world.island = new Set([at]);
  world.run(5_000);
  expect(listed(at)).toMatchObject({ state: "down", active: { lacks_quorum: true } });
  expect(activeText(state())).toMatch(/^This region cannot reach a quorum.* a, in epoch 1\.$/);
  for (const hub of ["g", "l-west"])
    expect(listed(hub)).toMatchObject({ state: "up", active: { lacks_quorum: false } });
  world.island = new Set();
  world.run(10_000);
  expect(listed(at)).toMatchObject({ state: "up", active: { lacks_quorum: false } });
});

test("ACTIVE-3: a planned change keeps the old cluster serving, pauses for less than 1.2 s, and is announced once", () => {
  start(THREE_REGIONS, { promotion: WEBHOOK });
  expect(answerOf(promote("b")).change).toMatchObject({ to: "b", phase: "waiting" });
  const phases = watch(7_000);
  expect(order(phases)).toEqual(["a@1", "none", "b@2"]);
  expect(phases[1]?.[1]).toBeLessThan(1_200);
  expect(hookCalls()).toEqual([{ ...DB, cluster_id: "b", previous: "a", epoch: 2, attempt: 1 }]);
  expect(messages()).toEqual([expect.stringContaining("b is now the active cluster of db")]);
});

test("ACTIVE-3: a clock that jumps forward does not shorten the wait", () => {
  start(ALONE);
  promote("b");
  world.stepClock(3_600_000);
  world.run(4_200);
  expect(state().cluster_id).toBe("a");
  world.run(500);
  expect(state().cluster_id).toBe("b");
});

test("ACTIVE-4: when the leader's region and the active cluster are cut off, the standby serves within 10 s", () => {
  start(THREE_REGIONS);
  world.island = new Set(["g", "r-east"]);
  failing.add("a");
  expect(order(watch(10_000))).toEqual(["a@1", "none", "b@2"]);
  world.island = new Set();
  failing.clear();
  expect(order(watch(8_000))).toEqual(["b@2"]);
});

test("ACTIVE-4: the loss of the leader's region moves nothing while the cluster answers", () => {
  start(THREE_REGIONS);
  for (const hub of ["g", "r-east"]) world.kill(hub);
  expect(order(watch(10_000))).toEqual(["a@1"]);
});

test("ACTIVE-4: a failure counts after failover_after, and only with a healthy standby and automatic changes", () => {
  start(ALONE, { failover_after_ms: 20_000 });
  failing.add("a");
  expect(order(watch(16_000))).toEqual(["a@1"]);
  failing.add("b");
  expect(order(watch(20_000)).at(-1)).toBe("a@1");
  declare({ automatic_failover: false });
  failing.delete("b");
  expect(order(watch(40_000))).toEqual(["a@1"]);
  declare();
  expect(order(watch(6_000))).toEqual(["a@1", "none", "b@2"]);
});

test("INC-1: a dead active cluster is an outage until its standby is promoted", () => {
  start(ALONE, { automatic_failover: false });
  world.run(10_000);
  failing.add("a");
  world.run(20_000);
  const latest = () => answerOf(hubs.ask(at, { kind: "incident-list", limit: 1 })).incidents[0];
  expect(latest()).toMatchObject({ severity: "critical", impact: expect.stringContaining("db get errors") });
  promote("b");
  world.run(6_000);
  expect(latest()?.impact).toBe("Visitors of db can be served by b.");
});

test("ACTIVE-4: a drain moves the service, unless it ends during the wait", () => {
  start(ALONE);
  hubs.ask(at, { kind: "cluster-drain", clusterId: "a" });
  world.run(2_000);
  hubs.ask(at, { kind: "cluster-undrain", clusterId: "a" });
  expect(order(watch(6_000))).toEqual(["a@1"]);
  hubs.ask(at, { kind: "cluster-drain", clusterId: "a" });
  world.run(5_000);
  expect(state()).toMatchObject({ cluster_id: "b", reason: "a is drained" });
});

test("ACTIVE-5: a failed promotion is shown, announced and retried, also after a restart, and nothing is served meanwhile", () => {
  start(ALONE, { promotion: WEBHOOK });
  hookStatus = 500;
  promote("b");
  expect(order(watch(9_000))).toEqual(["a@1", "none"]);
  expect(state()).toMatchObject({ cluster_id: null, change: { error: "the webhook answered with status 500" } });
  expect(answerOf(hubs.ask(at, { kind: "active-leases" })).leases).toMatchObject([{ is_changing: false }]);
  world.restart(at);
  hookStatus = 204;
  expect(order(watch(15_000))).toEqual(["none", "b@2"]);
  expect(hookCalls().map(({ attempt }) => attempt)).toEqual([1, 2, 3, 4]);
  expect(messages()).toEqual([expect.stringContaining("promotion of b"), expect.stringContaining("b is now")]);
});

test("NOTIFY-7: the alert about a failed promotion ends when its service is no longer single_active", () => {
  start(ALONE, { promotion: WEBHOOK });
  hookStatus = 500;
  promote("b");
  world.run(9_000);
  hubs.allow = ["a", "b"];
  declare({ failover: undefined });
  world.run(1_000);
  expect(messages().at(-1)).toContain("The promotion of b is no longer retried.");
});

test("ACTIVE-5: a new leader repeats the attempt that the old one left open", () => {
  start(THREE_REGIONS, { promotion: WEBHOOK });
  const { receive } = world;
  world.receive = (post, from) => {
    if (from === "g") world.kill("g");
    return receive(post, from);
  };
  promote("b");
  expect(order(watch(9_000))).toEqual(["a@1", "none", "b@2"]);
  expect(hookCalls().map(({ epoch, attempt }) => [epoch, attempt])).toEqual([
    [2, 1],
    [2, 1],
  ]);
});

test("ACTIVE-5: a silent agent is asked again, its late success counts, and a report of a replaced change does not", () => {
  start(ALONE, { promotion: { type: "agent", timeout_ms: 1_000 } });
  const report = (cluster_id: string, epoch: number) =>
    hubs.ask(at, { kind: "active-report", ...DB, cluster_id, epoch, attempt: 1, error: null });
  promote("b");
  reportReadiness("b");
  expect(report("b", 2)).toMatchObject({ problem: { code: "promotion_outdated" } });
  world.run(11_000);
  expect(state().change).toMatchObject({ phase: "promoting", attempt: 2, error: expect.stringContaining("in time") });
  expect(answerOf(report("b", 2))).toMatchObject({ cluster_id: "b", epoch: 2 });
  answerOf(readmit("a"));
  promote("a");
  reportReadiness("a");
  world.run(5_000);
  promote("b", { skipPromotion: true });
  expect(report("a", 3)).toMatchObject({ problem: { code: "promotion_outdated" } });
  expect(served()).toEqual(["b@4"]);
});

test("ACTIVE-6: promote refuses what cannot work, and naming the serving cluster cancels a change", () => {
  start(ALONE);
  expect(promote("c")).toMatchObject({ problem: { code: "cluster_unknown", extra: { clusters: ["a", "b"] } } });
  expect(promote("b", { service: "bd" })).toMatchObject({ problem: { code: "service_unknown" } });
  promote("b");
  promote("a");
  expect(order(watch(6_000))).toEqual(["a@1"]);
  promote("b");
  hubs.ask(at, { kind: "cluster-drain", clusterId: "b" });
  expect(order(watch(6_000)).at(-1)).toBe("a@1");
  expect(promote("b")).toMatchObject({ problem: { code: "cluster_unhealthy" } });
  declare({ automatic_failover: false });
  promote("b", { force: true });
  expect(order(watch(6_000)).at(-1)).toBe("b@2");
  declare({ failover: "nearest" });
  expect(promote("a")).toMatchObject({ problem: { code: "not_single_active" } });
});

test("ACTIVE-7: a service that is declared again keeps its cluster and epoch, and a restore only raises the epoch", () => {
  start(ALONE);
  const restore = (cluster_id: string, epoch: number) =>
    hubs.ask(at, { kind: "active-restore", ...DB, saved: { cluster_id, epoch, change: null } });
  promote("b");
  world.run(5_000);
  hubs.apply(at, declaration([]));
  declare();
  restore("a", 1);
  expect(order(watch(6_000))).toEqual(["b@2"]);
  const epoch = epochByClock(world.now);
  restore("a", 7);
  expect(order(watch(6_000))).toEqual(["b@2", "none", `a@${epoch}`]);
});

function restoreFrom(saved: Partial<SavedDecision>): ActiveService {
  const whole = { cluster_id: "a", epoch: 7, since: isoTime(0), change: null, ...saved };
  answerOf(hubs.ask(at, { kind: "active-restore", ...DB, saved: whole }));
  world.run(6_000);
  return state();
}

test("ACTIVE-7: a restore replaces the first choice of a new federation, and a later backup replaces an earlier one", () => {
  start(ALONE);
  expect(restoreFrom({ cluster_id: "b", epoch: 1 }).cluster_id).toBe("b");
  const later = restoreFrom({ cluster_id: "a", epoch: 2 });
  expect(later.cluster_id).toBe("a");
  expect(restoreFrom({ cluster_id: "b", epoch: 1 })).toEqual(later);
});

test("ACTIVE-7: a cluster that a new federation has promoted stays active, with an epoch above the saved one", () => {
  start(ALONE);
  promote("b");
  world.run(6_000);
  const after = restoreFrom({});
  expect([after.cluster_id, after.epoch > 7]).toEqual(["b", true]);
  expect(restoreFrom({})).toEqual(after);
});

test("ACTIVE-7: a backup from before the clusters were renamed changes nothing", () => {
  start(ALONE);
  const before = state();
  expect(restoreFrom({ cluster_id: "former-id", epoch: 1, since: before.since })).toEqual(before);
});

test("SITE-11: the saved drain of a standby does not move the service back once that standby is active", () => {
  start(ALONE);
  promote("b");
  world.run(6_000);
  const saved = { clusterId: "b", endpoints: [{ url: "https://b.example" }], services: [{ name: "db" }] };
  answerOf(hubs.ask(at, { kind: "cluster-register", cluster: saved, restored: { draining: true, maintenance: null } }));
  expect(order(watch(6_000))).toEqual(["b@2"]);
});

test("ACTIVE-7: a restore completes the change that was under way, with its promotion", () => {
  start(ALONE, { promotion: WEBHOOK });
  expect(restoreFrom({ change: { to: "b" } }).cluster_id).toBe("b");
  expect(hookCalls()).toMatchObject([{ cluster_id: "b" }]);
});

/** Starts with the clusters `a` and `b` behind tunnels, whose agents send heartbeats. */
function startAgents(options: Partial<DeclaredService> = {}, more: { reportsReadiness?: boolean } = {}): void {
  start(ALONE, { ...options, clusters: [] });
  for (const [priority, clusterId] of ["a", "b"].entries()) {
    const offer = { endpoints: [{ url: "tunnel://endpoint-1" }], services: [{ name: "db" }], ttlMs: 15_000 };
    const cluster = { clusterId, ...offer, metadata: { routing: { priority } }, ...more };
    answerOf(hubs.ask(at, { kind: "cluster-register", cluster }));
  }
  activeAfter(5, "a", "b");
}

function activeAfter(seconds: number, ...connected: string[]): string | null {
  for (let passed = 0; passed < seconds; passed += 5) {
    for (const clusterId of connected) hubs.send(at, { kind: "cluster-heartbeat", clusterId });
    world.run(5_000);
  }
  return state().cluster_id;
}

test.each<[string, () => unknown]>([
  ["a restart", () => world.restart(at)],
  ["a pause", () => world.stepClock(600_000)],
  ["a partition from both agents", () => activeAfter(60)],
])("ACTIVE-9: after %s, the primary's agent may return 40 s after the standby's, but not never", (_, outage) => {
  startAgents();
  outage();
  expect([activeAfter(40, "b"), activeAfter(60, "a", "b")]).toEqual(["a", "a"]);
  outage();
  expect(activeAfter(70, "b")).toBe("b");
});

test("ACTIVE-9: without an outage, a silent primary is replaced after its TTL and failover_after", () => {
  startAgents();
  expect(activeAfter(20, "b")).toBe("b");
});

test("ACTIVE-10: without an agent, even a forced change keeps the old cluster, and readiness does not prolong the wait", () => {
  start(ALONE, { promotion: { type: "agent" } });
  promote("b", { force: true });
  expect(order(watch(6_000)).at(-1)).toBe("a@1");
  expect(state().refusal).toBe("b has no running agent with a promote command");
  promote("b");
  world.run(3_000);
  reportReadiness("b");
  world.run(1_000);
  expect(state().change?.phase).toBe("waiting");
  world.run(1_000);
  expect([state().change?.phase, state().refusal]).toEqual(["promoting", undefined]);
});

function listAs(role: Caller["role"], subject: string, mayPromote = true): void {
  const caller = { subject, role, tokenId: null, issuedAt: null, requestId: "r", trace: null };
  answerOf(hubs.ask(at, { kind: "active-list", mayPromote }, caller));
}

test.each<[{ reportsReadiness?: boolean }, Parameters<typeof listAs>, string | null]>([
  [{ reportsReadiness: false }, ["operator", "b"], null],
  [{ reportsReadiness: false }, ["admin", "ada"], null],
  [{ reportsReadiness: false }, ["operator", "a"], "a"],
  [{ reportsReadiness: false }, ["operator", "ada", false], "a"],
  [{ reportsReadiness: true }, ["operator", "b"], "a"],
  [{}, ["operator", "script"], null],
  [{}, ["admin", "ada"], "a"],
])("ACTIVE-10: with the agent %o, a list by %j leaves %s active", (agent, lister, active) => {
  startAgents({ promotion: { type: "agent" } }, agent);
  promote("b");
  listAs(...lister);
  expect(activeAfter(5, "a", "b")).toBe(active);
});

test("ACTIVE-10: a script that only lists and reports results promotes a declared cluster after a failure", () => {
  start(THREE_REGIONS, { promotion: { type: "agent" } });
  failing.add("a");
  for (let second = 0; second < 16; second += 2, world.run(2_000)) listAs("operator", "script");
  const result = { cluster_id: "b", epoch: 2, attempt: 1, error: null };
  expect(answerOf(hubs.ask(at, { kind: "active-report", ...DB, ...result })).cluster_id).toBe("b");
});

test("ACTIVE-10: a failed primary serves again if no standby has an agent, and otherwise that standby is promoted", () => {
  start(ALONE, { promotion: { type: "agent" }, clusters: ["a", "b", "c"].map((id) => cluster(id, "east")) });
  failing.add("a");
  world.run(20_000);
  failing.clear();
  expect(order(watch(15_000))).toEqual(["none", "a@1"]);
  failing.add("a");
  for (let second = 0; second < 20; second++, world.run(1_000)) reportReadiness("c");
  expect(state().change).toMatchObject({ to: "c", phase: "promoting" });
});

test("SITE-17: no edit sends requests to a cluster whose promotion has not succeeded, until the operator chooses one", () => {
  start(ALONE);
  declare({ promotion: WEBHOOK });
  const withheld = (wanted: Parameters<Applier["plan"]>[1]) =>
    answerOf(hubs.plan(at, wanted)).revived.flatMap(({ cluster_id, allowed }) => (allowed ? [] : cluster_id));
  const rollback = { kind: "rollback", version: 1 } as const;
  hookStatus = 500;
  answerOf(promote("b"));
  expect(withheld(rollback)).toEqual(["b"]);
  world.run(8_000);
  expect(state().change?.error).toContain("500");
  const alone = declared({ failover: "nearest", clusters: [cluster("b", "east")] });
  expect([rollback, declared({ name: "renamed" }), alone].map(withheld)).toEqual([["b"], ["b"], ["b"]]);
  expect(withheld(declared({ promotion: { type: "agent" } }))).toEqual([]);
  hubs.apply(at, declaration([]));
  expect(withheld(rollback)).toEqual(["b"]);
  declare({ promotion: WEBHOOK });
  answerOf(promote("a", { skipPromotion: true, force: true }));
  world.run(8_000);
  expect([withheld(rollback), state().cluster_id]).toEqual([[], "a"]);
});

test("STRONG-18: groups that are far above their limit still store a rollback and a promotion, but no key of a user", () => {
  start(THREE_REGIONS);
  declare({ timeout_ms: 1_000 });
  const stored = { filler: `"${"x".repeat(11 * 2 ** 20)}"`, "mpreg/config": '{"limits":{"max_strong_bytes":8388608}}' };
  for (const group of [...world.hubs.values()].flatMap(({ agreement }) => agreement.all())) {
    const { keyValues } = group.state;
    keyValues.apply({ kind: "resize", maxBytes: 2 ** 24 }, world.now);
    for (const [key, value] of Object.entries(stored))
      keyValues.apply({ kind: "put", key, value, lease: null, expect: null, fence: null }, world.now);
    keyValues.apply({ kind: "resize", maxBytes: 2 ** 23 }, world.now);
  }
  hubs.apply(at, { kind: "rollback" });
  answerOf(promote("b"));
  world.run(6_000);
  expect(state("l-west").cluster_id).toBe("b");
  expect(answerOf(hubs.ask("l-west", { kind: "sites-export", namespace: "default" })).version).toBe(3);
  const writes = [{ kind: "put", key: "k", value: "1", lease: null, newHolder: false }] as const;
  expect(hubs.ask(at, { kind: "state-transaction", group: "global", conditions: [], writes }).ok).toBe(false);
});

test("ACTIVE-8: the secrets of a promotion reach no edge, export or list of changes, and an export keeps them", () => {
  start(ALONE);
  const { changes } = declare({ promotion: WEBHOOK });
  const exported = answerOf(hubs.ask(at, { kind: "sites-export", namespace: "default" })).declaration;
  const shown = JSON.stringify([changes, exported, state(), world.hubs.get(at)?.features.view.declarations.rules]);
  expect(shown).not.toMatch(new RegExp(`hush|${SECRET}`));
  expect(answerOf(hubs.plan(at, exported)).changes).toEqual([]);
});

test("SITE-6: an apply that removes the healthy active cluster is a risk, although a standby remains", () => {
  start(ALONE);
  const risksWithOnly = (kept: string) =>
    answerOf(hubs.plan(at, declared({ clusters: [cluster(kept, "east")] }))).risks;
  expect(risksWithOnly("a")).toEqual([]);
  expect(risksWithOnly("b")).toMatchObject([{ reasons: [expect.stringContaining("active cluster a")] }]);
});

test("WHATIF-2: the plan of an apply names the cluster that would be active, or none without single_active", () => {
  start(ALONE, { failover: "nearest" });
  const supposed = (options: Partial<DeclaredService> = {}) =>
    answerOf(hubs.plan(at, declared(options))).supposition.singleActive?.services;
  expect(supposed()).toMatchObject([{ ...DB, cluster_id: "a" }]);
  declare();
  promote("b");
  world.run(6_000);
  expect(supposed({ automatic_failover: false })).toMatchObject([{ cluster_id: "b", automatic_failover: false }]);
  expect(supposed({ failover: "nearest" })).toEqual([]);
});

test("ACTIVE-7: there are at most 100 such services and 500 decisions, and a forgotten service gets a later epoch", () => {
  start(ALONE, { failover: "nearest" });
  const many = Array.from({ length: 101 }, (_, i) => service(`s${i}`, [], { failover: "single_active" }));
  expect(hubs.plan(at, declaration(many))).toMatchObject({ problem: { extra: { limits: { used: 101, max: 100 } } } });
  const { active } = (world.hubs.get(at) as Hub).features.view;
  for (let i = 0; i <= 500; i++)
    active.store.write({ namespace: "old", service: `s${i}` }, UNDECIDED, 0, world.now, () => undefined);
  declare();
  expect(state().epoch).toBeGreaterThan(1_000);
  expect([active.store.all.size, active.store.all.has("old/s0"), active.store.all.has("old/s2")]).toEqual([
    500,
    false,
    true,
  ]);
});

test("AGENT-3: a drain counts as the agent's own only while no operator has asked for it", () => {
  startAgents();
  const drain = (more = {}) => answerOf(hubs.ask(at, { kind: "cluster-drain", clusterId: "b", ...more })).reason;
  expect([drain({ byAgent: true }), drain(), drain({ byAgent: true })]).toEqual([
    "drained by its agent",
    "drained by request",
    "drained by request",
  ]);
});

test("SITE-32: an application that is stopped during maintenance is replaced only after the site has opened", () => {
  start(ALONE, { promotion: WEBHOOK, failover_after_ms: 20_000 });
  hubs.maintain(at, "db.default.test", true);
  failing.add("a");
  world.run(60_000);
  hubs.maintain(at, "db.default.test", false);
  world.run(10_000);
  expect([served(), hookCalls()]).toEqual([["a@1"], []]);
  world.run(12_000);
  expect(served()).toEqual(["b@2"]);
});

const A_B_C = ["a", "b", "c"].map((id) => cluster(id, "east"));
const PROMOTED = { promotion: WEBHOOK, clusters: A_B_C };
const REFUSED = { problem: { code: "former_primary", detail: expect.stringContaining("mpreg services readmit db") } };

/** Lets the active cluster fail for long enough, and then recover. Returns the cluster that is active afterwards. */
function afterFailure(): string | null {
  failing.add(state().cluster_id ?? "");
  world.run(20_000);
  failing.clear();
  world.run(20_000);
  return state().cluster_id;
}

function switchTo(clusterId: string, more: object = {}): void {
  answerOf(promote(clusterId, more));
  world.run(6_000);
}

const stored = () => (world.hubs.get(at) as Hub).features.view.active.store.of(DB);

/** Changes the stored decision like a leader that does not maintain its history. */
function overwrite(fields: Partial<ActiveDecision>): void {
  const { decision, version } = stored();
  const { store } = (world.hubs.get(at) as Hub).features.view.active;
  store.write(DB, { ...decision, ...fields }, version, world.now, () => undefined);
  world.run(1_000);
}

test("ACTIVE-13: no failover returns to any former primary, and the outage says why until one is readmitted", () => {
  start(THREE_REGIONS, PROMOTED);
  expect([afterFailure(), afterFailure()]).toEqual(["b", "c"]);
  expect(messages()).toContainEqual(expect.stringContaining("run mpreg services readmit db a."));
  expect(state("l-west")).toMatchObject({ standby: null, former_primaries: ["a", "b"] });
  failing.add("c");
  expect(order(watch(30_000))).toEqual(["c@3"]);
  const latest = () => answerOf(hubs.ask(at, { kind: "incident-list", limit: 1 })).incidents[0];
  const reason = "There is no failover. a, b count as former primaries";
  expect(latest()).toMatchObject({ severity: "critical", impact: expect.stringContaining(reason) });
  expect(messages().at(-1)).toContain(reason);
  expect(answerOf(readmit("b"))).toMatchObject({ standby: "b", former_primaries: ["a"] });
  world.run(10_000);
  expect(state()).toMatchObject({ cluster_id: "b", former_primaries: ["a", "c"] });
  expect(latest()?.impact).toBe("Visitors of db can be served by b.");
});

test("an incident names the active cluster as remaining, although a split withholds its version", () => {
  const clusters = [cluster("a", "east", { version: "1" }), cluster("b", "east", { version: "2" })];
  start(ALONE, { clusters: [...clusters, cluster("c", "east", { version: "1" })] });
  switchTo("b");
  const splits = { db: [{ version: "1", tags: [], share: 1 }] };
  Object.assign((world.hubs.get(at) as Hub).features.view.config.routing, { splits });
  failing.add("a").add("c");
  world.run(40_000);
  const [incident] = answerOf(hubs.ask(at, { kind: "incident-list", limit: 1 })).incidents;
  expect(incident?.impact).toBe("Visitors of db can be served by b.");
});

test("ACTIVE-13: a service without a promotion fails back, and has former primaries as soon as it gets one", () => {
  start(ALONE);
  expect([afterFailure(), afterFailure()]).toEqual(["b", "a"]);
  expect(state()).not.toHaveProperty("former_primaries");
  declare({ promotion: WEBHOOK });
  expect(state()).toMatchObject({ standby: null, former_primaries: ["b"] });
});

test("ACTIVE-13: a change that waits for an agent does not try a former primary", () => {
  start(ALONE, PROMOTED);
  switchTo("b");
  declare({ ...PROMOTED, promotion: { type: "agent" } });
  failing.add("b");
  for (let second = 0; second < 30; second++, world.run(1_000)) reportReadiness("a");
  expect(state()).toMatchObject({ cluster_id: "b", change: { to: "c", phase: "waiting" } });
});

test("ACTIVE-13: a former primary that deregisters and registers again is still one", () => {
  startAgents({ promotion: WEBHOOK });
  answerOf(promote("b"));
  expect(activeAfter(10, "a", "b")).toBe("b");
  answerOf(hubs.ask(at, { kind: "cluster-remove", clusterId: "a" }));
  expect(state().former_primaries).toEqual(["a"]);
  const offer = { endpoints: [{ url: "https://a.example" }], services: [{ name: "db" }] };
  answerOf(hubs.ask(at, { kind: "cluster-register", cluster: { clusterId: "a", ...offer } }));
  expect([activeAfter(120), state().standby]).toEqual(["b", null]);
  expect(answerOf(readmit("a")).standby).toBe("a");
});

function join(clusterId: string, url = "tunnel://endpoint-1"): void {
  const offer = { endpoints: [{ url }], services: [{ name: "db" }], ttlMs: 15_000 };
  const cluster = { clusterId, ...offer, metadata: { routing: { priority: 2 } } };
  answerOf(hubs.ask(at, { kind: "cluster-register", cluster }));
}

test.each(["before", "after"])(
  "ACTIVE-13: a primary that returns under a new id %s the change is no standby",
  (when) => {
    startAgents({ promotion: WEBHOOK });
    join("c");
    activeAfter(25, "a", "b", "c");
    answerOf(hubs.ask(at, { kind: "cluster-remove", clusterId: "a" }));
    if (when === "before") join("a2");
    expect(activeAfter(30, "b", "c", "a2")).toBe("b");
    if (when === "after") join("a2");
    expect(state()).toMatchObject({ standby: "c", former_primaries: ["a2", "a"] });
    expect(promote("a2")).toMatchObject(REFUSED);
    expect([activeAfter(60, "c", "a2"), activeAfter(120, "a2")]).toEqual(["c", "c"]);
    for (const id of ["a", "b"]) expect(answerOf(readmit(id)).standby).toBeNull();
    expect(answerOf(readmit("a2")).standby).toBe("a2");
    join("d");
    expect(state().former_primaries).toEqual([]);
  },
);

test.each<[string, () => unknown]>([
  ["its TTL runs out", () => undefined],
  ["an operator promotes another", () => answerOf(promote("b"))],
  ["an operator removes the old id", () => answerOf(hubs.ask(at, { kind: "cluster-remove", clusterId: "a" }))],
  ["a restart of the hub renews its TTL", () => [activeAfter(5, "b", "c", "a2"), world.restart(at)]],
])("ACTIVE-13: a primary that gets a new id while its old one looks healthy is no standby after %s", (_, end) => {
  startAgents({ promotion: WEBHOOK });
  join("c");
  activeAfter(25, "a", "b", "c");
  join("a2", "https://a2.example");
  end();
  expect(activeAfter(90, "b", "c", "a2")).toBe("b");
  expect(state().former_primaries).toContain("a2");
  expect(activeAfter(120, "a2")).toBe("b");
});

test("ACTIVE-13: a second id at the primary's address is no standby after a change", () => {
  startAgents({ promotion: WEBHOOK });
  for (const id of ["a", "twin"]) join(id, "https://a.example");
  activeAfter(25, "a", "b", "twin");
  answerOf(promote("b"));
  expect(activeAfter(10, "a", "b", "twin")).toBe("b");
  expect(state()).toMatchObject({ standby: null, former_primaries: ["a", "twin"] });
});

test("ACTIVE-14: no flag promotes a former primary, and a cancelled change makes none", () => {
  start(ALONE, PROMOTED);
  promote("c");
  promote("a");
  switchTo("b");
  expect(state().former_primaries).toEqual(["a"]);
  for (const flags of [{}, { force: true }, { force: true, skipPromotion: true }])
    expect(promote("a", flags)).toMatchObject(REFUSED);
  answerOf(readmit("a"));
  switchTo("a");
  expect(state()).toMatchObject({ cluster_id: "a", former_primaries: ["b"] });
});

test("ACTIVE-14: the old cluster can return until another has served, and each replaced target is a former primary", () => {
  start(ALONE, PROMOTED);
  hookStatus = 500;
  switchTo("b");
  expect(readmit("b")).toMatchObject({ problem: { code: "cannot_readmit" } });
  switchTo("c");
  expect(promote("b")).toMatchObject(REFUSED);
  switchTo("a", { skipPromotion: true });
  expect(state()).toMatchObject({ cluster_id: "a", standby: null, former_primaries: ["b", "c"] });
});

test("ACTIVE-14: a readmission can be repeated, is refused for the active cluster, and announces nothing", () => {
  start(ALONE, PROMOTED);
  switchTo("b");
  expect(readmit("x")).toMatchObject({ problem: { code: "cluster_unknown" } });
  expect(readmit("a", { service: "bd" })).toMatchObject({ problem: { code: "service_unknown" } });
  expect(readmit("b")).toMatchObject({ problem: { code: "cannot_readmit" } });
  expect(answerOf(readmit("c"))).toMatchObject({ standby: "c", former_primaries: ["a"] });
  const announced = messages().length;
  const first = answerOf(readmit("a", { idempotencyKey: "first" }));
  expect(answerOf(readmit("a"))).toEqual(first);
  expect([order(watch(6_000)), messages().length]).toEqual([["b@2"], announced]);
  switchTo("a");
  switchTo("c");
  expect(answerOf(readmit("a", { idempotencyKey: "first" })).former_primaries).toEqual(["a", "b"]);
});

test("ACTIVE-14: during a change, a readmission is accepted only if the change is stuck, and not for the last active cluster", () => {
  const early = { problem: { code: "cannot_readmit", detail: expect.stringContaining("c is not the primary yet") } };
  start(ALONE, PROMOTED);
  switchTo("b");
  hookStatus = 500;
  answerOf(promote("c"));
  expect(readmit("a")).toMatchObject(early);
  world.run(6_000);
  expect(readmit("b")).toMatchObject(early);
  answerOf(readmit("a"));
  hookStatus = 200;
  world.run(60_000);
  expect(state()).toMatchObject({ cluster_id: "c", standby: "a", former_primaries: ["b"] });
});

test("ACTIVE-14: the cluster that a restore has replaced cannot return, also after the promotion was requested again", () => {
  start(ALONE, PROMOTED);
  hookStatus = 500;
  restoreFrom({ cluster_id: null, epoch: 5, change: { to: "b" } });
  expect(promote("a")).toMatchObject(REFUSED);
  switchTo("b", { force: true });
  expect(promote("a")).toMatchObject(REFUSED);
});

test("ACTIVE-15: former primaries outlast renames, rollbacks, and the removal of their entry or of any option", () => {
  start(ALONE, PROMOTED);
  switchTo("b");
  const formerOf = (name: string) => world.hubs.get(at)?.features.view.active.of("default", name)?.former_primaries;
  const renamed = A_B_C.map((each) => ({ ...each, id: `new-${each.id}` }));
  declare({ ...PROMOTED, name: "shop", clusters: renamed });
  expect(formerOf("shop")).toEqual(["new-a"]);
  hubs.apply(at, { kind: "rollback" });
  expect(formerOf("db")).toEqual(["a"]);
  const others = A_B_C.slice(1);
  for (const between of [{ clusters: A_B_C }, { failover: "nearest", clusters: others.slice(0, 1) }] as const) {
    declare(between as Partial<DeclaredService>);
    declare(PROMOTED);
    expect(formerOf("db")).toEqual(["a"]);
  }
  declare({ ...PROMOTED, clusters: others });
  declare({ ...PROMOTED, clusters: [{ ...cluster("a", "east"), id: "again" }, ...others] });
  expect(state()).toMatchObject({ standby: "c", former_primaries: ["again"] });
  answerOf(readmit("again"));
  declare(PROMOTED);
  expect(state()).toMatchObject({ standby: "a", former_primaries: [] });
});

test("ACTIVE-15: a service that keeps only a former primary and a new cluster starts with the new one", () => {
  start(ALONE, { promotion: WEBHOOK });
  switchTo("b");
  hubs.allow = ["a"];
  declare({ name: "shop", promotion: WEBHOOK, clusters: [cluster("a", "east"), cluster("d", "east")] });
  world.run(6_000);
  expect(world.hubs.get(at)?.features.view.active.of("default", "shop")).toMatchObject({
    cluster_id: "d",
    standby: null,
  });
});

test("ACTIVE-15: a restore brings the former primaries back, and undoes no later readmission or promotion", () => {
  start(ALONE, PROMOTED);
  const first = savedDecisionSchema.parse(stored().decision);
  switchTo("b");
  switchTo("c");
  answerOf(readmit("b"));
  const last = savedDecisionSchema.parse(stored().decision);
  expect(restoreFrom(first)).toMatchObject({ cluster_id: "c", former_primaries: ["a"] });
  answerOf(readmit("a"));
  for (const saved of [first, last]) expect(restoreFrom(saved).former_primaries).toEqual([]);
  start(ALONE, PROMOTED);
  expect(restoreFrom(last)).toMatchObject({ cluster_id: "c", standby: "b", former_primaries: ["a"] });
});

test("ACTIVE-15: a new federation that keeps its own active cluster learns the primaries of a backup", () => {
  start(ALONE, PROMOTED);
  switchTo("c");
  const after = restoreFrom({ cluster_id: "b", previous: "a", epoch: 2 });
  expect(after).toMatchObject({ cluster_id: "c", former_primaries: ["a", "b"] });
});

test.each<[Partial<SavedDecision>, string[]]>([
  [{ cluster_id: "a", epoch: 1 }, []],
  [{ cluster_id: "b", epoch: 2, previous: "c" }, ["a", "c"]],
  [{ cluster_id: "a", epoch: 2, previous: "renamed" }, ["b", "c", "renamed"]],
  [{ cluster_id: "a", epoch: 3, previous: "b" }, ["b", "c"]],
])("ACTIVE-15: a backup without a history, %j, has the former primaries %j", (saved, former_primaries) => {
  start(ALONE, PROMOTED);
  expect(restoreFrom(saved)).toMatchObject({ cluster_id: saved.cluster_id, former_primaries });
});

test("ACTIVE-15: changes that the history has missed leave no former primary as a standby", () => {
  start(ALONE, PROMOTED);
  overwrite({ cluster_id: "b", previous: "a", epoch: 2, history: undefined });
  expect(state()).toMatchObject({ standby: null, former_primaries: ["a", "c"] });
  expect(answerOf(readmit("a"))).toMatchObject({ standby: "a", former_primaries: ["c"] });
  overwrite({ cluster_id: "b", previous: "c", epoch: 6 });
  expect([state().former_primaries, afterFailure()]).toEqual([["a", "c"], "b"]);
  answerOf(readmit("c"));
  expect([afterFailure(), state().former_primaries]).toEqual(["c", ["a", "b"]]);
});

test.each([true, false])(
  "ACTIVE-13: a stored change to a former primary is cancelled (automatic: %s)",
  (is_automatic) => {
    start(ALONE, { promotion: WEBHOOK });
    switchTo("b");
    failing.add("b");
    world.run(10_000);
    overwrite(begun(stored().decision, { to: "a", reason: "", is_automatic, is_forced: !is_automatic }, world.now));
    world.run(10_000);
    expect(state()).toMatchObject({ cluster_id: "b", change: null });
  },
);
