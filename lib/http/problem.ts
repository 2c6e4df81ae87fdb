/** Error responses in the `application/problem+json` format (RFC 9457). */
import type { ErrorCode } from "../../hub-core/base/error-codes.ts";
import type { Problem } from "../../hub-core/base/problem.ts";

export const PROBLEM_TYPE = "application/problem+json";

/** One invalid field. Paths look like `body.key` or `header.if-match`. */
interface FieldError {
  readonly path: string;
  readonly message: string;
}

export interface ProblemBody {
  readonly [extra: string]: unknown;
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly code: string;
  readonly errors?: FieldError[] | undefined;
}

const TITLES: Readonly<Record<number, string>> = {
  400: "Bad request",
  401: "Unauthenticated",
  403: "Forbidden",
  404: "Not found",
  405: "Method not allowed",
  406: "Not acceptable",
  408: "Request timeout",
  409: "Conflict",
  410: "Gone",
  412: "Precondition failed",
  411: "Length required",
  413: "Content too large",
  414: "Address too long",
  415: "Unsupported media type",
  421: "Misdirected request",
  422: "Unprocessable content",
  426: "Upgrade required",
  428: "Precondition required",
  429: "Too many requests",
  431: "Header fields too large",
  500: "Internal error",
  501: "Not implemented",
  502: "Bad gateway",
  503: "Service unavailable",
  504: "Gateway timeout",
  507: "Insufficient storage",
  508: "Loop detected",
  530: "Origin unreachable",
};

/** Responses with these statuses always include `errors`, even if no schema rejected the input. */
const BAD_INPUT = [400, 422];
/** The request field that each error code refers to. The default is `body`. */
const PATHS: Partial<Record<ErrorCode, string>> = {
  cursor_invalid: "query.cursor",
  idempotency_key_reused: "header.idempotency-key",
  invalid_decision: "value",
  key_invalid: "param.key",
  maintenance_over: "ends_at",
  path_invalid: "path",
  region_unknown: "region",
  too_many_parameters: "query",
};

export function problemBody({ status, code, detail, extra }: Problem): ProblemBody {
  const title = TITLES[status] ?? (status >= 500 ? "Failed" : "Refused");
  const errors = BAD_INPUT.includes(status) ? { errors: [{ path: PATHS[code] ?? "body", message: detail }] } : {};
  return { ...errors, ...extra, type: `urn:mpreg:problem:${code}`, title, status, detail, code };
}

/** Retry-After in seconds, by error code. */
const RETRY_AFTER: Partial<Record<ErrorCode, string>> = {
  hub_starting: "1",
  owner_unsettled: "1",
  no_quorum: "1",
  overloaded: "1",
  too_many_connections: "1",
  too_many_reads: "1",
  too_many_writes: "1",
  storage_full: "5",
};

function secondsUntil(time: unknown): string | undefined {
  return typeof time === "string" ? String(Math.max(1, Math.ceil((Date.parse(time) - Date.now()) / 1_000))) : undefined;
}

export function retryAfter({ code, extra }: Problem): { readonly "retry-after"?: string } {
  const again = RETRY_AFTER[code] ?? secondsUntil(extra?.frees_at ?? extra?.retry_at);
  return again === undefined ? {} : { "retry-after": again };
}

/** Maximum validation errors per response. */
const MAX_ERRORS = 20;

export function invalid(found: readonly FieldError[]): Problem {
  const errors = found.slice(0, MAX_ERRORS);
  const first = errors[0];
  const detail = first ? `${first.path}: ${first.message}` : "the input is not valid";
  return { status: 400, code: "invalid_request", detail, extra: { errors } };
}

export function bodyTooLarge(maxBytes: number): Problem {
  // Terraform splits its state only after an error with the words "too large".
  const detail = `The request body is too large. The limit is ${maxBytes} bytes.`;
  return { status: 413, code: "body_too_large", detail, extra: { limit: maxBytes } };
}

export const BODY_INCOMPLETE: Problem = {
  status: 400,
  code: "body_incomplete",
  detail: "The request body is incomplete, or differs from its Content-Length.",
};
