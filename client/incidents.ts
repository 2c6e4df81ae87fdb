/** The client's methods for incidents. */
import type { InferResponseType } from "hono/client";
import type { Call, EdgeApi } from "./typed.ts";

// The published client has no `answers.ts`.
type Incident = InferResponseType<EdgeApi["api"]["incidents"][":id"]["$get"], 200>;

export interface IncidentFilter {
  /** Only incidents that were open at this time or later. A string is ISO 8601, or how long ago, such as `7d`. */
  readonly since?: Date | string;
  readonly state?: Incident["state"];
  readonly namespace?: string;
  readonly service?: string;
  readonly clusterId?: string;
  /** Default: 100. */
  readonly limit?: number;
  /** The `next_cursor` of the previous page. */
  readonly cursor?: string;
}

export interface IncidentMethods {
  /** Lists incidents, newest first. */
  incidents(filter?: IncidentFilter): Promise<{ incidents: readonly Incident[]; next_cursor: string | null }>;
  /** Throws `ProblemError` with `incident_unknown` if there is none with this id. */
  incident(id: string): Promise<Incident>;
  /** Ends an incident and its alerts. Its lasting faults open no new one. */
  endIncident(id: string): Promise<Incident>;
}

export function incidentMethods(call: Call): IncidentMethods {
  return {
    incidents: ({ since, clusterId, limit, ...rest } = {}) => {
      const from = since instanceof Date ? since.toISOString() : since;
      const query = { ...rest, since: from, cluster_id: clusterId, limit: limit?.toString() };
      return call(({ api }) => api.incidents.$get({ query }));
    },
    endIncident: (id) =>
      call(({ api }) => api.incidents[":id"].end.$post({ param: { id: encodeURIComponent(id) }, header: {} })),
    incident: (id) => call(({ api }) => api.incidents[":id"].$get({ param: { id: encodeURIComponent(id) } })),
  };
}
