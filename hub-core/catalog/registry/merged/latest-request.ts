/**
 * When this hub takes over a cluster, the record that it is handed may be outdated. A record in our catalog with a
 * later registration, drain or maintenance request is used instead.
 */
import type { HubIdentity } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Catalog } from "./catalog.ts";
import { formAt } from "./store-view.ts";

export function withLatestRequest(record: ClusterRecord, catalog: Catalog, self: HubIdentity): ClusterRecord {
  const later = catalog.claims.claimWithLaterRequest(record);
  if (!later) return record;
  const asked = { ...later.body, incarnation: record.incarnation };
  if (formAt(self, catalog.hub(later.origin)) === "whole") return asked;
  // Our copy of the newer record is in routing form, so keep the older record's metadata. Keep its request time
  // (`directedAt`) too. The hub with the complete newer record then sees that ours is outdated and takes the cluster
  // back.
  return { ...asked, metadata: record.metadata, directedAt: record.directedAt };
}
