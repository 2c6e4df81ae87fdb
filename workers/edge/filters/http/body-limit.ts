/** Limits the size of request bodies. */
import type { MiddlewareHandler } from "hono";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import type { Log } from "../../../../hub-core/base/telemetry/log-events.ts";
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

/** The sync of another edge has metrics and decisions beside a full batch of traffic. */
export function bodyLimitOf(path: string): number {
  return takesKeys(path) || /^\/peer\/[^/]+\/sync$/.test(path) ? MAX_KEYS_BODY_BYTES : MAX_BODY_BYTES;
}

/** `larger` has the limits of the paths that take more than usual. */
export function bodyLimit(larger: ReadonlyMap<string, number>): MiddlewareHandler<EdgeEnv> {
  return async (c, next) => {
    const { req, env } = c;
    if (!req.raw.body) return next();
    const maxBytes = larger.get(req.path) ?? bodyLimitOf(req.path);
    const limited = await withinLimit(req.raw, maxBytes, Boolean(env.binding), env.telemetry.log);
    if (!(limited instanceof Request)) return sendProblem(c, limited);
    req.raw = limited;
    return next();
  };
}

/** Returns the request whose body can be read, or a problem. A service binding does not enforce Content-Length. */
export async function withinLimit(
  request: Request,
  maxBytes: number,
  isBound: boolean,
  log: Log,
): Promise<Request | Problem> {
  const length = statedLength(request.headers);
  const isStated = length !== null && !isBound;
  if ((isStated && length <= maxBytes) || !request.body) return request;
  const reader = request.body.getReader();
  const whole = isStated ? null : await readUpTo(reader, maxBytes);
  if (whole) return length === null || whole.size === length ? new Request(request, { body: whole }) : BODY_INCOMPLETE;
  await discardBody(reader, log);
  return bodyTooLarge(maxBytes);
}

/** Reads the whole body, or returns null if it exceeds `maxBytes`. */
async function readUpTo(reader: ReadableStreamDefaultReader<Uint8Array>, maxBytes: number): Promise<Blob | null> {
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (let size = 0; ;) {
    const { done, value } = await reader.read();
    if (done) return new Blob(parts);
    size += value.byteLength;
    if (size > maxBytes) return null;
    parts.push(new Uint8Array(value));
  }
}
