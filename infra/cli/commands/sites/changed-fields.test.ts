import { expect, test } from "vitest";
import { changedFields, failoverWarnings } from "./changed-fields.ts";

function printed(action: "add" | "change", ...all: (readonly [string, string | null, string | null])[]): string[] {
  const fields = all.map(([field, from, to]) => ({ field, from, to }));
  return changedFields({ action, kind: "service", name: "web", fields });
}

test("an addition shows what the file says, and neither defaults nor the coordinates of a place", () => {
  expect(printed("add", ["affinity", null, "none"], ["max_request_bytes", null, "1048576"])).toEqual([
    "max_request_size: 1MiB",
  ]);
  expect(printed("add", ["place", null, "Oslo"], ["coordinates.latitude", null, "59.9"])).toEqual(["place: Oslo"]);
});

test("a change shows both values, also a return to the default and a place that has moved", () => {
  expect(
    printed(
      "change",
      ["timeout_ms", "1500", "120000"],
      ["check.interval_ms", "2000", null],
      ["failover_after_ms", null, "90000"],
      ["promotion.timeout_ms", "5000", "60000"],
      ["paths./in_ms", "1", "2"],
      ["check.headers.wait_ms", null, "(secret)"],
      ["coordinates.latitude", "1", "2"],
      ["request_headers.x-key", "(secret)", "(secret)"],
    ),
  ).toEqual([
    "timeout: 1500ms → 2m",
    "check.interval: 2s → not set",
    "failover_after: not set → 90s",
    "promotion.timeout: 5s → 1m",
    "paths./in_ms: 1 → 2",
    "check.headers.wait_ms: not set → (secret)",
    "coordinates.latitude: 1 → 2",
    "request_headers.x-key: changed",
  ]);
});

test("turning single_active on or off causes a warning, and declaring a new service with it does not", () => {
  const warnings = (action: "add" | "change", field: string, from: string | null, to: string | null): string[] =>
    failoverWarnings({ action, kind: "service", name: "web", fields: [{ field, from, to }] });
  expect(warnings("change", "failover", null, "single_active")).toEqual([expect.stringContaining("open WebSockets")]);
  expect(warnings("change", "failover", "single_active", null)).toEqual([expect.stringContaining("former primary")]);
  expect(warnings("add", "failover", null, "single_active")).toEqual([]);
  expect(warnings("change", "automatic_failover", null, "false")).toEqual([]);
});

test("only the removal of a promotion warns of former primaries", () => {
  const warnings = (from: string | null, to: string | null): string[] =>
    failoverWarnings({
      action: "change",
      kind: "service",
      name: "web",
      fields: [{ field: "promotion.type", from, to }],
    });
  expect(warnings("agent", null)).toEqual([expect.stringContaining("a former primary of web is a standby again")]);
  expect([warnings(null, "agent"), warnings("agent", "webhook")]).toEqual([[], []]);
});

test("a place is printed with the city that it means", () => {
  expect(printed("add", ["place", null, "Aalborg"], ["coordinates.latitude", null, "57.05"])).toEqual([
    "place: Aalborg (Aalborg, DK)",
  ]);
  expect(printed("change", ["place", "Oslo", "se-sto"])).toEqual(["place: Oslo → se-sto (Stockholm, SE)"]);
});
