/** The lists of sites and services. */
import type { ServiceAnswer } from "../../hub-core/catalog/registry/requests/answers.ts";
import type { SiteList } from "../../hub-core/sites/apply/answers.ts";
import { answer, api } from "./api.ts";
import { type Live, useLive } from "./live.ts";

/** The services that clusters offer. Those of all namespaces are merged by name. */
export function useOffered(): Live<readonly ServiceAnswer[]> {
  const load = async () => (await answer(api.services.$get({ query: { limit: "1000" } }))).services;
  return useLive("services", load, 30_000);
}

/** The names of the offered services. Returns null while loading. */
export function useServices(): readonly string[] | null {
  return useOffered().data?.map(({ name }) => name) ?? null;
}

/** The sites and services that sites files declare. */
export function useDeclared(): Live<SiteList> {
  return useLive("sites", () => answer(api.sites.$get({ query: {} })));
}
