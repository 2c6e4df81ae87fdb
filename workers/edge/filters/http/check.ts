import type { MiddlewareHandler } from "hono";
import type { Awaitable } from "../../../base/awaitable.ts";
import type { Call, EdgeEnv } from "../edge-env.ts";
import { type HttpProblem, sendProblem } from "./problem.ts";

/** A rule that can refuse a request. Hono runs it as middleware, and code without Hono calls `check`. */
export interface Check extends MiddlewareHandler<EdgeEnv> {
  /** Returns null if the request may proceed. */
  readonly check: (c: Call) => Awaitable<HttpProblem | null>;
}

export function checkOf(check: Check["check"]): Check {
  const middleware: MiddlewareHandler<EdgeEnv> = async (c, next) => {
    const problem = await check(c);
    return problem ? sendProblem(c, problem) : next();
  };
  return Object.assign(middleware, { check });
}
