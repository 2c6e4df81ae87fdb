import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LargeReads } from "./large-reads.ts";

beforeEach(
  () => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date"] }),
);
afterEach(() => void vi.useRealTimers());

const LARGE = "x".repeat(600_000);

test("a second large read waits for the first and is repeated, and a small one does not wait", async () => {
  const first = new LargeReads();
  const second = new LargeReads();
  const text = vi.fn(async () => LARGE);
  await first.read(text);
  const waiting = second.read(text);
  expect(await new LargeReads().read(async () => "small")).toBe("small");
  await vi.advanceTimersByTimeAsync(10_000);
  expect(text).toHaveBeenCalledTimes(2);
  expect(first.endTurn()).toBe(false);
  expect([(await waiting).length, text.mock.calls.length]).toEqual([LARGE.length, 3]);
  second.endTurn();
});

test("four large responses wait for their clients, until one of those has read nothing for 5 s", async () => {
  const respond = async (): Promise<Response> => {
    const reads = new LargeReads();
    await reads.expect(LARGE.length);
    const { body } = await reads.send({ status: 200, headers: {}, body: LARGE });
    reads.endTurn();
    return new Response(body);
  };
  const unread = [await respond(), await respond(), await respond(), await respond()];
  const sent = vi.fn((response: Response) => response.text());
  const fifth = respond().then(sent);
  await vi.advanceTimersByTimeAsync(4_900);
  expect(sent).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(100);
  expect(await fifth).toBe(LARGE);
  await expect(unread[0]?.text()).rejects.toThrow("does not read");
});
