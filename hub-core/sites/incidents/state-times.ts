/**
 * Dates the states of clusters by this hub's clock. A record has the time of its owner, whose clock may differ by more than
 * a grace period lasts (INC-2).
 */
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";

export class StateTimes {
  /** Holds only the clusters that the latest review has asked for. */
  #known = new Map<ClusterId, { readonly stateSince: Millis; readonly at: Millis }>();

  /** A state begins when a review first sees it, unless it is older than a difference of clocks can explain. */
  review(now: Millis, maxSkewMs: DurationMs): (record: ClusterRecord) => Millis {
    const before = this.#known;
    this.#known = new Map();
    return ({ clusterId, stateSince }) => {
      const known = before.get(clusterId);
      const at = Math.min(now, known?.stateSince === stateSince ? known.at : stateSince + maxSkewMs);
      this.#known.set(clusterId, { stateSince, at });
      return at;
    };
  }
}
