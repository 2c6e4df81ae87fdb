/**
 * Cuts the slice of a catalog that a caller needs to route to some services. A slice consists of sections that are named by a digest of
 * their content. Any edge can therefore tell what a caller lacks, whichever hub it mirrors.
 */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { hash32 } from "../../base/random.ts";
import type { ClusterId } from "../../base/types.ts";
import { clusterItem, encodeItems, hubItem, type Item, latencyItem, latencyName, linksItem } from "./items.ts";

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

export class SliceSource {
  readonly #catalog: CatalogView;
  readonly #cache = new Map<string, Cached>();
  #bytes = 0;

  constructor(catalog: CatalogView) {
    this.#catalog = catalog;
  }

  sections(services: readonly string[], namespaces: Namespaces, protocol: number): Section[] {
    const catalog = this.#catalog;
    const scope = JSON.stringify(namespaces);
    return [
      this.#section("hubs", protocol, () => cutHubs(catalog)),
      this.#section("links", protocol, () => cutLinks(catalog)),
      this.#section(`measurements/${scope}/${services}`, protocol, () =>
        cutMeasurements(catalog, services, namespaces),
      ),
      ...services.map((name) =>
        this.#section(`service/${name}/${scope}`, protocol, () => cutService(catalog, name, namespaces)),
      ),
    ];
  }

  /** The sections as they are sent. Those in `known` come without their items. */
  update(
    services: readonly string[],
    namespaces: Namespaces,
    protocol: number,
    known: readonly string[],
  ): (Section | Pick<Section, "digest">)[] {
    const sent = new Set(known);
    return this.sections(services, namespaces, protocol).map(({ digest, items }) => {
      if (sent.has(digest)) return { digest };
      // Services that run on the same clusters have the same section.
      sent.add(digest);
      return { digest, items };
    });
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
    const section = sectionOf(encodeItems(items, protocol));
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

function cutHubs(catalog: CatalogView): Cut {
  const hubs = sortedBy(catalog.hubs(), ({ hubId }) => hubId);
  const items = hubs.map((hub) => hubItem(hub, catalog.hubSince(hub.hubId)));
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
  const items = reports.flatMap(({ origin, record }, index) => {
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

const ARGUMENTS_PER_CALL = 8_192;

function sectionOf(bytes: Uint8Array): Section {
  let binary = "";
  for (let at = 0; at < bytes.length; at += ARGUMENTS_PER_CALL)
    binary += String.fromCharCode(...bytes.subarray(at, at + ARGUMENTS_PER_CALL));
  const items = btoa(binary);
  return { digest: `${hash32(binary).toString(36)}-${hash32(items).toString(36)}`, items };
}
