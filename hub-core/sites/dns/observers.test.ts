import { expect, test } from "vitest";
import type { HubView } from "../../base/machine/catalog-view.ts";
import { observersAmong } from "./observers.ts";

test.each([
  ["alive left", true],
  ["alive alive left", true],
  ["alive failed left", false],
])("DNS-5: a region that was shut down still counts: %s", (states, mayWrite) => {
  const record = {};
  const hubs = states
    .split(" ")
    .map((state, i) => ({ hubId: `h${i}`, region: `r${i}`, tier: "regional", state, record }));
  expect(observersAmong(hubs as HubView[], false).mayWrite).toBe(mayWrite);
});
