import { expect, test, vi } from "vitest";
import type { Reply } from "../base/problem.ts";
import { recordKeys } from "../base/wire/catalog.ts";
import type { LogEnds, RegistryAnswers } from "../catalog/registry/index.ts";
import { HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import type { Hub, Question } from "./index.ts";

const INCOMPLETE = { problem: { status: 503, code: "backup_incomplete" } };

function planet() {
  const world = new HubWorld(TWO_REGIONS.filter(({ id }) => !id.startsWith("l-east")));
  world.run(10_000);
  const ask = (hub: string, question: Question): Reply => {
    const id = String(world.now);
    world.ask(hub, id, question);
    world.run(200);
    return world.replies.get(id) as Reply;
  };
  const cluster = { clusterId: "c", endpoints: [{ url: "http://127.0.0.1:9" }], services: [{ name: "web" }] };
  return {
    world,
    ask,
    register: () => expect(ask("l-west-1", { kind: "cluster-register", cluster, assigned: true }).ok).toBe(true),
    logs: (hub: string) => (ask(hub, { kind: "registry-logs" }) as { value: RegistryAnswers["registry-logs"] }).value,
    list: (completeTo: LogEnds = {}, cursor?: string) => ask("g", { kind: "cluster-list", completeTo, cursor }),
  };
}

test("a hub serves no backup until it has what another region had accepted", () => {
  const { world, ask, register, logs, list } = planet();
  world.island = new Set(["r-west", "l-west-1"]);
  register();
  const { ends } = logs("r-west");
  expect(list(ends)).toMatchObject(INCOMPLETE);
  expect(ask("g", { kind: "state-eventual-export", completeTo: ends })).toMatchObject(INCOMPLETE);
  world.island = new Set();
  world.run(30_000);
  expect(list(ends)).toMatchObject({ value: { clusters: [{ cluster_id: "c" }] } });
});

test("a hub that has had to leave records out serves listings, but no backup", () => {
  const { world, ask, list } = planet();
  expect(list().ok).toBe(true);
  vi.spyOn((world.hubs.get("g") as Hub).registry, "lacksRecords", "get").mockReturnValue(true);
  expect(list()).toMatchObject(INCOMPLETE);
  expect(ask("g", { kind: "cluster-list" }).ok).toBe(true);
});

test("a page of a backup waits for a cluster that is between two owners", () => {
  const { world, register, list } = planet();
  register();
  world.kill("l-west-1");
  world.act("r-east", ({ registry, config }, ctx) => {
    const expiresAt = ctx.now + config.registry.tombstoneTtlMs;
    registry.publish(recordKeys.cluster("c"), { kind: "withdrawn", incarnation: 9 }, "urgent", expiresAt, ctx);
  });
  world.run(100);
  expect(list()).toMatchObject(INCOMPLETE);
  expect(list({}, "c").ok).toBe(true);
});

test("a failed hub is missing only if the others do not have its records, and until it is removed", () => {
  const { world, ask, register, logs } = planet();
  register();
  world.kill("l-west-1");
  world.run(20_000);
  expect(logs("g").missing).toEqual([]);
  for (const id of [...world.hubs.keys()]) world.restart(id);
  world.run(40_000);
  expect(logs("g").missing).toEqual(["l-west-1"]);
  ask("g", { kind: "hub-remove", hubId: "l-west-1" });
  expect(logs("g").missing).toEqual([]);
});

test("a page of a backup waits if an owner's withdrawal overtakes the new owner's record", () => {
  const { world, ask, register, list } = planet();
  register();
  world.run(1_000);
  world.act("l-west-1", ({ registry, config }, ctx) => {
    // This is the incarnation with which a hub yields a cluster that has never been removed.
    const body = { kind: "withdrawn", incarnation: 0 } as const;
    registry.publish(recordKeys.cluster("c"), body, "urgent", ctx.now + config.registry.tombstoneTtlMs, ctx);
  });
  world.run(500);
  expect(ask("g", { kind: "cluster-list" })).toMatchObject({ value: { clusters: [{ hub_id: "l-west-1" }] } });
  expect(list()).toMatchObject(INCOMPLETE);
  expect(list({}, "c").ok).toBe(true);
});
