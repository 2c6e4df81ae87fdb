/** Describes problems (RFC 9457) in the OpenAPI document, and sends them from a route. */
import { z } from "@hono/zod-openapi";
import type { Context } from "hono";
import type { ContentfulStatusCode } from "hono/utils/http-status";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { PROBLEM_TYPE, problemBody, retryAfter } from "../../../../lib/http/problem.ts";

export const problemSchema = z
  .looseObject({
    type: z.string().openapi({ example: "urn:mpreg:problem:cluster_unknown" }),
    title: z.string(),
    status: z.int(),
    detail: z.string(),
    code: z.string().openapi({ description: "Stable, machine-readable error code", example: "cluster_unknown" }),
    errors: z.array(z.object({ path: z.string(), message: z.string() })).optional(),
  })
  .openapi("Problem");

/** Excludes success statuses, so that problems do not appear in a route's success types. */
type FailureStatus = Exclude<ContentfulStatusCode, 200 | 201 | 202>;

/** A problem of the edge itself, which may need headers of its own. */
export interface HttpProblem extends Problem {
  readonly headers?: Readonly<Record<string, string>>;
}

export function problemHeaders(problem: HttpProblem): Record<string, string> {
  // A 401 must carry a challenge (RFC 9110 §15.5.2).
  const challenge = problem.status === 401 ? { "www-authenticate": 'Bearer realm="mpreg", error="invalid_token"' } : {};
  return { "content-type": PROBLEM_TYPE, ...challenge, ...retryAfter(problem), ...problem.headers };
}

export function sendProblem(c: Context, problem: HttpProblem, headers: Record<string, string> = {}) {
  return c.json(problemBody(problem), problem.status as FailureStatus, { ...problemHeaders(problem), ...headers });
}
