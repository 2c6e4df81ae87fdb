import { beforeEach, expect, test, vi } from "vitest";
import { MAX_ENTRIES, MAX_LOADS, MAX_STALE_MS, StaleCache } from "./stale-cache.ts";

const load = vi.fn<(key: string) => Promise<string>>();
const never = new Promise<string>(() => undefined);
let cache: StaleCache<string>;

beforeEach(async () => {
  vi.useFakeTimers();
  load.mockReset().mockResolvedValueOnce("old").mockResolvedValue("new");
  cache = new StaleCache(load);
  await Promise.all([cache.get("a"), cache.get("a")]);
});

test("concurrent and repeated queries share one load", async () => {
  expect(await cache.get("a")).toEqual({ value: "old", ttl: 2 });
  expect(load).toHaveBeenCalledTimes(1);
});

test("a value is refreshed in the background before it expires", async () => {
  vi.advanceTimersByTime(900);
  expect(await cache.get("a")).toEqual({ value: "old", ttl: 2 });
  await vi.advanceTimersByTimeAsync(0);
  expect(await cache.get("a")).toEqual({ value: "new", ttl: 2 });
});

test("an expired value is served only if its refresh is slow", async () => {
  vi.advanceTimersByTime(2_000);
  expect(await cache.get("a")).toEqual({ value: "new", ttl: 2 });
  load.mockReturnValue(never);
  vi.advanceTimersByTime(2_000);
  const answer = cache.get("a");
  await vi.advanceTimersByTimeAsync(500);
  expect(await answer).toEqual({ value: "new", ttl: 1 });
  // Later clients do not wait for the same refresh again.
  expect(await cache.get("a")).toEqual({ value: "new", ttl: 1 });
});

test("while the source fails, the last value is served for a day, without a load for each query", async () => {
  load.mockClear().mockRejectedValue(new Error("down"));
  vi.advanceTimersByTime(MAX_STALE_MS);
  for (let query = 0; query < 5; query++) expect(await cache.get("a")).toMatchObject({ value: "old" });
  expect(load).toHaveBeenCalledTimes(1);
  vi.advanceTimersByTime(1);
  expect(await cache.get("a")).toBeNull();
});

test("the least recently used entry is evicted", async () => {
  for (let key = 1; key < MAX_ENTRIES; key++) await cache.get(`${key}`);
  await cache.get("a");
  await cache.get("one too many");
  expect([cache.has("a"), cache.has("1"), cache.has("2")]).toEqual([true, false, true]);
});

test("a load beyond the limit fails at once", async () => {
  load.mockReturnValue(never);
  for (let key = 0; key < MAX_LOADS; key++) void cache.get(`${key}`);
  expect(await cache.get("one too many")).toBeNull();
});

test("a value that may not be stale is not served after a failed refresh", async () => {
  const strict = new StaleCache(load, () => false);
  await strict.get("a");
  load.mockRejectedValue(new Error("no edge answers"));
  vi.advanceTimersByTime(2_000);
  expect(await strict.get("a")).toBeNull();
  expect(await cache.get("a")).toEqual({ value: "old", ttl: 1 });
});
