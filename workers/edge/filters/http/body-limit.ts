/** Limits the size of request bodies. */
import type { Context, MiddlewareHandler } from "hono";
import { BODY_INCOMPLETE, bodyTooLarge } from "../../../../lib/http/problem.ts";
import { statedLength } from "../../../../lib/http/request-head.ts";
import { discardBody } from "../../../base/discard-body.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { sendProblem } from "./problem.ts";

export const MAX_BODY_BYTES = 256 * 1_024;
/** The limit for requests that write strong keys. It holds the largest value. */
export const MAX_KEYS_BODY_BYTES = 768 * 1_024;
/** Maximum size of one backup: a full group plus JSON overhead. */
export const MAX_BACKUP_BYTES = 64 * 1_024 * 1_024;

const KEY_PATHS = /^\/(api\/(state\/|transactions$)|v1\/+(kv\/|txn$))/;

export function takesKeys(path: string): boolean {
  return KEY_PATHS.test(path);
}

export function bodyLimit(maxBytes: number): MiddlewareHandler<EdgeEnv> {
  return async (c, next) => {
    const { body, headers } = c.req.raw;
    if (!body) return next();
    const length = statedLength(headers);
    // A service binding does not enforce Content-Length.
    if (length !== null && !c.env.binding) {
      return length <= maxBytes ? next() : refuseLarge(c, maxBytes, body.getReader());
    }
    const reader = body.getReader();
    const whole = await readUpTo(reader, maxBytes);
    if (!whole) return refuseLarge(c, maxBytes, reader);
    if (length !== null && whole.size !== length) return sendProblem(c, BODY_INCOMPLETE);
    c.req.raw = new Request(c.req.raw, { body: whole });
    return next();
  };
}

/** Discards the `rest` of the body, then responds with 413. */
async function refuseLarge(
  c: Context<EdgeEnv>,
  maxBytes: number,
  rest: ReadableStreamDefaultReader<Uint8Array>,
): Promise<Response> {
  await discardBody(rest, c.env.telemetry.log);
  return sendProblem(c, bodyTooLarge(maxBytes));
}

/** Reads the whole body, or returns null if it exceeds `maxBytes`. */
async function readUpTo(reader: ReadableStreamDefaultReader<Uint8Array>, maxBytes: number): Promise<Blob | null> {
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (let size = 0; ; ) {
    const { done, value } = await reader.read();
    if (done) return new Blob(parts);
    size += value.byteLength;
    if (size > maxBytes) return null;
    parts.push(new Uint8Array(value));
  }
}
