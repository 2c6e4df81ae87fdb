/** Base class for filtered views of the store. The version vector and digest are passed through unchanged. */

import {
  downGroupOf,
  type GroupId,
  type HubId,
  type HubIdentity,
  type Millis,
  upGroupOf,
} from "../../../base/types.ts";
import { type Rumor, type RumorStore, rulesOf, type VersionVector } from "../../../base/wire/catalog.ts";
import { contentOf, withContent } from "../records/kinds.ts";
import type { RecordStore } from "../records/record-store.ts";
import { sharedRumor } from "../records/shared-rumors.ts";
import type { Catalog } from "./catalog.ts";

type Changes = ReturnType<RumorStore["changesSince"]>;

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

  newest(origin: HubId, key: string): Rumor | undefined {
    return this.store.newest(origin, key);
  }

  covers(origin: HubId, seq: number, key: string): boolean {
    return this.store.covers(origin, seq, key);
  }
}

// A regional hub's view of the store for gossip with its local hubs. The region's own records are sent in full. Records
// of other regions are sent in routing form (with reduced metadata), so they are never accepted back.

export type Provenance = "own-region" | "foreign" | "unknown";

/** Classifies an origin as inside or outside our region. `hub` is the origin's identity, if known. */
export function provenanceOf(origin: HubId, hub: HubIdentity | undefined, self: HubIdentity): Provenance {
  if (origin === self.hubId) return "own-region";
  if (!hub) return "unknown";
  // An acting coordinator forwards the same records to the global group as its parent would.
  if (self.tier === "local") return origin === self.parent || hub.parent === self.parent ? "own-region" : "foreign";
  // The global hub counts as foreign even in our region, because its log arrives through the global group.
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

  changesSince(origin: HubId, after: number, maxBytes: number, maxRumors?: number): Changes {
    const changes = this.store.changesSince(origin, after, maxBytes, maxRumors);
    return { ...changes, rumors: changes.rumors.map((rumor) => this.#form(rumor)) };
  }

  /** Rejects records of an unknown origin until its hub record or membership reveals its region. */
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

/** Local hubs hold other regions' records in "routing" form, with reduced metadata. All other records are "whole". */
export type RecordForm = "whole" | "routing";

export function formAt(self: HubIdentity, owner: HubIdentity | undefined): RecordForm {
  if (self.tier !== "local" || owner?.hubId === self.hubId) return "whole";
  return owner && (owner.hubId === self.parent || owner.parent === self.parent) ? "whole" : "routing";
}

/**
 * Reduces a record to what the local hubs of other regions need. The result is pooled, so it is encoded once for all
 * peers, and local hubs in this isolate share its services and endpoints with the whole record.
 */
export function routingForm(rumor: Rumor): Rumor {
  const { reach } = rulesOf(rumor.body);
  const whole = contentOf(rumor.body);
  const reduced = reach === "everywhere" ? whole : reach.abroad(whole);
  return reduced === whole ? rumor : sharedRumor({ ...rumor, body: withContent(rumor.body, reduced) });
}

// An acting coordinator's view of the store for gossip in the global group. It sends only its own region's records,
// because it holds the others with reduced metadata. Records received from other regions are reduced too.

export class UpwardStore extends StoreView implements RumorStore {
  readonly #provenance: (origin: HubId) => Provenance;

  constructor(store: RecordStore, provenance: (origin: HubId) => Provenance) {
    super(store);
    this.#provenance = provenance;
  }

  get(origin: HubId, seq: number): Rumor | undefined {
    return this.#isOurs(origin) ? this.store.get(origin, seq) : undefined;
  }

  changesSince(origin: HubId, after: number, maxBytes: number, maxRumors?: number): Changes {
    return this.#isOurs(origin)
      ? this.store.changesSince(origin, after, maxBytes, maxRumors)
      : { rumors: [], upTo: after, more: false };
  }

  /** From an unknown origin, accepts only the hub record, which reveals its region. */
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

// Selects the view of the store for gossip in one group. Local hubs get other regions' records with reduced metadata,
// and an acting coordinator must not send those reduced records back to the global group.

/** Returns the unfiltered store if `group` is null. */
export function storeFor(group: GroupId | null, self: HubIdentity, store: RecordStore, catalog: Catalog): RumorStore {
  const provenance = (origin: HubId) => provenanceOf(origin, catalog.hub(origin), self);
  if (group === null) return store;
  if (self.tier === "regional" && group === downGroupOf(self)) return new RegionalStore(store, self.region, provenance);
  return self.tier === "local" && group !== upGroupOf(self) ? new UpwardStore(store, provenance) : store;
}

/** False if one of the views above keeps this log from travelling from `peer` to this hub, although the peer has it. */
export function isSource(peer: HubId, origin: HubId, group: GroupId, self: HubIdentity, catalog: Catalog): boolean {
  const other = catalog.hub(peer);
  if (other?.tier !== "local" || (self.tier !== "regional" && group === upGroupOf(other))) return true;
  return provenanceOf(origin, catalog.hub(origin), other) !== "foreign";
}
