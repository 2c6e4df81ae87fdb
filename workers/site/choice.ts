/** Decides which clusters a visitor's request tries, and when it gives up waiting for one. */

import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import { SUSPICION_MS } from "../../hub-core/services/traffic/samples.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { DECISIONS, decide } from "../../lib/proxy/decisions.ts";
import { type Ending, isOfCloudflare } from "../../lib/proxy/ending.ts";
import type { Choice } from "../../lib/proxy/failover.ts";
import { isSameEndpoint, keyOf } from "../../lib/proxy/outliers.ts";
import type { Service, SiteCatalog } from "./catalog.ts";
import type { Cautioned } from "./endpoints.ts";
import type { Follower, Scope } from "./follower.ts";
import { kindOf, type Trial } from "./sampling.ts";
import type { Visit } from "./visit.ts";

/** How often a read that waits for its response checks whether its cluster has failed meanwhile. */
export const RECONSIDER_MS: DurationMs = 2_000;
const MAX_PEERS_TRIED = 32;

export interface SiteChoice extends Choice {
  readonly trial: Trial;
  /** Whether the visitor gets a cookie for the endpoint that has answered. */
  moves(target: Target, ending: Ending): boolean;
}

/** A service that is really down must neither delay every visitor nor use up the early calls of other sites. */
const WAIT_AGAIN_MS = 30_000;
/** When a wait last found no replacement. The key is a service's outliers, because they outlast the catalog. */
const futileWaitAt = new WeakMap<Service["outliers"], number>();

/** `pinned` is the endpoint that the visitor's cookie names. */
export function choiceFor(
  visit: Visit,
  service: Service,
  follower: Follower,
  scope: Scope,
  pinned?: Target,
  active?: ClusterId,
): SiteChoice {
  const { position, address, headers } = visit;
  const { outliers, rules, affinity } = service;
  const hasAffinity = affinity !== null;
  // A browser may send several requests before it has the cookie, and they must all get the same cluster.
  const asker = { position, address, active, sticky: affinity && `${address} ${headers.get("user-agent")}` };
  const tried: ClusterId[] = [];
  // An application's own 503 is worth more than the failure of a cluster that is probably down.
  let hasAnswer = false;
  // The catalog may be replaced while the request waits.
  const catalog = (): SiteCatalog => follower.catalog as SiteCatalog;
  const spread = (targets: Target[]): Target[] => catalog().endpointsOf(service).withSiblings(targets, asker.sticky);
  const ranked = (than: readonly ClusterId[]): Target[] => spread(catalog().best(service, asker, than, Date.now()));
  const cautionOf = (target: Target) => catalog().endpointsOf(service).cautionOf(target, Date.now());
  const stateOf = (target: Target) => cautionOf(target)?.state;
  /** Puts doubted endpoints last, and leaves out the ejected ones unless there is no other. */
  const best = (than: readonly ClusterId[], mayTry = false): Target[] => {
    const found = ranked(than);
    const endpoints = catalog().endpointsOf(service);
    if (endpoints.cautioned.length === 0 || active) return found;
    const now = Date.now();
    const draw = asker.sticky ? hash32(asker.sticky) / 2 ** 32 : Math.random();
    const isFine = (target: Target): boolean => !endpoints.isAvoided(target, draw, now);
    // The router names only one side of a split.
    const more = found.some(isFine) ? [] : ranked([...than, ...found.map(({ cluster_id }) => cluster_id)]);
    const all = [...found, ...more.filter(({ cluster_id }) => !catalog().isStopped(service, cluster_id))];
    const [top] = all;
    const isTrial =
      mayTry &&
      top &&
      !isFine(top) &&
      service.sampler.tries(top, stateOf(top) === "suspect", endpoints.isTelling(kindOf(visit)), now);
    const open = [...all.filter(isFine), ...all.filter((each) => !isFine(each) && stateOf(each) !== "ejected")];
    if (isTrial) return [top, ...open.filter((each) => each !== top)];
    return open.length > 0 || hasAnswer ? open : found;
  };
  const orLastResorts = (found: Target[]): Target[] =>
    found.length > 0 || hasAnswer ? found : spread(catalog().lastResorts(service, asker, tried, Date.now()));
  const mayKeep = (target: Target, others: readonly Target[]): boolean => {
    const { cluster_id } = target;
    const hasBetter = others.length > 0;
    if (active) return cluster_id === active;
    const isSick = stateOf(target) === "ejected" && others.some((other) => stateOf(other) !== "ejected");
    const isStopped = isSick || (hasBetter && catalog().isStopped(service, cluster_id));
    const standing = isStopped ? "stopped" : catalog().standing(service, cluster_id, Date.now());
    return decide(DECISIONS.keep, { standing, hasBetter, isCutOff: follower.isCutOff });
  };
  /** The peer that gets a request which would almost certainly fail at `own` (PASSIVE-10). */
  const peerFor = (own: Cautioned, preferred: Target | undefined): Target | undefined => {
    const now = Date.now();
    const isDue = (target: Target): boolean => service.sampler.tries(target, true, true, now);
    const isLost = own.kinds.includes(kindOf(visit)) && Math.abs(now - own.changedAt) <= SUSPICION_MS;
    if (!isLost || isDue(own)) return undefined;
    if (own.state === "suspect" && preferred && !stateOf(preferred)) return preferred;
    // No peer is known to work, and any of them may be repaired first. The router names only a few at a time.
    for (const passed: ClusterId[] = []; passed.length < MAX_PEERS_TRIED; ) {
      const next = ranked(passed);
      const due = next.find(
        (each) => !isSameEndpoint(each, own) && !catalog().isStopped(service, each.cluster_id) && isDue(each),
      );
      if (due || next.length === 0) return due;
      passed.push(...next.map(({ cluster_id }) => cluster_id));
    }
    return undefined;
  };

  // A visitor whose endpoint is ejected has no session left to lose.
  const first = best([], !pinned || stateOf(pinned) === "ejected");
  const kept = pinned && mayKeep(pinned, first) ? pinned : null;
  const open = orLastResorts(first);
  let mayBeReplaced = first.length > 0 && !active;
  const isRefusing = (): boolean => kept !== null && outliers.isRefusing(keyOf(kept));
  const own = kept ?? first[0];
  const doubt = own && cautionOf(own);
  // Only a visitor can show that a peer does better. The cookie stays as it is.
  const peer = doubt?.failsAll && !active && (kept || doubt.state === "failing") ? peerFor(doubt, first[0]) : undefined;
  const lead = peer ?? kept;
  return {
    trial: peer ? "peer" : (kept ? doubt?.failsAll : doubt) ? "doubted" : null,
    named: lead ? [lead, ...open.filter((each) => !isSameEndpoint(each, lead))] : open,
    stats: service,
    page: visit.path,
    mayEject: rules.passive_health !== false,
    // A session stays, and a doubted endpoint needs its trials.
    spillable: { page: visit.path, sticky: asker.sticky, mayHost: (other) => !lead && !doubt && !cautionOf(other) },
    hasAffinity,
    isLastResort: first.length === 0,
    keepsFirst: kept
      ? decide(DECISIONS.keepEjected, { holdsSession: true, isRefusing: isRefusing() })
      : peer !== undefined,
    moves(target, ending) {
      const holdsSession = target === pinned;
      const isKept = kept !== null && mayKeep(kept, [target]);
      return decide(DECISIONS.pin, {
        ending,
        holdsSession,
        isKept,
        isRefusing: isRefusing(),
        isCutOff: follower.isCutOff,
      });
    },
    async others(than) {
      const others = orLastResorts(best(than));
      if (others.length > 0 || hasAnswer) return others;
      // An old catalog may lack the one cluster that works, because it was added or undrained since.
      // If clusters that seemed healthy have failed, even a recent catalog may have missed a deployment.
      const now = Date.now();
      const isUnexpected = mayBeReplaced && tried.length > 0;
      const needsNext = isUnexpected && now - (futileWaitAt.get(outliers) ?? 0) >= WAIT_AGAIN_MS;
      await follower.awaitRecent(visit, scope, needsNext);
      let found = best(than);
      if (isUnexpected && !found[0]) {
        mayBeReplaced = false;
        // These clusters have moved to another address.
        found = best([]).filter(
          (target) =>
            open.some((each) => each.cluster_id === target.cluster_id) &&
            !open.some((each) => isSameEndpoint(each, target)),
        );
        if (needsNext && !found[0]) futileWaitAt.set(outliers, now);
      }
      return orLastResorts(found);
    },
    mayHedge(slow, waitedMs) {
      if (waitedMs < 2 * RECONSIDER_MS && !outliers.respondedRecently(keyOf(slow), Date.now()))
        follower.reportUnreachable(slow);
      follower.keepFresh(scope, position);
      const { isCutOff } = follower;
      const isOverdue = waitedMs >= rules.timeout_ms / 2;
      const isKept = mayKeep(slow, best([]));
      return decide(DECISIONS.hedgeVisitor, { isCutOff, isOverdue, isKept, hasAffinity, holdsSession: slow === kept });
    },
    judged(target, { answer, isDoubtful, isEjected, ending }) {
      const { cluster_id } = target;
      tried.push(cluster_id);
      if (answer) hasAnswer = !isOfCloudflare(answer);
      if (isDoubtful) follower.reportUnreachable(target);
      if (isEjected) scope.log("warn", "site_cluster_ejected", { service: rules.name, cluster_id, reason: ending });
    },
  };
}
