import { beforeEach, expect, test, vi } from "vitest";
import { sleep } from "../lib/waits.ts";
import { connect } from "./worker.ts";

const FIVE_SECONDS = { maxAgeMs: 5_000 };

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** The value of each key is the number of the read that fetched it. */
function region(latencyMs = 0, fields: object = {}, status = 200) {
  const binding = {
    reads: 0,
    async fetch(_: string, { method }: RequestInit) {
      if (method !== "GET") return Response.json({});
      const answer = Response.json({ value: ++binding.reads, ...fields }, { status });
      return latencyMs > 0 ? sleep(latencyMs).then(() => answer) : answer;
    },
  };
  const mpreg = connect({ binding });
  const read = async (key = "k", options: object = FIVE_SECONDS) => (await mpreg.state.get(key, options))?.value;
  return { binding, mpreg, read };
}

async function after<T>(ms: number, result?: Promise<T>): Promise<T | undefined> {
  await vi.advanceTimersByTimeAsync(ms);
  return result;
}

test("CLIENT-4: concurrent and later calls share one read, whose age counts from when it was sent", async () => {
  const { read } = region(2_000);
  expect(await after(4_999, Promise.all([read(), read(), read()]))).toEqual([1, 1, 1]);
  expect(await after(1, read())).toBe(1);
  expect(await after(2_000, read())).toBe(2);
  expect(await after(2_000, read("k", { maxAgeMs: 0 }))).toBe(3);
});

test("CLIENT-4: a read that takes longer than the age serves only the call that sent it", async () => {
  const { read } = region(6_000);
  const first = read();
  await after(1_000);
  expect(await after(12_000, Promise.all([first, read(), read()]))).toEqual([1, 2, 2]);
});

test("CLIENT-4: a write through any client voids the reads of its key, also one that is under way", async () => {
  const { read } = region(100);
  const early = Promise.all([read("a/é"), read("b")]);
  await after(10);
  await region().mpreg.state.put("a/é", 0);
  expect(await after(100, early)).toEqual([1, 2]);
  expect(await after(100, Promise.all([read("a/é"), read("b")]))).toEqual([3, 2]);
  await region().mpreg.state.transaction({ writes: [{ op: "delete_prefix", prefix: "a/" }] });
  expect(await after(100, Promise.all([read("a/é"), read("b")]))).toEqual([4, 2]);
});

test.each([
  ["mine", 2],
  ["other", 1],
])("the end of the lease %s during a read leaves %d reads", async (id, reads) => {
  const { read, mpreg } = region(100, { lease: "mine" });
  void read();
  await after(10);
  await mpreg.call(({ api }) => api.leases[":id"].$delete({ param: { id }, query: {}, header: {} }));
  expect(await after(200, read())).toBe(reads);
});

test("clients share a read only if binding, token and scope are the same", async () => {
  const { read, binding } = region();
  const as = async (token?: string) =>
    (await connect({ binding, token: () => token }).state.get("k", FIVE_SECONDS))?.value;
  expect([await read(), await as(), await as("a"), await as("b"), await as("a")]).toEqual([1, 1, 2, 3, 2]);
  expect(await read("k", { ...FIVE_SECONDS, scope: "eu-west" })).toBe(4);
  expect(await region(0, { value: "other" }).read()).toBe("other");
});

test.each([
  [404, "key_unknown", 1],
  [403, "forbidden", 2],
])("two calls that get %d %s make %d reads", async (status, code, reads) => {
  const { read, binding } = region(0, { code, detail: "" }, status);
  for (let i = 0; i < 2; i++) expect(await read().catch((error) => error.code)).toBe(status === 404 ? undefined : code);
  expect(binding.reads).toBe(reads);
});

test("neither an abort nor a change of the value reaches other callers", async () => {
  const { read } = region(100, { value: [1] });
  const stop = new AbortController();
  const both = Promise.all([read("k", { ...FIVE_SECONDS, signal: stop.signal }).catch(String), read()]);
  await after(10);
  stop.abort("mine");
  expect(await after(100, both)).toEqual(["mine", [1]]);
  ((await read()) as number[]).push(2);
  expect(await read()).toEqual([1]);
});

test("the oldest reads are evicted when the values are too large", async () => {
  const { read } = region(0, { padding: "x".repeat(2 ** 20) });
  for (const key of "abcd") await read(key);
  expect([await read("d"), await read("a")]).toEqual([4, 5]);
});

test.each([{ maxAgeMs: -1 }, { maxAgeMs: "5s" }, { maxAgeMs: 1, consistency: "stale" }])("%o is refused", (options) =>
  expect(region().read("k", options)).rejects.toThrow("maxAgeMs"),
);
