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
  for (const text of ["2026-03-16", "2026-03-16 00:00"]) {
    expect(read(text, "--from", NOW)).toBe("2026-03-16T07:00:00.000Z");
    expect(written).toHaveBeenLastCalledWith(
      expect.stringContaining(`${text} is read in the time zone America/Phoenix`),
    );
  }
  for (const text of ["2026-03-16 00:00Z", "2h"]) read(text, "--from", NOW);
  expect(written).toHaveBeenCalledTimes(2);
});

test.each([
  ["30m", "2026-05-01T11:30:00.000Z"],
  ["7d", "2026-04-24T12:00:00.000Z"],
  ["2 hours ago", "2026-05-01T10:00:00.000Z"],
  ["90 min", "2026-05-01T10:30:00.000Z"],
  ["2026-05-01T10:00:00+02:00", "2026-05-01T08:00:00.000Z"],
  ["2026-05-01T10:00:00.5+0200", "2026-05-01T08:00:00.500Z"],
  ["2026-05-01 09:00Z", "2026-05-01T09:00:00.000Z"],
])("--since %s is %s", (text, at) => {
  expect(pastTime(text, "--since", NOW)).toBe(at);
});

test.each([
  ...["", "5", "5x", "-5m", "1y", "1h30m", "999999999999d", "yesterday", "1777629600"],
  ...["12/11/2026", "25.12.2025", "May 1st, 2026", "2026-02-30", "2026-05-01T25:00Z"],
  ...["2026-05-01 10:00 UTC", "2026-05-01T10:00[Asia/Tokyo]"],
])("--since %s is refused with a form that works", (text) => {
  expect(() => pastTime(text, "--since", NOW)).toThrow(/neither a date in ISO 8601 nor one number with its unit.*12h/);
});

test("a duration needs a unit, unless it is 0 or the flag's name has one", () => {
  const read = (text: string): number => durationMs(text, "--timeout");
  expect(["0", "60s", " 1 min ", "0.5s", "1.5 minutes", "2W"].map(read)).toEqual([
    0, 60_000, 60_000, 500, 90_000, 1_209_600_000,
  ]);
  expect(durationMs("1500", "--ms", { namedUnit: "ms" })).toBe(1_500);
  for (const wrong of [
    "60",
    "0.5",
    "0,5",
    "0,5s",
    "1m30s",
    "-5s",
    "",
    "-5",
    "soon",
    "5 parsecs",
    "1h later",
    "1e99",
    "1.2.3",
  ])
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
