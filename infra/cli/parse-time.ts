/** Durations and points in time as people type them after a flag. */
import parseDuration, { type StringValue } from "ms";
import { usageError } from "../base/errors.ts";
import { progress } from "./output.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const FURTHEST_MS = 3_650 * DAY_MS;

interface DurationRule {
  /** The unit that the flag's name states, as in `--ms`. */
  readonly namedUnit?: "ms";
  readonly leastMs?: number;
  readonly mostMs?: number;
}

/** Accepts forms such as `90s`, `5 min` and `1.5 hours`. Only 0 needs no unit, because 15000 is 15 s or 4 hours. */
export function durationMs(text: string, flag: string, rule: DurationRule = {}): number {
  const { namedUnit, leastMs = 0, mostMs = Infinity } = rule;
  const typed = text.trim().toLowerCase();
  const bare = /^\d*\.?\d+$/.test(typed) ? Number(typed) : null;
  const fits = (amount: number | null): amount is number => amount !== null && amount >= leastMs && amount <= mostMs;
  const ms = bare === 0 || (bare !== null && namedUnit) ? bare : withUnit(typed);
  if (fits(ms)) return Math.round(ms);
  const least = leastMs > 0 ? `, ${spoken(leastMs)} or more` : "";
  const range =
    mostMs === Infinity ? least : `, ${leastMs > 0 ? `from ${spoken(leastMs)} to` : "up to"} ${spoken(mostMs)}`;
  const fitting = (examples: readonly string[]): string =>
    examples
      .filter((example) => fits(withUnit(example)))
      .join(", ")
      .replace(/, (?=[\w.]+$)/, " or ");
  const meant = bare !== null && ms === null && fitting(["ms", "s", "m"].map((unit) => `${bare}${unit}`));
  if (meant) throw usageError(`${flag} ${text}: expected a number and its unit. Add the unit, as in ${meant}`);
  if (/^[\d.,]+ ?(y|yrs?|years?|mo|months?)$/.test(typed))
    throw usageError(`${flag} ${text}: months and years differ in length. Expected days, as in 30d${range}`);
  const listed = fitting(["90s", "5m", "12h"]) || spoken(mostMs);
  throw usageError(`${flag} ${text}: expected a number and its unit, as in ${listed}${range}`);
}

/** Null unless `typed` is one number with its unit. The library would also take a bare or negative number, and years. */
function withUnit(typed: string): number | null {
  return /^[\d.]+ *[a-x]/.test(typed) ? (parseDuration(typed as StringValue) ?? null) : null;
}

/** Formats a duration in the largest unit that gives an integer. */
export function spoken(ms: number): string {
  const [size, name] = (
    [
      [DAY_MS, "d"],
      [HOUR_MS, "h"],
      [MINUTE_MS, "m"],
      [SECOND_MS, "s"],
    ] as const
  ).find(([size]) => ms >= size && ms % size === 0) ?? [1, "ms"];
  return `${ms / size}${name}`;
}

/** Parses a past time into ISO 8601. Accepts a duration (`5m`, `2 hours ago`), or a date in ISO 8601. */
export function pastTime(text: string, flag: string, now: number): string {
  const ago = withUnit(text.trim().toLowerCase().replace(/ ago$/, ""));
  if (ago !== null && ago <= now) return new Date(now - ago).toISOString();
  return dateAndTime(text, flag, "how long ago");
}

/** Like `pastTime`, but a duration (`2h`, `in 30 minutes`) counts forward from now. */
export function futureTime(text: string, flag: string, now: number): string {
  const typed = text.trim().toLowerCase();
  const ahead = typed === "now" ? 0 : withUnit(typed.replace(/^(in\s+|\+)/, ""));
  if (ahead !== null && ahead <= FURTHEST_MS) return new Date(now + ahead).toISOString();
  return dateAndTime(text, flag, "how long from now");
}

/** Without a zone, a date or a time is local, and the zone is printed. */
function dateAndTime(text: string, flag: string, relative: string): string {
  const typed = text.trim();
  // `PlainDateTime` would ignore an offset, and the name of a zone in brackets.
  const hasZone = /[t ].*[z+-]|\[/i.test(typed);
  let at: Date;
  try {
    // `Date` alone is too lenient. It reads "5" as May 2001.
    at = new Date((hasZone ? Temporal.Instant : Temporal.PlainDateTime).from(typed).toString());
  } catch {
    const forms = `2026-05-01, 2026-05-01T12:00Z, or ${relative}, as in 30m, 12h or 7d`;
    throw usageError(`${flag} ${text} is neither a date in ISO 8601 nor one number with its unit: write ${forms}`);
  }
  if (!hasZone) progress(`${flag} ${typed} is read in the time zone ${zoneAt(at)}, as ${at.toISOString()}`);
  return at.toISOString();
}

function zoneAt(at: Date): string | undefined {
  const format = new Intl.DateTimeFormat("en", { timeZoneName: "longOffset" });
  // A POSIX rule in TZ has no name.
  return format.resolvedOptions().timeZone ?? format.formatToParts(at).at(-1)?.value;
}
