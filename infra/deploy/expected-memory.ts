/** Predicts the memory of each region for a number of clusters, as `GET /api/status` would estimate it. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import { leanHubsOf } from "../../hub-core/base/config/lean-hubs.ts";
import {
  estimateMemory,
  ISOLATE_BYTES,
  MAX_ISOLATE_BYTES,
  type MemoryEstimate,
} from "../../hub-core/base/config/memory.ts";
import { CATALOG_BYTES, ORDINARY } from "../../hub-core/services/files/cluster-shape.ts";

export interface ExpectedMemory {
  readonly region: string;
  readonly hubs: number;
  readonly bytes: number;
}

/** A hub's ring of audit records is full after some time in use. */
const AUDIT = { records: 128, bytes: 140 } as const;
/** A hub publishes its own record, its links and its confirmations, and its coordinator publishes its state. */
const OF_HUB = { records: 4, bytes: 150 } as const;
/** The alert `RegionMemoryHigh` has the same threshold. The rest is for keys, requests and garbage. */
const SAFE_BYTES = 0.75 * MAX_ISOLATE_BYTES;

/** Assumes that all hubs own equally many clusters, and that a region's hubs share one isolate. */
export function expectedMemory(federation: Federation, clusters: number, like = ORDINARY): ExpectedMemory[] {
  const { regions, hubs: all } = federation;
  const each = clusters / all.length;
  const withDetailsOf = (origins: number): MemoryEstimate => {
    const held = origins * each;
    const others = OF_HUB.records * all.length;
    return estimateMemory({
      clusters: { used: each },
      records: { used: held + others },
      offers: { used: held * like.services },
      record_bytes: { used: held * like.bytes + others * OF_HUB.bytes },
      audit_records: { used: origins * AUDIT.records },
      audit_bytes: { used: origins * AUDIT.records * AUDIT.bytes },
    });
  };
  const full = withDetailsOf(all.length);
  return regions.map(({ id: region }) => {
    const here = all.filter((hub) => hub.region === region);
    const lean = here.flatMap(({ id }) => leanHubsOf(federation, id)).length;
    const own = (here.length - lean) * full.own + lean * withDetailsOf(here.length).own;
    return { region, hubs: here.length, bytes: Math.round(ISOLATE_BYTES + own + full.shared) };
  });
}

/** Names the fullest region if it is short of memory. Without `clusters`, all hubs are as full as their limit allows. */
export function memoryWarnings(federation: Federation, clusters: number | undefined, like = ORDINARY): string[] {
  const count = clusters ?? federation.hubs.length * federation.settings.limits.maxClusters;
  const fullestAt = (clusters: number): ExpectedMemory =>
    expectedMemory(federation, clusters, like).reduce((most, next) => (next.bytes > most.bytes ? next : most));
  const { region, bytes } = fullestAt(count);
  if (bytes <= SAFE_BYTES) return [];
  const empty = fullestAt(0).bytes;
  const room = empty < SAFE_BYTES ? Math.floor((count * (SAFE_BYTES - empty)) / (bytes - empty)) : 0;
  const size = clusters === undefined ? `the ${count} clusters that max_clusters allows` : `${count} clusters`;
  return [
    `region ${region} needs about ${inMiB(bytes)} of memory with ${size}. Its hubs may share an isolate of ${inMiB(MAX_ISOLATE_BYTES)}, and should stay below ${inMiB(SAFE_BYTES)}. Keep the federation below ${room} clusters, or give the region fewer hubs.`,
  ];
}

export function spaceWarnings(clusters: number, { space } = ORDINARY): string[] {
  if (clusters * space <= CATALOG_BYTES) return [];
  return [
    `${clusters} such clusters need ${inMiB(clusters * space)} of the catalog, whose limit is ${inMiB(CATALOG_BYTES)}. Hubs refuse registrations beyond about ${Math.floor(CATALOG_BYTES / space)} of them. Register fewer clusters, or shorten their metadata and lists.`,
  ];
}

export function inMiB(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
