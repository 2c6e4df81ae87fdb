import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { StrongKeyValues } from "../state/strong/index.ts";
import { briefly } from "../state/strong/operations.test-helper.ts";
import { Disk, entryOf, GROUP, LINEAGE, TestOutbox, TIMING, votersOf } from "./consensus.test-helper.ts";
import { Consensus } from "./consensus.ts";
import { GroupState } from "./group-state.ts";
import { says } from "./raft/actor.test-helper.ts";
import type { GroupRequest } from "./requests.ts";

/** One hub of the group a, b, c, started with its log and no information about its peers. */
function started() {
  const disk = new Disk();
  const configuration = votersOf(["a", "b", "c"]);
  disk.vote = { lineage: LINEAGE, term: 1, votedFor: null };
  disk.entries.set(1, entryOf({ term: 1, at: 0, body: { kind: "configuration", configuration } }));
  const out = new TestOutbox(disk);
  const consensus = new Consensus({
    group: GROUP,
    self: "a",
    parent: "b",
    witnesses: () => ["a", "b", "c"],
    replica: 1,
    incarnation: 1,
    stored: disk.load(),
    state: new GroupState({ group: GROUP, keyValues: new StrongKeyValues(GROUP), validate: () => null }),
    config: { threshold: 0.6, proposalTimeoutMs: 10_000, maxProposals: () => 10 },
    timing: TIMING,
    members: () => [],
    random: new Random(1),
    metrics: new Metrics(),
  });
  consensus.start(contextAt(0, out));
  const told = (id: string): string | undefined => {
    const reply = out.replies.get(id);
    return reply && briefly(reply);
  };
  const ask = (id: string, request: GroupRequest, now: number): void => {
    consensus.request(id, request, contextAt(now, out));
    consensus.settle(contextAt(now, out));
  };
  const put = (id: string, now: number): void => ask(id, { kind: "state-put", group: GROUP, key: id, value: 1 }, now);
  const get = (id: string, now: number): void =>
    ask(id, { kind: "state-get", group: GROUP, key: id, consistency: "linearizable" }, now);
  const setSuspected = (hubIds: readonly string[], suspected: boolean, now: number): void => {
    for (const hubId of hubIds) consensus.setSuspected(hubId, suspected, contextAt(now, out));
  };
  /** Fires the hub's timers up to the given time. */
  const wait = (until: number): void => {
    for (let at = consensus.nextDeadline(); at <= until; at = consensus.nextDeadline())
      consensus.tick(contextAt(at, out));
  };
  return { consensus, out, told, put, get, setSuspected, wait };
}

/** A hub that follows `b`. */
function follower() {
  const world = started();
  world.consensus.receive("b", says("raft-append", 1, { prevIndex: 1, prevTerm: 1 }), contextAt(1, world.out));
  return world;
}

test("RAFT-30, RAFT-52, RAFT-66: an isolated follower reports no_quorum after the grace period, and immediately from then on", () => {
  const { consensus, out, told, put, get, setSuspected, wait } = follower();
  setSuspected(["b", "c"], true, 10);
  expect(consensus.status(11)).toMatchObject({ leader: "b", quorum: { have: 1, need: 2 } });
  put("w", 11);
  get("r", 11);
  wait(2_009);
  expect([told("w"), told("r")]).toEqual([undefined, undefined]);
  wait(2_010);
  put("late", 2_011);
  get("late-read", 2_011);
  for (const id of ["w", "r", "late", "late-read"]) expect(told(id), id).toBe("503 no_quorum");
  expect(out.takeOf("raft-forward")).toEqual([]);
});

test("RAFT-52: a forwarded write waits for its outcome, and nothing is rejected while the leader is reachable", () => {
  const { out, told, put, get, setSuspected } = follower();
  put("before", 2);
  expect(out.takeOf("raft-forward")).toHaveLength(1);
  setSuspected(["b", "c"], true, 10);
  expect(told("before")).toBeUndefined();
  setSuspected(["b"], false, 20);
  put("after", 21);
  get("r", 21);
  expect([told("before"), told("after"), told("r")]).toEqual([undefined, undefined, undefined]);
  expect(out.takeOf("raft-forward").at(-1)?.commands).toHaveLength(1);
});

test("RAFT-62: a hub that starts alone reports no_quorum within four election timeouts, and immediately from then on", () => {
  const { consensus, told, put, get, wait } = started();
  put("early", 10);
  get("early-read", 10);
  wait(3_999);
  expect([told("early"), told("early-read")]).toEqual([undefined, undefined]);
  wait(4_000);
  expect([told("early"), told("early-read")]).toEqual(["503 no_quorum", "503 no_quorum"]);
  put("late", 4_500);
  get("late-read", 4_500);
  expect([told("late"), told("late-read")]).toEqual(["503 no_quorum", "503 no_quorum"]);
  expect(consensus.status(4_500).quorum).toEqual({ have: 1, need: 2 });
});

test("RAFT-62: peers with a sign of life are not suspected, and a message clears a suspicion", () => {
  const { consensus, out, told, put, setSuspected, wait } = started();
  setSuspected(["b"], false, 500);
  wait(2_000);
  expect(consensus.status(2_000).quorum).toEqual({ have: 2, need: 2 });
  put("w", 2_001);
  expect(told("w")).toBeUndefined();
  consensus.receive("c", says("raft-vote", 2, { pre: true, lastIndex: 1, lastTerm: 1 }), contextAt(2_100, out));
  expect(consensus.status(2_100).quorum).toEqual({ have: 3, need: 2 });
});
