import { expect, test } from "vitest";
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
