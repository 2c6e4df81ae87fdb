/** Compares what the regions see at each public address of a site. Hubs with equal records reach equal verdicts. */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import type { HubId } from "../../base/types.ts";
import type { OutsideAddress, OutsideView } from "../../services/incidents/index.ts";
import { observersOf, type Target } from "./targets.ts";

export interface Observation extends OutsideAddress {
  readonly hub: HubView;
}

/** `unconfirmed` is a failure that may lie with the observer. `pending` has not served yet, as before a change of DNS. */
export const ADDRESS_VERDICTS = ["up", "unconfirmed", "down", "pending"] as const;

export interface AddressVerdict {
  readonly target: Target;
  readonly address: string;
  readonly verdict: (typeof ADDRESS_VERDICTS)[number];
  /** One for each observing region. */
  readonly seen: readonly Observation[];
}

interface Weighed extends Observation {
  /** True if the site has served this observer before, at any address. */
  readonly counts: boolean;
  /** False if the observer may never be able to reach this address, such as its own behind NAT. */
  readonly isTelling: boolean;
}

export function verdictsOf(
  targets: ReadonlyMap<string, Target>,
  alarms: ReadonlyMap<HubId, { readonly outside: readonly OutsideView[] }>,
  catalog: CatalogView,
): AddressVerdict[] {
  if (targets.size === 0) return [];
  const all = observersOf(catalog.hubs()).flatMap((hub) =>
    (alarms.get(hub.hubId)?.outside ?? []).flatMap(({ url, hasServed: counts, addresses }) => {
      const isCutOff = addresses.every(({ state }) => state !== "served");
      return addresses.map((each) => ({ ...each, url, hub, counts, isTelling: each.hasServed || isCutOff }));
    }),
  );
  return [...Map.groupBy(all, ({ url }) => url)].flatMap(([url, ofUrl]) => {
    const target = targets.get(url);
    if (!target) return [];
    const observers = new Set(ofUrl.flatMap(({ hub, counts }) => (counts ? hub.hubId : []))).size;
    return Array.from(
      Map.groupBy(ofUrl, ({ address }) => address),
      ([address, seen]) => ({ target, address, seen, verdict: verdictOf(seen, observers) }),
    );
  });
}

function verdictOf(seen: readonly Weighed[], observers: number): AddressVerdict["verdict"] {
  const missed = seen.filter(({ counts, state }) => counts && state !== "served");
  const failing = missed.filter(({ state }) => state === "failing");
  if (failing.length >= 2 || (observers === 1 && failing[0]?.isTelling)) return "down";
  if (missed.length >= 2 || missed[0]?.isTelling) return "unconfirmed";
  return seen.some(({ state }) => state === "served") ? "up" : "pending";
}
