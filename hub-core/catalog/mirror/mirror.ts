/** The edge's copy of one hub's catalog, from which routes, watches and Consul's look-ups are answered. */

import type { CatalogView, ClusterSource, ClusterView, Coordinator, HubView } from "../../base/machine/catalog-view.ts";
import { type ClusterId, type HubId, type Millis, type RegionId, unreachable } from "../../base/types.ts";
import type { LatencyRecord, LinksRecord, SummaryRecord } from "../../base/wire/catalog.ts";
import { ChangeJournal } from "../view/change-journal.ts";
import { HeldClusters } from "./held-clusters.ts";
import { decodeItems, type Item, latencyName } from "./items.ts";
import type { MirrorAnswer, MirrorPosition } from "./mirror-source.ts";

const JOURNAL_ENTRIES = 4_096;

const NOTHING = new Uint8Array();

type Gone = Extract<Item, { kind: "gone" }>;

export class Mirror implements CatalogView {
  readonly hubId: HubId;
  /** The services of a partial mirror. */
  #services: ReadonlySet<string> | null = null;
  #version: number;
  #networkVersion: number;
  #changedAt: Millis;
  readonly #journal: ChangeJournal<ClusterId>;
  readonly #clusters: HeldClusters;
  readonly #hubs = new Map<HubId, { readonly view: HubView; readonly since: Millis }>();
  readonly #coordinators = new Map<HubId, HubId>();
  readonly #links = new Map<HubId, { readonly origin: HubId; readonly record: LinksRecord }>();
  readonly #latencies = new Map<string, { readonly origin: HubId; readonly record: LatencyRecord }>();

  /** Creates a mirror from a snapshot or its first part. Throws `DecodeError` on malformed input. */
  constructor(answer: MirrorAnswer, clusters: HeldClusters = new HeldClusters()) {
    this.#clusters = clusters;
    this.hubId = answer.hub_id;
    this.#cover(answer.only);
    this.#version = answer.version;
    this.#networkVersion = answer.network_version;
    this.#changedAt = answer.changed_at;
    for (const item of decodeItems(answer.whole ?? answer.changes, answer.protocol_version)) this.#take(item);
    if (answer.whole) for (const item of decodeItems(answer.changes, answer.protocol_version)) this.#take(item);
    this.#journal = new ChangeJournal(JOURNAL_ENTRIES, answer.version);
  }

  /** Adds a snapshot part. The mirror is inconsistent until all parts and the subsequent changes are applied. */
  add({ protocol_version, whole }: MirrorAnswer): void {
    for (const item of decodeItems(whole ?? NOTHING, protocol_version)) this.#take(item);
  }

  /**
   * Takes over the clusters of `owners` that this new mirror lacks. Nobody checks them, so they are a last resort. Returns
   * the owners that had any.
   */
  inherit(former: Mirror, owners: readonly HubId[]): HubId[] {
    const inherited = new Set<HubId>();
    for (const { owner, record } of former.clusters()) {
      if (!owners.includes(owner) || this.cluster(record.clusterId)) continue;
      this.#clusters.put({ owner, vouched: false, record });
      inherited.add(owner);
      const hub = former.#hubs.get(owner);
      if (hub && !this.#hubs.has(owner)) this.#hubs.set(owner, { ...hub, view: { ...hub.view, state: "failed" } });
    }
    return [...inherited];
  }

  get isWhole(): boolean {
    return this.#services === null;
  }

  /** Whether the mirror has all clusters of the service. Without a service, whether it has all clusters. */
  covers(service?: string): boolean {
    return this.#services === null || (service !== undefined && this.#services.has(service));
  }

  get standing(): MirrorPosition {
    return { hubId: this.hubId, version: this.#version };
  }

  /** Applies incremental changes. On malformed input, throws `DecodeError` without modifying the mirror. */
  follow({ protocol_version, version, network_version, changed_at, changes, only }: MirrorAnswer): void {
    const items = [...decodeItems(changes, protocol_version)];
    this.#version = version;
    this.#networkVersion = network_version;
    this.#changedAt = changed_at;
    this.#cover(only);
    for (const item of items) {
      if (only && item.kind === "gone" && item.what === "cluster" && !this.cluster(item.name)) continue;
      const cluster = this.#take(item);
      if (cluster !== null) this.#journal.add(version, cluster);
    }
  }

  get version(): number {
    return this.#version;
  }

  get networkVersion(): number {
    return this.#networkVersion;
  }

  get changedAt(): Millis {
    return this.#changedAt;
  }

  changedSince(version: number): readonly ClusterId[] | null {
    return this.#journal.since(version);
  }

  *hubs(): Iterable<HubView> {
    for (const { view } of this.#hubs.values()) yield view;
  }

  hub(id: HubId): HubView | undefined {
    return this.#hubs.get(id)?.view;
  }

  hubSince(id: HubId): Millis {
    return this.#hubs.get(id)?.since ?? 0;
  }

  coordinatorOf(parent: HubId): Coordinator | null {
    const hubId = this.#coordinators.get(parent);
    return hubId === undefined ? null : { hubId, group: null, term: 0, since: null };
  }

  /** Pairs of a parent and its coordinator. */
  coordinators(): Iterable<[HubId, HubId]> {
    return this.#coordinators;
  }

  clusters(): Iterable<ClusterView> {
    return this.#clusters.values();
  }

  /** All clusters, or those of `service`. Later changes do not affect the result, so it can be iterated in steps. */
  snapshot(service?: string): Iterable<ClusterView> {
    return this.#clusters.snapshot(service);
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

  get forRouting(): ClusterSource {
    return this.#clusters.stored;
  }

  links(): Iterable<{ readonly origin: HubId; readonly record: LinksRecord }> {
    return this.#links.values();
  }

  latencies(): Iterable<{ readonly origin: HubId; readonly record: LatencyRecord }> {
    return this.#latencies.values();
  }

  summaries(): Iterable<SummaryRecord> {
    return [];
  }

  regions(): Iterable<RegionId> {
    return new Set([...this.#hubs.values()].map(({ view }) => view.region));
  }

  /** The services of a partial mirror, or null for a whole one. */
  get covered(): string[] | null {
    return this.#services && [...this.#services].sort();
  }

  #cover(only: MirrorAnswer["only"]): void {
    if (only) this.#services = new Set(only.services);
  }

  /** Applies an item, without a note in the journal. Returns the cluster's id if the item concerns a cluster. */
  #take(item: Item): ClusterId | null {
    switch (item.kind) {
      case "cluster": {
        const { owner, vouched, record } = item;
        this.#clusters.put({ owner, vouched, record });
        return record.clusterId;
      }
      case "hub": {
        const { kind: _, since, ...view } = item;
        this.#hubs.set(view.hubId, { view, since });
        return null;
      }
      case "links":
        this.#links.set(item.origin, item);
        return null;
      case "latency":
        this.#latencies.set(latencyName(item.origin, item.record), item);
        return null;
      case "coordinator":
        if (item.hubId === null) this.#coordinators.delete(item.parent);
        else this.#coordinators.set(item.parent, item.hubId);
        return null;
      case "gone":
        return this.#forget(item);
      default:
        return unreachable(item);
    }
  }

  #forget({ what, name }: Gone): ClusterId | null {
    const tables = {
      cluster: this.#clusters,
      hub: this.#hubs,
      links: this.#links,
      latency: this.#latencies,
      coordinator: this.#coordinators,
    };
    tables[what].delete(name);
    return what === "cluster" ? name : null;
  }
}
