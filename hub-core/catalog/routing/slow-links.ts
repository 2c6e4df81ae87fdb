/**
 * Finds the paths between hubs that are much slower than the map says. Hubs are few, and their links run over other
 * networks than their clients' requests. So an ordinary link says nothing that the map does not, but a very slow one
 * shows a fault between two areas.
 */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import type { DurationMs, HubId } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { arcKm, type UnitVector, unitVector } from "../view/great-circle.ts";
import { measuringPlace } from "../view/position-of.ts";
import { mapMs } from "./cable-distance.ts";
import { type Evidence, isImpossible, SAME_PLACE_KM } from "./evidence.ts";

/** A slow link applies to clients and clusters within this distance of its two ends. */
export const LINK_REACH_KM = 500;
/** A link is slow if it exceeds the map by this time, and by this part of the map's time. */
const SLOW_MS: DurationMs = 50;
const SLOW_PART = 0.5;

export interface SlowLink {
  readonly from: UnitVector;
  readonly to: UnitVector;
  readonly excessMs: DurationMs;
  readonly evidence: Evidence;
}

interface Link extends SlowLink {
  readonly hubs: readonly [HubView, HubView];
  readonly isSlow: boolean;
}

/** Returns each slow link in both directions, the least slow first. */
export function slowLinksOf(view: CatalogView): SlowLink[] {
  const links = linksOf(view);
  // Such a hub is not where it claims to be, so its other times would be attributed to the wrong place.
  const misplaced = new Set(
    links.flatMap(({ hubs: [a, b], evidence }) =>
      isImpossible(measuringPlace(a), measuringPlace(b), evidence.rttMs) ? [a, b] : [],
    ),
  );
  const usable = links.filter(({ hubs }) => !hubs.some((hub) => misplaced.has(hub)));
  // A busy hub makes its own links slow, but not those of its neighbours.
  const isDisproved = ({ from, to }: Link): boolean =>
    usable.some((other) => !other.isSlow && isAtSamePlace(from, other.from) && isAtSamePlace(to, other.to));
  return usable
    .filter((link) => link.isSlow && !isDisproved(link))
    .sort((a, b) => a.excessMs - b.excessMs || (a.evidence.source < b.evidence.source ? -1 : 1));
}

/** Returns the links between regions that both ends are alive to confirm, with the shorter of their two times. */
function linksOf(view: CatalogView): Link[] {
  const records = new Map(Array.from(view.links(), ({ origin, record }) => [origin, record]));
  const live = (id: HubId): HubView | undefined => {
    const hub = view.hub(id);
    return hub && !isGone(hub.state) ? hub : undefined;
  };
  const found: Link[] = [];
  for (const [origin, record] of records) {
    for (const { peer, rttMs: there } of record.links) {
      const a = live(origin);
      const b = live(peer);
      const theirs = records.get(peer);
      if (!a || !b || !theirs || a.region === b.region) continue;
      const back = theirs.links.find((link) => link.peer === origin)?.rttMs;
      if (back === undefined) continue;
      const from = unitVector(measuringPlace(a));
      const to = unitVector(measuringPlace(b));
      const rttMs = Math.min(there, back);
      const expectedMs = mapMs(measuringPlace(a), measuringPlace(b));
      const excessMs = rttMs - expectedMs;
      // If the two areas overlapped, the link would also slow down paths within one of them.
      const isSlow = excessMs > Math.max(SLOW_MS, SLOW_PART * expectedMs) && arcKm(from, to) > 2 * LINK_REACH_KM;
      if (isSlow && (record.areBounds || theirs.areBounds)) continue;
      const observedAt = Math.min(record.updatedAt, theirs.updatedAt);
      const evidence = { kind: "link", source: origin, to: peer, rttMs, observedAt } as const;
      found.push({ hubs: [a, b], from, to, excessMs, isSlow, evidence });
    }
  }
  return found;
}

function isAtSamePlace(a: UnitVector, b: UnitVector): boolean {
  return arcKm(a, b) <= SAME_PLACE_KM;
}
