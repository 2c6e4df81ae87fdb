/** Parses and prints JSON without losing the digits of large numbers. */
import { randomUuid } from "../lib/http/random-ids.ts";

/** Converts the text of a number that would not survive a round trip, such as 1234567890123456789 or 2.10. */
export type ExactNumber = (digits: string) => unknown;

/** A string, or a number. Strings are matched so that digits inside them stay as they are. */
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** An integer beyond 2^53 has at least 16 digits. */
const LONG_INTEGER = /(?<![\d.])\d{16}/;

/**
 * Like `JSON.parse`, but passes inexact numbers to `exactNumber`. Without that, an integer beyond 2^53 becomes a
 * `bigint`. It scans the text itself, because a reviver in Node 20 does not receive a number's source text.
 */
export function readJson(text: string, exactNumber?: ExactNumber): unknown {
  if (exactNumber === undefined && !LONG_INTEGER.test(text)) return JSON.parse(text);
  const found: string[] = [];
  const mark = randomUuid();
  const marked = text.replace(STRING_OR_NUMBER, (token) => {
    if (token.startsWith('"')) return token;
    const isInexact = isLargeInteger(token) || (exactNumber !== undefined && String(Number(token)) !== token);
    return isInexact ? `"${mark}${found.push(token) - 1}"` : token;
  });
  if (found.length === 0) return JSON.parse(text);
  return JSON.parse(marked, (_name, value: unknown) =>
    typeof value === "string" && value.startsWith(mark)
      ? (exactNumber ?? BigInt)(found[Number(value.slice(mark.length))] ?? "")
      : value,
  );
}

/** Also true for the few that JavaScript prints unchanged, so that the type of an id does not depend on its last digits. */
function isLargeInteger(token: string): boolean {
  return /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token));
}

/**
 * Like `JSON.stringify`, but prints a `bigint` as a number, and throws a `TypeError` for a number or a date that would
 * become null. `digitsOf` may choose the digits of any member.
 */
export function writeJson(
  value: unknown,
  digitsOf?: (holder: Record<string, unknown>, name: string, member: unknown) => string | undefined,
): string {
  let mark: string | undefined;
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, member: unknown) {
    const digits = digitsOf?.(this, name, member) ?? (typeof member === "bigint" ? String(member) : undefined);
    if (digits === undefined) {
      // An invalid date has become null before this call.
      const isLost =
        typeof member === "number" ? !Number.isFinite(member) : member === null && this[name] instanceof Date;
      if (!isLost) return member;
      throw new TypeError(`${name || "the value"} is ${this[name]}, which JSON cannot hold: write null or a string`);
    }
    // Node 20 lacks `JSON.rawJSON`.
    mark ??= randomUuid();
    return mark + digits;
  });
  return mark === undefined ? text : text.replace(new RegExp(`"${mark}([^"]+)"`, "g"), "$1");
}
