/** Chooses between the direct paths and the full path. See README.md. */
import { app } from "../app.ts";
import { type Awaitable, andThen } from "../awaitable.ts";
import type { EdgeBindings } from "../edge-env.ts";
import { DirectContext, type Incoming } from "./context.ts";
import { directPathOf } from "./paths.ts";

export type { Incoming };

/** Answers a request that addresses no particular hub and has passed the rate limit. */
export function serve(incoming: Incoming, env: EdgeBindings, ctx: ExecutionContext): Awaitable<Response> {
  const path = directPathOf(incoming, env);
  if (path === null) return app.fetch(incoming.request, env, ctx);
  const c = new DirectContext(incoming, path, env, ctx);
  // The direct path has replaced `c.req.raw` if it has read the body.
  return andThen(c.answer(), (response) => response ?? app.fetch(c.req.raw, env, ctx));
}
