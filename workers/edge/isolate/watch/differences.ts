/** Compares catalogs as watchers see them. Only the entries that differ are kept as objects. */
import type { ClusterView } from "../../../../hub-core/base/machine/catalog-view.ts";
import { decodeItems, type Item, type Mirror, type MirrorAnswer } from "../../../../hub-core/catalog/mirror/index.ts";
import { type CatalogEntry, put } from "../../../../lib/catalog-events.ts";
import type { CatalogEntryChange } from "./changes.ts";

type Difference = Omit<CatalogEntryChange, "standing">;
type Named = Pick<CatalogEntryChange, "kind" | "name" | "after">;

/** All hubs and then all clusters or those of `service`, as they are now. Clusters are decoded only while the result is iterated. */
export function entriesOf(mirror: Mirror, service?: string): Iterable<CatalogEntry> {
  const hubs = Array.from(mirror.hubs(), ({ hubId }) => entryIn(mirror, "hubs", hubId) as CatalogEntry);
  return followedBy(hubs, mirror.snapshot(service));
}

function* followedBy(hubs: readonly CatalogEntry[], clusters: Iterable<ClusterView>): Iterable<CatalogEntry> {
  yield* hubs;
  for (const view of clusters) yield { kind: "clusters", view };
}

/** The hubs and then the clusters of an incremental answer, each with the oldest change first. */
export function changesIn({ changes, protocol_version }: MirrorAnswer): Named[] {
  const named = [...decodeItems(changes, protocol_version)].toReversed().flatMap((item) => namedBy(item) ?? []);
  return [...named.filter(({ kind }) => kind === "hubs"), ...named.filter(({ kind }) => kind === "clusters")];
}

/** The changes that an incremental answer is going to make in `mirror`. */
export function differencesFrom(mirror: Mirror, answer: MirrorAnswer): Difference[] {
  return changesIn(answer).flatMap((named) => differenceIn(mirror, named) ?? []);
}

export function differencesBetween(old: Mirror, current: Mirror): Difference[] {
  const found: Difference[] = [];
  for (const after of entriesOf(current)) {
    const difference = differenceIn(old, { kind: after.kind, name: nameOf(after), after });
    if (difference) found.push(difference);
  }
  for (const before of entriesOf(old)) {
    const kind = before.kind;
    const name = nameOf(before);
    if (entryIn(current, kind, name) === null) found.push({ kind, name, before, after: null });
  }
  return found;
}

function differenceIn(mirror: Mirror, named: Named): Difference | null {
  const before = entryIn(mirror, named.kind, named.name);
  return shown(before) === shown(named.after) ? null : { ...named, before };
}

function shown(entry: CatalogEntry | null): string | null {
  return entry && JSON.stringify(put(entry));
}

function nameOf(entry: CatalogEntry): string {
  return entry.kind === "hubs" ? entry.view.hubId : entry.view.record.clusterId;
}

function entryIn(mirror: Mirror, kind: CatalogEntry["kind"], name: string): CatalogEntry | null {
  if (kind === "hubs") {
    const view = mirror.hub(name);
    return view ? { kind, view, since: mirror.hubSince(name) } : null;
  }
  const view = mirror.cluster(name);
  return view ? { kind, view } : null;
}

function namedBy(item: Item): Named | null {
  switch (item.kind) {
    case "hub":
      return { kind: "hubs", name: item.hubId, after: { kind: "hubs", view: item, since: item.since } };
    case "cluster":
      return { kind: "clusters", name: item.record.clusterId, after: { kind: "clusters", view: item } };
    case "gone": {
      const kind = item.what === "hub" ? "hubs" : item.what === "cluster" ? "clusters" : null;
      return kind && { kind, name: item.name, after: null };
    }
    default:
      return null;
  }
}
