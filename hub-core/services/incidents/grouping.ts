/** Decides which faults have one cause (INC-5). */
import type { DurationMs, Millis } from "../../base/types.ts";
import { subjectOf } from "./faults.ts";
import { type Fault, filtersIn, type IncidentReport } from "./records.ts";

/** The clusters of a lost region are found dead only after their adoption, and one by one. */
const REGION_REACH_MS: DurationMs = 300_000;
/** Sites and machines are checked up to this far apart. */
const OUTSIDE_REACH_MS: DurationMs = 60_000;

/** Visitors try one copy after the other, so one fault shows at further copies and services for this long. */
const SPREAD_MS: DurationMs = 120_000;
/** Two clusters of a region may fail different services by chance, but this many have one cause. */
const REGIONAL_FROM = 3;

const isOutside = ({ kind }: Fault): boolean => kind === "site" || kind === "address";
const isForecast = ({ kind }: Fault): boolean => kind === "certificate" || kind === "disk";

/** A fault prefers the incident about its own cluster or service to one that only began with it. `found` are all faults. */
export function incidentFor<T extends Pick<IncidentReport, "beganAt" | "faults">>(
  fault: Fault,
  open: readonly T[],
  found: readonly Fault[],
  windowMs: DurationMs,
): T | undefined {
  const fits = (incident: T): boolean => belongsTo(fault, incident, windowMs);
  const isOwn = ({ clusterId, services }: Fault): boolean =>
    fault.kind === "service" ? services.includes(fault.name) : clusterId !== null && clusterId === fault.clusterId;
  const isNeighbour = (other: Fault): boolean => areNeighbours(fault, other);
  return (
    open.find((each) => each.faults.some(isOwn) && fits(each)) ??
    open.find(fits) ??
    open.find(({ faults }) => faults.some((known) => !known.end && isNeighbour(known)) && isRegional(fault, found))
  );
}

/** Whether both faults are about clusters of one region and namespace, and began at about the same time. */
function areNeighbours(a: Fault, b: Fault): boolean {
  const areClusters = a.clusterId !== null && b.clusterId !== null;
  return areClusters && a.namespace === b.namespace && a.region === b.region && beganTogether(a, b);
}

export function beganTogether(a: Fault, b: Fault): boolean {
  return Math.abs(a.since - b.since) <= SPREAD_MS;
}

function isRegional(fault: Fault, found: readonly Fault[]): boolean {
  const clusters = new Set<string | null>();
  return found.some((other) => areNeighbours(fault, other) && clusters.add(other.clusterId).size >= REGIONAL_FROM);
}

/**
 * True if `fault` belongs to the open incident. Faults that begin within `windowMs` of each other count as
 * simultaneous.
 */
function belongsTo(fault: Fault, incident: Pick<IncidentReport, "beganAt" | "faults">, windowMs: DurationMs): boolean {
  const isNear = (at: Millis): boolean => Math.abs(fault.since - at) <= windowMs;
  const isSimultaneous = isNear(incident.beganAt);
  return incident.faults.some((known) => {
    const isCurrent = known.end === null || fault.since <= known.end.at + windowMs;
    if (subjectOf(known) === subjectOf(fault)) return isCurrent;
    // A warning of days must not hide an outage, nor keep its incident open.
    if (isForecast(fault) || isForecast(known))
      return (
        known.kind === fault.kind &&
        known.namespace === fault.namespace &&
        Math.abs(fault.since - incident.beganAt) <= OUTSIDE_REACH_MS
      );
    // A lost region never hides in an incident that was announced as something smaller.
    if (fault.namespace === null) return known.namespace === null && isSimultaneous;
    if (known.kind === "region") {
      const isSoonAfter = fault.since >= known.since - windowMs && fault.since <= known.since + REGION_REACH_MS;
      if (isOutside(fault)) return known.end === null && isSoonAfter;
      return fault.region === known.name && (known.end === null ? isSoonAfter : isCurrent || isSoonAfter);
    }
    if (known.namespace !== fault.namespace || !isCurrent) return false;
    if (isOutside(fault) !== isOutside(known)) return false;
    if (isOutside(fault))
      return fault.name === known.name || Math.abs(fault.since - incident.beganAt) <= OUTSIDE_REACH_MS;
    if (fault.clusterId !== null && fault.clusterId === known.clusterId) return true;
    const sharesService = fault.services.some((name) => known.services.includes(name));
    const sharesRegion = fault.region === known.region;
    if (fault.kind === "service") return sharesService || (isSimultaneous && sharesRegion);
    // The outage of one filter must not hide a later fault of the other visitors' copies.
    if (known.kind === "service" && (fault.clusterId === null || filtersIn(known).length === 0))
      return sharesService && known.end === null;
    if (sharesService && areNeighbours(fault, known)) return true;
    if (fault.kind === known.kind && fault.kind !== "errors")
      return isSimultaneous && (sharesService || (fault.kind === "cluster" && sharesRegion));
    // A dead cluster does not explain the errors of a distant one.
    if (fault.kind === "cluster" || known.kind === "cluster")
      return sharesService && (fault.clusterId === null || known.clusterId === null) && beganTogether(fault, known);
    // A bad release reaches one copy after the other.
    return sharesService && (beganTogether(fault, known) || (known.kind === "errors" && known.end === null));
  });
}
