/** Finds the service of a site's request, and hands the request to `lib/visit`. */

import { longestPrefix, withoutPrefix } from "../../hub-core/services/declaration/hosts.ts";
import { forward } from "../../lib/proxy/pipeline.ts";
import type { Answer } from "../../lib/proxy/transport.ts";
import { fileSearcher } from "../../lib/visit/file-search.ts";
import { hopsOf } from "../../lib/visit/messages.ts";
import type { Page } from "../../lib/visit/pages.ts";
import { type Door, ProxiedVisit } from "../../lib/visit/proxied-visit.ts";
import { SITE_RULES } from "../../lib/visit/rules.ts";
import type { VisitedService } from "../../lib/visit/visit.ts";
import { challengeAnswer, isChallenge } from "./acme.ts";
import type { ServedSite, Service, SiteCatalog } from "./catalog.ts";
import { turnedAway } from "./entrance.ts";
import type { Follower, Scope } from "./follower.ts";
import { SiteSource } from "./source.ts";
import type { Outbound, Visitor } from "./visitor.ts";

export function enterSite<A extends Answer>(
  visitor: Visitor<A>,
  site: ServedSite,
  main: Service,
  follower: Follower,
  scope: Scope,
): A | Page | Promise<A | Page> {
  const { visit } = visitor;
  const catalog = follower.catalog as SiteCatalog;
  const below = longestPrefix(site.paths, visit.path);
  const service = below?.service ?? main;
  const prefix = below?.strip ? below.prefix : "";
  const outbound: Outbound = {
    site: site.name,
    service,
    path: { rest: (prefix ? withoutPrefix(visit.path, prefix) : visit.path).slice(1), search: visit.search },
    isWholeSite: site.paths.length === 0,
    builds: catalog.releaseOf(service)?.builds,
  };
  const source = new SiteSource(visit, site, service, follower, scope);
  visitor.trail = source.trail;
  // The follower may replace the catalog while the request waits.
  const searchFile = fileSearcher(() => (follower.catalog as SiteCatalog).releaseOf(service));
  const context = {
    visit,
    service: visitedService(catalog, site, service, prefix),
    rules: SITE_RULES,
    source,
    searchFile,
  };
  const proxied = new ProxiedVisit(context, doorOf(visitor, outbound, scope));
  // An endpoint that leads back to the site must not multiply the request again.
  if (isChallenge(visit) && hopsOf(visit, SITE_RULES) === 1 && !visitor.isUpgrade)
    // A challenge is a GET on its first pass, so it needs no screening. It is not reported as under way.
    return challengeAnswer(catalog.everyTarget(service), proxied.connect()).then(
      (found) => found ?? turnedAway(visit, site) ?? forward(proxied),
    );
  return turnedAway(visit, site) ?? proxied.carry();
}

function visitedService(catalog: SiteCatalog, site: ServedSite, service: Service, prefix: string): VisitedService {
  const { namespace, rules, affinity } = service;
  const { proxy } = catalog.snapshot;
  return {
    namespace,
    name: rules.name,
    limits: {
      timeoutMs: rules.timeout_ms,
      maxRequestBytes: rules.max_request_bytes,
      hedgeAfter: null,
      maxAttempts: proxy.max_attempts,
      retryPart: proxy.retry_budget,
    },
    prefix,
    secrets: rules.request_headers,
    retriesWithCredentials: rules.retry_with_credentials === true,
    affinity,
    mayEject: rules.passive_health !== false,
    isPrivate: catalog.endpointsOf(service).arePrivate,
    isInMaintenance: Boolean(site.pass),
    downPage: site.downPage,
  };
}

function doorOf<A extends Answer>(visitor: Visitor<A>, outbound: Outbound, scope: Scope): Door<A, Page, A | Page> {
  return {
    request: visitor.request,
    isUpgrade: visitor.isUpgrade,
    gone: visitor.gone,
    whenDone: visitor.whenDone?.bind(visitor),
    transport: (rewrite) => visitor.transport(outbound, rewrite, scope),
    respond(answer, edit, target) {
      visitor.answered?.(answer, target);
      return edit ? visitor.edited(answer, edit) : answer;
    },
    respondWithError: (page) => page,
  };
}
