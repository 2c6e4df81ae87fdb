/** Joins the services that clusters offer with those that have none, into one row for each name and namespace. */
import type { ListedService } from "../../../../hub-core/apply/answers.ts";
import type { ClusterTotals } from "../../../../hub-core/catalog/registry/requests/answers.ts";
import type { IncidentAnswer } from "../../../../hub-core/services/incidents/index.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import type { Cluster } from "../../api.ts";
import { judged, type StatusRow } from "../../status-rows.ts";

type Offered = ClusterTotals["services"][number];
type Named = Pick<Offered, "namespace" | "name">;

export interface ServiceSources {
  /** The services that the hub has found for the filter. */
  readonly offered: readonly Offered[];
  readonly declared: readonly ListedService[];
  /** The open incidents. A visited service without clusters is known only from its incident. */
  readonly incidents: readonly Pick<IncidentAnswer, "faults">[];
  readonly sick: readonly Pick<Cluster, "namespace" | "sick_endpoints">[];
  readonly recent: Traffic | null;
}

export interface ServiceFilter {
  readonly search: string;
  readonly service: string | null;
  readonly namespace: string | null;
}

const keyOf = ({ namespace, name }: Named): string => `${namespace} ${name}`;

export function serviceRows(sources: ServiceSources, filter: ServiceFilter): StatusRow[] {
  const { offered, recent } = sources;
  const declared = new Map(sources.declared.map((one) => [keyOf(one), one]));
  const sick = new Set(
    sources.sick.flatMap(({ namespace, sick_endpoints = [] }) =>
      sick_endpoints.map(({ service }) => keyOf({ namespace, name: service })),
    ),
  );
  const rows = offered.map((one) => {
    const { clusters, healthy } = one;
    const { state, active } = declared.get(keyOf(one)) ?? {};
    const which = active ? `, active: ${active.cluster_id ?? "none"} (epoch ${active.epoch})` : "";
    const byCounts = healthy === 0 ? "down" : healthy < clusters || sick.has(keyOf(one)) ? "degraded" : "up";
    return rowOf(one, state ?? byCounts, `${healthy} of ${clusters}${which}`);
  });
  const known = new Set(offered.map(keyOf));
  const others = withoutClusters(sources).filter((row) => !known.has(keyOf(row)) && isFound(row, filter));
  return judged([...others, ...rows], recent);
}

function withoutClusters({ declared, incidents }: ServiceSources): StatusRow[] {
  const vanished = incidents
    .flatMap(({ faults }) => faults.filter(({ has_vanished, ended_at }) => has_vanished && ended_at === null))
    .map(({ namespace, name }) => rowOf({ namespace: namespace ?? "", name }, "vanished", "none left"));
  const empty = declared
    .filter(({ clusters, cluster_count = clusters.length }) => cluster_count === 0)
    .map((one) => rowOf(one, "down", "none"));
  return [...new Map([...empty, ...vanished].map((row) => [keyOf(row), row])).values()];
}

/** The hub searches only clusters, so the services without one are searched here. */
function isFound({ name, namespace, state }: StatusRow, filter: ServiceFilter): boolean {
  if (name !== (filter.service ?? name) || namespace !== (filter.namespace ?? namespace)) return false;
  const text = `${name} ${namespace}`.toLowerCase();
  const states = [state, "down", "unhealthy"];
  const words = filter.search.toLowerCase().split(/[\s,]+/);
  return words.every((word) => text.includes(word) || states.some((one) => one.startsWith(word)));
}

function rowOf({ namespace, name }: Named, state: StatusRow["state"], detail: string): StatusRow {
  const countedIn = (traffic: Traffic) =>
    traffic.services.filter((one) => one.namespace === namespace && one.service === name);
  return { name, namespace, service: name, detail, state, countedIn };
}
