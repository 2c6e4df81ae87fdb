/**
 * The clusters to try, in order. When they run out, a new routing decision excludes them. This keeps the first decision
 * cheap and still gets past a failed region with many clusters.
 */
import type { ClusterId, Millis } from "../../hub-core/base/types.ts";
import type { RouteTarget } from "../../hub-core/catalog/routing/index.ts";
import type { ServiceStats } from "./service-stats.ts";

export interface Target extends Pick<RouteTarget, "cluster_id" | "hub_id"> {
  readonly url: string;
}

export interface Ranking {
  /** The best cluster comes first. */
  readonly named: readonly Target[];
  readonly stats: ServiceStats;
  /** Makes a new routing decision that excludes the given clusters. The result may be empty. */
  readonly others: (than: readonly ClusterId[]) => Promise<readonly Target[]>;
  /** True if the first named cluster holds the client's session. It then stays first even while it is ejected. */
  readonly keepsFirst?: boolean;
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
    this.#order = ranking.keepsFirst ? ranking.named : ranking.stats.outliers.order(ranking.named, mayTry, now());
  }

  /** Whether a candidate remains without a new routing decision. */
  get hasNext(): boolean {
    return this.#next < this.#order.length;
  }

  /** True if the first candidate is known to be down, so a new routing decision is cheaper than trying it. */
  get beginsDown(): boolean {
    const { outliers } = this.#ranking.stats;
    const first = this.#order[0]?.cluster_id ?? "";
    return outliers.isDown(first) && outliers.down(this.#mayTry, this.#now()).includes(first);
  }

  next(): Target {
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
    const excluded = new Set([...this.#passed, ...outliers.down(this.#mayTry, this.#now())]);
    const found = await this.#ranking.others([...excluded]);
    this.#decisions = found.length === 0 ? 0 : this.#decisions - 1;
    if (found.length === 0) return false;
    this.#order = outliers.order(found, this.#mayTry, this.#now());
    this.#next = 0;
    return true;
  }
}
