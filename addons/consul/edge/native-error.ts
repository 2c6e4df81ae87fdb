/** A refusal of one of MPREG's own operations, as a Consul client gets it. */

import type { ErrorCode } from "../../../hub-core/base/error-codes.ts";
import { retryAfter } from "../../../lib/http/problem.ts";
import type { HttpProblem } from "../../../workers/edge/filters/http/index.ts";
import { ConsulError } from "../formats/index.ts";

export class NativeError extends ConsulError {
  readonly code: ErrorCode;

  /** Consul answers 403 also for a missing or invalid token, and clients look for the words "Permission denied". */
  constructor(problem: HttpProblem) {
    const { status, code, detail } = problem;
    const isDenied = status === 401 || status === 403;
    const retry = problem.headers?.["retry-after"];
    const headers = retry === undefined ? retryAfter(problem) : { "retry-after": retry };
    super(isDenied ? 403 : status, isDenied ? `Permission denied: ${detail}` : detail, headers);
    this.code = code;
  }
}

/** For `catch`. Turns errors with one of these codes into null. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof NativeError && codes.includes(error.code)) return null;
    throw error;
  };
}
