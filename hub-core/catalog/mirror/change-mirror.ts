/** A copy of a catalog that begins empty and follows changes. Most readers need no more of a `Mirror`. */

import type { CatalogView, ClusterSource, ClusterView, Coordinator, HubView } from "../../base/machine/catalog-view.ts";
import { type ClusterId, type HubId, type Millis, type RegionId, unreachable } from "../../base/types.ts";
import type { LatencyRecord, LinksRecord, SummaryRecord } from "../../base/wire/catalog.ts";
import { ChangeJournal } from "../view/change-journal.ts";
import { HeldClusters } from "./held-clusters.ts";
import { decodeItems, type Item, latencyName } from "./items.ts";
import type { MirrorAnswer } from "./mirror-source.ts";

const JOURNAL_ENTRIES = 4_096;

export type Versions = Pick<MirrorAnswer, "version" | "network_version" | "changed_at">;
type Gone = Extract<Item, { kind: "gone" }>;

export class ChangeMirror implements CatalogView {
  #version: number;
  #networkVersion: number;
  #changedAt: Millis;
  readonly #journal: ChangeJournal<ClusterId>;
  readonly #clusters: HeldClusters;
  readonly #hubs = new Map<HubId, { readonly view: HubView; readonly since: Millis }>();
  readonly #coordinators = new Map<HubId, HubId>();
  readonly #links = new Map<HubId, { readonly origin: HubId; readonly record: LinksRecord }>();
  readonly #latencies = new Map<string, { readonly origin: HubId; readonly record: LatencyRecord }>();

  constructor({ version, network_version, changed_at }: Versions, clusters: HeldClusters = new HeldClusters()) {
    this.#clusters = clusters;
    this.#version = version;
    this.#networkVersion = network_version;
    this.#changedAt = changed_at;
    this.#journal = new ChangeJournal(JOURNAL_ENTRIES, version);
  }

  /** Applies incremental changes. On malformed input, throws `DecodeError` without modifying the mirror. */
  follow({ protocol_version, version, network_version, changed_at, changes, only }: MirrorAnswer): void {
    const items = [...decodeItems(changes, protocol_version)];
    this.#version = version;
    this.#networkVersion = network_version;
    this.#changedAt = changed_at;
    for (const item of items) {
      if (only && item.kind === "gone" && item.what === "cluster" && !this.cluster(item.name)) continue;
      const cluster = this.take(item);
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

  /** Applies an item, without a note in the journal. Returns the cluster's id if the item concerns a cluster. */
  take(item: Item): ClusterId | null {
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
