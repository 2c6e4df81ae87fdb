import { expect, test } from "vitest";
import { sideOf } from "./reasons.ts";

test("the reason names the client's side of a split, and whether it was kept", () => {
  expect(sideOf({ version: "^2.5", tags: ["gpu"], share: 0.05, kept: true })).toBe(
    "This client is one of the 5 % assigned to clusters with version ^2.5 and the tags gpu.",
  );
  expect(sideOf({ share: 0.95, kept: false })).toBe(
    "This client is one of the 95 % assigned to the clusters outside every traffic split. None of them is available, so it is routed to another cluster.",
  );
});
