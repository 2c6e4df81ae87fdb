/** A site's part in each phase of a visitor's request. */

import type { Millis } from "../../hub-core/base/types.ts";
import { longestPrefix, withoutPrefix } from "../../hub-core/services/declaration/hosts.ts";
import { UNDER_WAY_EVERY_MS } from "../../hub-core/services/traffic/feed-pace.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { endingOf, hasFiniteBody, isFailure } from "../../lib/proxy/ending.ts";
import { forward, type Passage } from "../../lib/proxy/pipeline.ts";
import { bare, Trail } from "../../lib/proxy/trail.ts";
import type { Answer } from "../../lib/proxy/transport.ts";
import { hasCredentials, MAX_PASSES } from "../../lib/proxy/upstream-request.ts";
import { challengeAnswer, isChallenge } from "./acme.ts";
import { serversIn, withoutAffinity } from "./affinity.ts";
import type { ServedSite, Service, SiteCatalog } from "./catalog.ts";
import { choiceFor, RECONSIDER_MS, type SiteChoice } from "./choice.ts";
import { turnedAway } from "./entrance.ts";
import type { Follower, Scope } from "./follower.ts";
import { leaseSourceOf } from "./leases.ts";
import { clusterHeaders, HOPS_HEADER, visitorAnswer } from "./messages.ts";
import { Page, plainPage } from "./pages.ts";
import { Sampling } from "./sampling.ts";
import type { Visit } from "./visit.ts";
import type { Outbound, Visitor } from "./visitor.ts";

/** 503 says that the site is down. It must not hide that a cluster was merely slow, or may have processed a write. */
const STATUS_OF = {
  gone: 400,
  incomplete: 400,
  unexpected: 400,
  "too-large": 413,
  broken: 502,
  invalid: 502,
  "no-cluster": 503,
  "no-lease": 503,
  unreachable: 503,
  timeout: 504,
} as const;

export function serve<A extends Answer>(
  visitor: Visitor<A>,
  site: ServedSite,
  main: Service,
  follower: Follower,
  scope: Scope,
): Page | Promise<A | Page> {
  const { visit, request, isUpgrade, gone } = visitor;
  const { method, position, origin } = visit;
  const below = longestPrefix(site.paths, visit.path);
  const service = below?.service ?? main;
  const { namespace, rules, affinity } = service;
  const { proxy } = (follower.catalog as SiteCatalog).snapshot;
  const stripped = below?.strip ? below.prefix : null;
  const hops = 1 + Math.max(0, Number(visit.headers.get(HOPS_HEADER)) || 0);
  const isPrivate = (follower.catalog as SiteCatalog).endpointsOf(service).arePrivate;
  const outbound: Outbound = {
    site: site.name,
    service,
    path: { rest: (stripped ? withoutPrefix(visit.path, stripped) : visit.path).slice(1), search: visit.search },
    isWholeSite: site.paths.length === 0,
    rewrite: (headers) => clusterHeaders(headers, visit, { secrets: rules.request_headers, stripped, hops, isPrivate }),
  };
  const value = affinity?.valueIn(visit);
  let pinned: Target | undefined;
  let choice: SiteChoice;
  let countedAt: Millis | undefined;
  const trail = new Trail(visit, namespace, rules.name);
  visitor.trail = trail;
  const report = (now = Date.now()): void => {
    const trouble = trail.trouble(now);
    if (trouble) follower.traffic.troubled.add(trouble);
    follower.afterResponse(scope, position, now);
  };
  const sampling = site.pass ? undefined : new Sampling({ visit, service, follower, scope, onWaiting: report });
  const passage: Passage<A, A | Page> = {
    request,
    method,
    isSite: true,
    isUpgrade,
    isAnsweredOnce:
      !rules.retry_with_credentials &&
      hasCredentials(visit.headers, withoutAffinity(visit.headers.get("cookie") ?? "")),
    gone,
    now: Date.now,
    limits: {
      timeoutMs: rules.timeout_ms,
      maxRequestBytes: rules.max_request_bytes,
      hedgeAfter: Math.min(RECONSIDER_MS, rules.timeout_ms / 2),
      maxAttempts: proxy.max_attempts,
      retryPart: proxy.retry_budget,
    },
    transport: visitor.transport(outbound, scope),
    observer: sampling,
    trail,
    async choose(active) {
      if (!active) {
        if (value !== undefined) pinned = await pinnedBy(value, service, visit, follower, scope);
        if (affinity && !pinned)
          for (const server of serversIn(visit)) pinned = (await follower.catalog?.pinned(service, server)) ?? pinned;
        if (rules.failover === "single_active")
          return { keeper: follower.leases, source: leaseSourceOf(service, position, scope) };
      } else if (follower.catalog?.standing(service, active, Date.now()) === "closed") {
        // The active cluster may have registered after this catalog was made.
        await follower.awaitRecent(visit, scope);
      }
      choice = choiceFor(visit, service, follower, scope, pinned, active);
      if (sampling) sampling.trial = choice.trial;
      return choice;
    },
    async answer(answer, { target, ending }) {
      const moves = affinity && (target === pinned ? !affinity.isCurrent(value ?? "") : choice.moves(target, ending));
      // A cookie with a lifetime is renewed with the application's own, so that it does not end before the session.
      const renews = rules.affinity_cookie && target === pinned && answer.headers.get("set-cookie");
      const cookie = affinity && (moves || renews) ? await affinity.cookieFor(target, visit) : null;
      return visitorAnswer(answer, visitor, { endpoint: target.url, stripped, cookie });
    },
    refuse(failure, outcome) {
      trail.fault = failure;
      const status = STATUS_OF[failure];
      if (status >= 500)
        scope.log("warn", "site_unanswered", {
          host: visit.host,
          service: rules.name,
          request_id: visit.id,
          method,
          path: bare(visit.path),
          status,
          reason: failure,
          cluster_id: outcome?.target.cluster_id ?? null,
        });
      return plainPage(status, visit.id, status === 503 ? site.downPage : null);
    },
    count(response, tried, tookMs, status = response.status) {
      const now = Date.now();
      // Errors that the team meets during maintenance must not raise an alarm afterwards.
      if (!site.pass)
        follower.traffic.count({ namespace, service: rules.name, site: site.name, tried, status, tookMs, origin }, now);
      countedAt = now;
      trail.status = status;
      report(now);
    },
    ended(end, { answer, target }) {
      if (!answer || isFailure(endingOf(answer))) return;
      const hasFailed = isFailure(endingOf(answer, end));
      if (hasFailed && !site.pass)
        follower.traffic.countBroken(
          { namespace, service: rules.name, site: site.name, cluster: target.cluster_id },
          countedAt ?? Date.now(),
        );
      if (hasFailed) trail.fault = end === "cut" ? end : "erred";
      // Without a length, a pause may belong to a stream.
      else if (end === "stalled" && answer.headers.get("content-length")) trail.isStalled = true;
      else return;
      if (trail.status !== null) report();
    },
  };
  // An endpoint that leads back to the site must not multiply the request again.
  if (isChallenge(visit) && hops === 1 && !isUpgrade) {
    const targets = (follower.catalog as SiteCatalog).everyTarget(service);
    return challengeAnswer(targets, visitor.transport(outbound, scope)).then(
      (found) => found ?? turnedAway(visit, site) ?? forward(passage),
    );
  }
  const own = turnedAway(visit, site);
  if (own) return own;
  // The response to TRACE repeats the request's headers.
  const showsSecrets = method === "TRACE" && Object.keys(rules.request_headers).length > 0;
  if (hops <= MAX_PASSES && !showsSecrets) return reported(forward(passage), visitor, follower, scope);
  const page = plainPage(hops > MAX_PASSES ? 508 : 405, visit.id);
  trail.fault = hops > MAX_PASSES ? "loop" : "secrets";
  void passage.count?.(page, [], 0);
  return page;
}

/** Reports a long request until it ends, so that `drain --wait` waits for it. A stream without an end does not count. */
async function reported<A extends Answer>(
  pending: Promise<A | Page>,
  visitor: Visitor<A>,
  follower: Follower,
  scope: Scope,
): Promise<A | Page> {
  const { visit, trail } = visitor;
  const report = (): void => {
    for (const { target } of trail?.attempts ?? [])
      follower.traffic.noteBusy(target.cluster_id, follower.catalog?.mayBeDrained(target.cluster_id) ?? true);
    follower.updateSoon(scope, visit.position);
    timer = setTimeout(report, UNDER_WAY_EVERY_MS);
  };
  let timer = setTimeout(report, UNDER_WAY_EVERY_MS);
  let answer: A | Page | undefined;
  try {
    answer = await pending;
    return answer;
  } finally {
    if (visitor.whenDone && answer && !(answer instanceof Page) && hasFiniteBody(visit.method, answer))
      visitor.whenDone(() => clearTimeout(timer));
    else clearTimeout(timer);
  }
}

/** The endpoint that the value of an affinity cookie names, if it still exists. */
async function pinnedBy(
  value: string,
  service: Service,
  visit: Visit,
  follower: Follower,
  scope: Scope,
): Promise<Target | undefined> {
  const pinned = await follower.catalog?.pinned(service, value);
  const isEjected = pinned && follower.catalog?.endpointsOf(service).cautionOf(pinned, Date.now())?.state === "ejected";
  if (pinned && !isEjected && follower.catalog?.standing(service, pinned.cluster_id, Date.now()) === "usable")
    return pinned;
  // An isolate with a newer catalog may have set the cookie, so an old catalog must not end the session.
  await follower.awaitRecent(visit, scope);
  return follower.catalog?.pinned(service, value);
}
