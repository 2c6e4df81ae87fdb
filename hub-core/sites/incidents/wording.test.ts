import { expect, test } from "vitest";
import type { Report } from "../../base/wire/incident-records.ts";
import { type Diagnosis, detailOf } from "../passive-health/diagnosis.ts";
import { impactOf } from "./wording.ts";

test.each([
  ["unanswered", "An unknown number of requests were slow, hung or broke off."],
  ["cut", "An unknown number of requests were slow, hung or broke off."],
  ["failed", "No requests were counted during that time."],
])("the end of an incident gives a count only if that includes requests that were %s", (result, impact) => {
  const detail = detailOf({ run: [{ result }], bad: [{ result }] } as unknown as Diagnosis);
  const faults = [{ kind: "errors", seen: [{ detail }], end: { at: 1, outcome: "recovered" } }];
  expect(impactOf({ faults, endedAt: 1 } as unknown as Report, [])).toBe(impact);
});
