import { covers } from "../../base/namespaces.ts";
import type { Millis } from "../../base/types.ts";
import type { RecordOf } from "../../base/wire/record-kind.ts";
import type { HubOptions, IncomingRequest } from "../../hub/contract.ts";
import type { Feature, Host, States } from "../../hub/feature.ts";
import { extended, forCaller, inNamespace, LISTING, URGENT_WRITE } from "../../hub/requests/rules.ts";
import { sickStatesOf, withSickEndpoints } from "../passive-health/answers.ts";
import { abandonedOf, errorsOf, isCurrent, requestsOf } from "../traffic/figures.ts";
import { reportsUptime, withClustersDown } from "../traffic/metrics.ts";
import type { TrafficRow } from "../traffic/rows.ts";
import type { IncidentAnswers, IncidentEnd, IncidentRequest } from "./answers.ts";
import type { Counted } from "./error-rates.ts";
import { Incidents, type MachineState } from "./incidents.ts";
import { INCIDENT_RECORDS } from "./records.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    incidents: {
      state: Incidents;
      record: RecordOf<(typeof INCIDENT_RECORDS)[number]>;
      request: IncidentEnd | IncidentRequest;
      answers: IncidentAnswers;
      event: { readonly kind: "measured" } & MachineState;
    };
  }
}

type Needs = "active" | "canaries" | "declarations" | "passiveHealth" | "traffic";

/** Every federation uses it, because a failed hub or cluster is an incident too. */
export const incidents: Feature<"incidents", Needs> = {
  name: "incidents",
  needs: ["active", "canaries", "declarations", "passiveHealth", "traffic"],
  records: INCIDENT_RECORDS,
  open,
  tick: (hub, ctx) => hub.incidents.tick(ctx),
  review: (hub) => hub.incidents.review(),
  save: (hub, ctx) => hub.departure.state !== "running" && hub.incidents.tallies.review(ctx, true),
  nextDeadline: (hub) => hub.incidents.nextDeadline(),
  started: (hub) => hub.incidents.start(hub.now),
  recordChanged: (hub, { origin, key, body }) => hub.incidents.changed(origin, key, body),
  wasAbsent: (hub, from, until) => hub.incidents.wasAbsent(from, until),
  noticed: (hub, notice) => hub.incidents.noticed(notice),
  events: {
    measured: (hub, machine) => hub.incidents.measured(machine, hub.now),
  },
  requests: {
    "incident-list": {
      ...LISTING,
      access: inNamespace,
      answer: (hub, request, _, asked) => hub.incidents.request(asReader(request, asked)),
    },
    "incident-get": {
      ...LISTING,
      access: "filtered",
      answer: (hub, request, _, asked) => hub.incidents.request(asReader(request, asked)),
    },
    "incident-end": {
      ...URGENT_WRITE,
      audit: ({ incidentId }) => ({ action: "incident.end", target: incidentId }),
      access: "filtered",
      answer: (hub, request, ctx, asked) => hub.incidents.end(asReader(request, asked), ctx),
    },
  },
  amends: {
    metrics: {
      answer: (hub, request, next, _, asked) => {
        const { within = null } = forCaller(request, asked);
        const lost = reportsUptime(hub) ? hub.incidents.lostClusters() : [];
        const visible = lost.filter(({ namespace }) => covers(within, namespace));
        return extended(next(request), ({ gauges }) => ({ gauges: withClustersDown(gauges, visible) }));
      },
    },
    "cluster-get": {
      answer: ({ passiveHealth: { sick } }, request, next) =>
        extended(next(request), (cluster) => withSickEndpoints(cluster, sick)),
    },
    "cluster-list": {
      answer: ({ passiveHealth: { sick } }, request, next) => {
        const among = request.endpoints && new Set(sick.map(({ clusterId }) => clusterId));
        const sickStates = request.search ? sickStatesOf(sick) : undefined;
        return extended(next({ ...request, sickStates, ...(among && { among }) }), ({ clusters }) => ({
          clusters: clusters.map((cluster) => withSickEndpoints(cluster, sick)),
        }));
      },
    },
    "decision-get": { answer: (hub, request, next) => hub.incidents.decision(request) ?? next(request) },
    "decision-replay": { answer: (hub, request, next) => hub.incidents.decision(request) ?? next(request) },
  },
};

function asReader<R extends IncidentEnd | IncidentRequest>(request: R, { caller }: IncomingRequest): R {
  return { ...request, within: caller?.namespaces ?? null, isAdmin: caller?.role === "admin" };
}

function open(hub: Host & States<Needs>, { stored }: HubOptions): Incidents {
  const opened = new Incidents(hub);
  hub.traffic.ledger.listeners.push((rows, _, now) => opened.counted(countedOf(rows, now), now));
  if (stored.identity !== null) opened.wasAbsent(hub.startedAt, hub.startedAt);
  return opened;
}

/** Leaves out the visits whose filter fits no cluster. It may be mistyped, and one in use has a fault of its own. */
export function countedOf(rows: readonly TrafficRow[], now: Millis): Counted[] {
  return rows
    .filter((row) => isCurrent(row, now) && !(row.cluster === "" && row.isVisit && row.isSteered))
    .map((row) => {
      const { namespace, service, cluster, failovers } = row;
      return {
        namespace,
        service,
        clusterId: cluster || null,
        requests: requestsOf(row),
        failed: errorsOf(row),
        abandoned: abandonedOf(row),
        failovers,
        isOfCallers: row.site === "" && !row.isVisit,
      };
    });
}
