import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Lock } from "./lock.ts";
import { type Loss, Renewal } from "./renewal.ts";

const TTL_MS = 12_000;
const HOLDER = { lease: "ours", fencing_token: 7, value: null };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Each loss within ten TTLs, with its time. */
async function lossesWith(calls: Partial<Pick<Lock, "renew" | "holder">>): Promise<(Loss & { at: number })[]> {
  const requestedAt = performance.now();
  const losses: (Loss & { at: number })[] = [];
  const lock = { renew: async () => true, holder: async () => HOLDER, ...calls };
  const renewal = new Renewal(lock, { lease: "ours", fencingToken: 7, requestedAt }, TTL_MS, (loss) => {
    losses.push({ ...loss, at: performance.now() - requestedAt });
  });
  await vi.advanceTimersByTimeAsync(10 * TTL_MS);
  renewal.stop();
  expect(vi.getTimerCount()).toBe(0);
  return losses;
}

const refused = (): Promise<never> => Promise.reject(new Error("no_quorum"));
const unanswered = (): Promise<never> => new Promise(() => undefined);

test("an outage of half the TTL does not lose the lock", async () => {
  const endsAt = performance.now() + TTL_MS / 2;
  expect(await lossesWith({ renew: async () => performance.now() > endsAt || refused(), holder: refused })).toEqual([]);
});

test.each([
  ["no_quorum", refused],
  ["no answer", unanswered],
])("with %s, the job's time to stop ends before the lease does", async (cause, renew) => {
  expect(await lossesWith({ renew })).toEqual([{ at: 8_000, graceMs: 2_800, reason: expect.stringContaining(cause) }]);
});

test("a slow renewal counts from its request, not from its answer", async () => {
  const slow = (): Promise<boolean> => new Promise((resolve) => setTimeout(resolve, 3_000, true));
  const renew = vi.fn<Lock["renew"]>(unanswered).mockImplementationOnce(slow);
  expect(await lossesWith({ renew })).toMatchObject([{ at: 2_000 + 8_000 }]);
});

test("a revoked lease, a deleted key and another holder each lose the lock at the next request", async () => {
  expect(await lossesWith({ renew: async () => false })).toMatchObject([{ at: 2_000 }]);
  expect(await lossesWith({ holder: async () => null })).toMatchObject([{ at: 1_000 }]);
  expect(await lossesWith({ holder: async () => ({ ...HOLDER, lease: "theirs" }) })).toMatchObject([{ at: 1_000 }]);
});
