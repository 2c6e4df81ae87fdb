import type { ServiceAnswer } from "../../hub-core/catalog/registry/requests/answers.ts";

type Services = readonly Pick<ServiceAnswer, "name">[];

/** Chooses the view with which the console opens. Returns null while a list that it needs is still loading. */
export function firstView(
  declared: { readonly sites: readonly unknown[]; readonly services: Services } | null,
  offered: Services | null,
): "map" | "sites" | null {
  if (declared?.sites.length === 0) return "map";
  if (!declared || !offered) return null;
  const names = new Set(declared.services.map(({ name }) => name));
  return offered.every(({ name }) => names.has(name)) ? "sites" : "map";
}
