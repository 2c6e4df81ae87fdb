/** Durations and points in time as people type them after a flag. */
import { usageError } from "../base/errors.ts";
import { progress } from "./output.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const FURTHEST_MS = 3_650 * DAY_MS;

const UNITS: readonly (readonly [pattern: RegExp, ms: number])[] = [
  [/^(ms|msecs?|millis|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, SECOND_MS],
  [/^(m|mins?|minutes?)$/, MINUTE_MS],
  [/^(h|hrs?|hours?)$/, HOUR_MS],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|wks?|weeks?)$/, 7 * DAY_MS],
];

interface DurationRule {
  /** The unit that the flag's name states, as in `--ms`. */
  readonly namedUnit?: "ms";
  readonly leastMs?: number;
  readonly mostMs?: number;
}

/** Accepts forms such as `90s`, `5 min`, `1h30m` and `1,5 hours`. Only 0 needs no unit, because 15000 is 15 s or 4 hours. */
export function durationMs(text: string, flag: string, rule: DurationRule = {}): number {
  const { namedUnit, leastMs = 0, mostMs = Infinity } = rule;
  const typed = text.trim().toLowerCase();
  const bare = /^(\d+([.,]\d+)?|[.,]\d+)$/.test(typed) ? Number(typed.replace(",", ".")) : null;
  const fits = (amount: number | null): amount is number => amount !== null && amount >= leastMs && amount <= mostMs;
  const ms = bare === 0 || (bare !== null && namedUnit) ? bare : sumOf(typed);
  if (fits(ms)) return Math.round(ms);
  const least = leastMs > 0 ? `, ${spoken(leastMs)} or more` : "";
  const range =
    mostMs === Infinity ? least : `, ${leastMs > 0 ? `from ${spoken(leastMs)} to` : "up to"} ${spoken(mostMs)}`;
  const fitting = (examples: readonly string[]): string =>
    examples
      .filter((example) => fits(sumOf(example)))
      .join(", ")
      .replace(/, (?=[\w.]+$)/, " or ");
  const meant = bare !== null && ms === null && fitting(["ms", "s", "m"].map((unit) => `${bare}${unit}`));
  if (meant) throw usageError(`${flag} ${text}: expected a number and its unit. Add the unit, as in ${meant}`);
  if (/^[\d.,]+ ?(y|yrs?|years?|mo|months?)$/.test(typed))
    throw usageError(`${flag} ${text}: months and years differ in length. Expected days, as in 30d${range}`);
  const listed = fitting(["90s", "5m", "12h"]) || spoken(mostMs);
  throw usageError(`${flag} ${text}: expected a number and its unit, as in ${listed}${range}`);
}

/** Adds up the parts of a duration such as `1h30m`. Returns null for invalid syntax. */
function sumOf(typed: string): number | null {
  const parts = [...typed.matchAll(/(\d+(?:[.,]\d+)?)\s*([a-z]+)[\s,]*/g)];
  if (parts.length === 0 || parts.map(([part]) => part).join("") !== typed) return null;
  let sum = 0;
  for (const [, amount = "", name = ""] of parts) {
    const unit = UNITS.find(([pattern]) => pattern.test(name));
    if (!unit) return null;
    sum += Number(amount.replace(",", ".")) * unit[1];
  }
  return sum;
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

const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/**
 * Parses a past time into ISO 8601. Accepts a duration (`5m`, `2 hours ago`), a Unix time in seconds or milliseconds,
 * or an unambiguous date. `Date.parse` is too lenient: it reads "5" as May 2001.
 */
export function pastTime(text: string, flag: string, now: number): string {
  const typed = text.trim().replace(/\s+/g, " ");
  const ago = sumOf(typed.toLowerCase().replace(/ ago$/, ""));
  if (ago !== null && ago <= now) return new Date(now - ago).toISOString();
  return dateAndTime(text, flag, "how long ago");
}

/** Like `pastTime`, but a duration (`2h`, `in 30 minutes`) counts forward from now. */
export function futureTime(text: string, flag: string, now: number): string {
  const typed = text.trim().toLowerCase();
  const ahead = typed === "now" ? 0 : sumOf(typed.replace(/^(in\s+|\+)/, ""));
  if (ahead !== null && ahead <= FURTHEST_MS) return new Date(now + ahead).toISOString();
  return dateAndTime(text, flag, "how long from now");
}

function dateAndTime(text: string, flag: string, relative: string): string {
  const typed = text.trim().replace(/\s+/g, " ");
  const forms = `2026-05-01, 2026-05-01T12:00Z, or ${relative}, as in 30m, 12h or 7d`;
  if (/^(\d{10}|\d{13})$/.test(typed)) return new Date(Number(typed.padEnd(13, "0"))).toISOString();
  const at = timeOf(isoDateFirst(typed));
  if (at !== null) return announceZone(at, `${flag} ${typed}`);
  if (/^\d+([.,]\d+)?$/.test(typed)) throw usageError(`${flag} ${text}: ${text} of what? Write ${forms}`);
  const [part = "", a = "", b = "", year = ""] = /^(\d{1,2})[./-](\d{1,2})[./-](\d{4}|\d\d)\b/.exec(typed) ?? [];
  if (year === "") throw usageError(`${flag} ${text} is not a time: write ${forms}`);
  const readings = [`${b}-${a}`, `${a}-${b}`].filter((date) => Number(date.split("-")[0]) <= 12);
  const dates = [...new Set(readings)].map((date) => `${year.padStart(4, "20")}-${date.replace(/\b\d\b/g, "0$&")}`);
  const [only, other] = dates;
  const meant = only === undefined || other !== undefined ? null : timeOf(`${only}${typed.slice(part.length)}`);
  if (meant !== null) return announceZone(meant, `${flag} ${typed}`);
  throw usageError(`${flag} ${text}: does the day or the month come first? Write ${dates.join(" or ") || forms}`);
}

interface Reading {
  readonly at: number;
  readonly isLocal: boolean;
}

/** Returns the time in ISO 8601. Prints the zone if the user has not named one. */
function announceZone({ at, isLocal }: Reading, typed: string): string {
  const iso = new Date(at).toISOString();
  if (!isLocal) return iso;
  const format = new Intl.DateTimeFormat("en", { timeZoneName: "longOffset" });
  // A POSIX rule in TZ has no name.
  const zone = format.resolvedOptions().timeZone ?? format.formatToParts(at).at(-1)?.value;
  progress(`${typed} is read in the time zone ${zone}, as ${iso}`);
  return iso;
}

/** Rewrites a leading date with a month name, such as `May 1, 2026`, in ISO form. Other text is unchanged. */
function isoDateFirst(typed: string): string {
  const date =
    /^(?:[a-z]{3,9},? )?(?:(\d{1,2})(?:st|nd|rd|th)?[ -]([a-z]{3,9})|([a-z]{3,9}) (\d{1,2})(?:st|nd|rd|th)?),?[ -](\d{4}),?/i;
  const [part = "", dayFirst, nameAfter, nameFirst, dayAfter, year] = date.exec(typed) ?? [];
  const month = MONTHS.indexOf((nameAfter ?? nameFirst ?? "").slice(0, 3).toLowerCase()) + 1;
  if (month === 0) return typed;
  const digits = [month, dayFirst ?? dayAfter].map((each) => String(each).padStart(2, "0"));
  return `${year}-${digits.join("-")}${typed.slice(part.length)}`;
}

const DATE = /^(\d{4})[-/](\d{1,2})(?:[-/](\d{1,2}))?/;
const TIME = /^[t ](\d{1,2})(:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:(z|utc|gmt)|([+-]\d\d):?(\d\d)?)?$/i;

/** Returns null for an invalid date. Without a zone, dates and times are local. */
function timeOf(typed: string): Reading | null {
  const [written = "", year, month = "", day = "01"] = DATE.exec(typed) ?? [];
  if (year === undefined) return null;
  const date = `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}`;
  const midnight = new Date(`${date}T00:00Z`);
  if (Number.isNaN(midnight.getTime()) || midnight.toISOString().slice(0, 10) !== date) return null;
  const [, hour, minutes = "", utc, hoursAhead, minutesAhead = "00"] =
    TIME.exec(typed.slice(written.length) || " 00:00") ?? [];
  if (hour === undefined) return null;
  const zone = hoursAhead === undefined ? utc && "Z" : `${hoursAhead}:${minutesAhead}`;
  const at = Date.parse(`${date}T${hour.padStart(2, "0")}${minutes}${zone ?? ""}`);
  return Number.isNaN(at) ? null : { at, isLocal: zone === undefined };
}
