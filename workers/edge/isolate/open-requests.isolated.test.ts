import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { OpenRequests } from "./open-requests.ts";

beforeEach(() => void vi.useFakeTimers({ now: 1_000 }));
afterEach(() => void vi.useRealTimers());

test("a request is open until its answer begins, or fails; the oldest says since when somebody waits", async () => {
  const open = new OpenRequests();
  expect([open.count, open.oldest]).toEqual([0, null]);
  const first = Promise.withResolvers<void>();
  const second = Promise.withResolvers<void>();
  const answered = open.during(() => first.promise);
  vi.setSystemTime(2_000);
  const failed = open.during(() => second.promise);
  expect([open.count, open.oldest]).toEqual([2, 1_000]);
  first.resolve();
  await answered;
  expect([open.count, open.oldest]).toEqual([1, 2_000]);
  second.reject(new Error("no answer"));
  await expect(failed).rejects.toThrow("no answer");
  expect([open.count, open.oldest]).toEqual([0, null]);
});

test("a request that the platform dropped expires", () => {
  const open = new OpenRequests();
  const dropped = () => new Promise<never>(() => undefined);
  for (let i = 0; i < 10; i++) void open.during(dropped);
  vi.setSystemTime(121_000);
  void open.during(dropped);
  expect([open.count, open.oldest]).toEqual([1, 121_000]);
});

test("a client that has left is not waited for", () => {
  const open = new OpenRequests();
  const client = new AbortController();
  void open.during(() => new Promise(() => undefined), client);
  expect(open.count).toBe(1);
  client.abort();
  expect(open.count).toBe(0);
});
