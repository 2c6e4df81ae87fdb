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

test("a duration needs a unit, unless it is 0 or the flag's name has one", () => {
  const read = (text: string): number => durationMs(text, "--timeout");
  expect(["0", "60s", " 1 min ", "0.5s", "0,5s", "1m30s", "1 minute, 30 seconds"].map(read)).toEqual([
    0, 60_000, 60_000, 500, 500, 90_000, 90_000,
  ]);
  expect(durationMs("1500", "--ms", { namedUnit: "ms" })).toBe(1_500);
  for (const wrong of ["60", "0.5", "0,5", "", "-5", "soon", "5 parsecs", "1h later", "1e99", "1.2.3"])
    expect(() => read(wrong)).toThrow(`--timeout ${wrong}: expected a number and its unit`);
});

test.each([
  ["15000", { leastMs: 1_000, mostMs: 86_400_000 }, /Add the unit, as in 15000ms or 15000s$/],
  ["30", { leastMs: 1_000 }, /Add the unit, as in 30s or 30m$/],
  ["5000", { mostMs: 600_000 }, /Add the unit, as in 5000ms$/],
  ["0", { leastMs: 1_000 }, /as in 90s, 5m or 12h, 1s or more$/],
  ["5h", { mostMs: 600_000 }, /as in 90s or 5m, up to 10m$/],
])("the refusal of --ttl %s shows only values that the flag accepts", (text, rule, advice) => {
  expect(() => durationMs(text, "--ttl", rule)).toThrow(advice);
});
