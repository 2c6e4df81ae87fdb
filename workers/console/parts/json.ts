/** Parses and formats JSON values for forms and tables. */
import { parseExactly } from "../../../hub-core/base/json/exact-json.ts";
import { refusedInput } from "../api.ts";

const SHOWN = 80;

/** Parses JSON with exact numbers. Input that does not look like JSON is treated as a string. */
export function jsonOf(text: string): unknown {
  try {
    return parseExactly(text);
  } catch (error) {
    if (!/^\s*[[{"]/.test(text)) return text;
    const detail = error instanceof Error ? error.message : String(error);
    throw refusedInput("Invalid JSON", detail);
  }
}

export function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? "";
  return text.length > SHOWN ? `${text.slice(0, SHOWN)}…` : text;
}

export const pretty = (value: unknown): string => JSON.stringify(value, null, 2);
