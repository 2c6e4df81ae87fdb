import { beforeEach, expect, test } from "vitest";
import type { Caller } from "../../base/caller.ts";
import type { StoredWrite } from "../../base/machine/outbox.ts";
import type { Reply } from "../../base/problem.ts";
import type { HubId } from "../../base/types.ts";
import { MAX_AUDITED } from "../../base/wire/audit-records.ts";
import { EMPTY, HubWorld, storedAfter, TWO_REGIONS } from "../../hub/hub-world.test-helper.ts";
import type { Request } from "../../hub/requests/requests.ts";
import type { AuditFilter, AuditPage } from "./query.ts";
import { NAMED_PER_WINDOW, RECORDS_PER_WINDOW } from "./ring.ts";

const ada: Caller = { subject: "ada", role: "admin", tokenId: null, issuedAt: null, requestId: "r-1", trace: null };
let world: HubWorld;

beforeEach(() => {
  world = new HubWorld(TWO_REGIONS.slice(0, 3));
  world.run(8_000);
});

function ask(hub: HubId, request: Request, caller = ada, forMs = 50): Reply {
  const id = `asked-${world.trace.length}`;
  world.ask(hub, id, { ...request, caller });
  world.run(forMs);
  return world.replies.get(id) as Reply;
}

const page = (hub: HubId, filter: AuditFilter = {}): AuditPage =>
  (ask(hub, { kind: "audit-list", ...filter }) as { readonly value: AuditPage }).value;
const effectsOf = (hub: HubId, from = 0) =>
  world.trace.slice(from).flatMap((step) => (step.hub === hub ? step.effects : []));
const writesOf = (hub: HubId, from = 0): StoredWrite[] =>
  effectsOf(hub, from).flatMap((effect) =>
    effect.kind === "persist" && effect.write.table.startsWith("audit") ? [effect.write] : [],
  );

/** Returns the rows that the hub's writes leave in its archive. */
function archived(hub: HubId, from = 0): string[] {
  const rows = new Map<string, string>();
  for (const write of writesOf(hub, from)) {
    if (write.table === "audit-rejected") rows.delete(`${write.number}.${write.part}`);
    if (write.table !== "audit-change") continue;
    const { number, part, action, target, unsettled } = write.value;
    rows.set(`${number}.${part}`, `${action} ${target}${unsettled > 0 ? " unsettled" : ""}`);
  }
  return [...rows.values()];
}

const put = (key: string): Request => ({ kind: "state-put", group: "east", key, value: 1 });
const remove = (key: string): Request => ({ kind: "state-delete", group: "east", key });

function overwriteRing(hub: HubId): void {
  const write: Request = { kind: "state-eventual-put", key: "hits", op: { type: "counter", op: "increment" } };
  for (let i = 0; i < MAX_AUDITED; i++) ask(hub, write, { ...ada, subject: `writer-${i}` }, 0);
}

test("AUDIT-9: each administrative change is archived with its own target, and no ordinary or rejected one", () => {
  const keys = Array.from({ length: 3 * RECORDS_PER_WINDOW }, (_, i) => `k${i}`);
  for (const key of [...keys, "lock"]) ask("r-east", put(key));
  ask("r-east", remove("lock"), { ...ada, role: "operator" });
  for (const key of keys) expect([ask("r-east", remove(key)).ok, ask("r-east", remove(key)).ok]).toEqual([true, false]);
  ask("r-east", { kind: "cluster-remove", clusterId: "nobody" });
  expect(archived("r-east")).toEqual(keys.map((key) => `state.delete east:${key}`));
  expect(page("g", { administrative: true }).entries).toHaveLength(NAMED_PER_WINDOW + 1);
});

test("AUDIT-9: each key that an admin's transaction deletes is archived", () => {
  const writes = [
    { kind: "put", key: "a", value: "1", lease: null, newHolder: false },
    { kind: "delete", key: "b" },
    { kind: "delete", key: "c" },
  ] as const;
  ask("r-east", { kind: "state-transaction", group: "east", conditions: [], writes });
  expect(archived("r-east")).toEqual(["state.delete east:b", "state.delete east:c"]);
  expect(page("g").archives).toEqual(["r-east"]);
});

test("AUDIT-2: an administrative consensus write is archived before it is submitted", () => {
  ask("l-east-1", put("k"));
  ask("l-east-1", remove("k"), ada, 0);
  expect(archived("l-east-1")).toEqual(["state.delete east:k unsettled"]);
  world.run(100);
  expect(archived("l-east-1")).toEqual(["state.delete east:k"]);
});

test("AUDIT-12: a page names the hubs whose copies lack changes, and which of them can be asked", () => {
  ask("l-east-1", { kind: "undrain" });
  expect(page("g")).toMatchObject({ gaps: [], archives: [], ordinary_since: null });
  overwriteRing("l-east-1");
  world.run(1_000);
  const gap = { hub_id: "l-east-1", reason: "unreachable", before: expect.any(String) };
  expect(page("g")).toMatchObject({ gaps: [gap], archives: ["l-east-1"], ordinary_since: expect.any(String) });
  expect(page("g", { since: world.now })).toMatchObject({ gaps: [], archives: [] });
  expect(page("g", { hub: "g" })).toMatchObject({ gaps: [], archives: [] });
  world.kill("l-east-1");
  world.run(20_000);
  expect(page("g")).toMatchObject({ gaps: [gap], archives: [] });
  expect(page("g", { since: world.now }).gaps).toMatchObject([{ ...gap, before: null }]);
});

test("AUDIT-12: a hub that has been down since all others restarted is missing as a whole", () => {
  for (const id of ["g", "r-east", "l-east-1"]) world.kill(id);
  for (const id of ["g", "r-east"]) world.boot(id, storedAfter(effectsOf(id)));
  world.run(20_000);
  const before = new Date(world.now).toISOString();
  expect(page("g").gaps).toEqual([{ hub_id: "l-east-1", reason: "unreachable", before, action: null }]);
});

test("AUDIT-13: the ring of an older build is imported once, and what it has overwritten is a gap", () => {
  overwriteRing("l-east-1");
  ask("l-east-1", { kind: "undrain" });
  const stored = storedAfter(effectsOf("l-east-1"));
  const restart = (archivedUpTo: number | null): string[] => {
    const from = world.trace.length;
    world.kill("l-east-1");
    world.boot("l-east-1", { ...stored, archivedUpTo });
    world.run(100);
    return writesOf("l-east-1", from).map(({ table }) => table);
  };
  expect(restart(null)).toEqual(["audit-change", "audit-gap"]);
  expect(restart(MAX_AUDITED + 1)).toEqual([]);
});

test("AUDIT-13: the records that peers return after a loss of storage are imported", () => {
  ask("l-east-1", { kind: "undrain" }, ada, 1_000);
  world.kill("l-east-1");
  const from = world.trace.length;
  world.boot("l-east-1", { ...EMPTY, archivedUpTo: null }, 99);
  world.run(40_000);
  page("l-east-1");
  expect(archived("l-east-1", from)).toEqual(["hub.undrain "]);
});
