import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { HubId } from "../../../base/types.ts";
import { decodeEntry, type Entry } from "../../../base/wire/log.ts";
import { type Sent, votersOf } from "../consensus.test-helper.ts";
import { Actor, only, says } from "./actor.test-helper.ts";

const THREE = { configuration: votersOf(["a", "b", "c"]) };
const UNANIMOUS = { configuration: votersOf(["a", "b", "c"], { threshold: 1_000_000 }) };
const WITH_LEARNER = { configuration: { ...THREE.configuration, learners: [{ hubId: "d", replica: 1 }] } };
const FIVE = { configuration: votersOf(["a", "b", "c", "d", "e"]) };

/** Leads the next term; its first entry is committed. */
function leader(setup: Parameters<typeof Actor.with>[1] = THREE, by: readonly HubId[] = ["b", "c"]): Actor {
  const actor = Actor.leading("a", setup, by);
  actor.acknowledged(actor.state.log.lastIndex, by);
  return actor;
}

const bodies = (entries: readonly Uint8Array[]) => entries.map((bytes) => (decodeEntry(bytes) as Entry).body.kind);

// ── Replication ────────────────────────────────────────────────────────────────────────────────────────────────────────

test("RAFT-13: a leader starts its term by sending a no-op entry to all followers", () => {
  const actor = Actor.with("a", { ...THREE, terms: [1, 1] });
  actor.timeOut();
  actor.hears("b", says("raft-voted", 2, { pre: true }));
  const sent = only(actor.hears("b", says("raft-voted", 2)), "raft-append");
  expect(sent.map(({ prevIndex, prevTerm, entries }) => [prevIndex, prevTerm, bodies(entries)])).toEqual([
    [2, 1, ["noop"]],
    [2, 1, ["noop"]],
  ]);
});

test("RAFT-13: a proposed entry is persisted and sent to all followers, but not yet committed", () => {
  const actor = leader();
  const sent = only(actor.propose(), "raft-append");
  expect(sent).toMatchObject([
    { prevIndex: 1, prevTerm: 1, commit: 1 },
    { prevIndex: 1, prevTerm: 1, commit: 1 },
  ]);
  expect([actor.state.log.lastIndex, actor.state.commit, actor.disk.entries.size]).toEqual([2, 1, 2]);
  expect(actor.out.late).toEqual([]);
});

test("RAFT-13: an idle leader sends a heartbeat to all followers every interval", () => {
  const actor = leader();
  const sent = only(actor.passes(100), "raft-append");
  expect(sent).toMatchObject([
    { entries: [], prevIndex: 1 },
    { entries: [], prevIndex: 1 },
  ]);
});

test("RAFT-17: an unresponsive follower gets one append per heartbeat", () => {
  const actor = Actor.leading("a", THREE, ["b"]);
  expect(only(actor.propose(3), "raft-append")).toEqual([]);
  const again = actor.passes(100).filter(({ to }) => to === "c");
  expect(only(again, "raft-append")).toMatchObject([{ prevIndex: 0, entries: { length: 4 } }]);
});

test("RAFT-17: at most 64 appends are in flight, and an acknowledgement frees the window", () => {
  const actor = leader(THREE, ["b"]);
  const sent = actor.propose(100).filter(({ to }) => to === "b");
  expect(sent).toHaveLength(64);
  const more = actor.acknowledged(11, ["b"]).filter(({ to }) => to === "b");
  expect(only(more, "raft-append").flatMap(({ entries }) => entries)).toHaveLength(36);
});

test("RAFT-17: lost entries are resent from the match index", () => {
  const actor = leader(THREE, ["b"]);
  actor.propose(5);
  const refused = actor.hears("b", says("raft-append-refused", 1, { prevIndex: 5, index: 1, conflictTerm: 1 }));
  expect(only(refused, "raft-append")).toMatchObject([{ prevIndex: 1, entries: { length: 5 } }]);
});

test("RAFT-17: a stale rejection is ignored", () => {
  const actor = leader(THREE, ["b"]);
  actor.propose(5);
  actor.acknowledged(4, ["b"]);
  expect(actor.hears("b", says("raft-append-refused", 1, { prevIndex: 3 }))).toEqual([]);
  expect(actor.hears("c", says("raft-append-refused", 1, { prevIndex: 4 }))).toEqual([]);
});

test("RAFT-17: entries for a closed link are resent with the next heartbeat", () => {
  const actor = leader();
  actor.out.cutOff.add("b");
  actor.propose(3);
  actor.out.cutOff.delete("b");
  const sent = actor.passes(100).filter(({ to }) => to === "b");
  expect(only(sent, "raft-append")[0]).toMatchObject({ prevIndex: 1, entries: { length: 3 } });
});

test("RAFT-18: an append holds 64 KiB, or one entry", () => {
  const actor = leader(THREE, ["b"]);
  const sent = actor.propose(1, "a", 60_000);
  expect(only(sent, "raft-append")[0]?.entries).toHaveLength(1);
  actor.propose(2, "a", 60_000);
  const refused = actor.hears("b", says("raft-append-refused", 1, { prevIndex: 4, index: 1, conflictTerm: 1 }));
  expect(only(refused, "raft-append").map(({ entries }) => entries.length)).toEqual([1]);
});

test("RAFT-18: proposals are blocked while more than 4 MiB are uncommitted", () => {
  const actor = leader();
  for (let i = 0; i < 80 && actor.leadership.mayPropose; i++) actor.propose(1, "a", 60_000);
  expect(actor.state.log.length).toBeGreaterThan(60);
  expect(actor.leadership.mayPropose).toBe(false);
  actor.acknowledged(actor.state.log.lastIndex, ["b"]);
  expect(actor.leadership.mayPropose).toBe(true);
});

test("RAFT-16: the leader jumps back to a follower's conflict hint", () => {
  const actor = Actor.leading("a", { ...THREE, terms: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6] }, ["b"]);
  const refused = says("raft-append-refused", 7, { prevIndex: 10, index: 10, conflictTerm: 3 });
  expect(only(actor.hears("c", refused), "raft-append")).toMatchObject([{ prevIndex: 3, prevTerm: 1 }]);
});

test("RAFT-20: acknowledgements beyond the log or from non-members are ignored", () => {
  const actor = leader();
  actor.propose();
  actor.acknowledged(99, ["b", "c"]);
  for (const from of ["x", "y"]) actor.acknowledged(2, [from]);
  actor.hears("b", says("raft-appended", 1, { match: 2, from: 2 }));
  expect([actor.state.commit, actor.leadership.matchOf("b"), actor.leadership.matchOf("x")]).toEqual([1, 1, null]);
});

// ── Commit ─────────────────────────────────────────────────────────────────────────────────────────────────────────────

test.each([
  [["a"], 0, [], true],
  [["a", "b", "c"], 0, [], false],
  [["a", "b", "c"], 0, ["b"], true],
  [["a", "b", "c", "d", "e"], 0, ["b"], false],
  [["a", "b", "c", "d", "e"], 0, ["b", "c"], true],
  [["a", "b", "c", "d", "e"], 800_000, ["b", "c"], false],
  [["a", "b", "c", "d", "e"], 800_000, ["b", "c", "d"], true],
] as const)(
  "RAFT-21: voters %j, threshold %i millionths, stored by %j: committed is %s",
  (voters, threshold, by, committed) => {
    const others = voters.slice(1);
    const actor = leader({ configuration: votersOf(voters, { threshold }) }, others);
    actor.propose();
    actor.acknowledged(2, by);
    expect(actor.state.commit).toBe(committed ? 2 : 1);
  },
);

test.each([[[2]], [[1, 2]], [[1, 1, 2]]])(
  "RAFT-21: committing the leader's own entry commits the earlier ones: %j",
  (terms) => {
    const actor = Actor.leading("a", { ...THREE, terms }, ["b"]);
    actor.acknowledged(terms.length + 1, ["b"]);
    expect(actor.state.commit).toBe(terms.length + 1);
  },
);

test("RAFT-22: figure 8: an entry of an earlier term is not committed by counting", () => {
  const actor = Actor.leading("a", { ...FIVE, terms: [1, 2], term: 3 }, ["b", "c"]);
  expect(actor.state.term).toBe(4);
  actor.acknowledged(2, ["b", "c", "d", "e"]);
  expect(actor.state.commit).toBe(0);
  actor.acknowledged(3, ["b", "c"]);
  expect(actor.state.commit).toBe(3);
});

test("RAFT-23: a leader outside the configuration does not count itself", () => {
  const actor = leader({ configuration: votersOf(["a", "b", "c"]) });
  expect(actor.change({ ...votersOf(["b", "c", "d"]), outgoing: THREE.configuration.voters })).toBe(true);
  actor.acknowledged(2, ["b", "c"]);
  expect([actor.state.commit, actor.state.log.lastIndex, actor.state.configuration.outgoing]).toEqual([2, 3, null]);
  actor.acknowledged(3, ["b"]);
  expect([actor.state.commit, actor.role]).toEqual([2, "leader"]);
  actor.acknowledged(3, ["c"]);
  expect([actor.state.commit, actor.role]).toEqual([3, "follower"]);
});

test("RAFT-24: the commit index is sent with the next append, or after 10 ms", () => {
  const actor = leader(UNANIMOUS);
  actor.passes(10);
  actor.propose();
  actor.acknowledged(2, ["b", "c"]);
  expect(only(actor.passes(9), "raft-append")).toEqual([]);
  expect(only(actor.passes(1), "raft-append")).toMatchObject([{ commit: 2 }, { commit: 2 }]);
  actor.propose();
  actor.acknowledged(3, ["b", "c"]);
  expect(only(actor.propose(), "raft-append").every(({ commit }) => commit === 3)).toBe(true);
  const [b] = actor.passes(10).filter(({ to }) => to === "b");
  expect(b).toBeUndefined();
});

test("RAFT-25: an append lists the proposing followers, except the leader and the recipient", () => {
  const actor = leader(UNANIMOUS);
  const sent = actor.propose(1, "b");
  expect(sent.map(({ to, message }) => [to, message.kind === "raft-append" && message.proposers])).toEqual([
    ["b", []],
    ["c", ["b"]],
  ]);
  expect(only(actor.propose(1, "elsewhere"), "raft-append").map(({ proposers }) => proposers)).toEqual([[], []]);
});

test("RAFT-68: a write among three voters takes one append per follower, and no further message", () => {
  const actor = leader();
  for (let index = 2; index < 10; index++) {
    expect(only(actor.propose(1, "b"), "raft-append")).toMatchObject([{ proposers: [] }, { proposers: [] }]);
    expect([...actor.acknowledged(index, ["b", "c"]), ...actor.passes(60)]).toEqual([]);
  }
});

test("RAFT-68: a learner is still sent the commit index, and the voters' acknowledgements of its commands", () => {
  const actor = leader(WITH_LEARNER, ["b", "c", "d"]);
  expect(only(actor.propose(1, "d"), "raft-append").map(({ proposers }) => proposers)).toEqual([["d"], ["d"], []]);
  actor.acknowledged(2, ["b"]);
  expect(actor.passes(10).find(({ to }) => to === "d")?.message).toMatchObject({ commit: 2 });
});

/** Commits a first write with `b`, so that `c` acknowledges it too late. */
function withSpare(): Actor {
  const actor = leader();
  actor.propose();
  actor.acknowledged(2, ["b", "c"]);
  return actor;
}

const entriesSent = (sent: readonly Sent[]) =>
  sent.flatMap(({ to, message }) =>
    message.kind === "raft-append" && message.entries.length > 0 ? [`${to}:${message.entries.length}`] : [],
  );

test("RAFT-70: in a stream of writes, a spare follower gets one append every 10 ms", () => {
  const actor = withSpare();
  const sent: string[] = [];
  for (let index = 3; index <= 12; index++) {
    sent.push(...entriesSent(actor.passes(2)), ...entriesSent(actor.propose()));
    sent.push(...entriesSent(actor.acknowledged(index, ["b"])));
    expect(actor.state.commit).toBe(index);
  }
  const fiveWrites = ["b:1", "b:1", "b:1", "b:1", "b:1", "c:5"];
  expect(sent).toEqual([...fiveWrites, ...fiveWrites]);
});

test("RAFT-70: a write after a pause goes to all followers", () => {
  const actor = withSpare();
  actor.passes(10);
  expect(entriesSent(actor.propose())).toEqual(["b:1", "c:1"]);
});

test("RAFT-70: a late acknowledgement does not end the wait, but 10 ms do", () => {
  const actor = leader();
  actor.propose();
  actor.acknowledged(2, ["b"]);
  expect(entriesSent(actor.propose())).toEqual(["b:1"]);
  expect([...actor.acknowledged(2, ["c"]), ...actor.acknowledged(3, ["b"]), ...actor.passes(9)]).toEqual([]);
  expect(entriesSent(actor.passes(1))).toEqual(["c:1"]);
});

test("RAFT-70: a spare follower takes over within 10 ms if the other one is silent", () => {
  const actor = withSpare();
  expect([entriesSent(actor.propose()), entriesSent(actor.passes(10))]).toEqual([["b:1"], ["c:1"]]);
  actor.acknowledged(3, ["c"]);
  expect(actor.state.commit).toBe(3);
  expect(entriesSent(actor.propose(2))).toEqual(["b:1", "c:1", "b:1", "c:1"]);
});

test("RAFT-70: a spare follower does not wait for its own command or read", () => {
  const actor = withSpare();
  actor.propose();
  expect(entriesSent(actor.propose(1, "c"))).toEqual(["b:1", "c:2"]);
  expect(entriesSent(actor.propose())).toEqual(["b:1"]);
  actor.out.take();
  actor.raft.read({ from: "c", replica: 1, ids: [1] }, contextAt(actor.now, actor.out));
  expect(entriesSent(actor.out.sent)).toEqual(["c:1"]);
});

// ── Reads ──────────────────────────────────────────────────────────────────────────────────────────────────────────────

const ask = (actor: Actor, ...ids: number[]) => {
  actor.out.take();
  actor.raft.read({ from: null, ids }, contextAt(actor.now, actor.out));
  return only(actor.out.sent, "raft-append");
};
const ready = (actor: Actor) => actor.raft.readsReady.splice(0).map(({ ids, index }) => [...ids, index]);

test("RAFT-27: a read is confirmed once a majority acknowledges its round or a later one", () => {
  const actor = leader(FIVE, ["b", "c"]);
  const [first] = ask(actor, 1);
  const round = first?.round as number;
  ask(actor, 2);
  actor.acknowledged(1, ["b"], round);
  actor.acknowledged(1, ["c"], round - 1);
  expect(ready(actor)).toEqual([]);
  actor.acknowledged(1, ["c"], round + 1);
  expect(ready(actor)).toEqual([[1, 1]]);
  actor.acknowledged(1, ["b"], round + 1);
  expect(ready(actor)).toEqual([[2, 1]]);
});

test("RAFT-27: a rejected append also confirms leadership, but a round that was never sent does not", () => {
  const actor = leader(FIVE, ["b", "c"]);
  actor.acknowledged(1, ["b", "c", "d"], 1_000);
  const [first] = ask(actor, 1);
  expect(ready(actor)).toEqual([]);
  for (const from of ["b", "c"]) {
    actor.hears(from, says("raft-append-refused", 1, { prevIndex: 9, round: first?.round as number }));
  }
  expect(ready(actor)).toEqual([[1, 1]]);
});

test("RAFT-28: no read before the first entry of the term is committed", () => {
  const actor = Actor.leading("a", { ...THREE, terms: [1, 1] }, ["b"]);
  ask(actor, 1);
  actor.acknowledged(2, ["b", "c"], 9);
  expect(ready(actor)).toEqual([]);
  const [append] = only(actor.acknowledged(3, ["b"]), "raft-append").filter(({ round }) => round > 0);
  actor.acknowledged(3, ["c"], append?.round as number);
  expect(ready(actor)).toEqual([[1, 3]]);
});

test.each([
  ["one of three voters", () => leader(), "b", 1, [[7, 2]]],
  ["one of five voters", () => leader(FIVE), "b", 1, []],
  ["a learner", () => leader(WITH_LEARNER), "d", 1, []],
  ["a voter that lost its storage", () => leader(), "b", 2, []],
  ["a voter before the term's first commit", () => Actor.leading("a", THREE, ["b"]), "b", 1, []],
])("RAFT-69: a read needs no round only if its hub completes a majority: %s", (_, lead, from, replica, confirmed) => {
  const actor = lead();
  actor.propose();
  actor.raft.read({ from, replica, ids: [7] }, contextAt(actor.now, actor.out));
  expect(ready(actor)).toEqual(confirmed);
});

test("RAFT-27: a group of one reads at once", () => {
  const actor = leader({ configuration: votersOf(["a"]) }, []);
  ask(actor, 1);
  expect(ready(actor)).toEqual([[1, 1]]);
});

test("RAFT-31: the leader abandons reads beyond its queue limit", () => {
  const actor = Actor.leading("a", THREE, ["b"]);
  for (let i = 0; i < 17; i++) ask(actor, ...Array.from({ length: 1_024 }, (_, id) => i * 1_024 + id));
  expect(actor.raft.readsAbandoned).toHaveLength(1);
});

// ── Snapshots ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** Its first five entries are compacted, and `c` has none of them. */
function feedingSnapshot(): { actor: Actor; sent: ReturnType<typeof only<"raft-snapshot">> } {
  const actor = Actor.leading("a", { ...THREE, terms: [1, 1, 1, 1] }, ["b"]);
  actor.acknowledged(5, ["b"]);
  actor.state.log.compact(5);
  const refused = says("raft-append-refused", 2, { prevIndex: 4, index: 0 });
  return { actor, sent: only(actor.hears("c", refused), "raft-snapshot") };
}

const snapshotParts = (sent: readonly { to: HubId }[]) =>
  only(sent.filter(({ to }) => to === "c") as never, "raft-snapshot").length;

test("RAFT-33: a follower that lacks what was compacted gets the snapshot, in parts, and then the log", () => {
  const { actor, sent } = feedingSnapshot();
  expect(sent.map(({ index, size, offset }) => [index, size, offset])).toEqual([
    [5, 40_000, 0],
    [5, 40_000, 16_384],
    [5, 40_000, 32_768],
  ]);
  actor.propose();
  const done = actor.hears("c", says("raft-appended", 2, { match: 5 }));
  expect(only(done, "raft-append")).toMatchObject([{ prevIndex: 5, entries: { length: 1 } }]);
});

test("RAFT-33: lost snapshot parts are resent, even under constant traffic", () => {
  const { actor } = feedingSnapshot();
  expect(only(actor.passes(150), "raft-snapshot").map(({ part }) => part.length)).toEqual([0]);
  let parts = 0;
  for (let i = 0; i < 30; i++) {
    actor.propose();
    parts += snapshotParts(actor.acknowledged(actor.state.log.lastIndex, ["b"]));
    parts += snapshotParts(actor.passes(15));
  }
  expect(parts).toBeGreaterThanOrEqual(3);
  expect(snapshotParts(actor.hears("c", says("raft-snapshot-ack", 2, { index: 5, offset: 0 })))).toBe(3);
});

test("RAFT-33: an acknowledgement for another snapshot is ignored", () => {
  const actor = Actor.leading("a", { ...THREE, terms: [1, 1] }, ["b"]);
  actor.acknowledged(3, ["b"]);
  actor.state.log.compact(3);
  actor.hears("c", says("raft-append-refused", 2, { prevIndex: 2, index: 0 }));
  expect(actor.hears("c", says("raft-snapshot-ack", 2, { index: 9, offset: 16_384 }))).toEqual([]);
  expect(actor.hears("b", says("raft-snapshot-ack", 2, { index: 3, offset: 16_384 }))).toEqual([]);
});
