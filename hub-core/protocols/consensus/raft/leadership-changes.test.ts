/** Tests the leader's configuration changes, leadership transfer and quiescence. */

import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { HubId } from "../../../base/types.ts";
import { replicaOf, TIMING, votersOf } from "../consensus.test-helper.ts";
import { Actor, only, says } from "./actor.test-helper.ts";
import { Candidacy } from "./candidacy.ts";

const THREE = { configuration: votersOf(["a", "b", "c"]) };
const FIVE = { configuration: votersOf(["a", "b", "c", "d", "e"]) };

/** Leads the next term; its first entry is committed. */
function leader(setup: Parameters<typeof Actor.with>[1] = THREE, by: readonly HubId[] = ["b", "c"]): Actor {
  const actor = Actor.leading("a", setup, by);
  actor.acknowledged(actor.state.log.lastIndex, by);
  return actor;
}

const ask = (actor: Actor, ...ids: number[]) => actor.raft.read({ from: null, ids }, contextAt(actor.now, actor.out));

// ── Membership ─────────────────────────────────────────────────────────────────────────────────────────────────────────

const joint = (voters: readonly HubId[], of: Actor) => ({
  ...votersOf(voters),
  outgoing: of.state.configuration.voters,
});

test("RAFT-38: a configuration applies once it is appended, and is reverted when it is truncated", () => {
  const actor = leader();
  actor.change(votersOf(["a", "b", "c"], { learners: ["z"] }));
  expect(actor.leadership.matchOf("z")).toBe(0);
  expect(actor.state.configuration.learners).toEqual([replicaOf("z")]);
  actor.hears("b", says("raft-append", 9, { prevIndex: 1, prevTerm: 1, entries: [] }));
  actor.state.truncate(2, actor.out);
  expect(actor.state.configuration).toEqual(THREE.configuration);
});

test("RAFT-39: configurations change one at a time, and not before the term's first commit", () => {
  const fresh = Actor.leading("a", THREE, ["b"]);
  expect(fresh.change(votersOf(["a", "b", "c"], { learners: ["z"] }))).toBe(false);
  fresh.acknowledged(1, ["b"]);
  expect(fresh.change(votersOf(["a", "b", "c"], { learners: ["z"] }))).toBe(true);
  expect(fresh.change(votersOf(["a", "b", "c"]))).toBe(false);
  fresh.acknowledged(2, ["b"]);
  expect(fresh.change(joint(["a", "b"], fresh))).toBe(true);
  fresh.acknowledged(3, ["b"]);
  // The final configuration is appended but not committed.
  expect([fresh.state.configuration.outgoing, fresh.change(votersOf(["a"]))]).toEqual([null, false]);
});

test("RAFT-40: both halves commit the joint configuration, then the leader ends it", () => {
  const actor = leader();
  actor.change(joint(["a", "d", "e"], actor));
  actor.acknowledged(2, ["b", "c"]);
  expect(actor.state.commit).toBe(1);
  actor.acknowledged(2, ["d"]);
  expect([actor.state.commit, actor.state.log.lastIndex, actor.state.configuration]).toEqual([
    2,
    3,
    votersOf(["a", "d", "e"]),
  ]);
  expect(actor.leadership.matchOf("b")).toBeNull();
});

test("RAFT-40: a new leader ends the joint configuration that it finds", () => {
  const configuration = votersOf(["a", "b", "c"], { outgoing: ["a", "b"] });
  const actor = Actor.leading("a", { configuration, terms: [1] }, ["b"]);
  actor.acknowledged(2, ["b"]);
  expect(actor.state.configuration).toEqual(votersOf(["a", "b", "c"]));
});

test("RAFT-37: progress is reset when a hub gets a new replica id", () => {
  const actor = leader(FIVE, ["b", "c", "d"]);
  const b = { hubId: "b", replica: 2 };
  const voters = FIVE.configuration.voters.filter(({ hubId }) => hubId !== "b");
  actor.change({ voters, outgoing: FIVE.configuration.voters, learners: [b], threshold: 0 });
  actor.acknowledged(2, ["c", "d"]);
  actor.acknowledged(3, ["b", "c", "d"]);
  expect([actor.state.commit, actor.leadership.matchOf("b")]).toEqual([3, 0]);
  actor.hears("b", says("raft-appended", 1, { match: 3, from: 2 }));
  expect(actor.leadership.matchOf("b")).toBe(3);
});

test("RAFT-44: a removed leader leads until the removal commits, then hands over to the most up-to-date voter", () => {
  const actor = leader(FIVE, ["b", "c"]);
  actor.change(joint(["b", "c", "d"], actor));
  actor.acknowledged(2, ["b", "c"]);
  expect(actor.role).toBe("leader");
  actor.acknowledged(3, ["c"]);
  const sent = actor.acknowledged(3, ["b"]);
  expect(sent.filter(({ message }) => message.kind === "raft-timeout-now").map(({ to }) => to)).toEqual(["b"]);
  expect([actor.role, actor.raft.nextDeadline()]).toEqual(["follower", Number.POSITIVE_INFINITY]);
});

// ── Transfer ───────────────────────────────────────────────────────────────────────────────────────────────────────────

function transfer(actor: Actor, to: HubId) {
  actor.out.take();
  const begun = actor.leadership.transferTo(to, contextAt(actor.now, actor.out));
  return { begun, told: actor.out.takeOf("raft-timeout-now").map(({ sentTo }) => sentTo) };
}

test("RAFT-45: an up-to-date target gets TimeoutNow immediately, and proposals and changes are blocked", () => {
  const actor = leader();
  expect(transfer(actor, "b")).toEqual({ begun: true, told: ["b"] });
  expect([actor.leadership.mayPropose, actor.change(votersOf(["a"]))]).toEqual([false, false]);
  expect(transfer(actor, "c").begun).toBe(false);
});

test("RAFT-45: a lagging target gets one TimeoutNow after it has caught up", () => {
  const actor = leader();
  actor.propose();
  expect(transfer(actor, "b")).toEqual({ begun: true, told: [] });
  expect(only(actor.acknowledged(2, ["b"]), "raft-timeout-now")).toHaveLength(1);
  expect(only(actor.acknowledged(2, ["b"]), "raft-timeout-now")).toHaveLength(0);
});

test("RAFT-45: a transfer is aborted after an election timeout", () => {
  const actor = leader();
  transfer(actor, "b");
  for (let i = 0; i < 10; i++) {
    actor.acknowledged(1, ["b", "c"]);
    actor.passes(100);
  }
  expect([actor.role, actor.leadership.transferring, actor.leadership.mayPropose]).toEqual(["leader", null, true]);
});

test("RAFT-45: with a long election timeout, a target that fails blocks writes for only 3 s", () => {
  const actor = Actor.with("a", THREE, 1, { ...TIMING, electionMs: 17_000 });
  actor.elect(["b", "c"]);
  actor.acknowledged(1, ["b", "c"]);
  transfer(actor, "b");
  const mayProposeAfter = (ms: number): boolean => {
    actor.passes(ms);
    return actor.leadership.mayPropose;
  };
  expect([mayProposeAfter(2_900), mayProposeAfter(100)]).toEqual([false, true]);
});

test("RAFT-45: no transfer to a learner or non-member, in a joint configuration, or before the term's first commit", () => {
  const actor = leader({ configuration: votersOf(["a", "b", "c"], { learners: ["z"] }) });
  for (const to of ["z", "x", "a"]) expect(transfer(actor, to).begun).toBe(false);
  expect(transfer(Actor.leading("a", THREE, ["b"]), "b").begun).toBe(false);
  actor.change(joint(["a", "b"], actor));
  expect(transfer(actor, "b").begun).toBe(false);
});

// ── Quiescence ─────────────────────────────────────────────────────────────────────────────────────────────────────────

/** Acknowledges heartbeats from the hubs in `by` until the leader quiesces, for at most five seconds. */
function rest(actor: Actor, by: readonly HubId[]) {
  for (let i = 0; i < 50 && !actor.raft.quiet; i++) {
    const sent = actor.passes(100);
    if (actor.raft.quiet) return sent;
    actor.acknowledged(actor.state.log.lastIndex, by);
  }
  return [];
}

test("RAFT-47: an idle leader announces quiescence and stops its heartbeats", () => {
  const actor = leader();
  const last = rest(actor, ["b", "c"]);
  expect(only(last, "raft-append")).toMatchObject([{ quiesce: true }, { quiesce: true }]);
  expect([actor.now >= 2_000, actor.raft.nextDeadline(), actor.passes(600_000)]).toEqual([
    true,
    Number.POSITIVE_INFINITY,
    [],
  ]);
  expect(actor.role).toBe("leader");
});

test("RAFT-47: a lagging follower prevents quiescence unless it is suspected", () => {
  const actor = leader(FIVE, ["b", "c"]);
  expect([rest(actor, ["b", "c"]), actor.raft.quiet]).toEqual([[], false]);
  for (const away of ["d", "e"]) actor.suspects(away);
  rest(actor, ["b", "c"]);
  expect(actor.raft.quiet).toBe(true);
});

test.each([
  ["a write", (actor: Actor) => actor.propose()],
  ["a read", (actor: Actor) => ask(actor, 1)],
  ["a follower that asks", (actor: Actor) => actor.hears("b", says("raft-vote", 9, { pre: true }))],
  ["a doubt", (actor: Actor) => actor.suspects("c")],
  ["a transfer", (actor: Actor) => transfer(actor, "b")],
] as const)("RAFT-48: %s wakes a quiesced leader", (_, wake) => {
  const actor = leader();
  rest(actor, ["b", "c"]);
  actor.passes(60_000);
  wake(actor);
  expect(actor.raft.quiet).toBe(false);
  // The followers' silence counts from the wake-up, not from the start of quiescence.
  actor.passes(900);
  expect(actor.role).toBe("leader");
  actor.passes(1_200);
  expect(actor.role).toBe("follower");
});

test("RAFT-49: a quiesced leader steps down when it suspects a majority", () => {
  const actor = leader(FIVE, ["b", "c", "d", "e"]);
  rest(actor, ["b", "c", "d", "e"]);
  for (const away of ["b", "c"]) actor.suspects(away);
  rest(actor, ["d", "e"]);
  expect([actor.role, actor.raft.quiet]).toEqual(["leader", true]);
  actor.suspects("d");
  expect([actor.role, actor.state.leader]).toEqual(["follower", null]);
});

test("RAFT-49: a leader that loses its majority just before it would quiesce steps down", () => {
  const actor = leader();
  while (actor.now < 1_800) {
    actor.passes(100);
    actor.acknowledged(actor.state.log.lastIndex, ["b", "c"]);
  }
  for (const away of ["b", "c"]) actor.suspects(away);
  rest(actor, []);
  expect(actor.role).not.toBe("leader");
});

// ── Log time ───────────────────────────────────────────────────────────────────────────────────────────────────────────

test("RAFT-50: log time never decreases, and keeps advancing under a leader whose clock is behind", () => {
  const actor = Actor.leading("a", { ...THREE, terms: [1], at: 50_000 }, ["b"]);
  const at = (index: number) => actor.state.log.entry(index)?.entry.at;
  expect(at(2)).toBe(50_000);
  actor.passes(300);
  actor.propose();
  expect(at(3)).toBe(50_300);
  expect(actor.state.logTime(actor.now)).toBe(at(3));
});

test("RAFT-26: two leaders of different terms commit the same at the same index", () => {
  // Any later winner has a's committed entries, because every majority includes a voter that stored them.
  const actor = leader(FIVE, ["b", "c"]);
  actor.propose();
  actor.acknowledged(2, ["b", "c"]);
  expect(actor.state.commit).toBe(2);
  const stored = new Set(["a", "b", "c"]);
  for (const without of [["d", "e"], ["d"], ["e"]]) {
    const candidacy = new Candidacy(2, false, without[0] as HubId, 1);
    for (const { hubId } of FIVE.configuration.voters) if (!stored.has(hubId)) candidacy.answered(hubId, 1, true);
    expect(candidacy.result(FIVE.configuration)).toBe("open");
    const voter = actor.restarts();
    const behind = says("raft-vote", 2, { lastIndex: 1, lastTerm: 1 });
    expect(only(voter.hears(without[0] as HubId, behind), "raft-voted")).toMatchObject([{ granted: false }]);
  }
});
