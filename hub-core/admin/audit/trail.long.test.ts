import { beforeEach, expect, test } from "vitest";
import type { Caller } from "../../base/caller.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Outbox } from "../../base/machine/outbox.ts";
import { type Reply, refused } from "../../base/problem.ts";
import type { HubId } from "../../base/types.ts";
import { MAX_AUDITED } from "../../base/wire/audit-records.ts";
import type { Hub } from "../../hub/hub.ts";
import { HubWorld, storedAfter, TWO_REGIONS } from "../../hub/hub-world.test-helper.ts";
import type { Request } from "../../hub/requests/requests.ts";
import type { AuditEntry, AuditFilter, AuditPage } from "./query.ts";
import { NAMED_PER_WINDOW, OTHER_TARGETS, RECORDS_PER_WINDOW, WINDOW_MS } from "./ring.ts";
import { type AuditStore, AuditTrail } from "./trail.ts";

let world: HubWorld;

beforeEach(() => {
  world = new HubWorld(TWO_REGIONS);
  world.run(8_000);
});

const ada: Caller = {
  subject: "ada",
  role: "operator",
  tokenId: "t-1",
  issuedAt: null,
  requestId: "r-1",
  trace: null,
};

function ask(hub: HubId, request: Request, caller: Caller | undefined = ada, forMs = 1_000): Reply {
  const id = `asked-${world.trace.length}`;
  world.ask(hub, id, { ...request, ...(caller && { caller }) });
  world.run(forMs);
  return world.replies.get(id) as Reply;
}

function page(hub: HubId, filter: AuditFilter = {}): AuditPage {
  const reply = ask(hub, { kind: "audit-list", ...filter }, undefined, 0);
  if (!reply.ok) throw new Error(reply.problem.detail);
  return reply.value as AuditPage;
}

const entries = (hub: HubId, filter?: AuditFilter): readonly AuditEntry[] => page(hub, filter).entries;
const effectsOf = (hub: HubId) => world.trace.filter((step) => step.hub === hub).flatMap(({ effects }) => effects);

const put = (key: string, more: object = {}): Request => ({
  kind: "state-put",
  group: "east",
  key,
  value: "a secret",
  ...more,
});
const count = (key: string): Request => ({
  kind: "state-eventual-put",
  key,
  op: { type: "counter", op: "increment" },
});

test("AUDIT-1: a change is recorded with caller, time and hub in the step that answers it, without its value", () => {
  expect(ask("l-east-1", count("hits")).ok).toBe(true);
  const { effects } = world.trace.find(({ effects }) => effects.some(({ kind }) => kind === "reply")) ?? {
    effects: [],
  };
  expect(effects.some((e) => e.kind === "persist" && e.write.table === "record" && e.write.key === "audit/1")).toBe(
    true,
  );
  expect(ask("r-east", put("rate")).ok).toBe(true);
  expect(ask("l-east-1", { kind: "drain" }).ok).toBe(true);
  const told = entries("l-east-1");
  expect(told.map(({ action, target, hub_id }) => [action, target, hub_id])).toEqual([
    ["hub.drain", "", "l-east-1"],
    ["state.put", "east:rate", "r-east"],
    ["state.put", "hits", "l-east-1"],
  ]);
  expect(told[1]).toMatchObject({ subject: "ada", role: "operator", token_id: "t-1", request_id: "r-1", count: 1 });
  expect(told[1]).toMatchObject({ unsettled: 0 });
  expect(JSON.stringify(told)).not.toContain("a secret");
});

test("AUDIT-1: what is refused, and what changes nothing, leaves no record", () => {
  expect(ask("r-east", put("rate", { expect: { version: 9 } })).ok).toBe(false);
  expect(ask("r-east", { kind: "cluster-remove", clusterId: "nobody" }).ok).toBe(false);
  expect(ask("r-east", { kind: "status" }).ok).toBe(true);
  expect(entries("r-east")).toEqual([]);
  expect([...storedAfter(effectsOf("r-east")).records.keys()].filter((key) => key.startsWith("audit/"))).toEqual([]);
});

test("AUDIT-1: a leaving hub publishes the audit record of its shutdown", () => {
  expect(ask("l-west-1", { kind: "shutdown" }).ok).toBe(true);
  expect(entries("g")).toMatchObject([{ action: "hub.shutdown", subject: "ada", hub_id: "l-west-1" }]);
});

test("AUDIT-2: an unanswered consensus write is published after a restart", () => {
  world.ask("l-east-1", "never", { ...put("rate"), caller: ada });
  world.run(0);
  const stored = storedAfter(effectsOf("l-east-1"));
  expect(world.replies.has("never")).toBe(false);
  world.kill("l-east-1");
  world.run(1_000);
  expect(entries("g")).toEqual([]);
  world.boot("l-east-1", stored);
  world.run(5_000);
  expect(entries("g")).toMatchObject([{ action: "state.put", target: "east:rate", count: 0, unsettled: 1 }]);
});

test("AUDIT-2: the reply to a write that is only counted waits for no storage, and the count is stored later", () => {
  for (let i = 0; i <= RECORDS_PER_WINDOW; i++) ask("r-east", put("rate"), ada, 200);
  const replying = world.trace.findLast(({ effects }) => effects.some(({ kind }) => kind === "reply"));
  expect(replying?.effects.filter(({ kind }) => kind === "persist")).toEqual([]);
  world.run(6_000);
  expect(entries("g")[0]).toMatchObject({ count: 2, unsettled: 0 });
});

test("AUDIT-3: every hub lists a record, even after its origin fails or loses its storage", () => {
  ask("l-west-1", count("hits"));
  for (const { id } of TWO_REGIONS) expect(entries(id), id).toMatchObject([{ hub_id: "l-west-1", target: "hits" }]);
  world.kill("l-west-1");
  world.run(60_000);
  expect(entries("l-east-2")).toHaveLength(1);
  world.boot("l-west-1", storedAfter([]), 99);
  world.run(40_000);
  for (const { id } of TWO_REGIONS) expect(entries(id), id).toMatchObject([{ hub_id: "l-west-1", target: "hits" }]);
});

test("AUDIT-4: a caller's repeated changes are aggregated into a few records with counts", () => {
  const told = () =>
    (world.hubs.get("l-east-1") as Hub).metrics.value("registry_records_published_total", { kind: "audit" });
  for (let i = 0; i < 200; i++) ask("l-east-1", count(`hits-${i % 50}`), ada, 10);
  world.run(6_000);
  expect(told()).toBeLessThanOrEqual(NAMED_PER_WINDOW + 3);
  const mine = entries("g");
  expect(mine).toHaveLength(NAMED_PER_WINDOW + 1);
  expect(mine.reduce((sum, entry) => sum + entry.count, 0)).toBe(200);
  expect(mine[0]).toMatchObject({ count: 181, target: OTHER_TARGETS, token_id: null });
  expect(mine[1]).toMatchObject({ count: 4, target: "hits-15" });
  const unnamed = page("g", { target: "hits-49" });
  expect([unnamed.entries, (unnamed.ordinary_since ?? "") > (mine[0]?.last_at ?? "")]).toEqual([[], true]);
  world.run(WINDOW_MS);
  ask("l-east-1", count("later"));
  expect(entries("g")).toHaveLength(NAMED_PER_WINDOW + 2);
});

test("AUDIT-4: a record counts only changes of its own target and token", () => {
  const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
  for (const key of [...keys, "k9", "k9"]) ask("r-east", put(key), ada, 200);
  ask("r-east", put("rejected", { expect: { version: 9 } }), ada, 200);
  ask("r-east", put("k9"), { ...ada, tokenId: "t-2" }, 6_000);
  const told = entries("g").map(({ target, token_id, count }) => `${target} ${token_id} ${count}`);
  expect(told.toReversed()).toEqual([...keys.map((key) => `east:${key} t-1 ${key === "k9" ? 3 : 1}`), "east:k9 t-2 1"]);
});

test("AUDIT-4: a day of denied requests evicts no change", () => {
  ask("l-east-1", count("hits"));
  const refusal: Request = { kind: "audit-note", action: "refused", target: "GET /admin/config" };
  for (let i = 0; i < 2 * MAX_AUDITED; i++) ask("l-east-1", refusal, { ...ada, subject: "poller" }, WINDOW_MS / 4);
  const told = entries("l-east-1", { limit: 1_000 });
  expect(told.map(({ subject }) => subject)).toEqual([...Array(RECORDS_PER_WINDOW).fill("poller"), "ada"]);
  expect(told.reduce((sum, entry) => sum + entry.count, 0)).toBe(2 * MAX_AUDITED + 1);
});

test("AUDIT-4: a hub keeps its latest records in memory and in storage", () => {
  for (let i = 0; i < MAX_AUDITED + 20; i++) ask("l-east-1", count("hits"), { ...ada, subject: `user-${i}` }, 10);
  world.run(1_000);
  const subjects = entries("g", { limit: 1_000 }).map(({ subject }) => subject);
  expect(subjects).toEqual(Array.from({ length: MAX_AUDITED }, (_, i) => `user-${MAX_AUDITED + 19 - i}`));
  const stored = [...storedAfter(effectsOf("l-east-1")).records.keys()].filter((key) => key.startsWith("audit/"));
  expect(stored).toHaveLength(MAX_AUDITED);
});

test("AUDIT-4: a late rejection does not discard a slot that a newer record uses", () => {
  const kept = new Map<number, number>();
  const store: AuditStore = {
    of: () => [],
    keep: ({ number }) => kept.set(number % MAX_AUDITED, number),
    discard: (number) => kept.delete(number % MAX_AUDITED),
    publish: () => {},
  };
  const trail = new AuditTrail("h", store, {});
  const out = contextAt(0, {} as Outbox);
  const asked = (i: number) => {
    trail.asked(`${i}`, [{ action: "state.put", target: "rate" }], { ...ada, subject: `user-${i}` }, 0);
    trail.store(out);
  };
  for (let i = 1; i <= MAX_AUDITED + 1; i++) asked(i);
  expect(kept.get(1)).toBe(MAX_AUDITED + 1);
  trail.answered("1", refused(412, "version_mismatch", ""), out);
  trail.store(out);
  expect(kept.get(1)).toBe(MAX_AUDITED + 1);
  trail.answered("2", refused(412, "version_mismatch", ""), out);
  trail.store(out);
  expect(kept.has(2)).toBe(false);
});

test("AUDIT-7: the log has a line for each change, even if it shares an audit record, but none for a refusal", () => {
  for (let i = 0; i < 3 * RECORDS_PER_WINDOW; i++) ask("l-east-1", count(`hits-${i}`), ada, 10);
  ask("r-east", put("rate", { expect: { version: 9 } }));
  ask("r-east", put("rate"));
  const logged = ["l-east-1", "r-east"].flatMap(effectsOf).flatMap((effect) => {
    return effect.kind === "log" && effect.event === "change_made" ? [effect.fields] : [];
  });
  expect(logged.map(({ target }) => target)).toEqual(
    [...Array(3 * RECORDS_PER_WINDOW).keys()].map((i) => `hits-${i}`).concat("east:rate"),
  );
  const who = { subject: "ada", role: "operator", token_id: "t-1", request_id: "r-1" };
  expect(logged.at(-1)).toEqual({ action: "state.put", target: "east:rate", outcome: "done", ...who });
});

test("AUDIT-5: records can be filtered, and cursors stay valid while records are added", () => {
  ask("l-east-1", count("hits"));
  ask("r-west", count("hits"), { ...ada, subject: "bob" });
  const since = world.now;
  ask("r-west", { kind: "drain" });
  expect(entries("g", { subject: "bob" })).toHaveLength(1);
  expect(entries("g", { action: "state" })).toHaveLength(2);
  expect(entries("g", { action: "stat" })).toHaveLength(0);
  expect(entries("g", { target: "hits", hub: "l-east-1" })).toHaveLength(1);
  expect(entries("g", { since })).toMatchObject([{ action: "hub.drain" }]);
  const first = page("g", { limit: 2 });
  ask("g", { kind: "undrain" });
  const rest = page("g", { limit: 2, cursor: first.next_cursor as string });
  expect(first.entries.map(({ subject }) => subject)).toEqual(["ada", "bob"]);
  expect(rest).toMatchObject({ entries: [{ hub_id: "l-east-1" }], next_cursor: null });
  expect(ask("g", { kind: "audit-list", cursor: "nonsense" })).toMatchObject({ problem: { code: "cursor_invalid" } });
});

test("AUDIT-1: a drain that is repeated with its key is recorded once, and another drain is recorded too", () => {
  const cluster = { clusterId: "web", endpoints: [{ url: "https://web.example" }], services: [{ name: "web" }] };
  expect(ask("l-east-1", { kind: "cluster-register", cluster, assigned: true }).ok).toBe(true);
  for (const idempotencyKey of ["first", "first", "second"])
    expect(ask("l-east-1", { kind: "cluster-drain", clusterId: "web", idempotencyKey }, ada, 0).ok).toBe(true);
  expect(entries("l-east-1", { action: "cluster.drain" })).toHaveLength(2);
});
