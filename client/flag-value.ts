/** Gives a flag's value the type of its fallback, which is the type that the program expects (CLIENT-7). */
import { booleanIn } from "../hub-core/base/input/boolean-text.ts";
import { type ExactNumber, readJson } from "./numbers.ts";

const NUMERAL = /^-?(0|[1-9]\d*)(\.\d+)?$/;

/**
 * Returns the `value` in an edge's answer. It is undefined if that value has no meaning in the fallback's type, like
 * the text `disabled`, which an `if` would count as true.
 */
export function valueLike(fallback: unknown, answer: string, exactNumber: ExactNumber | undefined): unknown {
  const valueIn = (convert?: ExactNumber): unknown => (readJson(answer, convert) as { value?: unknown }).value;
  const stored = valueIn();
  const wanted = kindOf(fallback);
  const found = kindOf(stored);
  if (wanted === "nothing" || wanted === found) return asBigint(exactNumber ? valueIn(exactNumber) : stored, fallback);
  if (found === "nothing" || found === "array" || found === "object") return undefined;
  // People type a flag without quotes, so the version 2 is stored as a number, and a number may arrive as a text.
  const text = String(valueIn(String));
  if (wanted === "string") return text;
  if (wanted === "boolean") return booleanIn(text);
  return wanted === "number" && NUMERAL.test(text) ? asBigint(readJson(text, exactNumber), fallback) : undefined;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return "nothing";
  return Array.isArray(value) ? "array" : typeof value === "bigint" ? "number" : typeof value;
}

function asBigint(value: unknown, fallback: unknown): unknown {
  if (typeof fallback !== "bigint" || typeof value !== "number") return value;
  return Number.isInteger(value) ? BigInt(value) : undefined;
}
