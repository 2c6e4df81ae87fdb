/**
 * Compares version vectors in pages. Pages are sorted by origin id, so an origin that is missing from a page is unknown
 * to the sender.
 */
import type { HubId } from "../../base/types.ts";
import type { VersionVector } from "../../base/wire/catalog.ts";

export interface VectorEntry {
  readonly origin: HubId;
  readonly upTo: number;
}

export interface VectorPage {
  /** The page covers the origins in (after, through]. Null means unbounded. */
  readonly after: HubId | null;
  readonly through: HubId | null;
  readonly entries: readonly VectorEntry[];
}

export interface Difference {
  /** Origins for which the peer is behind, with the peer's position. */
  readonly theyLack: readonly VectorEntry[];
  /** Origins for which this hub is behind, also with the peer's position. */
  readonly weLack: readonly VectorEntry[];
}

export function pageOf(vector: VersionVector, after: HubId | null, maxEntries: number): VectorPage {
  const origins = [...vector.keys()].filter((origin) => after === null || origin > after).sort(byId);
  const entries = origins.slice(0, maxEntries).map((origin) => ({ origin, upTo: vector.get(origin) ?? 0 }));
  return { after, through: origins.length > maxEntries ? (entries.at(-1)?.origin ?? null) : null, entries };
}

/** Compares our vector with a peer's page. An origin in the page's range that is not listed counts as 0. */
export function compareToPage(ours: VersionVector, page: VectorPage): Difference {
  const named = new Set(page.entries.map(({ origin }) => origin));
  const unnamed = [...ours.keys()]
    .filter((origin) => !named.has(origin) && within(page, origin))
    .sort(byId)
    .map((origin) => ({ origin, upTo: 0 }));
  return compare(ours, [...page.entries, ...unnamed]);
}

/** Compares our vector with the given entries only. */
export function compare(ours: VersionVector, theirs: readonly VectorEntry[]): Difference {
  const theyLack: VectorEntry[] = [];
  const weLack: VectorEntry[] = [];
  for (const { origin, upTo } of theirs) {
    const own = ours.get(origin) ?? 0;
    if (own > upTo) theyLack.push({ origin, upTo });
    else if (own < upTo) weLack.push({ origin, upTo });
  }
  return { theyLack, weLack };
}

function within({ after, through }: VectorPage, origin: HubId): boolean {
  return (after === null || origin > after) && (through === null || origin <= through);
}

function byId(a: HubId, b: HubId): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
