/** Decides which clusters a visitor's request tries, and when it gives up waiting for one. */
import type { ClusterId, DurationMs } from "../../hub-core/common/types.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { DECISIONS, decide } from "../../lib/proxy/decisions.ts";
import { isOfCloudflare } from "../../lib/proxy/ending.ts";
import type { AttemptEnd, Choice } from "../../lib/proxy/failover.ts";
import type { Asker, Service, SiteCatalog } from "./catalog.ts";
import type { Follower, Scope } from "./follower.ts";
import type { Visit } from "./visit.ts";

/** How often a read that waits for its response checks whether its cluster has failed meanwhile. */
export const RECONSIDER_MS: DurationMs = 2_000;

export class SiteChoice implements Choice {
  readonly named: readonly Target[];
  readonly stats: Choice["stats"];
  readonly hasAffinity: boolean;
  readonly isLastResort: boolean;
  readonly keepsFirst: boolean;
  readonly #visit: Visit;
  readonly #service: Service;
  readonly #follower: Follower;
  readonly #scope: Scope;
  readonly #asker: Asker;
  readonly #kept: Target | null;
  readonly #tried: ClusterId[] = [];
  /** True if the latest response, which failover may have discarded, came from the application. */
  #hasAnswer = false;

  /** `pinned` is the endpoint that the visitor's cookie names. */
  constructor(visit: Visit, service: Service, follower: Follower, scope: Scope, pinned?: Target, active?: ClusterId) {
    const { position, address, headers } = visit;
    this.#visit = visit;
    this.#service = service;
    this.#follower = follower;
    this.#scope = scope;
    // A browser may send several requests before it has the cookie, and they must all get the same cluster.
    const sticky = service.affinity && `${address} ${headers.get("user-agent")}`;
    this.#asker = { position, address, sticky, active };
    const best = this.#best([]);
    const kept = pinned && this.#mayKeep(pinned, best.length > 0) ? pinned : null;
    const open = best.length > 0 ? best : this.#lastResorts();
    this.#kept = kept;
    this.named = kept ? [kept, ...open.filter(({ cluster_id }) => cluster_id !== kept.cluster_id)] : open;
    this.stats = service;
    this.hasAffinity = service.affinity !== null;
    this.isLastResort = best.length === 0;
    const isDown = kept !== null && service.outliers.isDown(kept.cluster_id);
    this.keepsFirst = decide(DECISIONS.keepEjected, { holdsSession: kept !== null, isDown });
  }

  /** The latest catalog, which may be newer than the request. */
  get #catalog(): SiteCatalog {
    return this.#follower.catalog as SiteCatalog;
  }

  #best(exclude: readonly ClusterId[]): Target[] {
    return this.#catalog.best(this.#service, this.#asker, exclude, Date.now());
  }

  #lastResorts(): Target[] {
    return this.#catalog.lastResorts(this.#service, this.#asker, this.#tried, Date.now());
  }

  /** An old catalog may lack the one cluster that works, because it was added or undrained since. */
  async others(than: readonly ClusterId[]): Promise<Target[]> {
    const others = this.#others(than);
    if (others.length > 0 || this.#hasAnswer) return others;
    await this.#follower.awaitRecent(this.#visit, this.#scope);
    return this.#others(than);
  }

  /** An application's own 503 is worth more than the failure of a cluster that is probably down. */
  #others(than: readonly ClusterId[]): Target[] {
    const best = this.#best(than);
    return best.length > 0 || this.#hasAnswer ? best : this.#lastResorts();
  }

  #mayKeep({ cluster_id }: Target, hasBetter: boolean): boolean {
    if (this.#asker.active) return cluster_id === this.#asker.active;
    const isStopped = hasBetter && this.#catalog.isStopped(this.#service, cluster_id);
    const standing = isStopped ? "stopped" : this.#catalog.standing(this.#service, cluster_id, Date.now());
    return decide(DECISIONS.keep, { standing, hasBetter, isCutOff: this.#follower.isCutOff });
  }

  /** Also asks the hubs to check whether the cluster hangs. */
  mayHedge(slow: Target, waitedMs: DurationMs): boolean {
    const { outliers, rules } = this.#service;
    const follower = this.#follower;
    if (waitedMs < 2 * RECONSIDER_MS && !outliers.respondedRecently(slow.cluster_id, Date.now()))
      follower.reportUnreachable(slow);
    follower.keepFresh(this.#scope, this.#visit.position);
    return decide(DECISIONS.hedgeVisitor, {
      isCutOff: follower.isCutOff,
      isOverdue: waitedMs >= rules.timeout_ms / 2,
      hasAffinity: this.hasAffinity,
      holdsSession: slow === this.#kept,
      isKept: this.#mayKeep(slow, this.#best([]).length > 0),
    });
  }

  judged(target: Target, { answer, isDoubtful, isEjected, ending }: AttemptEnd): void {
    this.#tried.push(target.cluster_id);
    if (answer) this.#hasAnswer = !isOfCloudflare(answer.status);
    if (isDoubtful) this.#follower.reportUnreachable(target);
    if (!isEjected) return;
    const fields = { service: this.#service.rules.name, cluster_id: target.cluster_id, reason: ending };
    this.#scope.log("warn", "site_cluster_ejected", fields);
  }
}
