import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { answered, type Reply } from "../../../hub-core/base/problem.ts";
import { sleep } from "../../../lib/waits.ts";
import { HubContact } from "./hub-contact.ts";
import type { Replica } from "./replica.ts";
import type { Sources } from "./sources.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const hangs = (): Promise<Reply> => new Promise(() => undefined);
const answers = (ms: number) => (): Promise<Reply> => sleep(ms).then(() => answered(true));

function isolate(hasCopy = true) {
  const contact = new HubContact({ held: hasCopy ? {} : null } as Replica, {} as Sources);
  /** Reads ten flags. Returns the virtual time that this took, and the number of values. */
  const visit = async (read: () => Promise<Reply>, isParallel = false): Promise<[number, number]> => {
    const startedAt = Date.now();
    const all = async (): Promise<[number, number]> => {
      const reads: Promise<Reply | null>[] = [];
      while (reads.push(contact.awaitRead(read)) < 10) if (!isParallel) await reads.at(-1);
      const values = (await Promise.all(reads)).filter(Boolean).length;
      return [Date.now() - startedAt, values];
    };
    const result = all();
    await vi.runAllTimersAsync();
    return result;
  };
  return { contact, visit };
}

test.each([false, true])("ROUTE-110: a visit waits until the outage is known (parallel: %s)", async (isParallel) => {
  const { contact, visit } = isolate();
  setTimeout(() => contact.noteOutage(Date.now()), 1_300);
  expect(await visit(hangs, isParallel)).toEqual([1_400, 0]);
  vi.advanceTimersByTime(1_000);
  expect(await visit(hangs, isParallel)).toEqual([200, 0]);
  vi.advanceTimersByTime(1_000);
  expect((await visit(answers(50), isParallel))[1]).toBe(10);
});

test("ROUTE-110: an isolate without a copy waits the full time, once", async () => {
  const { contact, visit } = isolate(false);
  contact.noteOutage(Date.now());
  expect(await visit(hangs)).toEqual([4_000, 0]);
  contact.noteAnswer(0);
  expect(await visit(answers(3_000), true)).toEqual([3_000, 10]);
});

test("ROUTE-110: a read that times out while syncs are answered does not shorten the next wait", async () => {
  const { contact, visit } = isolate();
  setTimeout(() => contact.noteAnswer(0), 1_000);
  await visit(hangs, true);
  expect(await visit(answers(3_000), true)).toEqual([3_000, 10]);
});
