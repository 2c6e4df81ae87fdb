/** The clusters that serve the hosts of one namespace, now or after an apply. A plan compares the two. */

import { canonical } from "../base/json/canonical-json.ts";
import type { CatalogView, ClusterView } from "../base/machine/catalog-view.ts";
import type { Json } from "../base/types.ts";
import type { ClusterRecord } from "../base/wire/catalog.ts";
import { definedInExtension } from "../catalog/registry/index.ts";
import type { Declaration } from "../services/declaration/declaration.ts";
import { sitesByHost } from "../services/declaration/hosts.ts";
import { type Server, type ServingState, serversOf, serviceAt } from "../services/serving/serving.ts";

/** The clusters of each service, by its name. */
export type Outlook = ReadonlyMap<string, readonly Server[]>;

/** Hosts with requests that go to the service `from` now, and would go to `to`. Without `to`, they would get 404. */
export interface Flow {
  readonly from: string;
  readonly to: string | undefined;
  readonly hosts: Set<string>;
}

export function outlookOf(state: ServingState, namespace: string, services: readonly string[]): Outlook {
  return new Map(services.map((service) => [service, serversOf(state, namespace, service)]));
}

export function flowsOf(present: Declaration, wanted: Declaration): Flow[] {
  const before = sitesByHost(present.sites);
  const after = sitesByHost(wanted.sites);
  const flows = new Map<string, Flow>();
  const hosts = new Set([...wanted.sites, ...present.sites].flatMap((site) => site.hosts));
  // Hosts that share their site in both declarations are looked up once.
  for (const [old, ofOld] of Map.groupBy(hosts, (host) => before.find(host))) {
    for (const [site, alike] of Map.groupBy(ofOld, (host) => after.find(host))) {
      for (const { prefix } of [{ prefix: "/" }, ...(old?.paths ?? []), ...(site?.paths ?? [])]) {
        const [from, to] = [before, after].map((sites) => serviceAt(sites, alike[0] as string, prefix));
        if (from === undefined || site?.redirect_to) continue;
        const flow = flows.getOrInsertComputed(`${from}/${to ?? ""}`, () => ({ from, to, hosts: new Set() }));
        for (const host of alike) flow.hosts.add(host);
      }
    }
  }
  return [...flows.values()];
}

/** The namespace's catalog once `records` have replaced its declared clusters. Untried ones get the state `untried`. */
export function catalogWith(
  catalog: CatalogView,
  records: readonly ClusterRecord[],
  untried: "passing" | "critical",
): ServingState["catalog"] {
  const ids = new Set(records.map(({ clusterId }) => clusterId));
  const views = records.map((record): ClusterView => {
    const present = catalog.cluster(record.clusterId);
    if (!present || isUntried(record, catalog))
      return { owner: record.homeHub, vouched: true, record: { ...record, state: untried } };
    const { state, reason, draining, maintenance } = present.record;
    const extension = { ...present.record.extension, ...definedInExtension(record) };
    return { ...present, record: { ...record, state, reason, draining, maintenance, extension } };
  });
  const declared = Map.groupBy(views, ({ record }) => record.services[0]?.name);
  const stays = ({ record }: ClusterView): boolean => record.declaredIn === 0 && !ids.has(record.clusterId);
  return {
    clustersOffering: (name) => [...[...catalog.clustersOffering(name)].filter(stays), ...(declared.get(name) ?? [])],
  };
}

/** True if the catalog cannot show whether the wanted cluster works, and no operator has withdrawn it. */
export function isUntried(wanted: ClusterRecord, catalog: CatalogView): boolean {
  const present = catalog.cluster(wanted.clusterId)?.record;
  if (!present) return true;
  return present.state !== "draining" && present.state !== "maintenance" && targetOf(present) !== targetOf(wanted);
}

/** A cluster's health says nothing about another address or another check. */
function targetOf({ endpoints, healthCheck, checkOptions }: ClusterRecord): string {
  return canonical([endpoints.map(({ url }) => url), healthCheck?.url ?? null, checkOptions] as Json);
}
