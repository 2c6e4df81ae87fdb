/** Joins what is declared, what clusters offer and what was counted into one row for each site and service. */

import type { SiteList, SiteState } from "../../../../hub-core/apply/answers.ts";
import type { ServiceAnswer } from "../../../../hub-core/catalog/registry/requests/answers.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import type { Cluster } from "../../api.ts";
import { isFailing, sumOf, tallyOf } from "../../figures.ts";

export type Counted = Traffic["sites" | "services"][number];

export interface Row {
  readonly name: string;
  /** Null for a service that no sites file declares, because the list of offered services has no namespaces. */
  readonly namespace: string | null;
  /** The service that the row links to. */
  readonly service: string;
  readonly detail: string;
  /** `failing` means that clusters are healthy, but visitors get errors. */
  readonly state: SiteState | "failing" | "maintenance";
  /** Picks the row's figures from an answer, one entry for each namespace. */
  readonly countedIn: (traffic: Traffic) => Counted[];
}

const WORST_FIRST: readonly Row["state"][] = ["down", "failing", "degraded", "maintenance", "up"];

export function siteRows({ sites }: SiteList, recent: Traffic | null): Row[] {
  const rows = sites.map(
    ({ namespace, hosts: [name = ""], service, paths, state, redirect_to, maintenance_since }): Row => {
      const detail = redirect_to
        ? `redirects to ${redirect_to}`
        : [...new Set([service, ...paths.map((path) => path.service)])].join(", ");
      const countedIn = (traffic: Traffic) =>
        traffic.sites.filter((one) => one.namespace === namespace && one.site === name);
      return { name, namespace, service, detail, state: maintenance_since ? "maintenance" : state, countedIn };
    },
  );
  return judged(rows, recent);
}

export function serviceRows(
  { services }: SiteList,
  offered: readonly ServiceAnswer[],
  recent: Traffic | null,
  sick: readonly Pick<Cluster, "namespace" | "sick_endpoints">[] = [],
): Row[] {
  const declared = services.map(
    ({ name, namespace, healthy, clusters, cluster_count = clusters.length, state, active }): Row => {
      const countedIn = (traffic: Traffic) =>
        traffic.services.filter((one) => one.namespace === namespace && one.service === name);
      const which = active ? `, active: ${active.cluster_id ?? "none"} (epoch ${active.epoch})` : "";
      return { name, namespace, service: name, detail: `${healthy} of ${cluster_count}${which}`, state, countedIn };
    },
  );
  const byName = Map.groupBy(services, ({ name }) => name);
  const others = offered.flatMap(({ name, ...all }): Row[] => {
    const namesakes = byName.get(name) ?? [];
    const clusters = namesakes.reduce((rest, one) => rest - (one.cluster_count ?? one.clusters.length), all.clusters);
    if (clusters <= 0) return [];
    const healthy = Math.max(
      0,
      namesakes.reduce((rest, one) => rest - one.healthy, all.healthy),
    );
    const isSick = sick.some(
      ({ namespace, sick_endpoints }) =>
        sick_endpoints?.some(({ service }) => service === name) &&
        namesakes.every((one) => one.namespace !== namespace),
    );
    const state = healthy === 0 ? "down" : healthy < clusters || isSick ? "degraded" : "up";
    const countedIn = (traffic: Traffic) =>
      traffic.services.filter(
        (one) => one.service === name && namesakes.every(({ namespace }) => namespace !== one.namespace),
      );
    return [{ name, namespace: null, service: name, detail: `${healthy} of ${clusters}`, state, countedIn }];
  });
  return judged([...declared, ...others], recent);
}

function judged(rows: readonly Row[], recent: Traffic | null): Row[] {
  const hasErrors = (row: Row): boolean => recent !== null && isFailing(sumOf(row.countedIn(recent).map(tallyOf)));
  return rows
    .map((row): Row => (row.state !== "down" && hasErrors(row) ? { ...row, state: "failing" } : row))
    .sort((a, b) => WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state));
}
