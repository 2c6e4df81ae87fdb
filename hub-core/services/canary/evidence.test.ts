import { expect, test } from "vitest";
import { CASES } from "../../../test/bench/canary/cases.ts";
import { rollOut } from "../../../test/bench/canary/rollout.ts";
import { evidenceOf } from "../traffic/evidence.ts";
import { noFigures } from "../traffic/figures.ts";
import { Comparison, type Observed } from "./comparison.ts";

const choose = (n: number, k: number): number => (k === 0 ? 1 : (choose(n - 1, k - 1) * n) / k);
const binomial = (n: number, k: number, p: number): number => choose(n, k) * p ** k * (1 - p) ** (n - k);

function observed(side: Observed["side"], region: string, requests: number, failed = 0): Observed {
  return { side, region, figures: { ...noFigures(), statuses: [0, requests - failed, 0, 0, failed] } };
}

test.each([0.01, 0.5, 0.97])("CANARY-2: if both versions fail with probability %d, each ratio has the mean 1", (p) => {
  const means = [0, 0, 0, 0];
  for (let ofOld = 0; ofOld <= 19; ofOld++)
    for (let ofNew = 0; ofNew <= 4; ofNew++)
      for (const [index, value] of evidenceOf({ requests: 19, bad: ofOld }, { requests: 4, bad: ofNew }).entries())
        means[index] = (means[index] as number) + binomial(19, ofOld, p) * binomial(4, ofNew, p) * Math.exp(value);
  expect(means).toEqual(means.map(() => expect.closeTo(1, 9)));
});

test("CANARY-2: huge counts give finite evidence", () => {
  const evidence = evidenceOf({ requests: 2 ** 50, bad: 2 ** 40 }, { requests: 2 ** 49, bad: 2 ** 48 });
  expect(evidence.every((value) => Number.isFinite(value) && value > 100)).toBe(true);
});

test.each(["broken", "noisy", "retried"] as const)("CANARY-2: the case %s is stopped after few failures", (name) => {
  const results = [1, 2, 3, 4, 5].map((seed) => rollOut(CASES[name], seed));
  expect(results.map(({ canary }) => canary.stopped_by)).toEqual(results.map(() => "errors"));
  expect(results.map(({ failed }) => failed).sort((a, b) => a - b)[2]).toBeLessThanOrEqual(10);
});

test("CANARY-3: a slow version is stopped, and neither a common outage nor a page that fails in both stops one", () => {
  expect(rollOut(CASES.slow, 1).canary.stopped_by).toBe("latency");
  expect([CASES.outage, CASES.page].map((each) => rollOut(each, 1).canary.state)).toEqual(["promoted", "promoted"]);
});

test("CANARY-4: failures in a region where the old version has just failed are compared only there", () => {
  const comparison = new Comparison(null);
  const period = (...all: Observed[]) => comparison.add([observed("old", "west", 20), ...all], 0)?.compared.new.failed;
  expect(period(observed("old", "east", 5, 5), observed("new", "west", 1))).toBe(0);
  expect(period(observed("new", "east", 3, 3))).toBeUndefined();
  expect(period(observed("new", "east", 3, 3), observed("old", "east", 1))).toBe(3);
  expect(period(observed("new", "east", 2, 2))).toBe(2);
});

test("CANARY-4: requests that are minutes apart are not compared", () => {
  const comparison = new Comparison(null);
  expect(comparison.add([observed("new", "east", 50, 50)], 0)).toBeNull();
  expect(comparison.add([observed("old", "east", 50)], 120_000)).toBeNull();
  expect(comparison.add([observed("new", "east", 1)], 121_000)?.compared.new).toEqual({
    requests: 1,
    failed: 0,
    slow: 0,
  });
});
