import { expect, test } from "vitest";
import { answered, type Reply } from "../../base/problem.ts";
import { briefly } from "../state/strong/operations.test-helper.ts";
import { MAX_READS_WAITING, Readers } from "./readers.ts";

const QUORUM = { have: 1, need: 2 };

function readersWith(count = 1, deadline = 1_000) {
  const readers = new Readers("global", 0);
  const replies: string[] = [];
  for (let i = 0; i < count; i++) {
    const finish = (reply: Reply) => replies.push(briefly(reply));
    readers.submit({ answer: () => answered({ i }), deadline, finish });
  }
  return { readers, replies };
}

test("RAFT-30: a read is answered once this hub has applied up to its index", () => {
  const { readers, replies } = readersWith();
  readers.ready(readers.unasked(3, 10, 0), 7);
  readers.appliedUpTo(6);
  expect(replies).toEqual([]);
  readers.appliedUpTo(7);
  expect([replies, readers.waiting]).toEqual([["200"], 0]);
});

test("RAFT-29: a late read index is accepted, whichever attempt it answers", () => {
  const { readers, replies } = readersWith();
  const first = readers.unasked(3, 10, 100);
  expect(readers.unasked(3, 10, 100)).toEqual([]);
  readers.askAgain(99);
  expect(readers.unasked(3, 10, 200)).toEqual([]);
  readers.askAgain(100);
  expect(readers.unasked(3, 10, 200)).toEqual(first);
  readers.ready(first, 5);
  readers.appliedUpTo(5);
  expect(replies).toEqual(["200"]);
});

test("RAFT-29: a read whose index is past the end of the next leader's log gets an index of that leader", () => {
  const { readers, replies } = readersWith();
  const ids = readers.unasked(3, 10, 0);
  readers.ready(ids, 9);
  readers.askAgain(1_000);
  expect(readers.unasked(3, 10, 1_000)).toEqual([]);
  expect(readers.unasked(4, 10, 1_000)).toEqual(ids);
  readers.ready(ids, 7);
  readers.appliedUpTo(7);
  expect(replies).toEqual(["200"]);
});

test("RAFT-30: a read fails immediately if the leader lacks a quorum or none can be elected", () => {
  const { readers, replies } = readersWith(3);
  const [first = 0, second = 0] = readers.unasked(3, 2, 0);
  readers.ready([first], 4);
  readers.refusedBy([first, second, 99], QUORUM);
  expect(replies).toEqual(["503 no_quorum"]);
  readers.fail(QUORUM);
  // A read that already has its index needs no quorum.
  expect([replies.length, readers.waiting]).toEqual([2, 1]);
});

test.each([
  [{ quorum: { have: 4, need: 5 }, leader: "b" }, /has 4 of the 5 votes/],
  [{ quorum: { have: 7, need: 5 }, leader: null }, /has not elected a leader in time/],
  [{ quorum: { have: 7, need: 5 }, leader: "b" }, /the leader of group global, b, has not confirmed the read in time/],
])("RAFT-30: a read that times out reports the cause: %j", (delay, cause) => {
  const readers = new Readers("global", 0);
  const replies: Reply[] = [];
  readers.submit({ answer: () => answered({}), deadline: 1_000, finish: (reply) => replies.push(reply) });
  expect(readers.nextDeadline()).toBe(1_000);
  readers.expire(999, delay);
  expect(replies).toEqual([]);
  readers.expire(1_000, delay);
  expect(replies).toMatchObject([{ problem: { status: 503, detail: expect.stringMatching(cause) } }]);
  expect(readers.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("RAFT-30: a read that times out waiting for entries reports that the hub lags", () => {
  const readers = new Readers("global", 0);
  const replies: Reply[] = [];
  readers.submit({ answer: () => answered({}), deadline: 1_000, finish: (reply) => replies.push(reply) });
  readers.ready(readers.unasked(1, 1, 0), 8);
  readers.expire(1_000, { quorum: { have: 7, need: 5 }, leader: "b" });
  expect(replies).toMatchObject([
    { problem: { detail: expect.stringMatching(/this hub has not received the latest writes/) } },
  ]);
});

test("RAFT-31: a read beyond the limit is rejected", () => {
  const { readers, replies } = readersWith(MAX_READS_WAITING + 1);
  expect([replies, readers.unasked(1, 10, 0).length]).toEqual([["429 too_many_reads"], 10]);
});
