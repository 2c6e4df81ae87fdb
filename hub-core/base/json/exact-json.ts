/**
 * Parses JSON without changing the digits of numbers. `JSON.parse` turns 1234567890123456789 into 1234567890123456800,
 * and 2.10 into 2.1. Such numbers become `JSON.rawJSON` objects here, which `JSON.stringify` writes back unchanged. All
 * other numbers stay ordinary numbers.
 */
import type { Json } from "../types.ts";

/** Types for ECMAScript's "JSON.parse source text access", which TypeScript's libraries do not include yet. */
declare global {
  interface RawJson {
    readonly rawJSON: string;
  }
  interface JSON {
    rawJSON(text: string): RawJson;
    isRawJSON(value: unknown): value is RawJson;
    parse(
      text: string,
      reviver: (name: string, value: unknown, context: { readonly source: string }) => unknown,
    ): unknown;
  }
}

/** Properties of a JSON text that are lost in `JSON.parse`. */
export interface JsonFacts {
  /** Total number of property names in all objects, including duplicates. */
  readonly names: number;
  /** Whether there is a number that JavaScript would write differently, such as 2.10. */
  readonly losesDigits: boolean;
}

const QUOTE = 34;
const PLUS = 43;
const MINUS = 45;
const POINT = 46;
const ZERO = 48;
const NINE = 57;
const COLON = 58;
const BACKSLASH = 92;
const E = 101;
/** The bit that converts an ASCII letter to lower case. */
const LOWER_CASE = 32;
/** Number of decimal digits that a JavaScript number always preserves. */
const SAFE_DIGITS = 15;

/**
 * Scans valid JSON character by character. That takes less than half the time of parsing, whereas a reviver takes
 * several times as long.
 */
export function jsonFacts(text: string): JsonFacts {
  let names = 0;
  let losesDigits = false;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code === QUOTE) i = endOfString(text, i);
    else if (code === COLON) names += 1;
    else if (code === MINUS || isDigit(code)) {
      const end = endOfNumber(text, i);
      losesDigits ||= !isPlain(text, i, end) && !isWrittenAgain(text.slice(i, end));
      i = end - 1;
    }
  }
  return { names, losesDigits };
}

function endOfString(text: string, start: number): number {
  let end = text.indexOf('"', start + 1);
  while (isEscaped(text, end)) end = text.indexOf('"', end + 1);
  return end;
}

function isEscaped(text: string, at: number): boolean {
  let backslashes = 0;
  while (text.charCodeAt(at - 1 - backslashes) === BACKSLASH) backslashes += 1;
  return backslashes % 2 === 1;
}

const isDigit = (code: number): boolean => code >= ZERO && code <= NINE;

function endOfNumber(text: string, start: number): number {
  let end = start + 1;
  while (end < text.length && isPartOfNumber(text.charCodeAt(end))) end += 1;
  return end;
}

function isPartOfNumber(code: number): boolean {
  return isDigit(code) || code === POINT || code === MINUS || code === PLUS || (code | LOWER_CASE) === E;
}

/** Fast path: true if the number is short and simple enough that JavaScript certainly prints it unchanged. */
function isPlain(text: string, start: number, end: number): boolean {
  const first = text.charCodeAt(start) === MINUS ? start + 1 : start;
  if (end - first > SAFE_DIGITS) return false;
  let hasPoint = false;
  for (let i = first; i < end; i++) {
    const code = text.charCodeAt(i);
    if (code === POINT) hasPoint = true;
    else if (!isDigit(code)) return false;
  }
  // -0, 2.10 and 0.0000001 are written as 0, 2.1 and 1e-7.
  if (!hasPoint) return first === start || text.charCodeAt(first) !== ZERO;
  return text.charCodeAt(end - 1) !== ZERO && (text.charCodeAt(first) !== ZERO || text.charCodeAt(first + 2) !== ZERO);
}

const isWrittenAgain = (number: string): boolean => String(Number(number)) === number;

/**
 * Parses JSON and preserves the digits of numbers. Throws like `JSON.parse`, or a `RangeError` for extremely deep
 * nesting.
 */
export function parseExactly(text: string): Json {
  const value = JSON.parse(text) as Json;
  return jsonFacts(text).losesDigits ? (JSON.parse(text, keepDigits) as Json) : value;
}

function keepDigits(_name: string, value: unknown, { source }: { readonly source: string }): unknown {
  return typeof value === "number" && String(value) !== source ? JSON.rawJSON(source) : value;
}

/** Normalises the numbers in a JSON text, so that 1.0 and 1e0 both become 1. */
export function plainestSpelling(text: string): string {
  return jsonFacts(text).losesDigits ? JSON.stringify(JSON.parse(text, plainest)) : text;
}

function plainest(_name: string, value: unknown, { source }: { readonly source: string }): unknown {
  if (typeof value !== "number") return value;
  const decimal = decimalOf(source);
  return decimalOf(String(value)) === decimal ? value : JSON.rawJSON(decimal);
}

/** Normalises a number to its significant digits and an exponent. For example, 2.10 becomes 21e-1. */
function decimalOf(number: string): string {
  const [, sign = "", whole = "", fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(number) ?? [];
  const digits = `${whole}${fraction}`.replace(/^0+/, "");
  const short = digits.replace(/0+$/, "");
  return short === "" ? "0" : `${sign}${short}e${Number(exponent) - fraction.length + digits.length - short.length}`;
}

/**
 * True if the value contains a `JSON.rawJSON` number. It uses plain loops, because `Object.values` is several times
 * slower.
 */
export function hasExactNumber(value: unknown): boolean {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return false;
  if (Array.isArray(value)) {
    for (const each of value) if (hasExactNumber(each)) return true;
    return false;
  }
  if (JSON.isRawJSON(value)) return true;
  const members = value as Readonly<Record<string, unknown>>;
  for (const name in members) if (hasExactNumber(members[name])) return true;
  return false;
}

/** Converts a `JSON.rawJSON` number to an ordinary one, for fields in which 5.0 and 5 are equivalent. */
export function plainNumber(value: unknown): unknown {
  // The client's local routing also calls this in browsers that have no such numbers.
  return JSON.isRawJSON?.(value) ? Number(value.rawJSON) : value;
}
