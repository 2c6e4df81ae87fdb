import { expect, test } from "vitest";
import { overloaded } from "../../../hub-core/base/load/priorities.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { HubContext } from "./context.ts";
import { delegate } from "./delegate.ts";
import type { Effect } from "./round.ts";

const coordinates = { latitude: 0, longitude: 0 };
/** The letter is the hub's region. This edge hosts region a. */
const HUBS = ["a1", "a2", "b1", "b2", "c1", "d1"].map((id) => ({ id, region: id[0], tier: "regional", coordinates }));
const starting = refused(503, "hub_starting", "", { synced: false });
const noQuorum = refused(503, "no_quorum", "");
const silent = (region: string) => refused(503, "region_unreachable", "", { region });

async function outcome(effect: Effect, replies: Record<string, Reply>, addressed: string | null = null) {
  const deployment = { federation: { hubs: HUBS }, hosted: ["a1", "a2"], region: { coordinates } };
  const hubs = { ask: async () => ({ reply: answered({ hubs: [] }) }) };
  const c = { env: { addressed, deployment, hubs }, header: () => undefined } as unknown as HubContext;
  const asked: string[] = [];
  const there = async (name: string) => {
    asked.push(name);
    return replies[name] ?? answered({});
  };
  const reply = await delegate(c, "global", { effect, here: () => there("here"), there });
  return `${asked.join(" ")}: ${reply.ok ? "ok" : reply.problem.code}`;
}

test.each<[string, Effect, Record<string, Reply>, string]>([
  ["a refusal of the work itself is final", "write", { here: refused(409, "id_taken", "") }, "here: id_taken"],
  ["an edge is tried once for all its hubs", "write", { here: starting, b1: silent("b") }, "here b1 c1: ok"],
  ["a write ends without a quorum", "write", { here: starting, b1: noQuorum }, "here b1: no_quorum"],
  ["a read gets past an edge that is cut off", "read", { here: noQuorum }, "here b1: ok"],
  ["LOAD-3: overload is not passed on", "read", { here: overloaded("hub", "read") }, "here: overloaded"],
  [
    "no refusal hides that a write may have been applied",
    "write",
    { here: starting, b1: silent("b"), c1: noQuorum },
    "here b1 c1: region_unreachable",
  ],
  ["three failures are enough", "read", { here: noQuorum, b1: noQuorum, b2: noQuorum }, "here b1 b2: no_quorum"],
])("%s", async (_, effect, replies, expected) => {
  expect(await outcome(effect, replies)).toBe(expected);
});

test("work that another edge has delegated is not passed on", async () => {
  expect(await outcome("write", { here: starting }, "a2")).toBe("here: hub_starting");
});
