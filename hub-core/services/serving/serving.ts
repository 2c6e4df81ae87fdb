/** Computes which clusters would get a host's requests in a given state. Both changes and statuses use this. */
import { standingOf } from "../../base/checks/endpoints.ts";
import type { Arm, Splits } from "../../base/config/hub-config.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import {
  applyFilters,
  armsOf,
  type Candidate,
  findObstacles,
  holdOf,
  isOn,
  isReplaced,
  listCandidates,
  readTraits,
} from "../../catalog/routing/index.ts";
import { isHealthy } from "../../catalog/view/service-health.ts";
import type { Site } from "../declaration/declaration.ts";
import { type HostTable, longestPrefix } from "../declaration/hosts.ts";
import { NO_FILTER, restrictionsOf, type VisitorFilter } from "./visitor-filter.ts";

/** Everything that decides where requests go, as it is or as it would be after a change. */
export interface ServingState {
  readonly catalog: Pick<CatalogView, "clustersOffering">;
  readonly splits: Splits;
  /** Undefined unless the service is `single_active`, and null while no cluster is active. */
  activeOf(namespace: string, service: string): ClusterId | null | undefined;
}

/** One cluster of a service. */
export interface Server extends Candidate {
  readonly id: ClusterId;
  readonly version: string | null;
  readonly isHealthy: boolean;
  readonly isEjected: boolean;
  /** True if it is the first choice of some clients. */
  readonly serves: boolean;
  /** True if the router gives it clients, at the latest when the better clusters have failed. */
  readonly isEligible: boolean;
  /** True if its version gets no clients, even while all other clusters are down. */
  readonly isWithheld: boolean;
  /** The decision that keeps clients away. A replaced version serves if nothing else can, and a stopped one if no other exists. */
  readonly hold: "standby" | "stopped" | "replaced" | null;
  /** The state of the canary that sends clients to its version. */
  readonly canary: "running" | "promoted" | null;
}

export function serviceAt(sites: HostTable<Site>, host: string, path: string): string | undefined {
  const site = sites.find(host);
  return site && (longestPrefix(site.paths, path)?.service ?? site.service);
}

/** Applies the router's rules for clients at all places. It leaves out the load, which changes by the second. */
export function serversOf(state: ServingState, namespace: string, service: string): Server[] {
  return new ServiceClusters(state, namespace, service).serversFor(NO_FILTER);
}

/** Reads a service's clusters once, for any number of filters. */
export class ServiceClusters {
  readonly #candidates: Candidate[];
  readonly #active: ClusterId | null | undefined;
  readonly #arms: readonly Arm[];
  #traits: ReturnType<typeof readTraits> | undefined;

  constructor(state: ServingState, namespace: string, service: string) {
    this.#candidates = listCandidates(state.catalog, { namespace, service });
    this.#active = state.activeOf(namespace, service);
    this.#arms = armsOf(state.splits, namespace, service) ?? [];
  }

  /** The clusters that the filter allows, in any state. */
  allowedBy(filter: VisitorFilter): ClusterId[] {
    const { canUse } = this.#wishesOf(filter);
    return this.#candidates.flatMap(({ cluster }, row) => (canUse(row) ? cluster.record.clusterId : []));
  }

  /** Leaves out the clusters that the filter does not allow. */
  serversFor(filter: VisitorFilter, mayResort = true): Server[] {
    const arms = this.#arms;
    const active = this.#active;
    const wishes = this.#wishesOf(filter);
    const obstacles = findObstacles(this.#candidates, { arms, active, now: null, areVisits: mayResort, ...wishes });
    return this.#candidates.flatMap(({ cluster, offered }, row) => {
      if (!wishes.canUse(row)) return [];
      const id = cluster.record.clusterId;
      const arm = arms.find((_, i) => isOn({ arms, arm: i }, offered));
      const obstacle = obstacles[row];
      return {
        id,
        cluster,
        offered,
        version: offered.version,
        isHealthy: isHealthy(cluster, offered.name),
        isEjected: standingOf(cluster.record, offered) === "ejected",
        serves: obstacle === null,
        isEligible: obstacle === null || obstacle === "reserve" || obstacle === "split",
        isWithheld: obstacle === "stopped" || obstacle === "no_share",
        hold: active !== undefined && id !== active ? "standby" : holdOf(arm, arms),
        canary: arm?.canary && arm.canary !== "stopped" && !isReplaced(arm) ? arm.canary : null,
      };
    });
  }

  #wishesOf(filter: VisitorFilter): Wishes {
    if (filter.length === 0) return { canUse: () => true };
    const restrictions = restrictionsOf(filter);
    this.#traits ??= readTraits(this.#candidates);
    const refused = applyFilters(this.#traits, restrictions);
    const excluded = new Set(restrictions.exclude);
    const fits = (row: number): boolean => refused[row] === null;
    return {
      fits,
      canUse: (row) => fits(row) && !excluded.has((this.#candidates[row] as Candidate).cluster.record.clusterId),
    };
  }
}

interface Wishes {
  canUse(row: number): boolean;
  fits?(row: number): boolean;
}

export function isServed(servers: readonly Server[]): boolean {
  return servers.some(({ serves }) => serves);
}

/** The clusters from which a canary, a split or an ejection keeps clients away. */
export function withheldOf(
  catalog: ServingState["catalog"],
  splits: Splits,
  namespace: string,
  service: string,
): ClusterId[] {
  const servers = serversOf({ catalog, splits, activeOf: () => undefined }, namespace, service);
  return servers.flatMap(({ id, hold, isWithheld, isEjected }) => (hold || isWithheld || isEjected ? [id] : []));
}
