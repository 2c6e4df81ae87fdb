/** Collects the present state of a hub's features, as far as it decides who can be served. */
import type { Splits } from "../../base/config/hub-config.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { serviceHostsOf } from "../declaration/service-hosts.ts";
import { type FilterInUse, NO_FILTER } from "./visitor-filter.ts";
import type { Condemned, VisitedState } from "./visitors.ts";

export interface ServingParts {
  readonly now: Millis;
  readonly registry: Pick<VisitedState, "catalog">;
  readonly canaries: { readonly splits: Splits };
  readonly active: {
    of(namespace: string, service: string): { readonly cluster_id: ClusterId | null } | null | undefined;
  };
  readonly declarations: { of(namespace: string): { readonly declaration: Declaration } | null | undefined };
  readonly traffic: {
    readonly filters: { of(namespace: string, service: string, now: Millis): readonly FilterInUse[] };
  };
}

export function visitedStateOf(hub: ServingParts, sick: readonly Condemned[]): VisitedState {
  const declared = (namespace: string): Declaration | undefined => hub.declarations.of(namespace)?.declaration;
  return {
    catalog: hub.registry.catalog,
    splits: hub.canaries.splits,
    activeOf: (namespace, service) => hub.active.of(namespace, service)?.cluster_id,
    sick,
    filtersOf(namespace, service) {
      const inUse = hub.traffic.filters.of(namespace, service, hub.now);
      if (inUse.length === 0 || inUse.some(({ filter }) => filter.length === 0)) return inUse;
      // The visitors of a site have no filter.
      const declaration = declared(namespace);
      const hasSite = declaration !== undefined && serviceHostsOf(declaration).has(service);
      return hasSite ? [{ filter: NO_FILTER, failedAt: 0 }, ...inUse] : inUse;
    },
    allowsLastResorts: (namespace, service) =>
      declared(namespace)?.services.find(({ name }) => name === service)?.last_resorts !== false,
  };
}
