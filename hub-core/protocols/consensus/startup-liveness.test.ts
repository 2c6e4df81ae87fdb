import { expect, test } from "vitest";
import { StartupLiveness } from "./startup-liveness.ts";

function started(electionMs = 1_000): StartupLiveness {
  const startupLiveness = new StartupLiveness(electionMs);
  startupLiveness.start(["b", "c", "d"], 100);
  return startupLiveness;
}

test("RAFT-62: a peer that is silent for two election timeouts after the start is reported once", () => {
  const startupLiveness = started();
  startupLiveness.met("c");
  expect(startupLiveness.nextDeadline()).toBe(2_100);
  expect(startupLiveness.missed(2_099)).toEqual([]);
  expect(startupLiveness.missed(2_100)).toEqual(["b", "d"]);
  expect(startupLiveness.missed(9_000)).toEqual([]);
  expect(startupLiveness.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("RAFT-62: the grace period is capped at three seconds, and ends once all peers are seen", () => {
  const startupLiveness = started(20_000);
  expect(startupLiveness.nextDeadline()).toBe(3_100);
  for (const hubId of ["b", "c", "d"]) startupLiveness.met(hubId);
  expect(startupLiveness.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("RAFT-62: a pause restarts the grace period", () => {
  const startupLiveness = started();
  expect(startupLiveness.missed(60_000)).toEqual([]);
  expect(startupLiveness.nextDeadline()).toBe(62_000);
  startupLiveness.met("b");
  expect(startupLiveness.missed(62_000)).toEqual(["c", "d"]);
});
