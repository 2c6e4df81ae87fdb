import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { durationMs, futureTime, pastTime } from "./parse-time.ts";

const NOW = Date.UTC(2026, 4, 1, 12);

beforeEach(() => {
  vi.stubEnv("TZ", "UTC");
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([pastTime, futureTime])("dates and times without a zone are local, and the zone is printed (%#)", (read) => {
  vi.stubEnv("TZ", "America/Phoenix");
  const written = vi.mocked(process.stderr.write);
  for (const text of ["2026-03-16", "2026-03-16 00:00", "16.3.2026", "March 16, 2026"]) {
    expect(read(text, "--from", NOW)).toBe("2026-03-16T07:00:00.000Z");
    expect(written).toHaveBeenLastCalledWith(
      expect.stringContaining(`${text} is read in the time zone America/Phoenix`),
    );
  }
  for (const text of ["2026-03-16 00:00Z", "2h"]) read(text, "--from", NOW);
  expect(written).toHaveBeenCalledTimes(4);
});

test.each([
  ["30m", "2026-05-01T11:30:00.000Z"],
  ["7d", "2026-04-24T12:00:00.000Z"],
  ["2 hours ago", "2026-05-01T10:00:00.000Z"],
  ["1h 30 min", "2026-05-01T10:30:00.000Z"],
  ["2026-05-01T10:00:00+02:00", "2026-05-01T08:00:00.000Z"],
  ["2026-05-01T10:00:00.5+0200", "2026-05-01T08:00:00.500Z"],
  ["2026-05-01 9:00Z", "2026-05-01T09:00:00.000Z"],
  ["2026/4/30", "2026-04-30T00:00:00.000Z"],
  ["Fri, 01 May 2026 10:00:00 GMT", "2026-05-01T10:00:00.000Z"],
  ["May 1st, 2026", "2026-05-01T00:00:00.000Z"],
  ["1-Apr-2026 10:00 UTC", "2026-04-01T10:00:00.000Z"],
  ["25.12.2025", "2025-12-25T00:00:00.000Z"],
  ["12/25/2025 10:00Z", "2025-12-25T10:00:00.000Z"],
  ["4.4.26", "2026-04-04T00:00:00.000Z"],
  ["1777629600", "2026-05-01T10:00:00.000Z"],
  ["1777629600000", "2026-05-01T10:00:00.000Z"],
])("--since %s is %s", (text, at) => {
  expect(pastTime(text, "--since", NOW)).toBe(at);
});

test.each([
  ["5", "5 of what?"],
  ["12/11/2026", "2026-11-12 or 2026-12-11"],
  ["30.2.2026", "Write"],
  ["13/13/2026", "Write"],
  ["1-2-26", "2026-02-01 or 2026-01-02"],
  ["2026-02-30", "is not a time"],
  ["2026-05-01T25:00Z", "is not a time"],
  ["1 Foo 2026", "is not a time"],
  ["5x", "is not a time"],
  ["999999999999d", "is not a time"],
  ["yesterday", "12h"],
  ["", "is not a time"],
])("--since %s is refused with a form that works", (text, reason) => {
  expect(() => pastTime(text, "--since", NOW)).toThrow(reason);
});

test("a duration has a unit, or the one that its flag is documented with", () => {
  const seconds = (text: string): number => durationMs(text, "--timeout", { unit: "s" });
  expect(["60", "60s", " 1 min ", "0.5", "0,5", "1m30s", "1 minute, 30 seconds"].map(seconds)).toEqual([
    60_000, 60_000, 60_000, 500, 500, 90_000, 90_000,
  ]);
  expect(durationMs("1500", "--ttl", { unit: "ms" })).toBe(1_500);
  expect(() => durationMs("12", "--expires", {})).toThrow("a number and its unit, as in 90s, 5m or 12h");
  expect(() => durationMs("700", "--timeout", { unit: "s", mostMs: 600_000 })).toThrow("up to 10m");
  for (const wrong of ["", "-5", "soon", "5 parsecs", "1h later", "1e99", "1.2.3"])
    expect(() => seconds(wrong)).toThrow(`--timeout ${wrong}`);
});

test("a refusal names the unit in which a bare number was read", () => {
  expect(() => durationMs("30", "--ttl", { unit: "ms", leastMs: 1_000 })).toThrow(
    "--ttl 30 is read as 30 milliseconds. Expected a time with its unit, 1s or more, such as 30s",
  );
  expect(() => durationMs("5000", "--wait", { unit: "s", mostMs: 600_000 })).toThrow(/5000 seconds.*such as 5000ms/);
  expect(() => durationMs("5h", "--wait", { unit: "s", mostMs: 600_000 })).toThrow("as in 90s or 5m, up to 10m");
});

test("only a bare number of a few milliseconds gets a note", () => {
  const written = vi.mocked(process.stderr.write);
  for (const text of ["5ms", "5s", "0", "5000"]) durationMs(text, "--max-age", { unit: "ms" });
  durationMs("5", "--timeout", { unit: "s" });
  expect(written).not.toHaveBeenCalled();
  expect(durationMs("5", "--max-age", { unit: "ms" })).toBe(5);
  expect(written).toHaveBeenCalledWith(expect.stringContaining("read as 5 milliseconds. Write 5s"));
});
