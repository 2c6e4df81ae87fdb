/** A catalog that a simulation may change. It holds its own clusters and hubs, and reads the rest from the original. */
import type { CatalogView, ClusterView, Coordinator, HubView } from "../../base/machine/catalog-view.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { ClusterId, HubId, HubIdentity, Millis, RegionId } from "../../base/types.ts";
import { HeldClusters } from "../../catalog/mirror/index.ts";
import { Router } from "../../catalog/routing/index.ts";
import { ChangeJournal } from "../../catalog/view/change-journal.ts";

const JOURNAL_ENTRIES = 4_096;
/** A client group needs three entries in the router's cache, which has a limit in bytes too. */
const CACHE_ENTRIES = 50_000;

export class CatalogCopy implements CatalogView {
  readonly self: HubIdentity;
  readonly router: Router;
  readonly changedAt: Millis;
  version = 0;
  networkVersion = 0;
  readonly #original: CatalogView;
  readonly #clusters = new HeldClusters();
  readonly #hubs: Map<HubId, HubView>;
  readonly #journal = new ChangeJournal<ClusterId>(JOURNAL_ENTRIES, 0);

  /** The copy begins without clusters. */
  constructor(original: CatalogView, self: HubIdentity) {
    this.self = self;
    this.#original = original;
    this.#hubs = new Map([...original.hubs()].map((hub) => [hub.hubId, hub]));
    this.changedAt = original.changedAt;
    const config = { maxGraphCacheSize: CACHE_ENTRIES };
    this.router = new Router({ self, catalog: this, config, metrics: new Metrics(), random: new Random(0) });
  }

  /** Replaces all clusters. */
  hold(clusters: Iterable<ClusterView>): this {
    for (const { record } of [...this.clusters()]) {
      this.#clusters.delete(record.clusterId);
      this.#journal.add(++this.version, record.clusterId);
    }
    for (const cluster of clusters) this.putCluster(cluster);
    return this;
  }

  putCluster(view: ClusterView): void {
    this.#clusters.put(view);
    this.#journal.add(++this.version, view.record.clusterId);
  }

  putHub(view: HubView): void {
    this.#hubs.set(view.hubId, view);
    this.version += 1;
    this.networkVersion += 1;
  }

  changedSince(version: number): readonly ClusterId[] | null {
    return this.#journal.since(version);
  }

  hubs(): Iterable<HubView> {
    return this.#hubs.values();
  }

  hub(id: HubId): HubView | undefined {
    return this.#hubs.get(id);
  }

  clusters(): Iterable<ClusterView> {
    return this.#clusters.values();
  }

  cluster(id: ClusterId): ClusterView | undefined {
    return this.#clusters.get(id);
  }

  services(): Iterable<string> {
    return this.#clusters.services();
  }

  clustersOffering(service: string): Iterable<ClusterView> {
    return this.#clusters.offering(service);
  }

  hubSince(id: HubId): Millis {
    return this.#original.hubSince(id);
  }

  coordinatorOf(parent: HubId): Coordinator | null {
    return this.#original.coordinatorOf(parent);
  }

  links(): ReturnType<CatalogView["links"]> {
    return this.#original.links();
  }

  latencies(): ReturnType<CatalogView["latencies"]> {
    return this.#original.latencies();
  }

  summaries(): ReturnType<CatalogView["summaries"]> {
    return this.#original.summaries();
  }

  regions(): Iterable<RegionId> {
    return this.#original.regions();
  }
}
