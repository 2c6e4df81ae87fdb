/** Parses and prints JSON without losing the digits of large numbers. */

/** Converts the text of a number that would not survive a round trip, such as 1234567890123456789 or 2.10. */
export type ExactNumber = (digits: string) => unknown;

/** An integer beyond 2^53 has at least 16 digits. */
const LONG_INTEGER = /(?<![\d.])\d{16}/;

/**
 * Like `JSON.parse`, but passes inexact numbers to `exactNumber`. Without that, an integer beyond 2^53 becomes a
 * `bigint`.
 */
export function readJson(text: string, exactNumber?: ExactNumber): unknown {
  // A reviver makes parsing several times slower.
  if (exactNumber === undefined && !LONG_INTEGER.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_name, value, context) => {
    if (typeof value !== "number") return value;
    // Older browsers pass no `context`, and ordinary reads must work there.
    if (exactNumber === undefined && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
    const { source } = context;
    const isInexact = isLargeInteger(source) || (exactNumber !== undefined && String(value) !== source);
    return isInexact ? (exactNumber ?? BigInt)(source) : value;
  });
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
  return JSON.stringify(value, function (this: Record<string, unknown>, name, member: unknown) {
    const digits = digitsOf?.(this, name, member) ?? (typeof member === "bigint" ? String(member) : undefined);
    if (digits !== undefined) return JSON.rawJSON(digits);
    // An invalid date has become null before this call.
    const isLost =
      typeof member === "number" ? !Number.isFinite(member) : member === null && this[name] instanceof Date;
    if (!isLost) return member;
    throw new TypeError(`${name || "the value"} is ${this[name]}, which JSON cannot hold: write null or a string`);
  });
}
