/** Lists incidents with the field names of the API, reduced to the namespaces that the caller may read. */
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { answered, type Listing, type Reply, refused } from "../../base/problem.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { ClusterId, HubId, Millis } from "../../base/types.ts";
import type { MadeDecision } from "../../catalog/replay/index.ts";
import { isListed } from "../namespace-filter.ts";
import { causesFirst, hurtsVisitors } from "./faults.ts";
import { type Incident, type Ledger, newestFirst } from "./ledger.ts";
import type { Fault, IncidentReport, TallyRow } from "./records.ts";
import { sumRows } from "./tallies.ts";
import { causeOf, impactOf, isMerged, resolutionOf, severityOf, summaryOf, totalOf } from "./wording.ts";

export interface IncidentFilter {
  /** Selects the incidents that were open at this time or later. */
  readonly since?: Millis | undefined;
  readonly state?: IncidentAnswer["state"] | undefined;
  readonly namespace?: string | undefined;
  readonly service?: string | undefined;
  readonly clusterId?: ClusterId | undefined;
  readonly cursor?: string | undefined;
  readonly limit: number;
}

/** The hub fills this in from the caller's token. */
interface Reader {
  readonly within?: Namespaces;
  readonly isAdmin?: boolean;
}

export type IncidentRequest =
  | ({ readonly kind: "incident-list" } & IncidentFilter & Reader)
  | ({ readonly kind: "incident-get"; readonly incidentId: string } & Reader);

export type IncidentEnd = { readonly kind: "incident-end"; readonly incidentId: string } & Reader;

export interface IncidentAnswers {
  "incident-end": IncidentAnswer;
  "incident-list": Listing & { readonly incidents: readonly IncidentAnswer[]; readonly next_cursor: string | null };
  "incident-get": IncidentAnswer;
}

export interface IncidentAnswer {
  readonly id: string;
  readonly state: "open" | "ended";
  readonly kind: Fault["kind"];
  readonly severity: "critical" | "warning";
  readonly visitors_affected: boolean;
  readonly summary: string;
  readonly impact: string;
  readonly resolution: string | null;
  readonly began_at: string;
  readonly ended_at: string | null;
  readonly recorded_by: HubId;
  readonly services: readonly { readonly namespace: string; readonly name: string }[];
  readonly faults: readonly FaultAnswer[];
  readonly unlisted_faults: number;
  readonly traffic: {
    readonly requests: number;
    readonly failed: number;
    readonly failovers: number;
    readonly clusters: readonly { readonly cluster_id: ClusterId; readonly requests: number }[];
  };
  readonly changes: readonly {
    readonly at: string;
    readonly action: string;
    readonly target: string;
    readonly summary: string;
    readonly by: string | null;
  }[];
  readonly decisions: readonly {
    readonly decision_id: string;
    readonly service: string;
    readonly near: string;
    readonly cluster_id: ClusterId | null;
  }[];
}

interface FaultAnswer extends Pick<Fault, "kind" | "name" | "namespace" | "region"> {
  readonly cluster_id: ClusterId | null;
  readonly began_at: string;
  readonly ended_at: string | null;
  readonly outcome: NonNullable<Fault["end"]>["outcome"] | null;
  /** Set for a service that lost its last cluster while it had visitors. */
  readonly has_vanished?: boolean | undefined;
  readonly seen: readonly { readonly hub_id: HubId; readonly region: string; readonly detail: string }[];
}

/** An incident as one reader may see it, with the sum of all hubs' tallies. */
export interface Visible extends Incident {
  readonly tally: readonly TallyRow[];
}

export function answerIncidents(ledger: Ledger, request: IncidentRequest): Reply {
  const { within = null, isAdmin = false } = request;
  if (request.kind === "incident-get") {
    const incident = ledger.get(request.incidentId);
    const visible = incident && visibleTo(incident, (namespace) => covers(within, namespace));
    return visible
      ? answered(answerOf(visible, isAdmin))
      : refused(
          404,
          "incident_unknown",
          `There is no incident ${request.incidentId}. mpreg incidents and GET /api/incidents list them.`,
        );
  }
  const [, at, id] = /^(\d+)-(.+)$/.exec(request.cursor ?? "") ?? [];
  if (request.cursor !== undefined && id === undefined)
    return refused(400, "cursor_invalid", "Invalid cursor. Omit it to start from the first page.");
  const isAfterCursor = ({ id: other, report: { beganAt } }: Incident): boolean =>
    id === undefined || beganAt < Number(at) || (beganAt === Number(at) && other > id);
  const matching = [...ledger.all()]
    .filter((incident) => isAfterCursor(incident) && isInTime(incident.report, request))
    .flatMap((incident) => visibleTo(incident, (namespace) => isListed(namespace, request)) ?? [])
    .filter((incident) => concerns(incident, request) && !incident.report.faults.every(isMerged))
    .sort(newestFirst);
  const last = matching.length > request.limit ? matching[request.limit - 1] : undefined;
  return answered<IncidentAnswers["incident-list"]>({
    incidents: matching.slice(0, request.limit).map((incident) => answerOf(incident, isAdmin)),
    next_cursor: last ? `${last.report.beganAt}-${last.id}` : null,
  });
}

/** Removes everything that names another namespace. Returns null if no fault is left. */
export function visibleTo(incident: Incident, mayRead: (namespace: string) => boolean): Visible | null {
  const only = <T extends { readonly namespace: string | null }>(items: readonly T[]): T[] =>
    items.filter(({ namespace }) => namespace === null || mayRead(namespace));
  const { report, parts } = incident;
  const faults = only(report.faults);
  if (faults.length === 0) return null;
  const kept = report.kept && { ...report.kept, decisions: only(report.kept.decisions) };
  return {
    ...incident,
    report: { ...report, faults, services: only(report.services), changes: only(report.changes), kept },
    tally: sumRows(only([...parts.values()].flatMap(({ tally }) => tally))),
  };
}

function isInTime({ endedAt }: IncidentReport, { since = 0, state }: IncidentFilter): boolean {
  return endedAt === null ? state !== "ended" : state !== "open" && endedAt >= since;
}

function concerns({ report: { services, faults } }: Visible, { service, clusterId }: IncidentFilter): boolean {
  if (service !== undefined && !services.some(({ name }) => name === service)) return false;
  return clusterId === undefined || faults.some((fault) => fault.clusterId === clusterId);
}

function answerOf({ id, report, recorder, tally }: Visible, isAdmin: boolean): IncidentAnswer {
  const { beganAt, endedAt, faults, services, changes, kept, unlisted } = report;
  const served = tally.flatMap(({ clusterId, requests }) =>
    clusterId && requests > 0 ? { cluster_id: clusterId, requests } : [],
  );
  return {
    id,
    state: endedAt === null ? "open" : "ended",
    kind: causeOf(report).kind,
    severity: severityOf(report),
    visitors_affected: faults.some((fault) => hurtsVisitors(fault) && fault.end === null),
    summary: summaryOf(report),
    impact: impactOf(report, tally),
    resolution: resolutionOf(report),
    began_at: isoTime(beganAt),
    ended_at: endedAt === null ? null : isoTime(endedAt),
    recorded_by: recorder,
    services: services.map(({ namespace, name }) => ({ namespace, name })),
    faults: faults.toSorted(causesFirst).map(faultAnswer),
    unlisted_faults: unlisted,
    traffic: { ...totalOf(tally), clusters: served.sort((a, b) => b.requests - a.requests) },
    // Only admins may read the audit log, which is where the names come from.
    changes: changes.map(({ at, action, target, summary, by }) => ({
      at: isoTime(at),
      action,
      target,
      summary,
      by: (isAdmin && by) || null,
    })),
    decisions: (kept?.decisions ?? []).map(({ decisionId, service, question, chosen }) => ({
      decision_id: decisionId,
      service,
      near: (JSON.parse(question) as MadeDecision["question"]).position.place ?? "",
      cluster_id: chosen,
    })),
  };
}

function faultAnswer({ kind, name, namespace, region, clusterId, since, end, seen, hasVanished }: Fault): FaultAnswer {
  return {
    kind,
    name,
    namespace,
    region,
    cluster_id: clusterId,
    began_at: isoTime(since),
    ended_at: end && isoTime(end.at),
    outcome: end?.outcome ?? null,
    ...(hasVanished && { has_vanished: true }),
    seen: seen.map(({ hubId, region, detail }) => ({ hub_id: hubId, region, detail })),
  };
}
