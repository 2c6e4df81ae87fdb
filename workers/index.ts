/** Entry point of a region's Worker. It exports the edge and the hubs' Durable Object class. */
import type { Env } from "../durable-objects/deployment/index.ts";
import { HubObject as Hub } from "../durable-objects/index.ts";
import { handle } from "./edge.ts";
import { openRequests } from "./open-requests.ts";
import { sessionApi } from "./session/api.ts";
import { wakeHubs, wakeOnce } from "./wake.ts";

export type { Api } from "./app.ts";
export { RedirectReader } from "./proxy/redirect-reader.ts";

export class HubObject extends Hub {
  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env, sessionApi);
  }
}

export default {
  fetch(request, env, ctx) {
    const waking = wakeOnce(env);
    if (waking) ctx.waitUntil(waking);
    return openRequests.during(() => handle(request, env, ctx), request);
  },
  async scheduled(_event, env) {
    await wakeHubs(env);
  },
} satisfies ExportedHandler<Env>;
