/** Entry point of a local planet's site process. It adds the supervisor's call to the site Worker. */

import { peerKeysOf } from "../../lib/env.ts";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { isFeedToken } from "../../lib/http/feed-token.ts";
import type { SiteEnv } from "./env.ts";
import { siteWorker } from "./worker.ts";

const worker = siteWorker();

/** The bindings with the regions that the supervisor has sent last. */
let current: SiteEnv | undefined;

export default {
  fetch: (request, env, ctx) => worker.fetch(request, current ?? env, ctx),
} satisfies ExportedHandler<SiteEnv>;

/** Only the process's own socket leads here. */
export const supervisor = {
  async fetch(request, env, ctx) {
    // Any program of the machine can connect, and the regions decide where visitors go.
    const token = bearerToken(request.headers.get("authorization"));
    if (!(await isFeedToken(token, peerKeysOf(env)))) return new Response(null, { status: 401 });
    current = { ...env, MPREG_SITE_REGIONS: await request.text() };
    await worker.scheduled(null, current, ctx);
    return new Response();
  },
} satisfies ExportedHandler<SiteEnv>;
