/** Decides which clusters a visitor's request tries, and when it gives up waiting for one. */
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { DECISIONS, decide } from "../../lib/proxy/decisions.ts";
import { isOfCloudflare } from "../../lib/proxy/ending.ts";
import type { Choice } from "../../lib/proxy/failover.ts";
import type { Service, SiteCatalog } from "./catalog.ts";
import type { Follower, Scope } from "./follower.ts";
import type { Visit } from "./visit.ts";

/** How often a read that waits for its response checks whether its cluster has failed meanwhile. */
export const RECONSIDER_MS: DurationMs = 2_000;

/** `pinned` is the endpoint that the visitor's cookie names. */
export function choiceFor(
  visit: Visit,
  service: Service,
  follower: Follower,
  scope: Scope,
  pinned?: Target,
  active?: ClusterId,
): Choice {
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
  const best = (than: readonly ClusterId[]): Target[] => catalog().best(service, asker, than, Date.now());
  const orLastResorts = (found: Target[]): Target[] =>
    found.length > 0 || hasAnswer ? found : catalog().lastResorts(service, asker, tried, Date.now());
  const mayKeep = ({ cluster_id }: Target, hasBetter: boolean): boolean => {
    if (active) return cluster_id === active;
    const isStopped = hasBetter && catalog().isStopped(service, cluster_id);
    const standing = isStopped ? "stopped" : catalog().standing(service, cluster_id, Date.now());
    return decide(DECISIONS.keep, { standing, hasBetter, isCutOff: follower.isCutOff });
  };

  const first = best([]);
  const kept = pinned && mayKeep(pinned, first.length > 0) ? pinned : null;
  const open = orLastResorts(first);
  const isDown = kept !== null && outliers.isDown(kept.cluster_id);
  return {
    named: kept ? [kept, ...open.filter(({ cluster_id }) => cluster_id !== kept.cluster_id)] : open,
    stats: service,
    hasAffinity,
    isLastResort: first.length === 0,
    keepsFirst: kept !== null && decide(DECISIONS.keepEjected, { holdsSession: true, isDown }),
    async others(than) {
      const others = orLastResorts(best(than));
      if (others.length > 0 || hasAnswer) return others;
      // An old catalog may lack the one cluster that works, because it was added or undrained since.
      await follower.awaitRecent(visit, scope);
      return orLastResorts(best(than));
    },
    mayHedge(slow, waitedMs) {
      if (waitedMs < 2 * RECONSIDER_MS && !outliers.respondedRecently(slow.cluster_id, Date.now()))
        follower.reportUnreachable(slow);
      follower.keepFresh(scope, position);
      const { isCutOff } = follower;
      const isOverdue = waitedMs >= rules.timeout_ms / 2;
      const isKept = mayKeep(slow, best([]).length > 0);
      return decide(DECISIONS.hedgeVisitor, { isCutOff, isOverdue, isKept, hasAffinity, holdsSession: slow === kept });
    },
    judged(target, { answer, isDoubtful, isEjected, ending }) {
      const { cluster_id } = target;
      tried.push(cluster_id);
      if (answer) hasAnswer = !isOfCloudflare(answer.status);
      if (isDoubtful) follower.reportUnreachable(target);
      if (isEjected) scope.log("warn", "site_cluster_ejected", { service: rules.name, cluster_id, reason: ending });
    },
  };
}
