import { expect, test } from "vitest";
import type { StoredOutcome } from "../base/machine/outbox.ts";
import type { Hub } from "./hub.ts";
import { EMPTY, HubWorld } from "./hub-world.test-helper.ts";

const DAY_MS = 24 * 3_600_000;
const HUBS = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r", region: "east", tier: "regional", parent: "g" },
] as const;

const outcome = (at: number): StoredOutcome => ({ request: "r", reply: { ok: true, status: 200, value: {} }, at });

/** A hub with two stored outcomes, the first of which expires in a minute. */
function remembering(): { readonly world: HubWorld; readonly hub: () => Hub } {
  const world = new HubWorld(HUBS);
  world.now = 2 * DAY_MS;
  const outcomes = new Map([
    ["old", outcome(world.now - DAY_MS + 60_000)],
    ["new", outcome(world.now - 60_000)],
  ]);
  world.boot("g", { ...EMPTY, outcomes });
  return { world, hub: () => world.hubs.get("g") as Hub };
}

test("expired entries are purged from memory and storage every cleanup_interval, and counted", () => {
  const { world, hub } = remembering();
  const { cleanupIntervalMs } = hub().config.limits;
  const look = (at: number) => hub().step({ kind: "introduce", hubs: [] }, at);
  look(world.now);
  expect(look(world.now + cleanupIntervalMs - 1)).not.toContainEqual(expect.objectContaining({ event: "cleaned_up" }));
  const effects = look(world.now + cleanupIntervalMs);
  expect(effects).toContainEqual({ kind: "persist", write: { table: "outcome", key: "old", value: null } });
  expect(effects).toContainEqual(
    expect.objectContaining({
      kind: "log",
      level: "debug",
      event: "cleaned_up",
      fields: expect.objectContaining({ idempotency_keys: 1 }),
    }),
  );
  expect(hub().registry.idempotentWrites.keys).toBe(1);
  expect(hub().metrics.value("federation_cleaned_up_total", { what: "idempotency_keys" })).toBe(1);
});

test("cleanup sets no timer of its own", () => {
  const { world, hub } = remembering();
  const { cleanupIntervalMs } = hub().config.limits;
  const timers = world.trace.flatMap(({ effects }) => effects.filter(({ kind }) => kind === "set-timer"));
  expect(timers).not.toContainEqual(expect.objectContaining({ at: world.now + cleanupIntervalMs }));
});
