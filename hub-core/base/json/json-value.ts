/**
 * Validates opaque JSON from users. Its size is limited, and so is its depth, because the code that reads it recurses.
 */
import { z } from "zod";
import { plainNumber } from "./exact-json.ts";

/** Maximum nesting depth of arrays and objects. */
export const MAX_DEPTH = 32;

const TOO_LARGE = "has a number beyond ±1.8e308, which most programs cannot read";

/**
 * Returns why a parsed JSON value is unacceptable, or null. It may be too large or too deep, or contain a number that
 * overflowed to Infinity.
 */
export function jsonFault(value: unknown, maxBytes: number): string | null {
  const fault = faultWithin(value, MAX_DEPTH);
  if (fault !== null) return fault;
  const bytes = jsonBytes(value);
  return bytes > maxBytes ? `${bytes} bytes of JSON, but the limit is ${maxBytes}` : null;
}

/** Returns the UTF-8 size of the value as JSON. Check the nesting depth first. */
export function jsonBytes(value: unknown): number {
  return new TextEncoder().encode(JSON.stringify(value ?? null)).length;
}

export function boundedJson<S extends z.ZodType>(schema: S, maxBytes: number) {
  return schema.superRefine((value, context) => {
    const fault = jsonFault(value, maxBytes);
    if (fault !== null) context.addIssue({ code: "custom", message: fault });
  });
}

export const anyJson = z.unknown().meta({ description: "Any JSON" });

/** Checks depth and number range breadth-first, so that deep nesting cannot overflow the stack. */
function faultWithin(value: unknown, limit: number): string | null {
  let level = [value].map(plainNumber);
  for (let depth = 0; level.length > 0; depth++) {
    if (level.some((each) => typeof each === "number" && !Number.isFinite(each))) return TOO_LARGE;
    const containers = level.filter((each): each is object => typeof each === "object" && each !== null);
    if (containers.length > 0 && depth === limit) return `nested more than ${limit} deep`;
    level = containers.flatMap((each) => Object.values(each).map(plainNumber));
  }
  return null;
}
