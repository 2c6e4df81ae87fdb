/** Three servers with one hub each. One is lost, and the other two restart. */
import { beforeEach, expect, test } from "vitest";
import type { AuditPage } from "../admin/audit/index.ts";
import type { Reply } from "../base/problem.ts";
import { HubWorld } from "./hub-world.test-helper.ts";
import type { Question } from "./requests/requests.ts";

let world: HubWorld;

beforeEach(() => {
  world = new HubWorld([
    { id: "a", region: "us", tier: "global", parent: null },
    { id: "b", region: "us", tier: "regional", parent: "a" },
    { id: "c", region: "ap", tier: "regional", parent: "a" },
  ]);
  world.run(8_000);
});

function ask<T>(hub: string, question: Question, waitMs = 100): Reply<T> {
  const id = `asked-${world.trace.length}`;
  world.ask(hub, id, question);
  world.run(waitMs);
  return world.replies.get(id) as Reply<T>;
}

function restart(...hubs: string[]): void {
  for (const hub of hubs) world.kill(hub);
  for (const hub of hubs) world.restart(hub);
  world.run(30_000);
}

const audit = (action: string) => ask<AuditPage>("a", { kind: "audit-list", action });
const stateOf = (hub: string, at: string) => world.hubs.get(at)?.registry.catalog.hub(hub)?.state;

test.each([
  ["c", ["a", "b"]],
  ["a", ["b", "c"]],
])("REG-8: %s is listed as failed when only %s return from a power failure", (lost, others) => {
  world.kill(lost);
  restart(...others);
  expect(others.map((at) => stateOf(lost, at))).toEqual(["failed", "failed"]);
  world.restart(lost);
  world.run(10_000);
  expect(others.map((at) => stateOf(lost, at))).toEqual(["alive", "alive"]);
});

test("REG-102: the eventual keys of a removed hub survive an immediate restart, and the hub stays removed", () => {
  ask("c", { kind: "state-eventual-put", key: "k", op: { type: "counter", op: "increment", by: 7 } }, 1_000);
  world.kill("c");
  world.run(10_000);
  expect(ask("a", { kind: "hub-remove", hubId: "c" }, 1)).toMatchObject({ ok: true });
  restart("a", "b");
  expect(ask("b", { kind: "state-eventual-get", key: "k" })).toMatchObject({ value: { value: 7 } });
  expect([stateOf("c", "a"), stateOf("c", "b")]).toEqual([undefined, undefined]);
});

test("AUDIT-12: the lost server's changes are reported as missing, up to its removal", () => {
  world.kill("c");
  restart("a", "b");
  expect(audit("cluster")).toMatchObject({ value: { gaps: [{ hub_id: "c", reason: "unreachable" }] } });
  const removedAt = new Date(world.now).toISOString();
  ask("a", { kind: "hub-remove", hubId: "c" }, 60_000);
  expect(audit("cluster")).toMatchObject({ value: { gaps: [{ hub_id: "c", before: removedAt }] } });
});

test("AUDIT-1: polling a drain leaves one record", () => {
  for (let poll = 0; poll < 5; poll++) ask("a", { kind: "drain" }, 200);
  expect(audit("hub.drain")).toMatchObject({ value: { entries: [{ count: 1 }] } });
});

test("REG-104: a window outlives its owner's absence, and costs a hub that is no node its only spare", () => {
  const offer = { region: "ap", endpoints: [{ url: "https://web.example" }], services: [{ name: "web" }] };
  for (const clusterId of ["held", "other"]) ask("c", { kind: "cluster-register", cluster: { clusterId, ...offer } });
  ask("c", { kind: "state-eventual-put", key: "k", op: { type: "counter", op: "increment", by: 7 } });
  ask("c", { kind: "cluster-maintenance", clusterId: "held", startsAt: world.now, endsAt: world.now + 600_000 }, 5_000);
  const writes = world.trace.flatMap(({ hub, effects }) =>
    effects.flatMap((effect) => (hub === "a" && effect.kind === "persist" ? effect.write : [])),
  );
  expect(writes.filter((write) => write.table === "record" && write.key.startsWith("spare/"))).toHaveLength(1);
  world.kill("c");
  restart("a", "b");
  expect(ask("b", { kind: "cluster-get", clusterId: "held" })).toMatchObject({ value: { state: "maintenance" } });
});
