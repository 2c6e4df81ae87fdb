/** Stores a mirror's clusters as plain objects. `PackedClusters` is the compact alternative. */
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { ServiceIndex } from "../view/service-index.ts";

export interface ClusterStore {
  get(id: ClusterId): ClusterView | undefined;
  values(): Iterable<ClusterView>;
  /** All clusters or those of `service` as they are now, however late the result is iterated. */
  snapshot(service?: string): Iterable<ClusterView>;
  services(): Iterable<string>;
  offering(service: string): Iterable<ClusterView>;
  put(view: ClusterView): void;
  delete(id: ClusterId): void;
}

export class HeldClusters implements ClusterStore {
  readonly #services = new ServiceIndex();
  readonly #clusters = new Map<ClusterId, ClusterView>();

  get(id: ClusterId): ClusterView | undefined {
    return this.#clusters.get(id);
  }

  values(): Iterable<ClusterView> {
    return this.#clusters.values();
  }

  snapshot(service?: string): Iterable<ClusterView> {
    return [...(service === undefined ? this.values() : this.offering(service))];
  }

  services(): Iterable<string> {
    return this.#services.names();
  }

  *offering(service: string): Iterable<ClusterView> {
    for (const id of this.#services.offering(service)) yield this.#clusters.get(id) as ClusterView;
  }

  put(view: ClusterView): void {
    const id = view.record.clusterId;
    this.#services.replace(id, this.#clusters.get(id)?.record, view.record);
    this.#clusters.set(id, view);
  }

  delete(id: ClusterId): void {
    this.#services.replace(id, this.#clusters.get(id)?.record, undefined);
    this.#clusters.delete(id);
  }
}
