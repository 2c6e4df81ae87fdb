/** Parses JSON without losing the digits of large or precise numbers. */
import { randomUuid } from "../lib/http/random-ids.ts";

/** Converts the text of a number that would not survive a round trip, such as 1234567890123456789 or 2.10. */
export type ExactNumber = (digits: string) => unknown;

/** A string, or a number. Strings are matched so that digits inside them stay as they are. */
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Like `JSON.parse`, but passes inexact numbers to `exactNumber`. It scans the text itself, because a reviver in Node
 * 20 does not receive a number's source text.
 */
export function readJson(text: string, exactNumber: ExactNumber | undefined): unknown {
  if (exactNumber === undefined) return JSON.parse(text);
  const found: string[] = [];
  const mark = randomUuid();
  const marked = text.replace(STRING_OR_NUMBER, (token) => {
    if (token.startsWith('"') || String(Number(token)) === token) return token;
    return `"${mark}${found.push(token) - 1}"`;
  });
  if (found.length === 0) return JSON.parse(text);
  return JSON.parse(marked, (_name, value: unknown) =>
    typeof value === "string" && value.startsWith(mark)
      ? exactNumber(found[Number(value.slice(mark.length))] ?? "")
      : value,
  );
}
