/**
 * Dates the states of clusters by this hub's clock. A record has the time of its owner, whose clock may differ by more than
 * a grace period lasts (INC-2).
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { isInConsulMaintenance } from "../serving/consul-maintenance.ts";

/** Beyond this number, a cluster gets no time to recover after its maintenance. */
const MAX_IN_MAINTENANCE = 10_000;

export class StateTimes {
  /** Holds only the clusters that the latest review has asked for. */
  #known = new Map<ClusterId, { readonly stateSince: Millis; readonly at: Millis }>();
  /** The end of Consul's maintenance changes no state, so no record has its time. Null while it lasts. */
  readonly #maintenanceEnds = new BoundedMap<ClusterId, Millis | null>(MAX_IN_MAINTENANCE);

  /** Call for each new record of a cluster. */
  follow(record: ClusterRecord, now: Millis): void {
    const { clusterId, state } = record;
    if (state !== "critical") this.#maintenanceEnds.delete(clusterId);
    else if (isInConsulMaintenance(record)) this.#maintenanceEnds.set(clusterId, null);
    else if (this.#maintenanceEnds.get(clusterId) === null) this.#maintenanceEnds.set(clusterId, now);
  }

  maintenanceEndedAt(id: ClusterId): Millis | undefined {
    return this.#maintenanceEnds.get(id) ?? undefined;
  }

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
