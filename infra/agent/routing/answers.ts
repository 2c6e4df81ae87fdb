/** The agent's own responses. Errors have the same format as at an edge. */
import type { ServerResponse } from "node:http";
import { type Problem, ProblemError, UnreachableError } from "../../../client/errors.ts";
import type { Problem as EdgeProblem } from "../../../hub-core/base/problem.ts";
import { PROBLEM_TYPE, problemBody } from "../../../lib/http/problem.ts";

export function errorOf(problem: EdgeProblem): ProblemError {
  return new ProblemError(problemBody(problem) as Problem);
}

/** `path` names the invalid part of the request. */
export function refusal(status: number, code: string, detail: string, path?: string): ProblemError {
  return errorOf({ status, code, detail, extra: path === undefined ? {} : { errors: [{ path, message: detail }] } });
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

export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  const body = JSON.stringify(value);
  response.writeHead(status, {
    "content-type": status === 200 ? "application/json" : PROBLEM_TYPE,
    "content-length": Buffer.byteLength(body),
    "cache-control": "no-store",
  });
  response.end(body);
}
