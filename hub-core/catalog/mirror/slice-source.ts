/**
 * Cuts the slice of a catalog that a caller needs to route to some services. A slice consists of sections that are named by a digest of
 * their content. Any edge can therefore tell what a caller lacks, whichever hub it mirrors.
 */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { hash32 } from "../../base/random.ts";
import type { ClusterId } from "../../base/types.ts";
import { CLUSTER_DEFAULTS } from "../../base/wire/catalog.ts";
import { clusterItem, encodeItems, hubItem, type Item, latencyItem, linksItem } from "./items.ts";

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

  /** If two sections contain the same cluster, the later one counts. */
  sections(services: readonly string[], namespaces: Namespaces, protocol: number): Section[] {
    const catalog = this.#catalog;
    const scope = JSON.stringify(namespaces);
    return [
      this.#section("hubs", protocol, () => cutHubs(catalog)),
      this.#section("links", protocol, () => cutLinks(catalog)),
      this.#section(`measurements/${scope}`, protocol, () => cutMeasurements(catalog, namespaces)),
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

/**
 * The latency model learns from the round trips to all clusters, so a caller needs them all to predict what the edge predicts. Each
 * measured cluster is reduced to its position and its hub. Outside the caller's namespaces it also loses its id.
 */
function cutMeasurements(catalog: CatalogView, namespaces: Namespaces): Cut {
  const { networkVersion } = catalog;
  const reports = sortedBy(catalog.latencies(), ({ origin, record }) => `${origin}|${record.from}|${record.to}`);
  const reported = new Set(reports.flatMap(({ record }) => [record.from, record.to]));
  const isHidden = (id: ClusterId): boolean => namespaces !== null && !isVisible(catalog.cluster(id), namespaces);
  const names = new Map<ClusterId, string>();
  const items: Item[] = [];
  for (const check of sortedBy(catalog.checks(), ({ clusterId }) => clusterId)) {
    const { owner, coordinates, checkRttMs } = check;
    if (checkRttMs === null && !reported.has(check.clusterId)) continue;
    const clusterId = isHidden(check.clusterId) ? `#${names.size}` : check.clusterId;
    names.set(check.clusterId, clusterId);
    const record = {
      ...CLUSTER_DEFAULTS,
      coordinates,
      checkRttMs,
      reason: "",
      clusterId,
      homeHub: owner,
      region: "-",
      endpoints: [],
      services: [],
    };
    items.push(clusterItem({ owner, vouched: true, record }));
  }
  for (const { origin, record } of reports) {
    const to = catalog.hub(record.to) ? record.to : names.get(record.to);
    const from = catalog.hub(record.from) ? record.from : (names.get(record.from) ?? record.from);
    if (to !== undefined) items.push(latencyItem(origin, { ...record, from, to }));
  }
  const hasMovedNamespace = (id: ClusterId): boolean => names.has(id) && isHidden(id) === (names.get(id) === id);
  return {
    items,
    isOutdated: (changed) => catalog.networkVersion !== networkVersion || changed.some(hasMovedNamespace),
  };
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

function isVisible(cluster: ClusterView | undefined, namespaces: Namespaces): boolean {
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
