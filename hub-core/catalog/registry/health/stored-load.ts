/**
 * Decides when a hub stores a cluster's load (REG-13, REG-82). Writes cost money, so the stored load is usually
 * outdated. But the stored demand must be roughly right. Otherwise a busy cluster would look idle after each restart,
 * and attract more clients.
 */
import { type ClusterRecord, packedCluster } from "../../../base/wire/catalog.ts";
import { OVERFLOW_UP_TO } from "../../view/fullness.ts";

/** A change of demand that is worth a write. */
const STEP = 0.2;
/** The level of a service that accepts no clients. It is more than a step above all others. */
const FULL = 2;

/** One level for each service, or null if the record has neither load nor demand. */
export type LoadLevels = readonly number[] | null;

export function levelsOf(record: ClusterRecord): LoadLevels {
  return isLoaded(record) ? record.services.map((_, i) => levelAt(record, i)) : null;
}

export function needsWrite(stored: LoadLevels, record: ClusterRecord): boolean {
  return stored ? stored.some((level, i) => Math.abs(level - levelAt(record, i)) > STEP) : isLoaded(record);
}

function levelAt({ load, services }: ClusterRecord, index: number): number {
  const { load: own = 0, demand = 0 } = services[index] ?? {};
  return Math.max(load, own) >= 1 ? FULL : Math.min(demand, OVERFLOW_UP_TO);
}

export function isLoaded({ load, inFlight, services }: ClusterRecord): boolean {
  return load > 0 || inFlight > 0 || services.some((service) => service.load > 0 || service.demand > 0);
}

/** The record with which its owner restarts. An overload may be long over, so the demand causes no spilling. */
export function asRestored(stored: ClusterRecord): ClusterRecord {
  return withoutLoad(stored, OVERFLOW_UP_TO);
}

export function withoutLoad(record: ClusterRecord, mostDemand = 0): ClusterRecord {
  const services = record.services.map((each) => ({ ...each, load: 0, demand: Math.min(each.demand, mostDemand) }));
  return packedCluster.pack(record, { load: 0, inFlight: 0, services });
}
