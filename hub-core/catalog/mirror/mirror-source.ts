/** The hub's side of mirroring. It computes catalog changes on demand, so it costs nothing while no edge polls. */

import type { CatalogView, ClusterView, HubView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, HubId, Millis } from "../../base/types.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { ChangeJournal } from "../view/change-journal.ts";
import { measuringPlace } from "../view/position-of.ts";
import { sizeOf } from "../view/size-of.ts";
import {
  clusterItem,
  consulClusterItem,
  encodeItems,
  hubItem,
  type Item,
  type ItemKind,
  latencyItem,
  latencyName,
  linksItem,
} from "./items.ts";

export interface MirrorRequest {
  /** The edge's current catalog version, or null if it has no catalog yet. */
  readonly standing: MirrorPosition | null;
  /** Highest protocol version that the edge can read. Edges and hubs run different builds during a deployment. */
  readonly protocolVersion: number;
  /** The snapshot part to send. If absent, or if the catalog is small, the snapshot is sent in one piece. */
  readonly part?: SnapshotPart;
  /** Asks for `metadata.consul` too. Replays do not need it. */
  readonly withConsul?: boolean;
  /** The hub ignores this and sends everything if its catalog is small, or the services are large. */
  readonly only?: PartialRequest;
}

/** Asks for a mirror with the clusters of some services. */
interface PartialRequest {
  readonly services: readonly string[];
  /** The position of the edge's partial mirror. */
  readonly standing: MirrorPosition | null;
  /** The services that this mirror lacks. */
  readonly added: readonly string[];
  /**
   * A number for each service. With it, a snapshot leaves out the services that do not fit. The lowest rank gets room
   * first, and within a rank the smallest service.
   */
  readonly ranks?: readonly number[];
}

/** Identifies one part of a snapshot. Snapshots are split so that neither side blocks for long. */
export interface SnapshotPart {
  /** Catalog version of the snapshot; 0 when requesting the first part. */
  readonly version: number;
  readonly number: number;
}

/** Identifies the catalog that an edge holds, by hub and version. */
export interface MirrorPosition {
  readonly hubId: HubId;
  readonly version: number;
}

/** Two readers of a hub are only moments apart. Versions with a greater distance are from different runs of the hub. */
export const MAX_LEAD = 65_536;

export interface MirrorAnswer {
  readonly hub_id: HubId;
  readonly protocol_version: number;
  readonly version: number;
  readonly network_version: number;
  readonly changed_at: Millis;
  /** A snapshot of the catalog, or null if `changes` suffices. `changes` is applied after the snapshot. */
  readonly whole: Uint8Array<ArrayBuffer> | null;
  readonly changes: Uint8Array<ArrayBuffer>;
  /** True if the clusters have `metadata.consul`. */
  readonly with_consul?: boolean;
  /**
   * Set if `whole` is only one part of the snapshot. The edge requests the remaining parts, then the changes since the
   * first.
   */
  readonly part?: SnapshotPart & { readonly isLast: boolean };
  /** Set if the answer covers only these services. */
  readonly only?: { readonly services: readonly string[] };
}

/** Changes as the catalog's own objects. A cluster without a view was removed. */
export interface Delta {
  readonly about: Pick<MirrorAnswer, "hub_id" | "version" | "network_version" | "changed_at">;
  readonly clusters: readonly (readonly [ClusterId, ClusterView | undefined])[];
  readonly others: readonly (readonly [key: string, Item])[];
}

const JOURNAL_ENTRIES = 4_096;
/** A cached snapshot is reused until the changes since then exceed this fraction of its size. */
const STALE_PART = 1 / 8;

/** A snapshot part ends at either limit. */
export const PART_CLUSTERS = 1_024;
const PART_BYTES = 2 * 1_048_576;
/** A partial mirror comes in one piece, so it needs a limit. */
const MAX_PARTIAL_CLUSTERS = 4 * PART_CLUSTERS;
/** A snapshot in parts replaces a larger list of clusters. Both sides hold an answer, and a call carries 32 MiB. */
const MAX_PIECE_BYTES = 4 * PART_BYTES;
/** All parts together would be a second copy of the catalog. */
const MAX_CACHED_BYTES = 2 * PART_BYTES;

type Content = Pick<MirrorAnswer, "whole" | "changes" | "only">;

/** How the items of an answer are encoded. */
interface Form {
  readonly protocol: number;
  readonly withConsul: boolean;
}

interface Parts {
  readonly version: number;
  readonly form: Form;
  /** The clusters of each part. */
  readonly clusters: readonly (readonly ClusterId[])[];
  /** The parts that a second edge has asked for. Null after the first request. */
  readonly encoded: (Uint8Array<ArrayBuffer> | null)[];
  cachedBytes: number;
}

/** A catalog item tracked for changes. Clusters are not tracked here, because the catalog journals them itself. */
interface Held {
  readonly kind: ItemKind;
  readonly name: string;
  readonly item: Item;
  /** Fingerprint of the fields that routing reads. */
  readonly mark: string | object;
  /** For hubs only: the source view, whose object identity changes with every update. */
  readonly view?: HubView;
  readonly since?: Millis;
}

export class MirrorSource {
  readonly #self: HubId;
  readonly #catalog: CatalogView;
  readonly #journal: ChangeJournal<string>;
  #held = new Map<string, Held>();
  #reviewedAt = -1;
  #whole: { readonly version: number; readonly form: Form; readonly bytes: Uint8Array<ArrayBuffer> } | null = null;
  #parts: Parts | null = null;

  constructor(self: HubId, catalog: CatalogView) {
    this.#self = self;
    this.#catalog = catalog;
    this.#journal = new ChangeJournal(JOURNAL_ENTRIES, catalog.version);
  }

  get version(): number {
    return this.#catalog.version;
  }

  all(): Delta {
    this.#review();
    const clusters = Array.from(this.#catalog.clusters(), (view) => [view.record.clusterId, view] as const);
    return { about: this.#about(), clusters, others: Array.from(this.#held, ([key, { item }]) => [key, item]) };
  }

  /** Returns null if the journal does not reach back to `version`. */
  deltaSince(version: number): Delta | null {
    this.#review();
    const clusters = this.#catalog.changedSince(version)?.map((id) => [id, this.#catalog.cluster(id)] as const);
    const others = this.#journal.since(version)?.map((key) => [key, this.#other(key)] as const);
    return clusters && others ? { about: this.#about(), clusters, others } : null;
  }

  #about(): Delta["about"] {
    const { version, networkVersion, changedAt } = this.#catalog;
    return { hub_id: this.#self, version, network_version: networkVersion, changed_at: changedAt };
  }

  since({ standing, protocolVersion: wanted, part, withConsul = false, only }: MirrorRequest): MirrorAnswer {
    this.#review();
    const form = { protocol: Math.min(wanted, NEWEST_VERSION), withConsul };
    const answer = { ...this.#about(), protocol_version: form.protocol, with_consul: withConsul };
    const partial = only && (this.#partialChanges(only, form) ?? this.#partialSnapshot(only, form));
    if (partial) return { ...answer, ...partial };
    const known = this.#isFollowedAt(standing) ? this.#changes(standing.version, form) : null;
    if (known) return { ...answer, whole: null, changes: known };
    // Parts cost the edge a further call for the changes since the first, so a small catalog is sent in one piece.
    if (part && needsParts(this.#catalog)) return { ...answer, ...this.#part(part, form) };
    const whole = inForm(this.#whole, form);
    const later = whole && this.#changes(whole.version, form);
    if (whole && later && later.length <= whole.bytes.length * STALE_PART)
      return { ...answer, whole: whole.bytes, changes: later };
    const bytes = encodeItems(this.#all(form), form.protocol);
    this.#whole = bytes.length <= MAX_CACHED_BYTES ? { version: answer.version, form, bytes } : null;
    return { ...answer, whole: bytes, changes: new Uint8Array() };
  }

  #isFollowedAt(standing: MirrorPosition | null): standing is MirrorPosition {
    return standing?.hubId === this.#self && standing.version <= this.#catalog.version;
  }

  #partialSnapshot({ services: wanted, ranks }: PartialRequest, form: Form): Content | null {
    if (!needsParts(this.#catalog)) return null;
    const services = ranks ? this.#fitting(wanted, ranks, form) : wanted;
    const clusters = this.#clustersFor(services, form);
    if (!clusters) return null;
    const whole = encodeItems([...Array.from(this.#held.values(), ({ item }) => item), ...clusters], form.protocol);
    return { whole, changes: new Uint8Array(), only: { services } };
  }

  #fitting(services: readonly string[], ranks: readonly number[], form: Form): string[] {
    const ranked = services
      .map((name, at) => ({ name, rank: ranks[at] ?? 0, views: [...this.#catalog.clustersOffering(name)] }))
      .sort((a, b) => a.rank - b.rank || a.views.length - b.views.length);
    const taken = new Set<ClusterId>();
    let bytes = 0;
    return ranked.flatMap(({ name, views }) => {
      const added = views.filter(({ record }) => !taken.has(record.clusterId));
      if (taken.size + added.length > MAX_PARTIAL_CLUSTERS) return [];
      const total = added.reduce((sum, view) => sum + sizeOf(itemOf(view, form)), bytes);
      if (total > MAX_PIECE_BYTES) return [];
      for (const { record } of added) taken.add(record.clusterId);
      bytes = total;
      return name;
    });
  }

  #partialChanges({ services, standing, added }: PartialRequest, form: Form): Content | null {
    if (!this.#isFollowedAt(standing)) return null;
    const wanted = new Set(services);
    // The hub does not know which clusters the edge has, and any of them may have dropped its service.
    const isWanted = ({ record }: ClusterView): boolean => record.services.some(({ name }) => wanted.has(name));
    const changed = this.#changedItems(standing.version, form, isWanted);
    const fresh = changed && this.#clustersFor(added, form);
    if (!changed || !fresh) return null;
    const changes = encodeItems([...changed, ...fresh], form.protocol);
    return { whole: null, changes, only: { services } };
  }

  /** Returns the clusters of `services`, or null if they are too many. */
  #clustersFor(services: readonly string[], form: Form): Item[] | null {
    const views = new Map<ClusterId, ClusterView>();
    for (const name of services)
      for (const view of this.#catalog.clustersOffering(name))
        if (views.set(view.record.clusterId, view).size > MAX_PARTIAL_CLUSTERS) return null;
    return inOnePiece(Array.from(views.values(), (view) => itemOf(view, form)));
  }

  /**
   * Encodes parts lazily. A part can be newer than the snapshot's version, but applying the changes since that version
   * makes the mirror consistent.
   */
  #part(wanted: SnapshotPart, form: Form): Pick<MirrorAnswer, "version" | "whole" | "changes" | "part"> {
    const number = wanted.version === this.#parts?.version ? wanted.number : 0;
    const parts = (number > 0 && inForm(this.#parts, form)) || this.#firstOfParts(form);
    const { version, clusters, encoded } = parts;
    const whole = encoded[number] ?? encodeItems(this.#itemsOf(parts, number), form.protocol);
    if (encoded[number] === null && parts.cachedBytes + whole.length <= MAX_CACHED_BYTES) {
      encoded[number] = whole;
      parts.cachedBytes += whole.length;
    }
    encoded[number] ??= null;
    const isLast = number + 1 >= clusters.length;
    return { version, whole, changes: new Uint8Array(), part: { version, number, isLast } };
  }

  /** Starts a snapshot, or reuses a recent one so that edges that start together share the work. */
  #firstOfParts(form: Form): Parts {
    const held = inForm(this.#parts, form);
    const later = held && this.#changedItems(held.version, form);
    if (held && later && later.length <= held.clusters.flat().length * STALE_PART) return held;
    const clusters = [...inParts(this.#catalog.clusters())];
    this.#parts = { version: this.version, form, clusters, encoded: [], cachedBytes: 0 };
    return this.#parts;
  }

  *#itemsOf({ clusters, form }: Parts, number: number): Iterable<Item> {
    if (number === 0) for (const { item } of this.#held.values()) yield item;
    for (const id of clusters[number] ?? []) {
      const view = this.#catalog.cluster(id);
      if (view) yield itemOf(view, form);
    }
  }

  #changes(version: number, form: Form): Uint8Array<ArrayBuffer> | null {
    const items = this.#changedItems(version, form);
    return items && encodeItems(items, form.protocol);
  }

  /** Returns null if the journal does not reach back to `version`, or if the changes are too large. */
  #changedItems(version: number, form: Form, isWanted: (view: ClusterView) => boolean = () => true): Item[] | null {
    const delta = this.deltaSince(version);
    if (!delta) return null;
    const clusters = delta.clusters.map(
      ([name, view]): Item => (view && isWanted(view) ? itemOf(view, form) : { kind: "gone", what: "cluster", name }),
    );
    return inOnePiece([...delta.others.map(([, item]) => item), ...clusters]);
  }

  #other(key: string): Item {
    const held = this.#held.get(key);
    if (held) return held.item;
    const [what, ...name] = key.split("/");
    return { kind: "gone", what: what as ItemKind, name: name.join("/") };
  }

  *#all(form: Form): Iterable<Item> {
    for (const { item } of this.#held.values()) yield item;
    for (const view of this.#catalog.clusters()) yield itemOf(view, form);
  }

  #review(): void {
    const { version } = this.#catalog;
    if (version === this.#reviewedAt) return;
    this.#reviewedAt = version;
    const before = this.#held;
    this.#held = new Map();
    for (const next of this.#others(before)) {
      const key = `${next.kind}/${next.name}`;
      const known = before.get(key);
      this.#held.set(key, next);
      if (known?.mark !== next.mark) this.#journal.add(version, key);
    }
    for (const key of before.keys()) if (!this.#held.has(key)) this.#journal.add(version, key);
  }

  *#others(before: ReadonlyMap<string, Held>): Iterable<Held> {
    const catalog = this.#catalog;
    const parents = new Set<HubId>();
    for (const hub of catalog.hubs()) {
      if (hub.parent !== null) parents.add(hub.parent);
      const known = before.get(`hub/${hub.hubId}`);
      const since = catalog.hubSince(hub.hubId);
      if (known?.view === hub && known.since === since) {
        yield known;
        continue;
      }
      yield { kind: "hub", name: hub.hubId, mark: markOf(hub, since), item: hubItem(hub, since), view: hub, since };
    }
    for (const parent of parents) {
      const hubId = catalog.coordinatorOf(parent)?.hubId ?? null;
      yield { kind: "coordinator", name: parent, mark: String(hubId), item: { kind: "coordinator", parent, hubId } };
    }
    for (const { origin, record } of catalog.links())
      yield { kind: "links", name: origin, mark: record, item: linksItem(origin, record) };
    for (const { origin, record } of catalog.latencies())
      yield { kind: "latency", name: latencyName(origin, record), mark: record, item: latencyItem(origin, record) };
  }
}

/** Whether the catalog is too large for a snapshot in one piece. Edges may then hold only some of its services. */
export function needsParts(catalog: Pick<CatalogView, "clusters">): boolean {
  const [, second] = inParts(catalog.clusters());
  return second !== undefined;
}

function inOnePiece(items: Item[]): Item[] | null {
  const bytes = items.reduce((sum, item) => sum + (item.kind === "cluster" ? sizeOf(item) : 0), 0);
  return bytes <= MAX_PIECE_BYTES ? items : null;
}

function* inParts(views: Iterable<ClusterView>): Iterable<ClusterId[]> {
  let part: ClusterId[] = [];
  let bytes = 0;
  for (const view of views) {
    if (part.length === PART_CLUSTERS || bytes >= PART_BYTES) {
      yield part;
      [part, bytes] = [[], 0];
    }
    part.push(view.record.clusterId);
    bytes += sizeOf(view);
  }
  yield part;
}

function inForm<Cached extends { readonly form: Form }>(cached: Cached | null, form: Form): Cached | null {
  return cached?.form.protocol === form.protocol && cached.form.withConsul === form.withConsul ? cached : null;
}

function itemOf(view: ClusterView, { withConsul }: Form): Extract<Item, { kind: "cluster" }> {
  return withConsul ? consulClusterItem(view) : clusterItem(view);
}

function markOf(view: HubView, since: Millis): string {
  const { record, ...hub } = view;
  return JSON.stringify([hub, since, measuringPlace(view), record?.startedAt, record?.cutOffSince, record?.draining]);
}
