/** Accepts clusters that another hub offers, unless this hub is full or draining, or the offer is superseded. */
import { isLean } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { ClusterId, HubIdentity } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Catalog } from "../merged/catalog.ts";
import type { Assign, Assignments } from "../owned/assignments.ts";
import type { OwnedClusters } from "../owned/owned-clusters.ts";

export interface AssignmentReceiverOptions {
  readonly self: HubIdentity;
  readonly catalog: Catalog;
  readonly owned: OwnedClusters;
  readonly assignments: Assignments;
  readonly metrics: Metrics;
  draining(): boolean;
}

export class AssignmentReceiver {
  readonly #o: AssignmentReceiverOptions;

  constructor(options: AssignmentReceiverOptions) {
    this.#o = options;
  }

  accept({ assignment, from, purpose, clusters }: Assign, ctx: Context): void {
    const { self, assignments, metrics } = this.#o;
    const taken: ClusterId[] = [];
    const refused: ClusterId[] = [];
    for (const record of clusters) {
      if (record.kind !== "cluster") continue;
      (this.#take(record, purpose, ctx) ? taken : refused).push(record.clusterId);
    }
    if (taken.length > 0) metrics.count("registry_clusters_taken_total", taken.length, { purpose });
    const answer = { kind: "assigned", assignment, from: self.hubId, to: from, hops: 0, taken, refused } as const;
    assignments.forward(answer, ctx);
  }

  #take(record: ClusterRecord, purpose: Assign["purpose"], ctx: Context): boolean {
    const { self, owned, catalog, draining } = this.#o;
    if (owned.isOwner(record.clusterId)) return true;
    if (!catalog.claims.wouldWin({ ...record, incarnation: record.incarnation + 1 })) return false;
    if (!owned.hasRoom || draining() || owned.hasRivalOf(record)) return false;
    if (purpose === "declaration") owned.register(record, ctx, true);
    // A lean hub does not have the sender's record.
    else if (purpose === "hand-back" && isLean(catalog.hub(self.hubId))) owned.take(record, ctx, record.verified);
    else owned.take(record, ctx);
    return true;
  }
}
