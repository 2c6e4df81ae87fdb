import type { Json } from "../types.ts";
import { plainNumber } from "./exact-json.ts";
import { parseJson } from "./parse-json.ts";

export function isJson(text: string): boolean {
  return parseJson(text) !== undefined;
}

/** True if JSON can represent the value. This function recurses, so check the nesting depth first. */
export function isJsonValue(value: unknown): value is Json {
  if (JSON.isRawJSON(value)) return Number.isFinite(plainNumber(value));
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return Number.isFinite(value);
    case "object":
      return value === null || Object.values(value).every(isJsonValue);
    default:
      return false;
  }
}
