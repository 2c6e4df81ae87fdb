/** Entry point of a region's Worker. It exports the edge, its entrypoint for bindings, and the hubs' Durable Object class. */
import { WorkerEntrypoint } from "cloudflare:workers";
import type { Env } from "../durable-objects/deployment/index.ts";
import { HubObject as Hub } from "../durable-objects/index.ts";
import { edge } from "./app.ts";
import type { Awaitable } from "./base/awaitable.ts";
import type { Bound } from "./edge/edge.ts";
import { wakeHubs, wakeOnce } from "./hub-client/wake.ts";
import { openRequests } from "./isolate/open-requests.ts";

export { RedirectReader } from "../lib/proxy/redirect-reader.ts";

export class HubObject extends Hub {
  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env, edge.sessionApi);
  }
}

/**
 * Serves the HTTP API to a service binding, with the role and the namespaces of its `props`. An entry that changes `env`
 * extends this class, and passes the same object to `super` as to the default export. Add no method, because a binding
 * could call it by RPC.
 */
export class Api extends WorkerEntrypoint<Env> {
  override fetch(request: Request): Awaitable<Response> {
    return serve(request, this.env, this.ctx, { props: this.ctx.props });
  }
}

function serve(request: Request, env: Env, ctx: ExecutionContext, bound?: Bound): Awaitable<Response> {
  const waking = wakeOnce(env);
  if (waking) ctx.waitUntil(waking);
  return openRequests.during(() => edge.handle(request, env, ctx, bound), request);
}

export default {
  fetch: (request, env, ctx) => serve(request, env, ctx),
  async scheduled(_event, env) {
    await wakeHubs(env);
  },
} satisfies ExportedHandler<Env>;
