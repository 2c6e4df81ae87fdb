/** The agent's own responses. Errors have the same format as at an edge. */

import { type Problem, ProblemError, UnreachableError } from "../../../client/errors.ts";
import type { ErrorCode, StatusOf } from "../../../hub-core/base/error-codes.ts";
import { type Problem as EdgeProblem, refused } from "../../../hub-core/base/problem.ts";
import { PROBLEM_TYPE, problemBody } from "../../../lib/http/problem.ts";
import { type Incoming, ownAnswer } from "../../base/http/incoming.ts";

export function errorOf(problem: EdgeProblem): ProblemError {
  return new ProblemError(problemBody(problem) as Problem);
}

/** `path` names the invalid part of the request. */
export function refusal<Code extends ErrorCode>(
  status: StatusOf<Code>,
  code: Code,
  detail: string,
  path?: string,
): ProblemError {
  return errorOf(
    refused(status, code, detail, path === undefined ? {} : { errors: [{ path, message: detail }] }).problem,
  );
}

export function noCatalog(cause: Error | null): ProblemError {
  return refusal(
    503,
    "catalog_unavailable",
    `The agent's copy of the catalog cannot answer this request: ${cause?.message}`,
  );
}

export function problemFor(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  if (error instanceof UnreachableError) return noCatalog(error).problem;
  return refusal(500, "internal", String(error)).problem;
}

export function sendJson(incoming: Incoming, status: number, value: unknown, more: Record<string, string> = {}): void {
  const headers = {
    ...more,
    "content-type": status === 200 ? "application/json" : PROBLEM_TYPE,
    "cache-control": "no-store",
  };
  incoming.respond(ownAnswer(status, Object.entries(headers).flat(), JSON.stringify(value)));
}
