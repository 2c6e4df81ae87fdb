/** The handlers of a site Worker, around the state of one isolate. */

import type { Log } from "../../hub-core/base/telemetry/log-events.ts";
import { OUTSIDE_HEADER } from "../../hub-core/sites/outside/check.ts";
import { randomUuid } from "../../lib/http/random-ids.ts";
import { consoleLog, logLevelOf } from "../../lib/logs/log.ts";
import type { Answer } from "../../lib/proxy/transport.ts";
import { Page, plainPage } from "../../lib/visit/pages.ts";
import { enterSite } from "./door.ts";
import { turnedAway } from "./entrance.ts";
import type { SiteEnv } from "./env.ts";
import { FetchVisitor } from "./fetch-visitor.ts";
import { Follower, type Scope } from "./follower.ts";
import { visitOf } from "./visit.ts";
import type { Visitor } from "./visitor.ts";

type Background = Pick<ExecutionContext, "waitUntil">;

export interface SiteWorker {
  fetch(request: Request, env: SiteEnv, ctx: Background): Promise<Response>;
  /** Serves a visitor on any runtime. The result is a cluster's response, or a page of our own. */
  respond<A extends Answer>(visitorOf: () => Visitor<A>, env: SiteEnv, ctx: Background): Promise<A | Page>;
  /** Updates the catalog if that is due. A node calls it, so that the stored copy stays current without visitors. */
  scheduled(event: unknown, env: SiteEnv, ctx: Background): Promise<void>;
}

export function siteWorker(): SiteWorker {
  const follower = new Follower();
  let log: Log | undefined;
  const begin = (env: SiteEnv, ctx: Background): Scope => {
    follower.clock.beginRequest();
    log ??= consoleLog(logLevelOf(env.MPREG_LOG_LEVEL), { node_id: "site", region: "-", hub_tier: "site" });
    return { env, ctx, log };
  };
  const respond: SiteWorker["respond"] = async (visitorOf, env, ctx) => {
    const scope = begin(env, ctx);
    let id: string | undefined;
    try {
      const visitor = visitorOf();
      const { visit } = visitor;
      id = visit.id;
      if (visit.headers.get(OUTSIDE_HEADER) !== null) {
        // A check is no visit. It reaches no application, and costs no update of the catalog.
        const known = follower.catalog?.siteOf(visit.host) ?? (await follower.awaitSite(visit, scope));
        if (known) return new Page(204, { [OUTSIDE_HEADER]: "1", "cache-control": "no-store" });
      }
      const site = follower.siteOf(visit.host) ?? (await follower.awaitSite(visit, scope));
      follower.updateSoon(scope, visit.position);
      if (site?.service) return await enterSite(visitor, site, site.service, follower, scope);
      return (site && turnedAway(visit, site)) ?? plainPage(follower.catalog ? 404 : 503, id);
    } catch (error) {
      id ??= randomUuid();
      scope.log("error", "site_failed", { request_id: id, error: String(error) });
      return plainPage(500, id);
    }
  };
  return {
    respond,
    async fetch(request, env, ctx) {
      const answer = await respond(() => new FetchVisitor(request, visitOf(request, env)), env, ctx);
      return answer instanceof Page ? answer.toResponse() : answer;
    },
    async scheduled(_event, env, ctx) {
      await follower.keepFresh(begin(env, ctx), null);
    },
  };
}
