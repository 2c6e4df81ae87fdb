import { expect, test } from "vitest";
import type { IncidentReport } from "./records.ts";
import { impactOf } from "./wording.ts";

test.each([
  [111, 4, "At least 4 of 111 counted requests failed."],
  [3, 4, "At least 4 of 4 counted requests failed."],
  [1_000, 0, "None of 1,000 counted requests failed, but the count may be incomplete."],
  [0, 0, "No requests were counted, but the count may be incomplete."],
])("INC-9: the end of an incident gives %i requests and %i failures as a lower bound", (requests, failed, impact) => {
  const faults = [{ kind: "errors", seen: [], end: { at: 1, outcome: "recovered" } }];
  const tally = [{ namespace: "default", clusterId: null, requests, failed, failovers: 0 }];
  expect(impactOf({ faults, endedAt: 1 } as unknown as IncidentReport, tally)).toContain(impact);
});
