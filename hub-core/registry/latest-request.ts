/**
 * An offered record may be outdated. If our catalog has one with a later registration, drain or maintenance request,
 * this returns that one instead.
 */
import type { HubIdentity } from "../common/types.ts";
import type { ClusterRecord } from "../wire/catalog.ts";
import type { Catalog } from "./catalog.ts";
import { formAt } from "./store-view.ts";

export function withLatestRequest(record: ClusterRecord, catalog: Catalog, self: HubIdentity): ClusterRecord {
  const later = catalog.claims.claimWithLaterRequest(record);
  if (!later) return record;
  const asked = { ...later.body, incarnation: record.incarnation };
  if (formAt(self, catalog.hub(later.origin)) === "whole") return asked;
  // We lack the later record's full metadata. Keep the old `directedAt`, so that the hub with the full record reclaims
  // the cluster.
  return { ...asked, metadata: record.metadata, directedAt: record.directedAt };
}
