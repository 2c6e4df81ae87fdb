import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { AT_ONCE, SessionQueue } from "./session-queue.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A hub that answers each request after 100 ms, and has `room` for that many. */
function session(room = Infinity) {
  const queue = new SessionQueue();
  const open = { now: 0, most: 0 };
  const send = async () => {
    if (open.now >= room) return "busy";
    open.most = Math.max(open.most, ++open.now);
    await new Promise((resolve) => setTimeout(resolve, 100));
    open.now -= 1;
    return "answered";
  };
  return {
    open,
    ask: (count: number, priority: "write" | "urgent" = "write", signal?: AbortSignal) =>
      Array.from({ length: count }, () =>
        queue.run(priority, send, (answer) => answer === "busy", signal ?? new AbortController().signal),
      ),
  };
}

test("LOAD-6: a burst is sent completely, a part at a time", async () => {
  const { open, ask } = session();
  const all = Promise.all(ask(10 * AT_ONCE));
  await vi.runAllTimersAsync();
  expect([new Set(await all), open.most]).toEqual([new Set(["answered"]), AT_ONCE]);
});

test("LOAD-7: a renewal does not wait for the answers to writes", () => {
  const { open, ask } = session();
  ask(2 * AT_ONCE);
  ask(1, "urgent");
  expect(open.now).toBe(AT_ONCE + 1);
});

test("LOAD-4: a waiting request ends when it is aborted, and is never sent", async () => {
  const { open, ask } = session();
  const caller = new AbortController();
  ask(AT_ONCE);
  const [waiting] = ask(1, "write", caller.signal);
  caller.abort(new Error("gone"));
  await expect(waiting).rejects.toThrow("gone");
  await vi.advanceTimersByTimeAsync(150);
  expect(open.now).toBe(0);
});

test("LOAD-6: a lasting excess is refused without being sent", async () => {
  const { ask } = session();
  const all = [];
  for (let ms = 0; ms < 2_000; ms += 100) {
    all.push(...ask(3 * AT_ONCE));
    await vi.advanceTimersByTimeAsync(100);
  }
  await vi.runAllTimersAsync();
  const answered = (await Promise.all(all)).filter((outcome) => outcome === "answered").length;
  expect(answered / AT_ONCE).toBeGreaterThanOrEqual(20);
  expect(answered / AT_ONCE).toBeLessThanOrEqual(25);
});

test("LOAD-6: the waits of a request that the hub sends back add up, so that it is refused in time", async () => {
  const queue = new SessionQueue();
  const ages: number[] = [];
  for (let ms = 0; ms < 3_000; ms += 10) {
    for (let n = 0; n < 40; n++) {
      const askedAt = Date.now();
      const send = async () => {
        ages.push(Date.now() - askedAt);
        await new Promise((resolve) => setTimeout(resolve, 10));
        return "busy";
      };
      void queue.run("write", send, () => true, new AbortController().signal);
    }
    await vi.advanceTimersByTimeAsync(10);
  }
  expect(ages.reduce((a, b) => Math.max(a, b))).toBeLessThan(700);
});

test.each([
  [200, ["answered"]],
  [0, ["busy"]],
])("LOAD-6: with room for %i requests at the hub, a burst ends as %j", async (room, outcomes) => {
  const all = Promise.all(session(room).ask(2_000));
  await vi.runAllTimersAsync();
  expect([...new Set(await all)].filter((outcome) => outcome !== "refused")).toEqual(outcomes);
});
