/**
 * The clusters to try, in order. When they run out, a new routing decision excludes them. This keeps the first decision
 * cheap and still gets past a failed region with many clusters.
 */

import { LAST_TIER } from "../../hub-core/base/input/ranking-metadata.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, Millis } from "../../hub-core/base/types.ts";
import { endpointDraw, type RouteTarget, rankIn } from "../../hub-core/catalog/routing/index.ts";
import { isSameEndpoint, keyOf } from "./outliers.ts";
import type { ServiceStats } from "./service-stats.ts";
import type { Spillable } from "./spilling/queues.ts";

export interface Target
  extends Pick<RouteTarget, "cluster_id" | "hub_id">,
    Partial<Pick<RouteTarget, "region" | "score" | "expected_latency_ms">> {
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
  /** Set for a visit. Hubs compare the speed of its copies, so it never travels as a test. */
  readonly kind?: number | undefined;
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

/** Maximum routing decisions per request, in addition to the first. Each names at least 8 clusters. */
const MAX_DECISIONS = 64;
const LEAST_NAMED = 3;

export class Candidates {
  readonly #ranking: Ranking;
  readonly #now: () => Millis;
  /** Whether this request may serve as the trial of an ejected cluster. */
  readonly #mayTry: boolean;
  readonly #tried: Target[] = [];
  /** The endpoints that have accepted the request and failed it. */
  readonly #failed: Target[] = [];
  #left: readonly Target[];
  /** The latest decision. */
  #named: readonly Target[];
  #decisions = MAX_DECISIONS;

  constructor(ranking: Ranking, now: () => Millis, mayTry: boolean) {
    this.#ranking = ranking;
    this.#now = now;
    this.#mayTry = mayTry;
    this.#named = ranking.named;
    this.#left = ranking.keepsFirst
      ? ranking.named
      : ranking.stats.outliers.order(ranking.named, mayTry, now(), ranking.visitor);
  }

  /** Whether a candidate remains without a new routing decision. */
  get hasNext(): boolean {
    return this.#left.length > 0;
  }

  /**
   * True if the first candidate is down or ejected, so a new routing decision is cheaper than trying it. Also true if
   * it is an alternative and several clusters are down, because a decision plans room for only one failure.
   */
  get beginsDown(): boolean {
    const { stats, named, keepsFirst } = this.#ranking;
    const first = this.#left[0];
    if (!first || keepsFirst) return false;
    if (this.#isOut(first) && namesSeveral(named)) return true;
    const isDown = stats.outliers.isDown(keyOf(first));
    if (!isDown && first.cluster_id === named[0]?.cluster_id) return false;
    const down = stats.outliers.down(this.#mayTry, this.#now(), this.#ranking.visitor);
    // A cluster that counts as down may have an endpoint that has never been tried.
    return down.includes(first.cluster_id) ? isDown : down.length > 1;
  }

  /** Puts another endpoint first if the request would queue at the best one, and then returns the best one. */
  spill(isTimed: boolean): Target | undefined {
    const { stats, spillable, keepsFirst, kind } = this.#ranking;
    const home = this.#left[0] as Target;
    if (!spillable || keepsFirst || this.#left.length < 2) return undefined;
    const { sticky } = spillable;
    const asker = { sticky, isTimed, mayTest: this.#mayTry && !sticky && kind === undefined };
    const host = stats.queues?.hostFor(home, () => this.#hosts(home), asker, this.#now());
    if (host) this.#left = [host, ...this.#left.filter((other) => other !== host)];
    return host && home;
  }

  /** Backups take spilled requests only from a home without peers, and last resorts only from each other. */
  #hosts(home: Target): Target[] {
    const { spillable } = this.#ranking;
    const usable = this.#left.filter(
      (other) => other !== home && !this.#isOut(other) && spillable?.mayHost?.(other) !== false,
    );
    const last = Math.max(rankIn(home.score ?? 0), Math.min(LAST_TIER, ...usable.map(rankOf)));
    return usable.filter((other) => rankOf(other) <= last);
  }

  /** The next endpoint is not of the cluster `avoided`, if there is such a one. */
  next(avoided?: ClusterId): Target {
    const isAvoided = ({ cluster_id }: Target): number => Number(cluster_id === avoided);
    const at = this.#tried.length === 0 ? 0 : this.#bestAt(isAvoided);
    const target = this.#left[at] as Target;
    this.#left = this.#left.toSpliced(at, 1);
    this.#tried.push(target);
    return target;
  }

  /** Returns whether another candidate is available, making new routing decisions if necessary. */
  async more(): Promise<boolean> {
    const last = this.#tried.at(-1) as Target;
    if (!this.#ranking.stats.outliers.isRefusing(keyOf(last))) this.#failed.push(last);
    // A region may have more clusters than a decision names.
    const mayFindBetter = (): boolean =>
      namesSeveral(this.#named) && this.#left.every((each) => this.#isOut(each) || this.#sharesFault(each));
    while ((!this.hasNext || mayFindBetter()) && (await this.#decide(this.#known())));
    return this.hasNext;
  }

  /** Gets past the ejected clusters. They remain as the last candidates. */
  async decideAgain(): Promise<void> {
    const isOpen = (each: Target): boolean => !this.#isOut(each);
    const open = this.#left.filter(isOpen);
    const out = this.#known().filter((id) => !open.some(({ cluster_id }) => cluster_id === id));
    let hasFound = await this.#decide(out);
    while (hasFound && namesSeveral(this.#named) && !this.#left.some(isOpen))
      hasFound = await this.#decide(this.#known());
  }

  /** Replaces all candidates but those of `passed` with the endpoints of a new decision. Returns false if it finds none. */
  async #decide(passed: readonly ClusterId[]): Promise<boolean> {
    if (this.#decisions === 0) return false;
    const { stats, visitor } = this.#ranking;
    const { outliers } = stats;
    const excluded = new Set([...passed, ...outliers.down(this.#mayTry, this.#now(), visitor)]);
    this.#named = await this.#ranking.others([...excluded]);
    const found = this.#named.filter((each) => !this.#tried.some((tried) => isSameEndpoint(tried, each)));
    this.#decisions = found.length === 0 ? 0 : this.#decisions - 1;
    if (found.length === 0) return false;
    const kept = this.#left.filter(({ cluster_id }) => excluded.has(cluster_id));
    // A cluster that fails its checks is no better than an ejected one that still answers.
    const isSpare =
      found.every((each) => rankOf(each) > LAST_TIER) && kept.some((each) => !outliers.isDown(keyOf(each)));
    const ordered = (targets: readonly Target[]) => outliers.order(targets, this.#mayTry, this.#now(), visitor);
    this.#left = isSpare ? [...kept, ...ordered(found)] : ordered([...kept, ...found]);
    return true;
  }

  #known(): ClusterId[] {
    return [...new Set([...this.#tried, ...this.#left].map(({ cluster_id }) => cluster_id))];
  }

  /** A retry passes over the endpoints that may share the fault, but not for an ejected one or one of a later rank. */
  #bestAt(isAvoided: (target: Target) => number): number {
    const rest = this.#left.toSorted((a, b) => isAvoided(a) - isAvoided(b));
    const first = rest[0] as Target;
    const isBetter = (each: Target): boolean =>
      !isAvoided(each) && !this.#sharesFault(each) && !this.#isOut(each) && rankOf(each) <= rankOf(first);
    return this.#left.indexOf((this.#sharesFault(first) && rest.find(isBetter)) || first);
  }

  /** One failure casts doubt on its cluster, and two on their region. */
  #sharesFault(target: Target): boolean {
    const near = this.#failed.filter((each) => regionOf(each) === regionOf(target));
    return near.length > 1 || near.some(({ cluster_id }) => cluster_id === target.cluster_id);
  }

  #isOut(target: Target): boolean {
    return this.#ranking.stats.outliers.isOut(keyOf(target), this.#mayTry, this.#now(), this.#ranking.visitor);
  }
}

function rankOf({ score = Infinity }: Target): number {
  return rankIn(score);
}

function regionOf({ region, hub_id }: Target): string {
  return region ?? hub_id;
}

/** A decision that names fewer clusters has left out none. */
function namesSeveral(targets: readonly Target[]): boolean {
  return new Set(targets.map(({ cluster_id }) => cluster_id)).size >= LEAST_NAMED;
}
