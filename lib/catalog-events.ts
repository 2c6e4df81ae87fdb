/** The payloads of hub and cluster watch events. Load is omitted, because it changes constantly. */

import { shownFaults } from "../hub-core/base/checks/endpoints.ts";
import { byLabel, labelOf } from "../hub-core/base/cluster-labels.ts";
import type { ClusterView, HubView } from "../hub-core/base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../hub-core/base/namespaces.ts";
import { isoTime } from "../hub-core/base/time/iso-time.ts";
import type { Coordinates, Millis } from "../hub-core/base/types.ts";

export type CatalogEntry =
  /** `since` is the time at which the hub entered its current state. */
  | { readonly kind: "hubs"; readonly view: HubView; readonly since: Millis }
  | { readonly kind: "clusters"; readonly view: ClusterView };

export type CatalogEvent =
  | ({ readonly type: "put" } & ReturnType<typeof hub | typeof cluster>)
  | { readonly type: "delete"; readonly hub_id: string }
  | { readonly type: "delete"; readonly cluster_id: string };

export function isVisible(thing: CatalogEntry, namespaces: Namespaces): boolean {
  return thing.kind === "hubs" || covers(namespaces, thing.view.record.namespace);
}

export const put = (thing: CatalogEntry): CatalogEvent => ({
  type: "put",
  ...(thing.kind === "hubs" ? hub(thing) : cluster(thing)),
});

export function deleted(kind: CatalogEntry["kind"], name: string): CatalogEvent {
  return kind === "hubs" ? { type: "delete", hub_id: name } : { type: "delete", cluster_id: name };
}

const at = ({ latitude, longitude }: Coordinates): Coordinates => ({ latitude, longitude });

function hub({ view, since }: Extract<CatalogEntry, { kind: "hubs" }>) {
  const { hubId, tier, region, coordinates, parent, state, incarnation, record } = view;
  return {
    hub_id: hubId,
    tier,
    region,
    coordinates: at(coordinates),
    parent,
    state,
    state_since_at: isoTime(since),
    incarnation,
    draining: record?.draining ?? null,
    version: record?.softwareVersion ?? null,
  };
}

function cluster({ view }: Extract<CatalogEntry, { kind: "clusters" }>) {
  const { owner, vouched, record } = view;
  const { maintenance } = record;
  return {
    cluster_id: record.clusterId,
    hub_id: owner,
    region: record.region,
    coordinates: at(record.coordinates),
    namespace: record.namespace,
    ...byLabel((name) => labelOf(record, name)),
    state: record.state,
    reason: record.reason,
    state_since_at: isoTime(record.stateSince),
    vouched,
    services: record.services.map(({ name, version, tags, weight, capacity, healthy }) => {
      return { name, version, tags, weight, capacity, healthy };
    }),
    endpoints: record.endpoints.map(({ url, weight }) => ({ url, weight })),
    ...shownFaults(record),
    maintenance: maintenance && { starts_at: isoTime(maintenance.startsAt), ends_at: isoTime(maintenance.endsAt) },
  };
}
