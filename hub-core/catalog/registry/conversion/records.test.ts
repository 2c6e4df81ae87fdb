import { expect, test } from "vitest";
import { NO_DECISIONS } from "../../../base/wire/decisions.ts";
import { holderOf } from "../model/merge.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { mergeRecords, withDecisions } from "./records.ts";

test.each([
  [15, "lab"],
  [30, "shop"],
])(
  "REG-16: against an older hub whose last request was at %i, the id goes to %s, as that hub sees it",
  (directedAt, holder) => {
    const older = clusterRecord({ namespace: "shop", registeredAt: 10, directedAt });
    const newer = withDecisions(clusterRecord({ namespace: "lab", registeredAt: 20 }), NO_DECISIONS);
    expect(
      holderOf(
        mergeRecords([
          { origin: "a", body: older },
          { origin: "b", body: newer },
        ]),
      ),
    ).toBe(holder);
  },
);
