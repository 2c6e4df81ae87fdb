import { expect, test } from "vitest";
import { noFigures } from "../traffic/figures.ts";
import type { Sample } from "../traffic/samples.ts";
import { VisitorComparison } from "./visitors.ts";

/** Every fourth of 120 requests goes to the new version. */
function compared(sampleOf: (isNew: boolean, n: number) => Partial<Sample>): VisitorComparison {
  const comparison = new VisitorComparison();
  for (let n = 0; n < 120; n++) {
    const isNew = n % 4 === 0;
    comparison.add(isNew ? "new" : "old", { visitor: n, result: "served", ms: 8_000, ...sampleOf(isNew, n) } as Sample);
    comparison.closePeriod();
  }
  return comparison;
}

test.each(["refused", "cut", "waiting"] as const)(
  "CANARY-10: a version whose pages are all %s is stopped",
  (result) => {
    expect(compared((isNew) => (isNew ? { result } : {})).proof).toMatchObject({
      old: { failed: 0 },
      new: { failed: 30 },
    });
  },
);

test("CANARY-10: pages that both versions lack stop nothing, and one visitor only delays the next step", () => {
  expect(compared((_, n) => (n % 3 ? {} : { result: "refused" }))).toMatchObject({ proof: null, isDoubtful: false });
  expect(compared((isNew) => (isNew ? { result: "refused", visitor: 0 } : {}))).toMatchObject({
    proof: null,
    isDoubtful: true,
  });
});

test.each([
  ["all requests for a minute", 500, 100, true],
  ["all requests for a few seconds", 100, 100, false],
  ["half of the requests for a minute", 500, 50, false],
])("CANARY-10: refusals that a move explains, at %s (%i ms apart, %i of 100), stop it: %s", (_, ms, bad, isStopped) => {
  const comparison = compared((isNew, n) => ({ at: n * ms, ...(isNew && { result: "refused", refusal: "move" }) }));
  comparison.count("old", { ...noFigures(), statuses: [0, 100, 0, 0, 0] });
  comparison.count("new", { ...noFigures(), statuses: [0, 100 - bad, 0, bad, 0] });
  expect([comparison.proof !== null, comparison.isDoubtful]).toEqual([isStopped, bad > 50]);
});

test("CANARY-10: a missing script counts after its page, and once for each visitor", () => {
  const lacking = (visitorOf: (n: number) => number): VisitorComparison =>
    compared((isNew, n) => {
      const isScript = isNew && n % 8 === 4;
      return isScript ? { visitor: visitorOf(n), result: "refused", refusal: "file" } : {};
    });
  expect(lacking((n) => n - 4).proof).toMatchObject({ old: { failed: 0 } });
  expect(lacking(() => 0).proof).toBeNull();
});
