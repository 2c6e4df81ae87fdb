/**
 * Cuts the slice of a catalog that a caller needs to route to some services. Sections and items are named by their
 * content. Any edge can therefore tell what a caller lacks, whichever hub it mirrors, and however new it is.
 */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { hash32 } from "../../base/random.ts";
import type { ClusterId } from "../../base/types.ts";
import { binaryOf, bytesOf } from "../../base/wire/binary-text.ts";
import { ClusterPrints } from "./cluster-prints.ts";
import { clusterItem, encodeItems, hubItem, type Item, latencyItem, latencyName, linksItem } from "./items.ts";
import { CELL_BYTES, digestOf, drain, type Fingerprint, LEAST_CELLS, MAX_CELLS, PARTS, toggle } from "./sketch.ts";
import { type Holding, type SliceContent, split } from "./slice-updates.ts";

export interface Section {
  readonly digest: string;
  /** Encoded items, in base64. */
  readonly items: string;
}

/** The section's items, and a test of whether a newer catalog with these changed clusters would give other items. */
interface Cut {
  readonly items: readonly Item[];
  readonly isOutdated: (changed: readonly ClusterId[]) => boolean;
}

interface Cached extends Pick<Cut, "isOutdated"> {
  readonly section: Section;
  version: number;
}

const MAX_CACHED_SECTIONS = 2_048;
const MAX_CACHED_BYTES = 4 * 1_024 * 1_024;
/** Callers use the released or the newest protocol version, and a third appears during an update. */
const MAX_PROTOCOLS = 3;
/** A table that was too small is followed by one of this many times its size. */
const GROWTH = 16;
/** A caller's first table may share the request with its reports, and must leave room for them. */
const MAX_FIRST_CELLS = 1_024;

export class SliceSource {
  readonly #catalog: CatalogView;
  readonly #cache = new Map<string, Cached>();
  readonly #clusterPrints = new Map<number, ClusterPrints>();
  readonly #sectionPrints = new WeakMap<Section, readonly Fingerprint[]>();
  #bytes = 0;

  constructor(catalog: CatalogView) {
    this.#catalog = catalog;
  }

  sections(services: readonly string[], namespaces: Namespaces, protocol: number): Section[] {
    const catalog = this.#catalog;
    const scope = JSON.stringify(namespaces);
    return [
      ...this.#network(services, namespaces, protocol),
      ...services.map((name) =>
        this.#section(`service/${name}/${scope}`, protocol, () => cutService(catalog, name, namespaces)),
      ),
    ];
  }

  /** Returns what the caller lacks: single items if its sketch shows them, and otherwise whole sections. */
  update(
    services: readonly string[],
    namespaces: Namespaces,
    protocol: number,
    { digests, sketch }: Holding,
  ): SliceContent {
    const compared = sketch && this.#compare(services, namespaces, protocol, sketch);
    if (compared) return { sections: [], ...compared };
    const sent = new Set(digests);
    const sections = this.sections(services, namespaces, protocol).map(({ digest, items }) => {
      if (sent.has(digest)) return { digest };
      // Services that run on the same clusters have the same section.
      sent.add(digest);
      return { digest, items };
    });
    return { sections };
  }

  /** Returns null if the caller needs whole sections. */
  #compare(
    services: readonly string[],
    namespaces: Namespaces,
    protocol: number,
    sketch: NonNullable<Holding["sketch"]>,
  ): Omit<SliceContent, "sections"> | null {
    const table = new DataView(bytesOf(sketch.table).buffer);
    const cells = table.byteLength / CELL_BYTES;
    if (cells === 0 || cells % PARTS !== 0) return null;
    const index = this.#clusterPrintsOf(protocol);
    const clusters = index.list(services, namespaces);
    const network = this.#network(services, namespaces, protocol);
    const own = clusters.map(({ print }) => print).concat(...network.map((one) => this.#printsOf(one, protocol)));
    if (digestOf(own) === sketch.digest)
      return { difference: { added: "", removed: [] }, sketch_cells: nextCells(cells, 0) };
    for (const print of own) toggle(table, print);
    const differing = drain(table);
    if (!differing) {
      const mayGrow = cells < Math.min(own.length, MAX_CELLS);
      return mayGrow ? { sketch_too_small: true, sketch_cells: Math.min(GROWTH * cells, MAX_CELLS) } : null;
    }
    const removed = new Set(differing);
    const common = own.filter((print) => !removed.delete(print));
    // Two items with the same fingerprint would cancel out in the table, but not in the digest.
    if (digestOf([...common, ...removed]) !== sketch.digest) return null;
    const isLacking = ({ print }: { readonly print: Fingerprint }): boolean => differing.has(print);
    const added = network
      .filter((section) => this.#printsOf(section, protocol).some((print) => differing.has(print)))
      .flatMap(({ items }) => split(items, protocol).filter(isLacking))
      .map(({ binary }) => binary)
      .concat(clusters.filter(isLacking).map(({ id }) => index.encode(this.#catalog.cluster(id) as ClusterView)));
    if (common.length + added.length !== own.length) return null;
    const difference = { added: btoa(added.join("")), removed: [...removed] };
    return { difference, sketch_cells: nextCells(cells, differing.size) };
  }

  #network(services: readonly string[], namespaces: Namespaces, protocol: number): Section[] {
    const catalog = this.#catalog;
    return [
      this.#section("hubs", protocol, () => cutHubs(catalog)),
      this.#section("links", protocol, () => cutLinks(catalog)),
      this.#section(`measurements/${JSON.stringify(namespaces)}/${services}`, protocol, () =>
        cutMeasurements(catalog, services, namespaces),
      ),
    ];
  }

  #clusterPrintsOf(protocol: number): ClusterPrints {
    const index = this.#clusterPrints.get(protocol) ?? new ClusterPrints(this.#catalog, protocol);
    this.#clusterPrints.delete(protocol);
    this.#clusterPrints.set(protocol, index);
    for (const oldest of [...this.#clusterPrints.keys()].slice(0, -MAX_PROTOCOLS)) this.#clusterPrints.delete(oldest);
    return index;
  }

  #printsOf(section: Section, protocol: number): readonly Fingerprint[] {
    const prints = this.#sectionPrints.get(section) ?? split(section.items, protocol).map(({ print }) => print);
    this.#sectionPrints.set(section, prints);
    return prints;
  }

  #section(name: string, protocol: number, cut: () => Cut): Section {
    const key = `${protocol}/${name}`;
    const { version } = this.#catalog;
    const cached = this.#cache.get(key);
    if (cached && this.#isCurrent(cached)) {
      cached.version = version;
      return cached.section;
    }
    const { items, isOutdated } = cut();
    const fresh = sectionOf(encodeItems(items, protocol));
    const section = cached?.section.digest === fresh.digest ? cached.section : fresh;
    this.#evict(key);
    this.#bytes += section.items.length;
    for (const oldest of this.#cache.keys()) {
      if (this.#bytes <= MAX_CACHED_BYTES && this.#cache.size < MAX_CACHED_SECTIONS) break;
      this.#evict(oldest);
    }
    this.#cache.set(key, { section, isOutdated, version });
    return section;
  }

  #isCurrent({ version, isOutdated }: Cached): boolean {
    if (version === this.#catalog.version) return true;
    const changed = this.#catalog.changedSince(version);
    return changed !== null && !isOutdated(changed);
  }

  #evict(key: string): void {
    this.#bytes -= this.#cache.get(key)?.section.items.length ?? 0;
    this.#cache.delete(key);
  }
}

/** Leaves room for three times the last difference, and shrinks slowly, because changes come in bursts. */
function nextCells(cells: number, differing: number): number {
  return Math.min(MAX_FIRST_CELLS, Math.max(LEAST_CELLS, PARTS * Math.max(differing, Math.floor(cells / PARTS / 2))));
}

function cutHubs(catalog: CatalogView): Cut {
  const hubs = sortedBy(catalog.hubs(), ({ hubId }) => hubId);
  // Routing does not ask since when a hub is alive, and each hub has its own time for that.
  const items = hubs.map((hub) => hubItem(hub, hub.state === "alive" ? 0 : catalog.hubSince(hub.hubId)));
  for (const parent of new Set(hubs.flatMap((hub) => hub.parent ?? [])))
    items.push({ kind: "coordinator", parent, hubId: catalog.coordinatorOf(parent)?.hubId ?? null });
  return { items, isOutdated: () => true };
}

function cutLinks(catalog: CatalogView): Cut {
  const { networkVersion } = catalog;
  return {
    items: sortedBy(catalog.links(), ({ origin }) => origin).map(({ origin, record }) => linksItem(origin, record)),
    isOutdated: () => catalog.networkVersion !== networkVersion,
  };
}

/** The reported round trips that end at a hub, or at a cluster of the slice. */
function cutMeasurements(catalog: CatalogView, services: readonly string[], namespaces: Namespaces): Cut {
  const { networkVersion } = catalog;
  const isInSlice = (id: ClusterId): boolean => {
    const cluster = catalog.cluster(id);
    return isVisible(cluster, namespaces) && cluster.record.services.some(({ name }) => services.includes(name));
  };
  const reports = sortedBy(catalog.latencies(), ({ origin, record }) => latencyName(origin, record));
  const wanted = new Map(reports.map(({ record: { to } }) => [to, catalog.hub(to) !== undefined || isInSlice(to)]));
  const counts = new Map<string, number>();
  const items = reports.flatMap(({ origin, record }) => {
    // Counting for each destination keeps a new report from renaming all others.
    const index = counts.get(record.to) ?? 0;
    counts.set(record.to, index + 1);
    const source = catalog.cluster(record.from);
    // A report may start at a cluster of another namespace, whose id the caller must not see.
    const from = source && !covers(namespaces, source.record.namespace) ? `#${index}` : record.from;
    return wanted.get(record.to) ? latencyItem(origin, { ...record, from }) : [];
  });
  const hasChanged = (id: ClusterId): boolean => wanted.get(id) === !isInSlice(id);
  return { items, isOutdated: (changed) => catalog.networkVersion !== networkVersion || changed.some(hasChanged) };
}

function cutService(catalog: CatalogView, service: string, namespaces: Namespaces): Cut {
  const clusters = [...catalog.clustersOffering(service)].filter((cluster) => isVisible(cluster, namespaces));
  const ids = new Set(clusters.map(({ record }) => record.clusterId));
  const offers = (id: ClusterId): boolean =>
    catalog.cluster(id)?.record.services.some(({ name }) => name === service) ?? false;
  return {
    items: sortedBy(clusters, ({ record }) => record.clusterId).map(clusterItem),
    isOutdated: (changed) => changed.some((id) => ids.has(id)) || changed.some(offers),
  };
}

function isVisible(cluster: ClusterView | undefined, namespaces: Namespaces): cluster is ClusterView {
  return cluster !== undefined && covers(namespaces, cluster.record.namespace);
}

/** Equal content must give equal digests, in whichever order an edge has received it. */
function sortedBy<T>(values: Iterable<T>, keyOf: (value: T) => string): T[] {
  const keyed = Array.from(values, (value) => ({ key: keyOf(value), value }));
  return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ value }) => value);
}

function sectionOf(bytes: Uint8Array): Section {
  const binary = binaryOf(bytes);
  const items = btoa(binary);
  return { digest: `${hash32(binary).toString(36)}-${hash32(items).toString(36)}`, items };
}
