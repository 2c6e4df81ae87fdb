/** Before version 14, a cluster's record had the cause of a failure only in the text of its reason. */
import type { ClusterRecord } from "../base/wire/catalog.ts";
import { CAUSES, type Cause, type EndpointCause, isDegraded, namesAt, positionsOf } from "../base/wire/causes.ts";

/** The beginning of the reason for each cause, as those versions wrote it. */
const BEGINNINGS = {
  heartbeat: "no heartbeat",
  check: "check: ",
  probe: "endpoint: ",
  service: "unhealthy: ",
  agent: "its address answers again, but its agent has not reported since the failure",
  report: "its agent reports it as unhealthy",
  ejection: "fails the requests for ",
} as const;

type Health = Pick<ClusterRecord, "state" | "reason" | "services" | "failingEndpoints">;

export function withCausesInText<Cluster extends Health>(record: Cluster): Cluster {
  const { state, reason, services } = record;
  const cause = state === "critical" || state === "warning" ? causeIn(reason) : undefined;
  const hasFailed = state === "critical" && (cause === "check" || cause === "probe");
  return {
    ...record,
    cause: cause ?? null,
    checkFailure: hasFailed ? (isDegraded(reason) ? "degraded" : "down") : null,
    agent: cause === "agent" ? "awaited" : "none",
    failingEndpoints: record.failingEndpoints.map((endpoint) => ({
      ...endpoint,
      cause: endpointCauseIn(endpoint.reason),
      ejected: ejectedIn(services, endpoint.reason),
    })),
  };
}

function causeIn(reason: string): Cause | undefined {
  return CAUSES.find((cause) => reason.startsWith(BEGINNINGS[cause]));
}

function endpointCauseIn(reason: string): EndpointCause {
  if (reason.startsWith(BEGINNINGS.report)) return "report";
  if (reason.startsWith(BEGINNINGS.ejection)) return "ejection";
  return causeIn(reason) ?? "service";
}

/** The reason of an ejection lists the services' names, or their positions after a `#` if the names did not fit. */
function ejectedIn(services: Health["services"], reason: string): string {
  if (!reason.startsWith(BEGINNINGS.ejection)) return "";
  const listed = reason.slice(BEGINNINGS.ejection.length);
  return positionsOf(services, listed.startsWith("#") ? namesAt(services, listed.slice(1)) : listed.split(", "));
}
