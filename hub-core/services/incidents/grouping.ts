/** Decides which faults have one cause (INC-5). */
import type { DurationMs, Millis } from "../../base/types.ts";
import { hurtsVisitors, subjectOf } from "./faults.ts";
import type { Fault, IncidentReport } from "./records.ts";

/** The clusters of a lost region are found dead only after their adoption, and one by one. */
const REGION_REACH_MS: DurationMs = 300_000;
/** Sites and machines are checked up to this far apart. */
const OUTSIDE_REACH_MS: DurationMs = 60_000;

const isOutside = ({ kind }: Fault): boolean => kind === "site" || kind === "address";
const isForecast = ({ kind }: Fault): boolean => kind === "certificate" || kind === "disk";

/** A service that goes down prefers the incident about its own clusters to one that only began with it. */
export function incidentFor<T extends Pick<IncidentReport, "beganAt" | "faults">>(
  fault: Fault,
  open: readonly T[],
  windowMs: DurationMs,
): T | undefined {
  const fits = (incident: T): boolean => belongsTo(fault, incident, windowMs);
  const isOwn = ({ faults }: T): boolean => faults.some(({ services }) => services.includes(fault.name));
  return (fault.kind === "service" && open.find((each) => isOwn(each) && fits(each))) || open.find(fits);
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
    switch (fault.kind) {
      case "service":
        return sharesService || (isSimultaneous && sharesRegion);
      case "cluster":
        if (known.kind === "service") return sharesService && known.end === null;
        return known.kind === "cluster" && isSimultaneous && (sharesService || sharesRegion);
      case "endpoint":
        return known.kind === "endpoint" && isSimultaneous && sharesService;
      default:
        // A dead cluster does not explain the errors of another. A bad release reaches one copy after the other.
        if (fault.clusterId !== null) return sharesService && (known.kind === "errors" || known.kind === "endpoint");
        return sharesService && (isSimultaneous || hurtsVisitors(known));
    }
  });
}
