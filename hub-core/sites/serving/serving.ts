/** Computes which clusters would get a host's requests in a given state. Both changes and statuses use this. */
import { standingOf } from "../../base/checks/endpoints.ts";
import type { Arm, Splits } from "../../base/config/hub-config.ts";
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import type { OfferedService } from "../../base/wire/catalog.ts";
import { armsOf, fallbacksOf, isEligible, isOn, isReplaced, rankOf, sidesOf } from "../../catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import type { Site } from "../declaration/declaration.ts";
import { type HostTable, longestPrefix } from "../declaration/hosts.ts";

/** Everything that decides where requests go, as it is or as it would be after a change. */
export interface ServingState {
  readonly catalog: Pick<CatalogView, "clustersOffering">;
  readonly splits: Splits;
  /** Undefined unless the service is `single_active`, and null while no cluster is active. */
  activeOf(namespace: string, service: string): ClusterId | null | undefined;
}

/** One cluster of a service. */
export interface Server {
  readonly id: ClusterId;
  readonly cluster: ClusterView;
  readonly version: string | null;
  readonly isHealthy: boolean;
  readonly isEjected: boolean;
  /** True if it is the first choice of some clients. */
  readonly serves: boolean;
  /** The decision that keeps clients away. A stopped or replaced version still serves if nothing else can. */
  readonly hold: "standby" | "stopped" | "replaced" | null;
  /** The state of the canary that sends clients to its version. */
  readonly canary: "running" | "promoted" | null;
}

interface Offer {
  readonly cluster: ClusterView;
  readonly offered: OfferedService;
}

export function serviceAt(sites: HostTable<Site>, host: string, path: string): string | undefined {
  const site = sites.find(host);
  return site && (longestPrefix(site.paths, path)?.service ?? site.service);
}

/** Applies the router's rules for clients at all places. It leaves out the load, which changes by the second. */
export function serversOf(state: ServingState, namespace: string, service: string): Server[] {
  const offers = clustersServing(state.catalog, namespace, service).flatMap((cluster): Offer[] => {
    const offered = cluster.record.services.find(({ name }) => name === service);
    return offered ? [{ cluster, offered }] : [];
  });
  const active = state.activeOf(namespace, service);
  const arms = armsOf(state.splits, namespace, service) ?? [];
  const eligible = offers.filter((offer) => isEligible(offer, active));
  const serving = new Set(firstChoices(eligible, arms));
  return offers.map((offer) => {
    const { cluster, offered } = offer;
    const id = cluster.record.clusterId;
    const arm = arms.find((_, i) => isOn({ arms, arm: i }, offered));
    return {
      id,
      cluster,
      version: offered.version,
      isHealthy: isHealthy(cluster, service),
      isEjected: standingOf(cluster.record, offered) === "ejected",
      serves: serving.has(offer),
      hold: active !== undefined && id !== active ? "standby" : holdOf(arm, arms),
      canary: arm?.canary && arm.canary !== "stopped" && !isReplaced(arm) ? arm.canary : null,
    };
  });
}

export function isServed(servers: readonly Server[]): boolean {
  return servers.some(({ serves }) => serves);
}

/** The clusters from which a canary or an ejection keeps clients away. */
export function withheldOf(
  catalog: ServingState["catalog"],
  splits: Splits,
  namespace: string,
  service: string,
): ClusterId[] {
  const servers = serversOf({ catalog, splits, activeOf: () => undefined }, namespace, service);
  return servers.flatMap(({ id, hold, isEjected }) => (hold || isEjected ? [id] : []));
}

function firstChoices(eligible: readonly Offer[], arms: readonly Arm[]): Offer[] {
  return sidesOf(arms).flatMap(({ side }) => {
    const choices = [side, ...fallbacksOf(arms)].map((each) => eligible.filter(({ offered }) => isOn(each, offered)));
    const chosen = choices.find((offers) => offers.length > 0) ?? eligible;
    const best = chosen.reduce((least, offer) => Math.min(least, rankOf(offer)), Number.POSITIVE_INFINITY);
    return chosen.filter((offer) => rankOf(offer) === best);
  });
}

function holdOf(arm: Arm | undefined, arms: readonly Arm[]): Server["hold"] {
  if (arm?.canary === "stopped") return "stopped";
  // A canary that has not recorded which versions it replaced has replaced all others.
  const hasLost = arm ? isReplaced(arm) : arms[0]?.canary === "promoted" && !arms.some(isReplaced);
  return hasLost ? "replaced" : null;
}
