/** Queries for the traffic that hubs have counted, and for incidents. */
import type { IncidentAnswer } from "../../hub-core/services/incidents/index.ts";
import type { Traffic } from "../../hub-core/services/traffic/answers.ts";
import { answer, api } from "./api.ts";
import { type Live, useLive } from "./live.ts";

export interface TrafficQuery {
  readonly since: string;
  readonly step?: Traffic["step"];
  readonly namespace?: string;
  readonly service?: string;
  readonly cluster?: string;
  readonly clusters?: "failing" | "totals";
  readonly clusters_after?: string;
}

/** Each call asks every region. */
export function useTraffic(query: TrafficQuery, everyMs: number): Live<Traffic> {
  const load = (): Promise<Traffic> => answer(api.traffic.$get({ query }));
  return useLive(`traffic ${JSON.stringify(query)}`, load, everyMs, { onlyPolls: true });
}

/** The traffic of "now": the running minute and the two before it. The banner and all views share this query. */
export function useRecentTraffic(): Live<Traffic> {
  return useTraffic({ since: "2m", clusters: "failing" }, 5_000);
}

export interface IncidentQuery {
  readonly since?: string;
  readonly state?: "open";
  readonly namespace?: string;
  readonly service?: string;
  readonly cluster_id?: string;
}

export function useIncidents(
  query: IncidentQuery,
): Live<{ readonly incidents: readonly IncidentAnswer[]; readonly next_cursor: string | null }> {
  return useLive(`incidents ${JSON.stringify(query)}`, () => answer(api.incidents.$get({ query })));
}
