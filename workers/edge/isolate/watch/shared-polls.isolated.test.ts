import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { MAX_NOTIFIED_BYTES, MAX_WATCHERS } from "../../../../hub-core/protocols/consensus/index.ts";
import type { Hubs } from "../../hub-client/index.ts";
import { MARGIN_MS, Poller, SharedPolls, WAIT_MS } from "./shared-polls.ts";

interface Asked {
  readonly by: string;
  readonly kind: string;
  readonly since?: number;
  readonly waitMs?: number;
  readonly answer: (reply: Reply) => void;
}

let asked: Asked[];
let sharedPolls: SharedPolls;

beforeEach(() => {
  vi.useFakeTimers();
  asked = [];
  sharedPolls = new SharedPolls();
});
afterEach(() => void vi.useRealTimers());

const settled = () => vi.advanceTimersByTimeAsync(0);
const put = (revision: number, value = "") => ({ type: "put", key: "k", value, revision });
const page = (revision: number, changes: object[] = [], more: object = { revocations: 0 }): Reply =>
  answered({ changes, revision, group: "global", ...more });

/** A watcher whose token the hub has checked, and that now waits for the changes after `since`. */
async function waiting(by: string, since: number, { prefix = "k", hub = "hub", first = page(since) } = {}) {
  const askAt = (_: string, question: Asked) =>
    new Promise((resolve) => asked.push({ ...question, by, answer: (reply) => resolve({ reply }) }));
  const hubs = { askAt, paced: (_: unknown, ask: () => unknown) => ask() } as unknown as Hubs;
  const poller = new Poller({ hubs, keep: () => undefined, sharedPolls }, "global", prefix);
  const fetched = poller.fetch(hub, since);
  asked.pop()?.answer(first);
  await fetched;
  const got = poller.wait(hub, since).then((reply) => {
    if (reply === null) return null;
    return reply.ok ? reply.value.batch.told.map(({ position }) => Number(position)) : reply.problem.code;
  });
  return { poller, got };
}

test("watchers of one prefix share a poll, and each gets the changes after its own revision", async () => {
  const watchers = [await waiting("a", 5), await waiting("b", 5), await waiting("c", 6)];
  expect(asked).toMatchObject([{ by: "a", since: 5 }]);
  asked[0]?.answer(page(7, [put(6), put(7)]));
  expect(await Promise.all(watchers.map(({ got }) => got))).toEqual([[6, 7], [6, 7], [7]]);
  expect(asked).toHaveLength(1);
});

test("a watcher polls for itself if it is behind, has another prefix or hub, or its token was not checked against the revocations", async () => {
  await waiting("a", 5);
  await waiting("behind", 4);
  await waiting("prefix", 5, { prefix: "k/" });
  await waiting("hub", 5, { hub: "other" });
  await waiting("older", 5, { first: page(5, [], {}) });
  expect(asked.map(({ by }) => by)).toEqual(["a", "behind", "prefix", "hub", "older"]);
});

test.each([
  ["the revocations have changed", page(8, [put(8)], { revocations: 1 })],
  ["the hub refuses the other's token", refused(401, "token_revoked", "")],
  ["the answer ends before its revision", page(6, [put(6)])],
  ["the copies would be too large", page(8, [put(8, "x".repeat(MAX_NOTIFIED_BYTES / 2))])],
])("a watcher that joined a poll asks with its own token if %s", async (_, reply) => {
  await waiting("a", 5);
  const { got } = await waiting("b", 7);
  asked.pop()?.answer(reply);
  await settled();
  expect(asked).toMatchObject([{ by: "b", since: 7, waitMs: 0 }]);
  asked[0]?.answer(refused(403, "forbidden", ""));
  expect(await got).toBe("forbidden");
});

test("all watchers of a poll learn together that its hub is unreachable", async () => {
  await waiting("a", 5);
  const { got } = await waiting("b", 5);
  asked[0]?.answer(refused(503, "hub_unreachable", ""));
  expect(await got).toBe("hub_unreachable");
});

test("a poll outlives the watcher that started it, and the last watcher cancels it", async () => {
  const first = await waiting("a", 5);
  const last = await waiting("b", 5);
  first.poller.cancel();
  expect(await first.got).toBeNull();
  last.poller.cancel();
  expect(asked).toMatchObject([{ by: "a" }, { by: "b", kind: "watch-cancel" }]);
  asked[0]?.answer(page(5));
  expect([await last.got, vi.getTimerCount()]).toEqual([null, 0]);
});

test("if a poll never ends, its watchers ask for themselves, and nobody joins it", async () => {
  await waiting("a", 5);
  await waiting("b", 5);
  await vi.advanceTimersByTimeAsync(WAIT_MS + 2 * MARGIN_MS);
  await waiting("c", 5);
  expect(asked.slice(-2)).toMatchObject([
    { by: "b", waitMs: 0 },
    { by: "c", waitMs: WAIT_MS },
  ]);
});

test("watchers beyond the limit count at the hub again", async () => {
  for (let n = 0; n < MAX_WATCHERS + 3; n++) await waiting(String(n), 5);
  expect(asked).toHaveLength(3);
});
