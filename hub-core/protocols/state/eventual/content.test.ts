import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseExactly } from "../../../base/json/exact-json.ts";
import type { EventualContent, EventualOp } from "../requests.ts";
import { StateWorld } from "./world.test-helper.ts";

const HUBS = ["a", "b", "c"];
const MINUTE = 60_000;

function exported(world: StateWorld, hub: string): readonly EventualContent[] {
  const reply = world.ask(hub, { kind: "state-eventual-export" });
  return reply.ok ? (reply.value as { keys: EventualContent[] }).keys : [];
}

function restore(world: StateWorld, hub: string, keys: readonly EventualContent[]): void {
  for (const key of keys) expect(world.ask(hub, { kind: "state-eventual-restore", ...key }).ok).toBe(true);
}

/** The key as a client reads it, without the fields that depend on clocks. */
function shown(world: StateWorld, hub: string, key: string): string {
  const { type, value, siblings } = world.read(hub, key) ?? {};
  return JSON.stringify({ type, value, siblings });
}

const value = fc.constantFrom("1", "2.10", "12345678901234567890", "[1]", '{"__proto__":1}').map(parseExactly);
const counterOp = fc.record({ type: fc.constant("counter"), op: fc.constantFrom("increment", "decrement") });
const setOp = fc.record({ type: fc.constant("set"), op: fc.constantFrom("add", "add", "remove"), value });
const inMap = { type: fc.constant("map"), field: fc.constantFrom("f", "g") };
const op = fc.oneof(
  counterOp,
  setOp,
  fc.record({ type: fc.constantFrom("lww", "mv"), op: fc.constant("set"), value }),
  fc.record({ ...inMap, op: fc.constant("put"), value }),
  fc.record({ ...inMap, op: fc.constant("update"), update: fc.oneof(counterOp, setOp) }),
) as fc.Arbitrary<EventualOp>;
const history = fc.array(fc.record({ hub: fc.constantFrom(...HUBS), op, spreads: fc.boolean() }), { maxLength: 12 });

test("STATE-40: a restored key reads like the original, whatever it replaces and however many hubs restore it", async () => {
  const worldAfter = (steps: readonly { hub: string; op: EventualOp; spreads: boolean }[]): StateWorld => {
    const world = new StateWorld(HUBS, { strategies: [{ prefix: "", strategy: "multi_value" }] });
    for (const step of steps) {
      world.now += 1;
      world.put(step.hub, "k", step.op);
      if (step.spreads) world.spread();
    }
    world.spread();
    return world;
  };
  await fc.assert(
    fc.property(history, history, fc.subarray(HUBS, { minLength: 1 }), (before, replaced, restorers) => {
      const original = worldAfter(before);
      const keys = exported(original, "a");
      fc.pre(keys.length > 0);
      const world = worldAfter(replaced);
      for (const hub of restorers) {
        world.now += 1;
        restore(world, hub, keys);
      }
      world.spread();
      restore(world, "b", keys);
      world.spread();
      for (const hub of HUBS) {
        expect(shown(world, hub, "k")).toBe(shown(original, "a", "k"));
        expect(JSON.stringify(exported(world, hub))).toBe(JSON.stringify(keys));
      }
    }),
    { numRuns: 60 },
  );
});

test("STATE-40: one hub restores a key that is larger than a contribution, and a counter beyond 2^53", () => {
  const original = new StateWorld(HUBS);
  for (const hub of HUBS) original.add(hub, "large", hub.repeat(16_000), `${hub}-small`);
  original.spread();
  const huge = { key: "huge", content: [{ type: "counter", values: [2 ** 52, 2 ** 52, 2 ** 53 - 1] }] } as const;
  const keys = [huge, ...exported(original, "a")];
  const world = new StateWorld(["x", "y"]);
  restore(world, "x", keys);
  world.run(MINUTE);
  expect(exported(world, "y")).toEqual(keys);
  expect(world.read("y", "large")?.value).toHaveLength(6);
});

test("STATE-40: content that no write could have stored is refused, and the key stays", () => {
  const world = new StateWorld(["a"]);
  world.count("a", "k", 1);
  const content = [{ type: "lww", values: ["x".repeat(30_000)] }] as const;
  expect(world.ask("a", { kind: "state-eventual-restore", key: "k", content })).toMatchObject({
    problem: { code: "value_too_large" },
  });
  expect(world.values("k")).toEqual([1]);
});

test("STATE-40: a restored key outlives the hub that restored it, and can be changed and deleted", () => {
  const world = new StateWorld(HUBS);
  restore(world, "a", [
    { key: "hits", content: [{ type: "counter", values: [40] }] },
    { key: "tags", content: [{ type: "set", values: ["p", "q"] }] },
  ]);
  world.count("a", "hits", 2);
  world.put("a", "tags", { type: "set", op: "remove", value: "p" });
  world.restart("a", "kept");
  world.run(MINUTE);
  world.stands("a", "left");
  world.run(MINUTE);
  world.nodes.delete("a");
  world.collect("a");
  for (const hub of ["b", "c"]) world.restart(hub, "kept");
  world.run(MINUTE);
  expect([world.values("hits"), world.values("tags")]).toEqual([
    [42, 42],
    [["q"], ["q"]],
  ]);
  for (const key of ["hits", "tags"]) world.remove("b", key);
  world.run(5 * MINUTE);
  expect([...world.words("hits"), ...world.words("tags")]).toEqual([]);
});
