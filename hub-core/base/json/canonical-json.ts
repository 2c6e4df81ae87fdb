/** Canonical JSON: object keys are sorted, so that equal values have equal text. */
import type { Json } from "../types.ts";

export function canonical(value: Json): string {
  if (value === null || typeof value !== "object" || JSON.isRawJSON(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical).join(",")}]`;
  const object = value as Readonly<Record<string, Json>>;
  const parts = Object.keys(object)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonical(object[key] as Json)}`);
  return `{${parts.join(",")}}`;
}
