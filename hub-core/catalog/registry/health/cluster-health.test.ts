import { expect, test } from "vitest";
import type { CheckOutcome } from "../../../base/machine/outbox.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { CheckResults, type HealthVerdict, servicesVerdict, worstOf } from "./cluster-health.ts";

const CHECK = { url: "http://c/health", intervalMs: 2_000, timeoutMs: 1_000 };
const OK: CheckOutcome = { kind: "answered", status: 200, latencyMs: 20 };
const BROKEN: CheckOutcome = { kind: "answered", status: 500, latencyMs: 20 };

function health(thresholds = { unhealthyThreshold: 3, healthyThreshold: 2 }, more = {}) {
  return new CheckResults(thresholds, clusterRecord({ healthCheck: CHECK, ...more }));
}

function after(subject: CheckResults, ...outcomes: CheckOutcome[]) {
  for (const outcome of outcomes) subject.checked(outcome, CHECK.timeoutMs);
  return subject.ownVerdict.state;
}

test("REG-32: a state changes only after the threshold of consecutive results", () => {
  const subject = health();
  expect(after(subject, BROKEN, BROKEN)).toBe("passing");
  expect(after(subject, OK, BROKEN, BROKEN)).toBe("passing");
  expect(after(subject, BROKEN)).toBe("critical");
  expect(after(subject, OK)).toBe("critical");
  expect(after(subject, BROKEN, OK)).toBe("critical");
  expect(after(subject, OK)).toBe("passing");
});

test("REG-32: a refused connection counts double, but one answer alone settles nothing", () => {
  expect(after(health(), { kind: "refused" })).toBe("passing");
  expect(after(health(), { kind: "refused" }, { kind: "refused" })).toBe("critical");
  const quick = { unhealthyThreshold: 2, healthyThreshold: 2 };
  expect(after(health(quick), { kind: "refused" })).toBe("passing");
  expect(after(health({ unhealthyThreshold: 1, healthyThreshold: 1 }), { kind: "timeout" })).toBe("critical");
});

test.each([521, 523, 525, 526, 530])("REG-32: Cloudflare's %i counts as a refused connection", (status) => {
  expect(after(health(), { ...OK, status }, { ...OK, status })).toBe("critical");
});

test("REG-32: 2xx and 3xx pass, all else fails", () => {
  const once = { unhealthyThreshold: 1, healthyThreshold: 1 };
  const states = [200, 204, 301, 399, 400, 404, 500, 503, 199].map((status) =>
    after(health(once), { kind: "answered", status, latencyMs: 1 }),
  );
  expect(states).toEqual([
    ...["passing", "passing", "passing", "passing"],
    ...["critical", "critical", "critical", "critical", "critical"],
  ]);
});

test("REG-32: an answer that does not end, or breaks off, fails; one that is longer than a check reads warns", () => {
  const once = { unhealthyThreshold: 1, healthyThreshold: 1 };
  const states = (["unfinished", "broken_off", "too_long"] as const).map((body) =>
    after(health(once), { kind: "answered", status: 200, latencyMs: 1, body }),
  );
  expect(states).toEqual(["critical", "critical", "warning"]);
});

test("REG-33: 429 and slow answers warn", () => {
  const answer = (status: number, latencyMs: number): CheckOutcome => ({ kind: "answered", status, latencyMs });
  const thrice = (outcome: CheckOutcome): string => after(health(), outcome, outcome, outcome);
  expect(thrice(answer(429, 5))).toBe("warning");
  expect(thrice(answer(200, 501))).toBe("warning");
  expect(thrice(answer(200, 499))).toBe("passing");
});

test("REG-33: entering and leaving the warning state also requires the thresholds", () => {
  const slow: CheckOutcome = { kind: "answered", status: 200, latencyMs: 800 };
  const subject = health();
  expect(after(subject, slow, slow)).toBe("passing");
  expect(after(subject, OK, slow, slow)).toBe("passing");
  expect(after(subject, slow)).toBe("warning");
  expect(after(subject, OK)).toBe("warning");
  expect(after(subject, OK)).toBe("passing");
});

test("REG-33: one sick service of several warns, all sick are critical", () => {
  const [web] = clusterRecord().services;
  if (!web) throw new Error("a record has a service");
  const sick = { ...web, name: "api", healthy: false, demand: 0 };
  expect(servicesVerdict([web, sick])).toEqual({ state: "warning", reason: "unhealthy: api", cause: "service" });
  expect(servicesVerdict([sick])?.state).toBe("critical");
});

test("REG-33: with checks and heartbeats both, the worse counts", () => {
  const subject = health();
  const state = (missed: HealthVerdict | null) => worstOf(subject.ownVerdict, missed).state;
  expect([state({ state: "critical", reason: "", cause: "heartbeat" }), state(null)]).toEqual(["critical", "passing"]);
  after(subject, BROKEN, BROKEN, BROKEN);
  expect(state(null)).toBe("critical");
});

test("REG-32: a restored cluster is as it was until its checks say otherwise", () => {
  const subject = health(undefined, { state: "critical", reason: "check: HTTP 500" });
  expect(after(subject)).toBe("critical");
  expect(after(subject, OK, OK)).toBe("passing");
});

test("REG-33: the reason fits its field whatever services are called", () => {
  const services = Array.from({ length: 50 }, (_, i) => {
    return {
      name: `服務${i}`.repeat(5),
      version: null,
      tags: [],
      weight: 1,
      capacity: null,
      load: 0,
      healthy: false,
      demand: 0,
    };
  });
  const reason = servicesVerdict(services)?.reason;
  expect(new TextEncoder().encode(reason).length).toBeLessThanOrEqual(256);
});
