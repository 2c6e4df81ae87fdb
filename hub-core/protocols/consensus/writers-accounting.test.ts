/** Tests the replies to writes under every order of leader changes, rejections and timeouts. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { answered, type Reply } from "../../base/problem.ts";
import { briefly, put } from "../state/strong/operations.test-helper.ts";
import { Batch } from "./batch.ts";
import { MAX_WRITES, Writers } from "./writers.ts";

const QUORUM = { have: 1, need: 2 };

function writersWith(count = 1, deadline = 1_000) {
  const writers = new Writers("global", "a", 1, 1);
  const replies: string[] = [];
  for (let i = 0; i < count; i++) {
    const finish = (reply: Reply) => replies.push(briefly(reply));
    writers.submit({ operation: put("k", i), idempotency: null, deadline, finish });
  }
  return { writers, replies };
}

function hand(writers: Writers, term: number): number[] {
  const batch = new Batch();
  writers.fill(batch, term);
  writers.handed(batch.commands, term);
  return batch.commands.map(({ session }) => session.seq);
}

const applied = (writers: Writers, seq: number, incarnation = 1) =>
  writers.applied({ hubId: "a", replica: 1, incarnation, seq, floor: 1 }, answered({}));

test("RAFT-52: a write that reached no leader fails as not written, immediately if no leader can be elected", () => {
  const { writers, replies } = writersWith(2);
  writers.failUnhanded(QUORUM);
  expect(replies).toEqual(["503 no_quorum", "503 no_quorum"]);
  const late = writersWith();
  late.writers.expire(999, QUORUM);
  expect(late.replies).toEqual([]);
  late.writers.expire(1_000, QUORUM);
  expect(late.replies).toEqual(["503 no_quorum"]);
});

test("RAFT-52: a write that reached a leader but not the log has an unknown outcome", () => {
  const { writers, replies } = writersWith();
  hand(writers, 3);
  writers.failUnhanded(QUORUM);
  expect(replies).toEqual([]);
  writers.expire(1_000, QUORUM);
  expect(replies).toEqual(["504 outcome_unknown"]);
});

test("RAFT-52: a rejected write is reported as not written only if no other leader received it", () => {
  const one = writersWith();
  hand(one.writers, 3);
  one.writers.refusedBy(1, 3, QUORUM);
  expect(one.replies).toEqual(["503 no_quorum"]);
  const two = writersWith();
  hand(two.writers, 3);
  hand(two.writers, 4);
  two.writers.refusedBy(1, 4, QUORUM);
  two.writers.refusedBy(1, 4, QUORUM);
  two.writers.refusedBy(1, 3, QUORUM);
  expect(two.replies).toEqual([]);
  two.writers.expire(1_000, QUORUM);
  expect(two.replies).toEqual(["504 outcome_unknown"]);
});

test("RAFT-54: a write is resent to each new leader and after a timeout, but not to a leader that rejected it", () => {
  const { writers } = writersWith(2);
  expect([hand(writers, 3), hand(writers, 3), hand(writers, 4)]).toEqual([[1, 2], [], [1, 2]]);
  writers.handAgain();
  expect(hand(writers, 4)).toEqual([1, 2]);
  writers.refusedBy(1, 4, QUORUM);
  writers.handAgain();
  expect([hand(writers, 4), hand(writers, 5)]).toEqual([[2], [1, 2]]);
});

test("RAFT-52: an applied write is answered once, and commands of another incarnation are ignored", () => {
  const { writers, replies } = writersWith(2);
  applied(writers, 1, 2);
  expect(replies).toEqual([]);
  applied(writers, 1);
  applied(writers, 1);
  expect([replies, writers.waiting]).toEqual([["200"], 1]);
});

test("RAFT-52: the result of a write contained in a snapshot is looked up", () => {
  const { writers, replies } = writersWith(2);
  writers.lookUp(({ seq }) => (seq === 2 ? answered({}, 201) : undefined));
  expect([replies, writers.waiting]).toEqual([["201"], 1]);
});

test("RAFT-55: a write beyond the limit is rejected", () => {
  const { writers, replies } = writersWith(MAX_WRITES + 1);
  expect([replies, writers.waiting, writers.nextDeadline()]).toEqual([["429 too_many_writes"], MAX_WRITES, 1_000]);
});

test("RAFT-52: a write that may still commit is never reported as not written, in any order of events", async () => {
  const what = fc.constantFrom("hand", "hand-again", "refuse", "busy", "fail", "apply", "new-term");
  await fc.assert(
    fc.property(fc.array(what, { maxLength: 30 }), (steps) => {
      const { writers, replies } = writersWith();
      /** Terms whose leader received the command without rejecting it, and so may have it in its log. */
      const mayHave = new Set<number>();
      const refused = new Set<number>();
      let term = 1;
      for (const step of [...steps, "expire"]) {
        if (step === "new-term") term += 1;
        if (step === "hand-again") writers.handAgain();
        if (step === "hand" && hand(writers, term).length > 0 && !refused.has(term)) mayHave.add(term);
        if (step === "refuse") {
          // A leader either accepts or rejects a command. `lost` stands for a copy that never arrived.
          const lost = mayHave.has(term);
          if (lost) {
            mayHave.delete(term);
            refused.add(term);
          }
          writers.refusedBy(1, term, QUORUM);
        }
        if (step === "fail") writers.failUnhanded(QUORUM);
        if (step === "apply" && mayHave.size > 0) applied(writers, 1);
        if (step === "expire") writers.expire(9_999, QUORUM);
        if (replies.length > 0) break;
      }
      expect(replies).toHaveLength(1);
      if (replies[0] === "503 no_quorum") expect([...mayHave]).toEqual([]);
    }),
  );
});
