/** Entry point of the site Worker. */
import { relayCheck } from "./check-relay.ts";
import type { SiteEnv } from "./env.ts";
import { siteWorker } from "./worker.ts";

const worker = siteWorker();

export default {
  fetch: (request, env, ctx) => (env.MPREG_RELAYS_CHECKS ? relayCheck(request, env) : worker.fetch(request, env, ctx)),
  scheduled: worker.scheduled,
} satisfies ExportedHandler<SiteEnv>;
