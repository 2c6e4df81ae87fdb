/** Retry policy: which requests may be retried, and after what delay. */

import type { ErrorCode } from "../hub-core/base/error-codes.ts";
import type { Problem as EdgeProblem } from "../hub-core/base/problem.ts";
import { type Backoff, delayOf } from "../hub-core/base/time/backoff.ts";
import { parseRetryAfter } from "../lib/http/retry-after.ts";
import { type Problem, ProxyError } from "./errors.ts";

const RETRY: Backoff = { firstMs: 100, longestMs: 5_000 };
/** A response with a longer Retry-After is returned to the caller instead of being retried. */
const LONGEST_RETRY_AFTER_MS = 10_000;

/** Idempotent methods (RFC 9110 §9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);
/** Error codes that are not retried despite their status, because an immediate retry would not help. */
const SETTLED: ReadonlySet<string> = new Set<ErrorCode>([
  "endpoint_not_http",
  "no_eligible_cluster",
  "outcome_unknown",
  "records_missing",
  "region_removed",
  "stale",
  "too_many_canaries",
]);
/** With the status 503, these prove that nothing was applied. */
const UNAPPLIED: ReadonlySet<string> = new Set<ErrorCode>([
  "backup_incomplete",
  "catalog_unavailable",
  "hub_left",
  "hub_outdated",
  "hub_starting",
  "issuer_unreachable",
  "no_active_cluster",
  "no_path",
  "no_quorum",
  "no_region",
  "overloaded",
  "owner_unsettled",
  "region_removed",
  "session_unavailable",
  "too_many_connections",
  "too_many_links",
]);
/** Node error codes which prove that no connection was made, so the request was not sent. */
const NOT_CONNECTED = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|CONNECT_TIMEOUT/;
const GROUP_ROUTES = /^\/api\/(?:state|transactions|leases|consensus)(?:[/?]|$)/;
const SIGNS_OF_LIFE = /^\/api\/(?:leases\/|clusters\/[^/]+\/heartbeat)|^\/v1\/session\/renew\//;

export interface Sent {
  readonly method: string;
  readonly path: string;
  readonly headers: Headers;
  body: unknown;
  /** True for a visitor's request. Only the visitor knows whether its write may be applied twice. */
  readonly isForwarded?: boolean | undefined;
  /** Set once an attempt may have been applied although no result arrived. */
  isInDoubt?: boolean;
}

/**
 * Whether the request is safe to send twice. Eventual writes are not: another hub would not know the Idempotency-Key
 * and would apply them again.
 */
export function mayRepeat({ method, path, headers, body, isForwarded }: Sent): boolean {
  if (body instanceof ReadableStream || (isForwarded && !isRead(method))) return false;
  if (path.startsWith("/api/state/") && method !== "GET" && path.includes("consistency=eventual")) return false;
  // A service may have applied its PUT or DELETE, and a repeat could overwrite newer data at another cluster.
  const isIdempotent = path.startsWith("/proxy/") ? isRead(method) : IDEMPOTENT.has(method);
  return isIdempotent || headers.has("idempotency-key");
}

/**
 * Whether a group applies this request, so that a retry needs an Idempotency-Key. Lease renewals are left out. They are
 * idempotent and frequent, and the group would have to store every key.
 */
export function isGroupWrite(sent: Sent): boolean {
  const { method, path } = sent;
  if (!GROUP_ROUTES.test(path) || !mayRepeat(sent)) return false;
  return method === "POST" || method === "DELETE" || (method === "PUT" && path.startsWith("/api/state/"));
}

export function isRead(method: string): boolean {
  return ["GET", "HEAD", "OPTIONS"].includes(method);
}

export function isRenewal({ method, path }: Sent): boolean {
  return method === "PUT" && SIGNS_OF_LIFE.test(path);
}

/** Heartbeats and renewals are left out, because their callers just send the next one. */
export function isChange({ method, path }: Sent): boolean {
  return !isRead(method) && !SIGNS_OF_LIFE.test(path);
}

/** An instance's changes are left out. It names its registration, and a refusal tells it that this one has ended. */
export function isClusterChange(sent: Sent): boolean {
  return isChange(sent) && /^\/api\/clusters(?:[/?]|$)/.test(sent.path) && !sent.headers.has("if-match");
}

/** Replaces the refusal of a retry, which would wrongly state that the write was not applied. */
export function outcomeUnknown({ headers }: Sent, refusal: Problem): Response {
  const key = headers.get("idempotency-key");
  const detail = `An attempt got no result and may be applied. The retry was refused with ${refusal.code}. Check the result, or retry${key ? " with the same Idempotency-Key" : ""}.`;
  const problem = {
    status: 504,
    code: "outcome_unknown",
    detail,
    ...(key && { idempotency_key: key }),
  } satisfies EdgeProblem;
  return Response.json(problem, { status: 504, headers: { "content-type": "application/problem+json" } });
}

export function wasNotSent(error: unknown): boolean {
  const cause = error instanceof Error ? error.cause : undefined;
  if (error instanceof ProxyError || cause instanceof ProxyError) return true;
  return cause instanceof Error && "code" in cause && NOT_CONNECTED.test(String(cause.code));
}

/** Whether an edge's refusal allows any request to be sent again. The page of a gateway proves nothing. */
export function wasNotApplied({ status, code, reached }: Problem): boolean {
  if (status === 429) return code !== "no_edge";
  return status === 503 && (UNAPPLIED.has(code) || reached === false);
}

/** Whether the error is transient. */
export function isTransient({ status, code }: Pick<Problem, "status" | "code">): boolean {
  return (status === 429 || status === 502 || status === 503 || status === 504) && !SETTLED.has(code);
}

/**
 * Whether the error page comes from a gateway in front of a dead edge. Cloudflare answers 520 to 530 for a dead server,
 * and 500 for a Worker that has crashed. Consul's API has errors of its own that are plain text with the status 500.
 */
export function isGatewayError(path: string, { status, code }: Pick<Problem, "status" | "code">): boolean {
  return code === "no_edge" && status >= (path.startsWith("/v1/") ? 520 : 500);
}

/** Returns Retry-After plus exponential back-off with full jitter, or null if Retry-After is too long to wait for. */
export function waitBefore(round: number, retryAfter: string | null, random: () => number): number | null {
  const backoff = random() * delayOf(RETRY, round);
  const told = parseRetryAfter(retryAfter);
  return told > LONGEST_RETRY_AFTER_MS ? null : told + backoff;
}
