/** The lists of sites and services. */

import type { SiteList } from "../../hub-core/apply/answers.ts";
import type { ServiceAnswer } from "../../hub-core/catalog/registry/requests/answers.ts";
import { answer, api, type Cluster } from "./api.ts";
import { type Live, useLive } from "./live.ts";
import { useIncidents } from "./traffic.ts";

const MOST_SERVICES = 2_000;

/** The services that clusters offer. Those of all namespaces are merged by name. */
export function useOffered(): Live<readonly ServiceAnswer[]> {
  return useLive("services", readServices, 30_000);
}

async function readServices(): Promise<readonly ServiceAnswer[]> {
  const services: ServiceAnswer[] = [];
  let cursor: string | undefined;
  do {
    const page = await answer(api.services.$get({ query: { limit: "500", ...(cursor && { cursor }) } }));
    services.push(...page.services);
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined && services.length < MOST_SERVICES);
  return services;
}

/** The names of the offered services. Returns null while loading. */
export function useServices(): readonly string[] | null {
  return useOffered().data?.map(({ name }) => name) ?? null;
}

/** Every sick endpoint opens an incident, so the console asks for them only while one is open. */
export function useSickClusters(): readonly Cluster[] {
  const mayBeSick = Boolean(useIncidents({ state: "open" }).data?.incidents.length);
  const read = async () => (await answer(api.clusters.$get({ query: { endpoints: "sick" } }))).clusters;
  return useLive(`sick clusters ${mayBeSick}`, async () => (mayBeSick ? read() : [])).data ?? [];
}

/** The sites and services that sites files declare. */
export function useDeclared(): Live<SiteList> {
  return useLive("sites", () => answer(api.sites.$get({ query: { clusters: "count" } })));
}
