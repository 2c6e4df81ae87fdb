import type { CodeOf, ErrorCode, ErrorStatus, StatusOf } from "./error-codes.ts";

interface ProblemWith<Status> {
  readonly status: Status;
  readonly code: CodeOf<Status>;
  /** Human-readable description of the error and its remedy. */
  readonly detail: string;
  /** Extension members, such as limits, a routing explanation or the hub to ask instead. */
  readonly extra?: Readonly<Record<string, unknown>>;
}

/**
 * An error reply in the form of RFC 9457 (`application/problem+json`). The edge adds `type` and `title`. The type admits
 * only the pairs of status and code in error-codes.ts, but a newer hub or edge may send others.
 */
export type Problem = { [Status in ErrorStatus]: ProblemWith<Status> }[ErrorStatus];

/**
 * `status` is the HTTP status of success: 200, 201, 202 or 204. `synced` is false when the hub has just started, and another one may
 * know more.
 */
export type Reply<T = unknown> =
  | { readonly ok: true; readonly status: number; readonly value: T; readonly synced?: false }
  | { readonly ok: false; readonly problem: Problem };

/** The edge copies a reply's `synced` into a listing. */
export interface Listing {
  readonly synced?: boolean;
  readonly missing_hubs?: readonly string[];
}

export type Refusal = Extract<Reply, { readonly ok: false }>;

export function answered<T>(value: T, status = 200): Reply<T> {
  return { ok: true, status, value };
}

export function refused<Code extends ErrorCode>(
  status: StatusOf<NoInfer<Code>>,
  code: Code,
  detail: string,
  extra?: Problem["extra"],
): Refusal {
  return { ok: false, problem: (extra ? { status, code, detail, extra } : { status, code, detail }) as Problem };
}
