/** A simulated cluster operator: its services, its health and the replies that it has received. */
import type { Coordinates, HubId } from "../../../hub-core/base/types.ts";
import type { Receipt } from "../lost-disks.ts";

/** How the health endpoint behaves. */
export type Vitality = "answers" | "refuses" | "hangs" | "errors";

export interface Tenant {
  readonly clusterId: string;
  readonly service: string;
  readonly region: string;
  readonly coordinates: Coordinates;
  readonly healthUrl: string;
  /** Null: no heartbeats, health checks alone. */
  readonly ttlMs: number | null;
  readonly checked: boolean;
  /** From a hub to its health endpoint and back. */
  readonly rttMs: number;
  vitality: Vitality;
  wants: "up" | "gone";
  /** Where it was last accepted; null: it must register. */
  hub: HubId | null;
  /** The removal was confirmed. */
  removed: boolean;
  /** The last acknowledged draining state, or null if it is unknown. */
  draining: boolean | null;
  /** The receipts of the last removal, and of the last request that has set `draining`. */
  readonly receipts: { removal?: Receipt; drain?: Receipt };
  /** True while one of the tenant's requests is in flight. */
  busy: boolean;
  /** One of its questions was never answered: it may have been acted upon, even much later. */
  doubtful: boolean;
  load: number;
}

const SERVICES = ["search", "checkout", "images", "ledger", "chat", "maps"] as const;

export function tenant(number: number, region: string, coordinates: Coordinates): Tenant {
  const clusterId = `cluster-${String(number).padStart(4, "0")}`;
  // A third heartbeats, a third is checked, a third both.
  const style = number % 3;
  return {
    clusterId,
    service: SERVICES[number % SERVICES.length] ?? SERVICES[0],
    region,
    coordinates,
    healthUrl: `https://${clusterId}.example/health`,
    ttlMs: style === 1 ? null : 30_000,
    checked: style !== 0,
    rttMs: 1 + (number % 40),
    vitality: "answers",
    wants: "up",
    hub: null,
    removed: false,
    draining: null,
    receipts: {},
    busy: false,
    doubtful: false,
    load: 0,
  };
}

export { SERVICES };
