/** What each view of the store shows as it is: how far it goes, and whether it has something. */

import { rankingMetadata } from "../common/ranking-metadata.ts";
import type { Millis } from "../common/types.ts";
import { downGroupOf, type GroupId, type HubId, type HubIdentity, upGroupOf } from "../common/types.ts";
import type { Rumor, RumorStore, VersionVector } from "../wire/catalog.ts";
import type { Catalog } from "./catalog.ts";
import type { RecordStore } from "./record-store.ts";

export abstract class StoreView {
  protected readonly store: RecordStore;

  constructor(store: RecordStore) {
    this.store = store;
  }

  vector(): VersionVector {
    return this.store.vector();
  }

  completeTo(origin: HubId): number {
    return this.store.completeTo(origin);
  }

  digest(): readonly [number, number] {
    return this.store.digest();
  }

  covers(origin: HubId, seq: number, key: string): boolean {
    return this.store.covers(origin, seq, key);
  }
}

// The store as one group sees it. Inside a region records travel whole; down to a region's local hubs, those of other
// regions travel in routing form, and so are never taken back from them.

export type Provenance = "own-region" | "foreign" | "unknown";

/** `hub`: what `self` knows of the origin. */
export function provenanceOf(origin: HubId, hub: HubIdentity | undefined, self: HubIdentity): Provenance {
  if (origin === self.hubId) return "own-region";
  if (!hub) return "unknown";
  // A stand-in brings up what its parent would.
  if (self.tier === "local") return origin === self.parent || hub.parent === self.parent ? "own-region" : "foreign";
  // The global hub may stand in the same place, but its log comes from above.
  return hub.region === self.region && hub.parent === self.hubId ? "own-region" : "foreign";
}

export class RegionalStore extends StoreView implements RumorStore {
  readonly #provenance: (origin: HubId) => Provenance;
  readonly #region: string;

  constructor(store: RecordStore, region: string, provenance: (origin: HubId) => Provenance) {
    super(store);
    this.#region = region;
    this.#provenance = provenance;
  }

  get(origin: HubId, seq: number): Rumor | undefined {
    const rumor = this.store.get(origin, seq);
    return rumor && this.#form(rumor);
  }

  changesSince(origin: HubId, after: number, maxBytes: number): ReturnType<RumorStore["changesSince"]> {
    return this.store.changesSince(origin, after, maxBytes, (rumor) => this.#form(rumor));
  }

  /** A hub nobody has heard of is refused until its own record or the group says where it belongs. */
  apply(rumor: Rumor, from: HubId, now: Millis): "applied" | "stale" | "rejected" {
    const introducesItself = rumor.body.kind === "hub" && rumor.body.region === this.#region;
    const provenance = introducesItself ? "own-region" : this.#provenance(rumor.origin);
    if (provenance === "own-region") return this.store.apply(rumor, from, now);
    return provenance === "foreign" ? "stale" : "rejected";
  }

  completeUpTo(origin: HubId, upTo: number): void {
    if (this.#provenance(origin) === "own-region") this.store.completeUpTo(origin, upTo);
  }

  #form(rumor: Rumor): Rumor {
    return this.#provenance(rumor.origin) === "foreign" ? routingForm(rumor) : rumor;
  }
}

/** What a hub holds of the records of `owner`: a local one, of other regions, what routing needs. */
export type RecordForm = "whole" | "routing";

export function formAt(self: HubIdentity, owner: HubIdentity | undefined): RecordForm {
  if (self.tier !== "local" || owner?.hubId === self.hubId) return "whole";
  return owner && (owner.hubId === self.parent || owner.parent === self.parent) ? "whole" : "routing";
}

/** What a decision needs, less what only people read. */
export function routingForm(rumor: Rumor): Rumor {
  if (rumor.body.kind !== "cluster" || rumor.body.metadata === null) return rumor;
  return { ...rumor, body: { ...rumor.body, metadata: rankingMetadata(rumor.body.metadata) } };
}

// The store as a stand-in for a regional hub shows it to the group above: its region's records whole, and nothing of the others,
// which it holds in routing form only. What it is told of those it keeps in that form too.

export class UpwardStore extends StoreView implements RumorStore {
  readonly #provenance: (origin: HubId) => Provenance;

  constructor(store: RecordStore, provenance: (origin: HubId) => Provenance) {
    super(store);
    this.#provenance = provenance;
  }

  get(origin: HubId, seq: number): Rumor | undefined {
    return this.#isOurs(origin) ? this.store.get(origin, seq) : undefined;
  }

  changesSince(origin: HubId, after: number, maxBytes: number): ReturnType<RumorStore["changesSince"]> {
    return this.#isOurs(origin)
      ? this.store.changesSince(origin, after, maxBytes)
      : { rumors: [], upTo: after, more: false };
  }

  /** Of a hub nobody has heard of only its own record is taken, which says where it belongs. */
  apply(rumor: Rumor, from: HubId, now: Millis): "applied" | "stale" | "rejected" {
    switch (this.#provenance(rumor.origin)) {
      case "own-region":
        return this.store.apply(rumor, from, now);
      case "foreign":
        return this.store.apply(routingForm(rumor), from, now);
      case "unknown":
        return rumor.body.kind === "hub" ? this.store.apply(rumor, from, now) : "rejected";
    }
  }

  completeUpTo(origin: HubId, upTo: number): void {
    if (this.#provenance(origin) !== "unknown") this.store.completeUpTo(origin, upTo);
  }

  #isOurs(origin: HubId): boolean {
    return this.#provenance(origin) === "own-region";
  }
}

// The store as a group may see it: a region's local hubs get the records of other regions in routing form, and from one of them
// that stands in for their regional hub the group above gets none of those back.

/** Null: as the hub itself sees it. */
export function storeFor(group: GroupId | null, self: HubIdentity, store: RecordStore, catalog: Catalog): RumorStore {
  const provenance = (origin: HubId) => provenanceOf(origin, catalog.hub(origin), self);
  if (group === null) return store;
  if (self.tier === "regional" && group === downGroupOf(self)) return new RegionalStore(store, self.region, provenance);
  return self.tier === "local" && group !== upGroupOf(self) ? new UpwardStore(store, provenance) : store;
}
