/**
 * Selects the view of the store for gossip in one group. Local hubs get other regions' records with reduced metadata,
 * and such a record must never travel back up.
 */

import { downGroupOf, type GroupId, type HubId, type HubIdentity, upGroupOf } from "../../../base/types.ts";
import { type Rumor, type RumorStore, rulesOf } from "../../../base/wire/catalog.ts";
import { contentOf, withContent } from "../records/kinds.ts";
import type { RecordStore } from "../records/record-store.ts";
import { sharedRumor } from "../records/shared-rumors.ts";
import type { Catalog } from "./catalog.ts";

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

type Classify = (origin: HubId) => Provenance;

/**
 * A regional hub's view for its local hubs. It sends the records of other regions in routing form, and accepts none. In a
 * large region, clusters stay whole. Only two hubs get them, and a second form would fill the isolate that they share.
 */
export function downwardView(store: RecordStore, region: string, provenance: Classify, isLarge = false): RumorStore {
  const formOf = (rumor: Rumor): Rumor =>
    (isLarge && rumor.body.kind === "cluster") || provenance(rumor.origin) !== "foreign" ? rumor : routingForm(rumor);
  return {
    ...unfiltered(store),
    get(origin, seq) {
      const rumor = store.get(origin, seq);
      return rumor && formOf(rumor);
    },
    changesSince(...range) {
      const changes = store.changesSince(...range);
      return { ...changes, rumors: changes.rumors.map(formOf) };
    },
    // Records of an unknown origin are rejected until its hub record or membership reveals its region.
    apply(rumor, from, now) {
      const origin =
        rumor.body.kind === "hub" && rumor.body.region === region ? "own-region" : provenance(rumor.origin);
      if (origin === "own-region") return store.apply(rumor, from, now);
      return origin === "foreign" ? "stale" : "rejected";
    },
    completeUpTo(origin, upTo) {
      if (provenance(origin) === "own-region") store.completeUpTo(origin, upTo);
    },
  };
}

/** An acting coordinator's view for the global group. It sends only its own region's records, and reduces the others. */
function upwardView(store: RecordStore, provenance: Classify): RumorStore {
  const isOurs = (origin: HubId): boolean => provenance(origin) === "own-region";
  return {
    ...unfiltered(store),
    get: (origin, seq) => (isOurs(origin) ? store.get(origin, seq) : undefined),
    changesSince: (origin, after, ...limits) =>
      isOurs(origin) ? store.changesSince(origin, after, ...limits) : { rumors: [], upTo: after, more: false },
    // From an unknown origin, only the hub record is accepted, which reveals its region.
    apply(rumor, from, now) {
      const origin = provenance(rumor.origin);
      if (origin === "unknown" && rumor.body.kind !== "hub") return "rejected";
      return store.apply(origin === "foreign" ? routingForm(rumor) : rumor, from, now);
    },
    completeUpTo(origin, upTo) {
      if (provenance(origin) !== "unknown") store.completeUpTo(origin, upTo);
    },
  };
}

function unfiltered(store: RecordStore): Pick<RumorStore, "vector" | "completeTo" | "digest" | "newest" | "covers"> {
  return {
    vector: () => store.vector(),
    completeTo: (origin) => store.completeTo(origin),
    digest: () => store.digest(),
    newest: (origin, key) => store.newest(origin, key),
    covers: (origin, seq, key) => store.covers(origin, seq, key),
  };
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

/** Returns the unfiltered store if `group` is null. */
export function storeFor(
  group: GroupId | null,
  self: HubIdentity,
  store: RecordStore,
  catalog: Catalog,
  isLarge = false,
): RumorStore {
  const provenance = (origin: HubId) => provenanceOf(origin, catalog.hub(origin), self);
  if (group === null) return store;
  if (self.tier === "regional" && group === downGroupOf(self))
    return downwardView(store, self.region, provenance, isLarge);
  return self.tier === "local" && group !== upGroupOf(self) ? upwardView(store, provenance) : store;
}

/** False if one of the views above keeps this log from travelling from `peer` to this hub, although the peer has it. */
export function isSource(peer: HubId, origin: HubId, group: GroupId, self: HubIdentity, catalog: Catalog): boolean {
  const other = catalog.hub(peer);
  if (other?.tier !== "local" || (self.tier !== "regional" && group === upGroupOf(other))) return true;
  return provenanceOf(origin, catalog.hub(origin), other) !== "foreign";
}
