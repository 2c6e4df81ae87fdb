/** Decides whether a catalog can still receive the changes of most regions (WATCH-3). */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import type { HubIdentity, Millis, RegionId } from "../../base/types.ts";

/**
 * Returns when the hub lost the majority of the regions, or null if it reaches them. Of two equal halves, the one with
 * the global hub is the majority.
 */
function inMinoritySince(
  catalog: Pick<CatalogView, "coordinatorOf" | "hub" | "hubs" | "hubSince">,
  self: HubIdentity,
  removed: Pick<ReadonlySet<RegionId>, "has">,
): Millis | null {
  const hubOf = (id: string): HubView | undefined => catalog.hub(catalog.coordinatorOf(id)?.hubId ?? id);
  // A local hub knows of other regions only what its coordinator last reported.
  const gateway = self.tier === "local" && self.parent !== null ? hubOf(self.parent) : catalog.hub(self.hubId);
  if (gateway && gateway.hubId !== self.hubId && !isReached(gateway)) return catalog.hubSince(gateway.hubId);
  const silentSince = gateway?.record?.cutOffSince ?? null;
  const all = new Set([self.region]);
  const reached = new Set([self.region]);
  let hasGlobal = false;
  let lostAt = 0;
  for (const hub of catalog.hubs()) {
    if (hub.tier === "local" || hub.state === "left" || removed.has(hub.region)) continue;
    all.add(hub.region);
    const isHeard = silentSince === null || hub.hubId === gateway?.hubId;
    if (isHeard && (isReached(hub) || (hub.tier === "regional" && isReached(hubOf(hub.hubId) ?? hub)))) {
      reached.add(hub.region);
      hasGlobal ||= hub.tier === "global";
    } else lostAt = Math.max(lostAt, silentSince ?? catalog.hubSince(hub.hubId));
  }
  return 2 * reached.size + Number(hasGlobal) > all.size ? null : lostAt;
}

/** Keeps the result of `inMinoritySince` until a hub changes, because every heartbeat asks for it. */
export class Majority {
  readonly #catalog: CatalogView & { readonly changes: { readonly hubs: number } };
  readonly #self: HubIdentity;
  readonly #removed: () => ReadonlySet<RegionId>;
  #known: { readonly version: number; readonly removed: object; readonly since: Millis | null } | null = null;

  constructor(
    catalog: CatalogView & { readonly changes: { readonly hubs: number } },
    self: HubIdentity,
    removed: () => ReadonlySet<RegionId>,
  ) {
    this.#catalog = catalog;
    this.#self = self;
    this.#removed = removed;
  }

  get lostSince(): Millis | null {
    const version = this.#catalog.changes.hubs;
    const removed = this.#removed();
    if (this.#known?.version !== version || this.#known.removed !== removed)
      this.#known = { version, removed, since: inMinoritySince(this.#catalog, this.#self, removed) };
    return this.#known.since;
  }
}

function isReached({ state }: HubView): boolean {
  return state === "alive" || state === "joining";
}
