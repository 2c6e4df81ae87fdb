/**
 * The clusters to try, in order. When they run out, a new routing decision excludes them. This keeps the first decision
 * cheap and still gets past a failed region with many clusters.
 */

import { LAST_TIER } from "../../hub-core/base/input/ranking-metadata.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, Millis } from "../../hub-core/base/types.ts";
import { endpointDraw, type RouteTarget, rankIn } from "../../hub-core/catalog/routing/index.ts";
import { keyOf } from "./outliers.ts";
import type { ServiceStats } from "./service-stats.ts";
import type { Spillable } from "./spilling/queues.ts";

export interface Target
  extends Pick<RouteTarget, "cluster_id" | "hub_id">,
    Partial<Pick<RouteTarget, "score" | "expected_latency_ms">> {
  readonly url: string;
}

export interface Ranking {
  /** The best endpoint comes first. A cluster may have several. */
  readonly named: readonly Target[];
  readonly stats: ServiceStats;
  /** Makes a new routing decision that excludes the given clusters. The result may be empty. */
  readonly others: (than: readonly ClusterId[]) => Promise<readonly Target[]>;
  /** True if the first named cluster holds the client's session. It then stays first even while it is ejected. */
  readonly keepsFirst?: boolean;
  /** An ejection that a few visitors have caused applies only to them. */
  readonly visitor?: string | undefined;
  /** Absent if the request ignores load. */
  readonly spillable?: Spillable | undefined;
}

export interface Weighted {
  readonly url: string;
  readonly weight: number;
}

type Named = Pick<Target, "cluster_id">;

export function clustersIn(decision: { readonly chosen: Named; readonly alternatives: readonly Named[] }): ClusterId[] {
  return [decision.chosen, ...decision.alternatives].map(({ cluster_id }) => cluster_id);
}

/** Puts the other endpoints of each cluster behind the router's choice. Equal keys give the same weighted order. */
export function withSiblings(
  targets: readonly Target[],
  endpointsOf: (cluster: ClusterId) => readonly Weighted[] | undefined,
  key: string | null = null,
): Target[] {
  const salt = key === null ? Math.random() * 2 ** 32 : hash32(key);
  const all: Target[] = [];
  for (const target of targets) {
    const { cluster_id, hub_id } = target;
    const drawn: { readonly draw: number; readonly sibling: Target }[] = [];
    for (const { url, weight } of endpointsOf(cluster_id) ?? []) {
      if (url === target.url) continue;
      // Without a score, an endpoint is a last resort.
      const sibling = weight > 0 ? { ...target, url } : { cluster_id, hub_id, url };
      drawn.push({ draw: endpointDraw(url, weight, salt), sibling });
    }
    all.push(target);
    for (const { sibling } of drawn.sort((a, b) => a.draw - b.draw)) all.push(sibling);
  }
  return all;
}

/** Maximum routing decisions per request, in addition to the first. */
const MAX_DECISIONS = 4;

export class Candidates {
  readonly #ranking: Ranking;
  readonly #now: () => Millis;
  /** Whether this request may serve as the trial of an ejected cluster. */
  readonly #mayTry: boolean;
  readonly #passed: ClusterId[] = [];
  #order: readonly Target[];
  #next = 0;
  #decisions = MAX_DECISIONS;

  constructor(ranking: Ranking, now: () => Millis, mayTry: boolean) {
    this.#ranking = ranking;
    this.#now = now;
    this.#mayTry = mayTry;
    this.#order = ranking.keepsFirst
      ? ranking.named
      : ranking.stats.outliers.order(ranking.named, mayTry, now(), ranking.visitor);
  }

  /** Whether a candidate remains without a new routing decision. */
  get hasNext(): boolean {
    return this.#next < this.#order.length;
  }

  /**
   * True if the first candidate is known to be down, so a new routing decision is cheaper than trying it. Also true if
   * it is an alternative and several clusters are down, because a decision plans room for only one failure.
   */
  get beginsDown(): boolean {
    const { stats, named, keepsFirst } = this.#ranking;
    const first = this.#order[0];
    if (!first || keepsFirst) return false;
    const isDown = stats.outliers.isDown(keyOf(first));
    if (!isDown && first.cluster_id === named[0]?.cluster_id) return false;
    const down = stats.outliers.down(this.#mayTry, this.#now(), this.#ranking.visitor);
    // A cluster that counts as down may have an endpoint that has never been tried.
    return down.includes(first.cluster_id) ? isDown : down.length > 1;
  }

  /** Puts another endpoint first if the request would queue at the best one, and then returns the best one. */
  spill(isTimed: boolean): Target | undefined {
    const { stats, spillable, keepsFirst } = this.#ranking;
    const home = this.#order[0] as Target;
    if (!spillable || keepsFirst || this.#order.length < 2) return undefined;
    const asker = { sticky: spillable.sticky, isTimed };
    const host = stats.queues?.hostFor(home, () => this.#hosts(home), asker, this.#now());
    if (host) this.#order = [host, ...this.#order.filter((other) => other !== host)];
    return host && home;
  }

  /** Backups take spilled requests only from a home without peers, and last resorts only from each other. */
  #hosts(home: Target): Target[] {
    const { stats, spillable } = this.#ranking;
    const rankOf = ({ score = Infinity }: Target): number => rankIn(score);
    const usable = this.#order.filter(
      (other) =>
        other !== home &&
        !stats.outliers.isOut(keyOf(other), this.#mayTry, this.#now(), this.#ranking.visitor) &&
        spillable?.mayHost?.(other) !== false,
    );
    const last = Math.max(rankIn(home.score ?? 0), Math.min(LAST_TIER, ...usable.map(rankOf)));
    return usable.filter((other) => rankOf(other) <= last);
  }

  /** The next endpoint is not of the cluster `avoided`, if there is such a one. */
  next(avoided?: ClusterId): Target {
    if (avoided !== undefined) {
      const rest = this.#order
        .slice(this.#next)
        .sort((a, b) => Number(a.cluster_id === avoided) - Number(b.cluster_id === avoided));
      this.#order = [...this.#order.slice(0, this.#next), ...rest];
    }
    const target = this.#order[this.#next] as Target;
    this.#next += 1;
    return target;
  }

  /** Returns whether another candidate is available, making a new routing decision if necessary. */
  async more(): Promise<boolean> {
    if (this.hasNext) return true;
    this.#passed.push(...this.#order.map(({ cluster_id }) => cluster_id));
    return this.decideAgain();
  }

  /** Replaces the candidates with those of a new decision. Keeps them and returns false if it finds none. */
  async decideAgain(): Promise<boolean> {
    if (this.#decisions === 0) return false;
    const { outliers } = this.#ranking.stats;
    const excluded = new Set([...this.#passed, ...outliers.down(this.#mayTry, this.#now(), this.#ranking.visitor)]);
    const found = await this.#ranking.others([...excluded]);
    this.#decisions = found.length === 0 ? 0 : this.#decisions - 1;
    if (found.length === 0) return false;
    this.#order = outliers.order(found, this.#mayTry, this.#now(), this.#ranking.visitor);
    this.#next = 0;
    return true;
  }
}
