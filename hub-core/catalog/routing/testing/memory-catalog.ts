/** An in-memory catalog for tests. */

import type { CatalogView, ClusterView, Coordinator, HubView } from "../../../base/machine/catalog-view.ts";
import type { ClusterId, Coordinates, HubId, Millis, RegionId, Tier } from "../../../base/types.ts";
import {
  CLUSTER_DEFAULTS,
  type ClusterRecord,
  isGone,
  type LatencyRecord,
  type LinksRecord,
  type MemberState,
  type OfferedService,
  type SummaryRecord,
} from "../../../base/wire/catalog.ts";
import { ChangeJournal } from "../../view/change-journal.ts";

/** Kept small, so that tests also cover journal overflow. */
const JOURNAL_ENTRIES = 64;

export class MemoryCatalog implements CatalogView {
  version = 1;
  networkVersion = 1;
  changedAt: Millis = 0;
  /** Time at which each hub entered its current state. */
  readonly since = new Map<HubId, Millis>();
  /** Elected coordinators, by the id of the group's parent. */
  readonly coordinators = new Map<HubId, Coordinator>();
  readonly #journal: ChangeJournal<ClusterId>;
  readonly #hubs = new Map<HubId, HubView>();
  readonly #clusters = new Map<ClusterId, ClusterView>();
  readonly #byService = new Map<string, Set<ClusterId>>();
  readonly #links = new Map<HubId, LinksRecord>();
  readonly #latencies: { origin: HubId; record: LatencyRecord }[] = [];

  constructor(journalEntries = JOURNAL_ENTRIES) {
    this.#journal = new ChangeJournal(journalEntries, 0);
  }

  putHub(hub: HubView): this {
    this.#hubs.set(hub.hubId, hub);
    return this.#networkChanged();
  }

  putCluster(cluster: ClusterView): this {
    this.#unlist(cluster.record.clusterId);
    this.#clusters.set(cluster.record.clusterId, cluster);
    for (const { name } of cluster.record.services) {
      this.#byService.getOrInsertComputed(name, () => new Set()).add(cluster.record.clusterId);
    }
    return this.#clusterChanged(cluster.record.clusterId);
  }

  removeCluster(id: ClusterId): this {
    this.#unlist(id);
    return this.#clusterChanged(id);
  }

  putLinks(origin: HubId, links: LinksRecord["links"], areBounds = false): this {
    this.#links.set(origin, { kind: "links", links, updatedAt: this.changedAt, areBounds });
    return this.#networkChanged();
  }

  putLatency(origin: HubId, record: LatencyRecord): this {
    this.#latencies.push({ origin, record });
    return this.#networkChanged();
  }

  changedSince(version: number): readonly ClusterId[] | null {
    return this.#journal.since(version);
  }
  hubs(): Iterable<HubView> {
    return this.#hubs.values();
  }
  coordinatorOf(parent: HubId): Coordinator | null {
    const elected = this.coordinators.get(parent);
    if (elected) return elected;
    const view = this.#hubs.get(parent);
    return view && !isGone(view.state) ? { hubId: parent, group: null, term: 0, since: null } : null;
  }
  hub(id: HubId): HubView | undefined {
    return this.#hubs.get(id);
  }
  hubSince(id: HubId): Millis {
    return this.since.get(id) ?? 0;
  }
  clusters(): Iterable<ClusterView> {
    return this.#clusters.values();
  }
  cluster(id: ClusterId): ClusterView | undefined {
    return this.#clusters.get(id);
  }
  services(): Iterable<string> {
    return [...this.#byService].filter(([, ids]) => ids.size > 0).map(([name]) => name);
  }
  clustersOffering(service: string): Iterable<ClusterView> {
    return [...(this.#byService.get(service) ?? [])].flatMap((id) => this.#clusters.get(id) ?? []);
  }
  links(): Iterable<{ readonly origin: HubId; readonly record: LinksRecord }> {
    return [...this.#links].map(([origin, record]) => ({ origin, record }));
  }
  latencies(): Iterable<{ readonly origin: HubId; readonly record: LatencyRecord }> {
    return this.#latencies;
  }
  summaries(): Iterable<SummaryRecord> {
    return [];
  }
  regions(): Iterable<RegionId> {
    return new Set([...this.#hubs.values()].map(({ region }) => region));
  }

  #unlist(id: ClusterId): void {
    for (const { name } of this.#clusters.get(id)?.record.services ?? []) this.#byService.get(name)?.delete(id);
    this.#clusters.delete(id);
  }

  #clusterChanged(id: ClusterId): this {
    this.version += 1;
    this.#journal.add(this.version, id);
    return this;
  }

  #networkChanged(): this {
    this.version += 1;
    this.networkVersion += 1;
    return this;
  }
}

export interface HubSpec {
  readonly hubId: HubId;
  readonly at: Coordinates;
  readonly region?: RegionId;
  readonly tier?: Tier;
  readonly parent?: HubId | null;
  readonly state?: MemberState;
}

export function hubView({ hubId, at, region = "r", tier = "local", parent = null, state = "alive" }: HubSpec): HubView {
  const address = `https://${hubId}.example`;
  return { hubId, tier, region, coordinates: at, parent, address, state, incarnation: 1, record: null };
}

export interface ClusterSpec {
  readonly at?: Coordinates;
  readonly owner?: HubId;
  readonly vouched?: boolean;
  readonly service?: Partial<OfferedService>;
  readonly record?: Partial<ClusterRecord>;
}

export function clusterView(clusterId: ClusterId, spec: ClusterSpec = {}): ClusterView {
  const owner = spec.owner ?? "hub";
  const service: OfferedService = {
    name: "api",
    version: "1.2.3",
    tags: [],
    weight: 1,
    capacity: null,
    load: 0,
    healthy: true,
    demand: 0,
    ...spec.service,
  };
  return {
    owner,
    vouched: spec.vouched ?? true,
    record: {
      ...CLUSTER_DEFAULTS,
      clusterId,
      homeHub: owner,
      region: "r",
      coordinates: spec.at ?? { latitude: 0, longitude: 0 },
      endpoints: [{ url: `https://${clusterId}.example`, weight: 1 }],
      services: [service],
      reason: "",
      ...spec.record,
    },
  };
}
