import { beforeEach, expect, test } from "vitest";
import type { Caller } from "../../base/caller.ts";
import type { HubId, Json } from "../../base/types.ts";
import { MAX_REVOCATIONS } from "../../protocols/reserved-keys/revocations.ts";
import type { Hub } from "../hub.ts";
import { HubWorld } from "../hub-world.test-helper.ts";

let world: HubWorld;
let asked = 0;

beforeEach(() => {
  world = new HubWorld([
    { id: "g", region: "west", tier: "global", parent: null },
    { id: "r-west", region: "west", tier: "regional", parent: "g" },
    { id: "l-west", region: "west", tier: "local", parent: "r-west" },
    { id: "r-east", region: "east", tier: "regional", parent: "g" },
    { id: "l-east", region: "east", tier: "local", parent: "r-east" },
  ]);
  world.run(5_000);
});

const HUBS = ["g", "r-west", "l-west", "r-east", "l-east"];
const iso = (at: number): string => new Date(at).toISOString();

function by(more: Partial<Caller>): Caller {
  return { subject: "ada", role: "operator", tokenId: "t1", issuedAt: 0, requestId: "r", trace: null, ...more };
}
const admin = by({ subject: "root", role: "admin", tokenId: "t0" });

type Answer = {
  ok: boolean;
  status?: number;
  value?: Record<string, Json>;
  problem?: { status: number; code: string; detail: string };
};

function ask(at: HubId, request: object, caller: Caller | undefined = by({})): Answer {
  asked += 1;
  world.ask(at, `asked ${asked}`, { ...request, ...(caller && { caller }) } as never);
  world.run(200);
  return world.replies.get(`asked ${asked}`) as Answer;
}

const put = (key: string, value: object, more = {}) => ({ kind: "state-put", group: "global", key, value, ...more });
const revoked = (forMs: number, more = {}) => ({
  revoked_at: iso(world.now),
  expires_at: iso(world.now + forMs),
  ...more,
});
const refusedAt = (caller: Caller): HubId[] =>
  HUBS.filter((hub) => ask(hub, { kind: "status" }, caller).problem?.code === "token_revoked");

test("DECIDE-10: a token that an admin revokes is refused by every hub within a second, and others are not", () => {
  expect(refusedAt(by({}))).toEqual([]);
  expect(ask("r-east", put("mpreg/revoked/tokens/t1", revoked(3_600_000)), admin)).toMatchObject({ status: 201 });
  world.run(1_000);
  expect(refusedAt(by({}))).toEqual(HUBS);
  expect(refusedAt(by({ tokenId: "t2" }))).toEqual([]);
  expect(refusedAt(by({ tokenId: null }))).toEqual([]);
  ask("g", { kind: "state-delete", group: "global", key: "mpreg/revoked/tokens/t1" }, admin);
  world.run(1_000);
  expect(refusedAt(by({}))).toEqual([]);
});

test("DECIDE-10: a waiting watch receives no change after it is cancelled or its token is revoked", () => {
  const watch = { kind: "state-watch", group: "global", prefix: "n/", since: 0, waitMs: 15_000 };
  for (const id of ["revoked", "cancelled", "valid"])
    world.ask("r-east", id, { ...watch, watchId: id, caller: by({ tokenId: id }) } as never);
  ask("r-east", { kind: "watch-cancel", group: "global", watchId: "cancelled" });
  expect(world.replies.get("cancelled")).toMatchObject({ value: { changes: [] } });
  ask("g", put("mpreg/revoked/tokens/revoked", revoked(3_600_000)), admin);
  ask("g", put("n/x", {}));
  world.run(1_000);
  expect(world.replies.get("revoked")).toMatchObject({ problem: { code: "token_revoked" } });
  expect(world.replies.get("valid")).toMatchObject({ value: { changes: [{ key: "n/x" }] } });
});

test("DECIDE-10: the answers to a watch show when the revocations have changed", () => {
  const watch = { kind: "state-watch", group: "global", prefix: "", since: 0, waitMs: 0 };
  const revocations = () => {
    world.ask("r-east", "watch", watch as never);
    world.run(1_000);
    return (world.replies.get("watch") as { value: { revocations: number } }).value.revocations;
  };
  expect(revocations()).toBe(0);
  ask("g", put("mpreg/revoked/tokens/revoked", revoked(3_600_000)), admin);
  world.run(1_000);
  expect(revocations()).not.toBe(0);
});

test("DECIDE-10: revoking a subject covers its earlier tokens and those without an issue time", () => {
  const at = world.now;
  ask("g", put("mpreg/revoked/subjects/ada", revoked(3_600_000, { issued_before_at: iso(at) })), admin);
  world.run(1_000);
  const judged = (caller: Partial<Caller>) => refusedAt(by({ tokenId: null, ...caller })).length;
  expect([judged({ issuedAt: at }), judged({ issuedAt: null }), judged({ issuedAt: at + 1 })]).toEqual([5, 5, 0]);
  expect(judged({ subject: "bob", issuedAt: 0 })).toBe(0);
});

test("DECIDE-10: a revocation requires an admin, the global group and a valid value", () => {
  const key = "mpreg/revoked/tokens/t2";
  expect(ask("g", put(key, revoked(1_000))).problem).toMatchObject({ status: 403, code: "key_reserved" });
  expect(ask("g", put(key, revoked(1_000), { group: "west" }), admin).problem?.code).toBe("key_reserved");
  expect(ask("g", { kind: "state-delete", group: "global", key }).problem?.code).toBe("key_reserved");
  expect(ask("g", put(key, { until: "soon" }), admin).problem).toMatchObject({ status: 400, code: "invalid_decision" });
  world.ask("g", "unsaid", put(key, revoked(1_000)) as never);
  world.run(200);
  expect(world.replies.get("unsaid")).toMatchObject({ problem: { code: "key_reserved" } });
});

test("DECIDE-11: expired revocations are deleted from all groups once their space is needed", () => {
  ask("g", put("mpreg/revoked/tokens/t1", revoked(20_000)), admin);
  const stored = () => HUBS.map((id) => (world.hubs.get(id) as Hub).decisions.revocations);
  const listed = () => stored().flatMap((each) => each.listed(world.now).keys);
  world.run(1_000);
  expect(listed()).toHaveLength(HUBS.length);
  world.run(30_000);
  expect([refusedAt(by({})), listed()]).toEqual([[], []]);
  expect(stored().map(({ size }) => size)).toEqual([1, 1, 1, 1, 1]);
  for (let i = 0; i < MAX_REVOCATIONS / 2; i++)
    world.ask("g", `r${i}`, { ...put(`mpreg/revoked/tokens/x${i}`, revoked(3_600_000)), caller: admin } as never);
  world.run(5_000);
  expect(stored().filter((each) => each.has("mpreg/revoked/tokens/t1"))).toEqual([]);
});

test("DECIDE-11: at the limit one more is refused, and a known one may be written again", () => {
  for (let i = 0; i < MAX_REVOCATIONS; i++)
    world.ask("g", `r${i}`, { ...put(`mpreg/revoked/tokens/x${i}`, revoked(3_600_000)), caller: admin } as never);
  world.run(5_000);
  expect(ask("g", put("mpreg/revoked/tokens/one-more", revoked(1_000)), admin).problem).toMatchObject({
    status: 507,
    code: "too_many_revocations",
    detail: expect.stringContaining("Delete those whose tokens have expired"),
  });
  expect(ask("g", put("mpreg/revoked/tokens/x0", revoked(7_200_000)), admin)).toMatchObject({ ok: true });
  world.run(10_000);
  expect((world.hubs.get("l-east") as Hub).decisions.revocations.size).toBe(MAX_REVOCATIONS);
});

const cluster = (clusterId: string, namespace?: string) => ({
  kind: "cluster-register",
  assigned: true,
  cluster: {
    clusterId,
    endpoints: [{ url: "https://c.example" }],
    services: [{ name: "search" }],
    ...(namespace && { namespace }),
  },
});

test("DECIDE-12: a namespaced token cannot read, change or replace other namespaces' clusters", () => {
  const pay = by({ namespaces: ["payments", "pay-*"] });
  ask("l-west", cluster("shop-1", "shop"));
  ask("l-west", cluster("pay-1", "payments"), pay);
  ask("l-west", cluster("free-1"));
  world.run(1_000);
  const forbidden = { status: 403, code: "forbidden" };
  for (const kind of ["get", "heartbeat", "remove", "drain", "undrain", "maintenance"].map(
    (verb) => `cluster-${verb}`,
  )) {
    const window = { startsAt: world.now + 1_000, endsAt: world.now + 2_000 };
    expect(ask("l-east", { kind, clusterId: "shop-1", ...window }, pay).problem, kind).toMatchObject(forbidden);
    if (kind !== "cluster-remove")
      expect(ask("l-west", { kind, clusterId: "pay-1", ...window }, pay).problem?.code, kind).not.toBe("forbidden");
  }
  expect(ask("l-west", cluster("shop-1", "payments"), pay).problem).toMatchObject(forbidden);
  expect(ask("l-west", cluster("pay-2", "shop"), pay).problem).toMatchObject(forbidden);
  expect(ask("l-west", cluster("pay-2"), pay).problem?.detail).toContain("namespace default");
  expect(ask("l-west", cluster("pay-3", "pay-new"), pay).ok).toBe(true);
  const list = (limit: number, caller: Caller) => {
    const { value } = ask("l-west", { kind: "cluster-list", limit }, caller);
    return (value as unknown as { clusters: { cluster_id: string }[] }).clusters.map(({ cluster_id }) => cluster_id);
  };
  expect(list(2, pay)).toEqual(["pay-1", "pay-3"]);
  expect(list(9, by({}))).toEqual(["free-1", "pay-1", "pay-3", "shop-1"]);
});

test("DECIDE-1: voting on a federation decision requires an admin", () => {
  const ballot = {
    kind: "proposal-create",
    proposalKind: "ballot",
    key: "mpreg/regions/east",
    value: { state: "removed" },
  };
  const { value } = ask("g", ballot, admin);
  const vote = { kind: "proposal-vote", proposalId: value?.proposal_id, vote: "no" };
  expect(ask("r-west", vote).problem).toMatchObject({ status: 403, code: "forbidden" });
  expect(ask("r-west", vote, admin)).toMatchObject({ ok: true, value: { votes: [{ hub_id: "r-west", vote: "no" }] } });
});

const agent = by({ role: "agent", namespaces: ["default"], clusters: ["web-1", "k8s:paris:*", "*@node-1"] });

test("DECIDE-13: an agent's token changes only its own clusters", () => {
  const isRefused = (request: object): boolean => ask("l-west", request, agent).problem?.code === "forbidden";
  for (const id of ["web-1", "k8s:paris:shop", "db@node-1"])
    expect(ask("l-west", cluster(id), agent).ok, id).toBe(true);
  for (const id of ["web-10", "k8s:rome:shop", "db@node-10"]) expect(isRefused(cluster(id)), id).toBe(true);
  expect(isRefused(cluster("web-1", "payments"))).toBe(true);
  ask("l-west", cluster("web-2"));
  for (const kind of ["check", "heartbeat", "drain", "undrain", "remove"].map((verb) => `cluster-${verb}`)) {
    expect(isRefused({ kind, clusterId: "web-2" }), kind).toBe(true);
    expect(ask("l-west", { kind, clusterId: "web-1" }, agent).ok, kind).toBe(true);
  }
  const own = { namespace: "default", service: "search", clusterId: "web-1", cluster_id: "web-1", key: "default/k" };
  expect(isRefused({ ...own, kind: "active-report" })).toBe(false);
  expect(isRefused({ ...own, kind: "active-report", cluster_id: "web-2" })).toBe(true);
  for (const kind of [
    "active-promote",
    "active-readmit",
    "sites-plan",
    "sites-export",
    "canary-start",
    "state-get",
    "cluster-maintenance",
  ])
    expect(isRefused({ ...own, kind }), kind).toBe(true);
});

test("REG-60: without an identity, an agent's token drains and removes an agent's cluster as its instance", () => {
  const id = { clusterId: "web-1" };
  const { kind, cluster: definition } = cluster("web-1");
  const start = () =>
    ask("l-west", { kind, assigned: true, cluster: { ...definition, reportsReadiness: false } }, agent);
  const drainedBy = () => ask("l-west", { kind: "cluster-get", ...id }).value?.drained_by;
  start();
  ask("l-west", { kind: "cluster-drain", ...id }, agent);
  expect(drainedBy()).toBe("instance");
  start();
  expect(drainedBy()).toBe(null);
  ask("l-west", { kind: "cluster-drain", ...id });
  const leave = () => ask("l-west", { kind: "cluster-remove", ...id, idempotencyKey: "k" }, agent).status;
  expect([leave(), leave()]).toEqual([204, 204]);
  start();
  expect(drainedBy()).toBe("operator");
});

test("DECIDE-13: the audit log keeps the role of an agent across a restart", () => {
  ask("l-west", cluster("web-1"), agent);
  world.restart("l-west");
  world.run(5_000);
  for (const at of ["l-west", "g"])
    expect(ask(at, { kind: "audit-list", target: "web-1" }, admin).value?.entries).toMatchObject([{ role: "agent" }]);
});

test("REG-30: only a token of the cluster's namespace can repeat its removal", () => {
  const remove = { kind: "cluster-remove", clusterId: "web-1", idempotencyKey: "k" };
  ask("l-west", cluster("web-1"));
  expect(ask("l-west", remove).status).toBe(204);
  world.run(1_000);
  expect(ask("r-east", remove, by({ namespaces: ["shop"] })).problem?.code).toBe("cluster_unknown");
  expect(ask("r-east", remove, by({ namespaces: ["default"] })).status).toBe(204);
});
