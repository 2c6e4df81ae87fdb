import * as fc from "fast-check";
import { beforeEach, expect, test, vi } from "vitest";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { CausalContext } from "../clocks/causal-context.ts";
import { EMPTY, join, stateOf } from "../types/key-state.ts";
import { fromContribution, toContribution } from "./contribution.ts";
import { findPrunable } from "./pruning.ts";
import { StateWorld } from "./world.test-helper.ts";

vi.mock("./pruning.ts", { spy: true });
beforeEach(() => void vi.mocked(findPrunable).mockReset());

/** Long names fill a contribution with fewer than 100 counters. */
const job = (n: number): string => String(n).padEnd(250, "-");
const jobs = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, i) => job(from + i));

function count(world: StateWorld, hub: string, field: string): void {
  const update = { type: "counter", op: "increment" } as const;
  expect(world.put(hub, "jobs", { type: "map", op: "update", field, update })).toMatchObject({ ok: true });
}

function remove(world: StateWorld, hub: string, field: string): void {
  expect(world.put(hub, "jobs", { type: "map", op: "remove", field })).toMatchObject({ ok: true });
}

/** The fields of all tallies that the hubs publish. */
function listStored(world: StateWorld): string[] {
  const bodies = [...world.node("a").records.values()].map(({ body }) => body);
  return bodies
    .flatMap((body) => (body.kind === "state" ? (body.contribution?.tallies ?? []) : []))
    .map(({ field }) => field);
}

/** Adds tallies to the contribution of hub a, as a build before protocol 16 writes them. */
function countAsOlderBuild(world: StateWorld, fields: readonly string[], addedGone: number): void {
  const key = recordKeys.state("1", "jobs");
  const last = world.node("a").records.get(`a|${key}`)?.body;
  const before = last?.kind === "state" && last.contribution ? fromContribution(last.contribution) : EMPTY;
  const context = before.context.join(new CausalContext([["a~1", before.context.newest + 1]]));
  const added = fields.map((field) => ({ field, actor: "a~1", added: 1, addedGone, taken: 0, takenGone: 0 }));
  const contribution = toContribution(join(before, stateOf(context, [], [...before.tallies.values(), ...added])));
  const body = { kind: "state", contribution, saidIn: 1 } as const;
  world.sayAgain("a", { origin: "a", seq: 0, key, body, priority: "normal", expiresAt: null });
}

test.each(["a", "b"])("STATE-41: a map keeps working while hub %s removes counters, and a third is away", (remover) => {
  const world = new StateWorld(["a", "b", "c"]);
  for (const field of ["total", job(0)]) count(world, "a", field);
  world.spread();
  world.island.add("c");
  for (const field of jobs(0, 200)) {
    count(world, "a", field);
    world.spread();
    remove(world, remover, field);
  }
  count(world, "a", job(1));
  world.island.clear();
  world.run(3_000);
  expect(world.values("jobs")).toEqual(Array(3).fill({ total: 1, [job(1)]: 1 }));
  expect(listStored(world).length).toBeLessThan(20);
});

test.each(["an idle hub", "a lost disk", "a backup"])("STATE-41: the removed counters of %s are pruned", (writer) => {
  const world = new StateWorld(["a", "b"]);
  const fields = ["total", ...jobs(0, 60)];
  const content = fields.map((field) => ({ type: "counter" as const, field, values: [1] }));
  if (writer === "a backup") world.ask("a", { kind: "state-eventual-restore", key: "jobs", content });
  else for (const field of fields) count(world, "a", field);
  world.spread();
  if (writer === "a lost disk") {
    world.restart("a", "lost");
    world.echo("a");
  }
  for (const field of jobs(0, 60)) remove(world, "b", field);
  if (writer === "a lost disk") world.run(600_000, 10_000);
  world.run(5_000);
  expect(world.values("jobs")).toEqual([{ total: 1 }, { total: 1 }]);
  // Seven removed counters stay below the threshold.
  expect(new Set(listStored(world)).size).toBeLessThanOrEqual(8);
});

test("STATE-41: the counts of a lost disk survive if only an absent hub has them", () => {
  const world = new StateWorld(["a", "b", "c"]);
  for (const field of ["total", ...jobs(0, 20)]) count(world, "a", field);
  world.spread();
  world.island = new Set(["b"]);
  count(world, "a", "late");
  world.spread();
  world.island = new Set(["c"]);
  world.relays = false;
  world.stands("c", "failed");
  world.restart("a", "lost");
  world.sayAgain("a", world.node("b").records.get(`a|${recordKeys.state("1", "jobs")}`));
  for (const field of jobs(0, 20)) remove(world, "b", field);
  world.run(600_000, 10_000);
  world.island.clear();
  world.stands("c", "alive");
  world.run(700_000, 10_000);
  expect(world.values("jobs")).toEqual(Array(3).fill({ total: 1, late: 1 }));
  expect(listStored(world)).not.toContain(job(0));
});

test("STATE-41: a map that an older build has filled works again, and keeps what is counted after a rollback", () => {
  const world = new StateWorld(["a", "b", "c"]);
  countAsOlderBuild(world, jobs(0, 95), 1);
  count(world, "a", job(100));
  world.run(2_000);
  expect(listStored(world)).toEqual([job(100)]);
  countAsOlderBuild(world, ["kept", "removed"], 0);
  world.island.add("c");
  world.spread();
  remove(world, "b", "removed");
  world.island.clear();
  world.spread((rumors) => rumors.sort((x, y) => y.seq - x.seq));
  expect(world.values("jobs")).toEqual(Array(3).fill({ [job(100)]: 1, kept: 1 }));
});

test("STATE-41: hubs that prune end with the same values as hubs that do not, after partitions and restarts", async () => {
  const hubs = ["a", "b", "c"];
  const action = fc.constantFrom("count", "count", "remove", "remove", "run", "cut", "restart");
  const script = fc.array(fc.tuple(action, fc.constantFrom(...hubs), fc.nat(6)), { minLength: 30, maxLength: 40 });
  let saved = 0;
  const property = fc.property(script, (steps) => {
    const [keeping, pruning] = [false, true].map((prunes) => {
      if (prunes) vi.mocked(findPrunable).mockReset();
      else vi.mocked(findPrunable).mockReturnValue([]);
      const world = new StateWorld(hubs);
      count(world, "a", "total");
      for (const [act, hub, n] of steps) {
        if (act === "count" || act === "remove")
          for (const field of jobs(n, n + 5)) ({ count, remove })[act](world, hub, field);
        else if (act === "restart" && world.island.size === 0) world.restart(hub, "kept");
        if (act === "run" || act === "restart" || act === "cut") world.run(400, 100);
        if (act === "cut") world.island = new Set(n % 2 === 0 ? [hub] : []);
      }
      world.island.clear();
      world.run(5_000);
      return world;
    }) as [StateWorld, StateWorld];
    expect(pruning.values("jobs")).toEqual(keeping.values("jobs"));
    expect(new Set(hubs.map((hub) => pruning.read(hub, "jobs")?.version)).size).toBe(1);
    saved += listStored(keeping).length - listStored(pruning).length;
  });
  await fc.assert(property, { numRuns: 8 });
  expect(saved).toBeGreaterThan(0);
});
