/** Write preconditions: conditional headers (RFC 9110 §13) and fencing tokens. */
import { z } from "@hono/zod-openapi";
import type { Expectation, Fence } from "../../../../../hub-core/protocols/consensus/requests.ts";
import { idempotencyHeader } from "../../../filters/http/index.ts";
import { keySchema } from "./keys.ts";

/**
 * Unlike RFC 9110 §13.1.1, this accepts a weak tag. Cloudflare and other proxies weaken the ETag of a response that they
 * compress, and the tag still names exactly one version.
 */
const ifMatch = z
  .string()
  .refine((tag) => tag !== "*", '* is not supported: read the key and send its version, as in "3"')
  .refine(
    (tag) => tag === "*" || /^(?:W\/)?"[1-9]\d{0,14}"$/.test(tag),
    'expected one version in quotes, as in the key\'s ETag: "3"',
  )
  .optional()
  .openapi({ description: "Apply the request only if the key has this version (its ETag)", example: '"3"' });

const ifAbsent = z
  .string()
  .refine(
    (tag) => tag === "*",
    "only * is supported, which requires that the key is absent. Use If-Match for a version",
  )
  .optional()
  .openapi({ description: "`*` applies the request only if the key does not exist" });

export const writeHeadersSchema = idempotencyHeader
  .extend({ "if-match": ifMatch, "if-none-match": ifAbsent })
  .refine((headers) => headers["if-match"] === undefined || headers["if-none-match"] === undefined, {
    path: ["if-none-match"],
    message: "cannot be combined with If-Match",
  });

export type ConditionalHeaders = z.output<typeof writeHeadersSchema>;

/** Returns undefined for an unconditional write. */
export function expectationOf(headers: ConditionalHeaders): Expectation | undefined {
  const version = headers["if-match"];
  if (version !== undefined) return { version: Number(version.split('"')[1]) };
  return headers["if-none-match"] === undefined ? undefined : { version: 0 };
}

/** Parses `{key}@{token}`. It splits at the last @, because keys may contain one. */
export const fenceSchema = z
  .string()
  .transform((text, context): Fence => {
    const [, key = "", token = ""] = /^(.*)@(\d{1,15})$/s.exec(text) ?? [];
    const valid = keySchema.safeParse(key);
    if (valid.success && token !== "") return { key, token: Number(token) };
    context.addIssue("expected KEY@FENCING_TOKEN, as in locks/a@17");
    return z.NEVER;
  })
  .optional()
  .openapi({
    type: "string",
    description: "`{key}@{fencing_token}`. Apply the request only while that lock is held with that token",
    example: "locks/a@17",
  });
