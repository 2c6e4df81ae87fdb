import { expect, test } from "vitest";
import { StartupLiveness } from "./startup-liveness.ts";

function started(electionMs = 1_000): StartupLiveness {
  const startupLiveness = new StartupLiveness(electionMs);
  startupLiveness.start(["b", "c", "d"], 100);
  return startupLiveness;
}

test("RAFT-62: who was not heard of by two election time-outs after the start is missed, once", () => {
  const startupLiveness = started();
  startupLiveness.met("c");
  expect(startupLiveness.nextDeadline()).toBe(2_100);
  expect(startupLiveness.missed(2_099)).toEqual([]);
  expect(startupLiveness.missed(2_100)).toEqual(["b", "d"]);
  expect(startupLiveness.missed(9_000)).toEqual([]);
  expect(startupLiveness.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("RAFT-62: where elections are slow it takes three seconds, and nothing is due once all are met", () => {
  const startupLiveness = started(20_000);
  expect(startupLiveness.nextDeadline()).toBe(3_100);
  for (const hubId of ["b", "c", "d"]) startupLiveness.met(hubId);
  expect(startupLiveness.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("RAFT-62: a hub that was paused meanwhile was not listening, and listens first", () => {
  const startupLiveness = started();
  expect(startupLiveness.missed(60_000)).toEqual([]);
  expect(startupLiveness.nextDeadline()).toBe(62_000);
  startupLiveness.met("b");
  expect(startupLiveness.missed(62_000)).toEqual(["c", "d"]);
});
