import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type CheckOutcome, checkProblem } from "./outcome.ts";

const URL = "https://shop.example/health";
const answered = (status: number): CheckOutcome => ({ kind: "answered", status, latencyMs: 5 });

test("each failure names its cause and the address as it was registered", () => {
  const outcomes: CheckOutcome[] = [
    { kind: "refused" },
    { kind: "refused", fault: "tls_failed" },
    { kind: "timeout" },
    answered(503),
    answered(526),
    { kind: "answered", status: 200, latencyMs: 5, body: "unfinished" },
  ];
  expect(outcomes.map((outcome) => checkProblem(outcome, URL, 800))).toEqual([
    `cannot connect to ${URL}: does anything listen there?`,
    `no TLS connection to ${URL}: is its certificate valid for this name and issued by a public authority?`,
    `no answer from ${URL} within 800 ms`,
    `HTTP 503 from ${URL}`,
    `HTTP 526 from ${URL}: its TLS certificate is not valid`,
    `the answer of ${URL} did not end within 800 ms`,
  ]);
  for (const status of [200, 204, 302]) expect(checkProblem(answered(status), URL, 800)).toBeNull();
});

test("a reason fits the field of the catalog, however long the address is and whatever it is written in", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme", minLength: 100, maxLength: 2_000 }), (path) => {
      const reason = checkProblem({ kind: "refused", fault: "tls_failed" }, `https://shop.example/${path}`, 800) ?? "";
      expect(new TextEncoder().encode(`endpoint: ${reason}`).length).toBeLessThanOrEqual(256);
      expect(reason).not.toContain("\u{fffd}");
    }),
    { numRuns: 100, seed: 1 },
  );
});
