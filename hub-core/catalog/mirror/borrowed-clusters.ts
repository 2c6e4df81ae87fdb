/**
 * An edge often shares its isolate with hubs. It then stores a hub's record instead of a copy, if that record gives
 * exactly the item that the edge has received. Readers get that item, so they cannot see what is stored.
 */
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, HubId } from "../../base/types.ts";
import { type ClusterRecord, packedCluster } from "../../base/wire/catalog.ts";
import { HeldClusters } from "./held-clusters.ts";
import { consulClusterItem } from "./items.ts";

/** Returns the record that a hub of this isolate holds. */
export type Lender = (owner: HubId, id: ClusterId) => ClusterRecord | undefined;

export class BorrowedClusters extends HeldClusters {
  readonly #lender: Lender;

  constructor(lender: Lender) {
    super();
    this.#lender = lender;
  }

  override get(id: ClusterId): ClusterView | undefined {
    const stored = super.get(id);
    return stored && asReceived(stored);
  }

  override values(): Iterable<ClusterView> {
    return allAsReceived(super.values());
  }

  override snapshot(service?: string): Iterable<ClusterView> {
    return allAsReceived(super.snapshot(service));
  }

  override put(view: ClusterView): void {
    const { owner, vouched } = view;
    const record = this.#lender(owner, view.record.clusterId);
    const borrowed = record && { owner, vouched, record, isBorrowed: true };
    super.put(borrowed && packedCluster.equals(asReceived(borrowed).record, view.record) ? borrowed : view);
  }
}

function asReceived(stored: ClusterView): ClusterView {
  const { owner, vouched } = stored;
  return "isBorrowed" in stored ? { owner, vouched, record: consulClusterItem(stored).record } : stored;
}

function* allAsReceived(stored: Iterable<ClusterView>): Iterable<ClusterView> {
  for (const view of stored) yield asReceived(view);
}
