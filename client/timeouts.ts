/** Timeouts after which the client fails over to another edge. */

import { MAX_SERVICE_TIMEOUT_MS } from "../hub-core/base/config/proxy-limits.ts";

export const ANSWER_WITHIN_MS = 15_000;
/** The TTL of a lock or a registration. Half of it covers the election of a new leader among the hubs. */
export const DEFAULT_TTL_MS = 15_000;
/** A proxied request tests its edge after this time, and again after each doubling. The service's own limit ends it. */
export const TEST_EDGE_AFTER_MS = 130_000;
/** It exceeds the longest timeout that a service can have, so the edge reports a timeout first. */
export const SERVICE_WITHIN_MS: number = MAX_SERVICE_TIMEOUT_MS + 60_000;
/** An apply may check new clusters before it stores them, and then waits until hubs have registered them. */
export const APPLY_WITHIN_MS = 60_000;
/** Slowest expected upload rate. The proxy uses the same value. */
const LEAST_BYTES_PER_SECOND = 32 * 1_024;

/** Extra time allowed for uploading `body`. Null for a stream without a `Content-Length`. */
export function uploadMs(body: unknown, contentLength: string | null = null): number | null {
  const bytes = bytesOf(body) ?? (Number(contentLength) || null);
  return bytes === null ? null : (bytes / LEAST_BYTES_PER_SECOND) * 1_000;
}

function bytesOf(body: unknown): number | null {
  if (body === null || body === undefined) return 0;
  if (body instanceof ReadableStream) return null;
  if (body instanceof Blob) return body.size;
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body)) return body.byteLength;
  if (body instanceof FormData) return [...body.values()].reduce((sum, part) => sum + (bytesOf(part) ?? 0), 0);
  return String(body).length;
}
