import { beforeEach, expect, test } from "vitest";
import type { Reply } from "../base/problem.ts";
import { HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import type { Question } from "./requests/requests.ts";

const YEAR = 365 * 86_400_000;
let world: HubWorld;

beforeEach(() => {
  world = new HubWorld(TWO_REGIONS);
  world.run(8_000);
});

function ask<T>(question: Question, hub = "l-east-1"): Reply<T> {
  const id = `asked-${world.trace.length}`;
  world.ask(hub, id, question);
  world.run(100);
  return world.replies.get(id) as Reply<T>;
}

function value<T>(question: Question, hub?: string): T {
  const reply = ask<T>(question, hub);
  if (!reply.ok) throw new Error(reply.problem.detail);
  return reply.value;
}

function lock(ttlMs: number) {
  const lease = value<{ lease_id: string; granted_at: string; expires_at: string }>({
    kind: "lease-grant",
    group: "east",
    ttlMs,
  });
  value({ kind: "state-put", group: "east", key: "lock", value: 1, lease: lease.lease_id });
  return lease;
}

const isLocked = () => ask({ kind: "state-get", group: "east", key: "lock", consistency: "stale" }).ok;

/** Lets every hub work with a clock that is a year ahead, and then corrects the clock. */
function whileAhead(work: () => void): void {
  world.stepClock(YEAR);
  world.run(8_000);
  work();
  world.run(1_000);
  world.stepClock(-YEAR);
  world.run(15_000);
}

test("STRONG-17: a jump of the clock takes no lock from its holder, and the lease then ends after its TTL", () => {
  lock(20_000);
  world.stepClock(YEAR);
  world.run(15_000);
  expect(isLocked()).toBe(true);
  world.run(10_000);
  expect(isLocked()).toBe(false);
});

test("STRONG-17: after the clock is corrected, a lease ends on time and states its times by that clock", () => {
  whileAhead(() => value({ kind: "state-put", group: "east", key: "k", value: 1 }));
  const askedAt = world.now;
  const { granted_at, expires_at } = lock(2_000);
  expect(Math.abs(Date.parse(granted_at) - askedAt)).toBeLessThan(100);
  expect(Date.parse(expires_at) - Date.parse(granted_at)).toBe(2_000);
  expect(isLocked()).toBe(true);
  world.run(2_500);
  expect(isLocked()).toBe(false);
});

test("DECIDE-11: a token is still revoked after a clock that was ahead has been corrected", () => {
  const caller = { subject: "ada", role: "admin", tokenId: "t", issuedAt: null, requestId: "r", trace: null } as const;
  const [revoked_at, expires_at] = [0, 3_600_000].map((ms) => new Date(world.now + ms).toISOString());
  const key = "mpreg/revoked/tokens/t";
  value({ kind: "state-put", group: "global", key, value: { revoked_at, expires_at }, caller } as Question, "g");
  whileAhead(() => {});
  expect(ask({ kind: "cluster-list", caller } as Question)).toMatchObject({ problem: { code: "token_revoked" } });
});
