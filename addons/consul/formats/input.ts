/** Reads parameters and bodies as leniently as Consul does. */
import { z } from "zod";
import { decodeText } from "../../../hub-core/base/input/decode-text.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { ConsulError } from "./http.ts";

export const NANOSECONDS_PER_MS = 1e6;
const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
const DURATION_PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|\u00B5s|ms|s|m|h)/gy;
const MAX_BLANK_DEPTH = 4;
const DEFAULT_WAIT_MS: DurationMs = 300_000;
const LONGEST_WAIT_MS: DurationMs = 600_000;
/**
 * Longest time that an edge holds a blocking query. It is below the 30 s for which a shutdown waits for open requests.
 */
export const EDGE_WAIT_MS: DurationMs = 20_000;

/** Parses Go's syntax, such as `1m30s`. Returns NaN for anything else. */
export function durationMs(text: string): DurationMs {
  if (text === "0") return 0;
  if (text.replace(DURATION_PART, "") !== "") return Number.NaN;
  const parts = [...text.matchAll(DURATION_PART)];
  return Math.round(parts.reduce((sum, [, n, unit]) => sum + Number(n) * UNIT_MS[unit as keyof typeof UNIT_MS], 0));
}

/** A duration in a body, in milliseconds. Go clients may send a number of nanoseconds. */
export function duration(): z.ZodType<DurationMs> {
  const error = "expected a duration such as 10s or 1m30s, and at most 500h";
  const inMs = (value: unknown): number =>
    typeof value === "number" ? Math.round(value / NANOSECONDS_PER_MS) : durationMs(String(value));
  // Allow at most 500 hours, because a timer overflows after 596.
  return z.preprocess(
    inMs,
    z
      .number({ error })
      .min(0, error)
      .max(500 * UNIT_MS.h, error),
  );
}

/** An object whose field names match in any letter case, with or without underscores. Null and "" mean absent. */
export function fields<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<z.output<z.ZodObject<Shape>>> {
  const names = new Map(Object.keys(shape).map((name) => [name.toLowerCase(), name]));
  return z.preprocess((input) => {
    if (typeof input !== "object" || input === null || Array.isArray(input)) return input;
    const given = Object.entries(input).filter(([, value]) => value !== null && value !== "");
    return Object.fromEntries(given.map(([name, value]) => [names.get(name.toLowerCase().replaceAll("_", "")), value]));
  }, z.object(shape));
}

/** Like `fields`, but refuses an unknown field that has a value, because it would have no effect. */
export function knownFields<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<z.output<z.ZodObject<Shape>>> {
  const known = Object.keys(shape).map((name) => name.toLowerCase());
  return z
    .unknown()
    .superRefine((input, context) => {
      if (typeof input !== "object" || input === null || Array.isArray(input)) return;
      for (const [name, value] of Object.entries(input))
        if (!known.includes(name.toLowerCase().replaceAll("_", "")) && !isBlank(value))
          context.addIssue(`unknown field ${JSON.stringify(name.slice(0, 64))}`);
    })
    .pipe(fields(shape));
}

/** Clients send the fields that their user has not set with Go's zero values. */
export function isBlank(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return !value;
  return depth < MAX_BLANK_DEPTH && Object.values(value).every((each) => isBlank(each, depth + 1));
}

/**
 * Parses and validates a JSON body. Ignores the content type, because `curl -d` and many clients send a wrong one. An
 * empty body counts as `{}`.
 */
export function parseBody<T>(body: Uint8Array, schema: z.ZodType<T>, parse: (text: string) => unknown = JSON.parse): T {
  const invalid = (reason: string): ConsulError => new ConsulError(400, `Request decode failed: ${reason}`);
  const decoded = decodeText(body);
  if (!decoded.ok) throw invalid(decoded.reason);
  let json: unknown;
  try {
    json = parse(decoded.text.trim() || "{}") ?? {};
  } catch (error) {
    throw invalid((error as Error).message);
  }
  const { data, error } = schema.safeParse(json);
  const issue = error?.issues[0];
  if (issue) throw invalid(`${issue.path.join(".") || "body"}: ${issue.message}`);
  return data as T;
}

/** Reads a boolean query parameter. One without a value, such as `?passing`, counts as true. */
export function booleanParameter(query: URLSearchParams, name: string): boolean {
  const value = query.get(name) ?? "false";
  if (/^(|1|t|true)$/i.test(value)) return true;
  if (/^(0|f|false)$/i.test(value)) return false;
  throw new ConsulError(400, `Invalid value for ?${name}: expected true or false`);
}

/** Validates an unsigned 64-bit integer. Returns it as a string, because a JavaScript number cannot hold 64 bits. */
export function uint64(text: string, name: string): string {
  if (/^\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n) return String(BigInt(text));
  throw new ConsulError(400, `Invalid ${name}: expected a whole number from 0 to 2^64 - 1`);
}

export interface Blocking {
  /** The index that the client has seen. With 0 the query does not block. */
  readonly index: number;
  readonly waitMs: DurationMs;
}

export function blockingOf(query: URLSearchParams): Blocking {
  const waitMs = durationMs(query.get("wait") ?? "");
  if (Number.isNaN(waitMs)) throw new ConsulError(400, "Invalid wait time: expected a duration such as 30s or 5m");
  const given = query.get("index") || "0";
  // Lua rounds an index of 15 digits or more, which a client may have kept from elsewhere.
  // Such a client gets the current answer and a new index.
  const index = /^\d(\.\d+)?e\+\d+$/.test(given) ? 0 : Number(uint64(given, "index"));
  return { index, waitMs: index === 0 ? 0 : Math.min(waitMs || DEFAULT_WAIT_MS, LONGEST_WAIT_MS) };
}
