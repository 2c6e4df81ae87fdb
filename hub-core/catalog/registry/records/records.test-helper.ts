/** Record factories with default values, for tests. */

import { CLUSTER_DEFAULTS, type ClusterRecord, type HubRecord } from "../../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import type { StateReader } from "./state-reader.ts";

/** A stub for tests that do not use eventual keys. */
export const NO_STATES: StateReader = {
  changed: () => {},
  rescue: () => {},
  takeOver: () => {},
  tombstones: { hasTombstones: false, isCrowded: false, settled: () => [], collect: () => {} },
};

export function clusterRecord(more: Partial<ClusterRecord> = {}): ClusterRecord {
  return {
    ...CLUSTER_DEFAULTS,
    clusterId: "c",
    homeHub: "h",
    region: "r",
    coordinates: { latitude: 0, longitude: 0 },
    endpoints: [{ url: "http://c", weight: 1 }],
    services: [{ name: "web", version: null, tags: [], weight: 1, capacity: 100, load: 0, healthy: true, demand: 0 }],
    ...more,
  };
}

export function hubRecord(more: Partial<HubRecord> = {}): HubRecord {
  return {
    kind: "hub",
    protocol: NEWEST_VERSION,
    tier: "local",
    region: "r",
    coordinates: { latitude: 0, longitude: 0 },
    parent: "p",
    address: "https://hub.example",
    incarnation: 1,
    clusters: 0,
    capacity: 100,
    load: 0,
    draining: false,
    softwareVersion: "1.0.0",
    startedAt: 0,
    cutOffSince: null,
    leaving: false,
    declaredStamp: 0,
    isLean: false,
    dataCentre: null,
    keepsVote: false,
    replica: 1,
    logs: [],
    leads: [],
    ...more,
  };
}
