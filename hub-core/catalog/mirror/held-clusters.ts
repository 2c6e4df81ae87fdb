/** A mirror's clusters, by id and by service. */
import type { ClusterSource, ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { ServiceIndex } from "../view/service-index.ts";

export class HeldClusters {
  readonly #services = new ServiceIndex();
  readonly #clusters = new Map<ClusterId, ClusterView>();

  /** The clusters as they are stored. */
  readonly stored: ClusterSource = {
    cluster: (id) => this.#clusters.get(id),
    clustersOffering: (service) => this.#services.offering(service).map((id) => this.#clusters.get(id) as ClusterView),
  };

  get(id: ClusterId): ClusterView | undefined {
    return this.#clusters.get(id);
  }

  values(): Iterable<ClusterView> {
    return this.#clusters.values();
  }

  /** All clusters or those of `service` as they are now, however late the result is iterated. */
  snapshot(service?: string): Iterable<ClusterView> {
    return service === undefined ? [...this.#clusters.values()] : this.stored.clustersOffering(service);
  }

  services(): Iterable<string> {
    return this.#services.names();
  }

  offering(service: string): Iterable<ClusterView> {
    return this.snapshot(service);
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
