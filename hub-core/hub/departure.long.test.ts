import { beforeEach, expect, test } from "vitest";
import { decodeFrame } from "../base/wire/frame.ts";
import { RECORD_KINDS } from "../features.ts";
import type { Departed, Departing } from "./departure.ts";
import type { Hub } from "./hub.ts";
import { HubWorld, storedAfter, TWO_REGIONS, type WorldHub } from "./hub-world.test-helper.ts";

let world: HubWorld;

beforeEach(() => {
  world = new HubWorld(TWO_REGIONS);
  world.run(5_000);
});

function hub(id: string): Hub {
  return world.hubs.get(id) as Hub;
}

/** Shuts a hub down and waits until it has left. */
function leave(id: string): Departed {
  shutdown(id);
  for (let i = 0; i < 200 && shutdown(id).state !== "left"; i++) world.run(100);
  const departed = shutdown(id);
  expect(departed).toMatchObject({ hub_id: id, state: "left" });
  return departed as Departed;
}

function shutdown(id: string, withinMs?: number): Departing | Departed {
  world.ask(id, "leave", { kind: "shutdown", ...(withinMs === undefined ? {} : { withinMs }) });
  world.run(0);
  const reply = world.replies.get("leave") as { ok: true; status: number; value: Departing | Departed };
  expect(reply).toMatchObject({ ok: true, status: 202 });
  return reply.value;
}

function statesOf(id: string): Record<string, string | undefined> {
  const others = TWO_REGIONS.filter((other) => other.id !== id);
  return Object.fromEntries(others.map((other) => [other.id, hub(other.id).registry.catalog.hub(id)?.state]));
}

const everywhere = (id: string, state: string) =>
  Object.fromEntries(TWO_REGIONS.filter((other) => other.id !== id).map((other) => [other.id, state]));

test.each(["l-east-1", "r-east", "g"])("HUB-10: %s says `left`, then goodbye, then closes, within one step", (id) => {
  const { told } = leave(id);
  const step = world.trace.find(({ effects }) =>
    effects.some((effect) => effect.kind === "log" && effect.event.startsWith("hub_left")),
  );
  const said = new Map<number, string[]>();
  for (const effect of step?.effects ?? []) {
    if (effect.kind === "send") {
      const messages = decodeFrame(effect.bytes, 65_536, RECORD_KINDS);
      if (messages instanceof Error) throw messages;
      const words = messages.map((m) => (m.kind === "news" ? `news ${m.updates.map(({ kind }) => kind)}` : m.kind));
      said.getOrInsert(effect.link, []).push(...words);
    }
    if (effect.kind === "close-link") said.getOrInsert(effect.link, []).push("close");
  }
  expect(told.length).toBeGreaterThan(0);
  // Queued messages are sent first. The audit record of the shutdown may follow the `left`.
  const last = [...said.values()].map((words) =>
    words.filter((word, i) => word !== "gossip-push" || i !== words.length - 3).slice(-3),
  );
  expect(last).toEqual(told.map(() => ["news left", "goodbye", "close"]));
});

test.each(["l-east-1", "r-east", "g"])(
  "HUB-10: %s is `left` everywhere within a second, and nobody suspected it",
  (id) => {
    leave(id);
    const seen = new Set<string | undefined>();
    for (let tenth = 0; tenth < 300; tenth++) {
      world.run(100);
      for (const state of Object.values(statesOf(id))) seen.add(state);
      if (tenth === 9) expect(statesOf(id)).toEqual(everywhere(id, "left"));
    }
    expect([...seen].sort()).toEqual(["alive", "left"].filter((state) => seen.has(state)));
    expect(statesOf(id)).toEqual(everywhere(id, "left"));
  },
);

test("HUB-13: a hub that goes hands its clusters over first: each has an owner all the while", () => {
  const register = (clusterId: string) =>
    world.ask("l-east-1", clusterId, {
      kind: "cluster-register",
      assigned: true,
      cluster: { clusterId, endpoints: [{ url: `https://${clusterId}.example` }], services: [{ name: "api" }] },
    });
  for (let i = 0; i < 20; i++) register(`c-${i}`);
  world.run(1_000);
  expect(shutdown("l-east-1")).toMatchObject({ state: "finishing", clusters: 20 });
  for (let i = 0; i < 300; i++) {
    world.run(10);
    const clusters = [...hub("r-west").registry.catalog.clusters()];
    expect(clusters.filter(({ vouched }) => vouched)).toHaveLength(20);
  }
  expect(shutdown("l-east-1")).toMatchObject({ state: "left", clusters: 0 });
  expect([...hub("r-west").registry.catalog.clusters()].some(({ owner }) => owner === "l-east-1")).toBe(false);
});

const put = (at: string, key: string) =>
  world.ask(at, key, { kind: "state-put", group: "global", key, value: 1, expect: null } as never);

test("HUB-13: a leaving leader finishes pending writes and refuses new ones", () => {
  put("g", "before");
  expect(shutdown("g")).toMatchObject({ state: "finishing" });
  put("g", "after");
  world.run(0);
  expect(world.replies.get("after")).toMatchObject({ ok: false, problem: { status: 503, code: "hub_left" } });
  world.ask("g", "services", { kind: "service-list" } as never);
  world.run(5_000);
  expect(world.replies.get("before")).toMatchObject({ ok: true });
  expect(world.replies.get("services")).toMatchObject({ ok: true });
  expect(shutdown("g")).toMatchObject({ state: "left", requests: 0, groups: [] });
  put("r-east", "later");
  world.run(2_000);
  expect(world.replies.get("later")).toMatchObject({ ok: true });
});

test("HUB-13: a leaving hub ends its watches immediately", () => {
  world.ask("l-east-1", "watch", {
    ...{ kind: "state-watch", group: "east", prefix: "", since: 0, waitMs: 15_000, limit: 10 },
  } as never);
  world.run(500);
  expect(world.replies.has("watch")).toBe(false);
  leave("l-east-1");
  expect(world.replies.get("watch")).toMatchObject({ ok: true, value: { changes: [] } });
});

test("HUB-13: a hub leaves at its deadline despite unfinished work, and the deadline can be shortened", () => {
  world = new HubWorld([TWO_REGIONS[0] as WorldHub, TWO_REGIONS[1] as WorldHub]);
  world.run(5_000);
  world.kill("r-east");
  put("g", "hopeless");
  expect(shutdown("g", 20_000)).toMatchObject({ state: "finishing", requests: 1 });
  world.run(1_000);
  expect(shutdown("g", 60_000)).toMatchObject({ state: "finishing" });
  expect(shutdown("g", 0)).toMatchObject({ state: "left", requests: 1 });
});

test("HUB-13: a hub that crashes during a shutdown restarts normally", () => {
  put("r-east", "unfinished");
  expect(shutdown("r-east")).toMatchObject({ state: "finishing" });
  world.run(20);
  const stored = storedAfter(world.trace.filter((entry) => entry.hub === "r-east").flatMap((entry) => entry.effects));
  world.kill("r-east");
  world.run(1_000);
  world.boot("r-east", stored, 71);
  world.run(10_000);
  expect(hub("g").registry.catalog.hub("r-east")).toMatchObject({ state: "alive", record: { draining: false } });
});

test("HUB-11: a hub that has left answers only status requests, accepts no link and sets no timer", () => {
  const first = leave("l-east-1");
  world.ask("l-east-1", "health", { kind: "health" });
  world.ask("l-east-1", "status", { kind: "status" });
  world.ask("l-east-1", "again", { kind: "shutdown" });
  world.ask("l-east-1", "route", { kind: "registry-status" });
  world.run(1);
  expect(world.replies.get("health")).toMatchObject({ value: { status: "unhealthy", draining: true } });
  const left = { status: "unhealthy", details: "left, until it is started again" };
  expect(world.replies.get("status")).toMatchObject({
    value: { status: "unhealthy", checks: { gossip_protocol: left, membership_protocol: left }, links: [] },
  });
  expect(world.replies.get("again")).toMatchObject({ status: 202, value: first });
  expect(world.replies.get("route")).toMatchObject({ problem: { status: 503, code: "hub_left" } });
  const { now } = world;
  const at = hub("l-east-1");
  const opened = at.step({ kind: "link-opened", link: 9_999, peer: "r-east", direction: "in" }, now);
  expect(opened).toEqual([{ kind: "close-link", link: 9_999, code: 1001, reason: "this hub has left" }]);
  world.run(60_000);
  const later = world.trace.filter((entry) => entry.hub === "l-east-1" && entry.at > now);
  expect(later.flatMap(({ effects }) => effects)).toEqual([]);
});

test("HUB-11: started again, it is alive everywhere, as a higher incarnation", () => {
  const { incarnation } = leave("l-east-1");
  world.run(5_000);
  const stored = storedAfter(world.trace.filter((entry) => entry.hub === "l-east-1").flatMap((entry) => entry.effects));
  world.boot("l-east-1", stored, 70);
  world.run(5_000);
  expect(statesOf("l-east-1")).toEqual(everywhere("l-east-1", "alive"));
  expect(hub("g").registry.catalog.hub("l-east-1")?.incarnation).toBeGreaterThan(incarnation);
});

/** Polls a shutdown that must keep the quorum, as `mpreg shutdown` does. Returns the last reply. */
function leaveInOrder(...ids: string[]): unknown[] {
  const over = new Map<string, unknown>();
  for (let i = 0; i < 200 && over.size < ids.length; i++) {
    const going = ids.filter((id) => !over.has(id));
    for (const id of going) world.ask(id, id, { kind: "shutdown", withinMs: 0, keepsQuorum: true });
    world.run(100);
    for (const id of going) {
      const reply = world.replies.get(id) as { value?: Departing | Departed };
      if (reply.value?.state !== "finishing") over.set(id, reply);
    }
  }
  return ids.map((id) => over.get(id));
}

function acceptsWrites(at: string, group: string): boolean {
  world.replies.delete("write");
  world.ask(at, "write", { kind: "state-put", group, key: "k", value: 1, expect: null } as never);
  world.run(3_000);
  return (world.replies.get("write") as { ok: boolean } | undefined)?.ok === true;
}

const votersAt = (id: string, group: string) => hub(id).agreement.of(group)?.status(world.now).voters;
const LEFT = { value: { state: "left", groups: [] } };

function restart(id: string): void {
  const stored = storedAfter(world.trace.filter((entry) => entry.hub === id).flatMap((entry) => entry.effects));
  world.kill(id);
  world.boot(id, stored, 70);
  world.run(15_000);
}

test.each([
  ["west", ["l-west-1"], "r-west"],
  ["west", ["r-west"], "l-west-1"],
  ["east", ["l-east-1", "r-east"], "l-east-2"],
  ["global", ["r-west", "r-east"], "g"],
  ["global", ["g", "r-east"], "r-west"],
])("RAFT-75: group %s shrinks as %j shut down, and grows again when they return", (group, leaving, last) => {
  for (const id of leaving) leave(id);
  expect([acceptsWrites(last, group), votersAt(last, group)]).toEqual([true, [last]]);
  for (const id of leaving) restart(id);
  expect([acceptsWrites(last, group), votersAt(last, group)]).toEqual([true, [last, ...leaving].sort()]);
});

test("RAFT-75: two of three hubs shut down at the same moment, and the last one is told that it has the only vote", () => {
  expect(leaveInOrder("r-east", "l-east-1")).toMatchObject([LEFT, LEFT]);
  expect(acceptsWrites("l-east-2", "east")).toBe(true);
  expect(leaveInOrder("l-east-2")).toMatchObject([{ value: { state: "left", last_voter_of: ["east"] } }]);
});

test.each([
  ["the other voter failed long ago", "l-west-1", "r-west", 20_000],
  ["the other voter has only just failed", "l-west-1", "r-west", 0],
  ["one of the two other voters has failed", "l-east-1", "l-east-2", 20_000],
])("RAFT-76: a hub that must keep the quorum stays in service if %s", (_, leaving, failed, agoMs) => {
  world.kill(failed);
  world.run(agoMs);
  expect(leaveInOrder(leaving)).toMatchObject([
    { problem: { status: 409, code: "quorum_needed", detail: expect.stringContaining(`First start ${failed}`) } },
  ]);
  expect([hub(leaving).departure.state, hub(leaving).registry.draining]).toEqual(["running", false]);
  restart(failed);
  expect(leaveInOrder(leaving)).toMatchObject([LEFT]);
});

test("HUB-11: a hub that has left still lists the other hubs for its edge", () => {
  leave("l-east-1");
  world.run(5_000);
  world.ask("l-east-1", "hubs", { kind: "last-known-hubs" });
  world.run(1);
  const hubs = expect.arrayContaining([expect.objectContaining({ hub_id: "r-east", state: "alive" })]);
  expect(world.replies.get("hubs")).toMatchObject({ value: { hubs } });
});
