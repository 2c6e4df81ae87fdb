/** Lists sites and their services, with the health that the catalog shows. */

import { checkFaults, shownFaults } from "../base/checks/endpoints.ts";
import type { CatalogView } from "../base/machine/catalog-view.ts";
import type { ActiveService } from "../services/active/answers.ts";
import type { Declaration, DeclaredService } from "../services/declaration/declaration.ts";
import { urlsOf } from "../services/declaration/observed.ts";
import { servicesOf } from "../services/declaration/service-hosts.ts";
import type { SickEndpoint } from "../services/passive-health/sick-endpoint.ts";
import { isServed } from "../services/serving/serving.ts";
import { groupsOf, isSick, type VisitedState } from "../services/serving/visitors.ts";
import type { AddressVerdict } from "../sites/outside/verdict.ts";
import type { ListedAddress, ListedService, SiteList, SiteState } from "./answers.ts";

/** All that decides about the state of a service. */
interface Health extends Pick<VisitedState, "splits" | "filtersOf" | "allowsLastResorts"> {
  readonly catalog: CatalogView;
  activeOf(namespace: string, service: string): ActiveService | undefined;
  readonly sick: readonly SickEndpoint[];
  /** The results of visitors' requests, which may contradict the checks. */
  readonly visits: Record<"hasErrors" | "isAnswering", (namespace: string, service: string) => boolean>;
}

export function listSites(declarations: readonly Declaration[], health: Health): SiteList {
  const lists = declarations.map(({ namespace, sites, services }) => {
    const listed = new Map(services.map((service) => [service.name, listService(service, namespace, health)]));
    const withStates = sites.map(({ hosts, service = "", paths, redirect_to }) => {
      const states = servicesOf({ hosts, service, paths }).map((name) => listed.get(name)?.state);
      const state: SiteState =
        states[0] === "down" ? "down" : states.every((each) => each === "up") ? "up" : "degraded";
      return { namespace, hosts, service, paths, state, ...(redirect_to && { redirect_to }) };
    });
    return { sites: withStates, services: [...listed.values()] };
  });
  return { sites: lists.flatMap(({ sites }) => sites), services: lists.flatMap(({ services }) => services) };
}

/** Adds the checks from outside. A site is only as healthy as its public addresses. */
export function withAddresses(list: SiteList, files: readonly Declaration[], all: readonly AddressVerdict[]): SiteList {
  const byUrl = Map.groupBy(all, ({ target }) => target.url);
  const urls = new Map(files.flatMap(({ sites }) => sites.map((site) => [site.hosts[0], urlsOf(site)] as const)));
  const sites = list.sites.map((site) => {
    const outside = (urls.get(site.hosts[0]) ?? []).flatMap((url) => byUrl.get(url) ?? []).map(listAddress);
    const known = outside.filter(({ state }) => state !== "pending");
    const down = known.filter(({ state }) => state === "down").length;
    const state = down === 0 || site.state === "down" ? site.state : down === known.length ? "down" : "degraded";
    return outside.length === 0 ? site : { ...site, state, outside };
  });
  return { ...list, sites };
}

function listAddress({ target, address, verdict, seen }: AddressVerdict): ListedAddress {
  const regions = seen.map(({ hub, state, detail }) => ({ region: hub.region, state, detail }));
  return { url: target.url, address: address || null, state: verdict, seen: regions };
}

function listService(service: DeclaredService, namespace: string, health: Health): ListedService {
  const { catalog, activeOf, sick, visits } = health;
  const { name, affinity } = service;
  const active = activeOf(namespace, name);
  const leased = active?.lacks_quorum ? null : active?.cluster_id;
  const groups = groupsOf({ ...health, activeOf: () => leased }, namespace, name);
  const servers = groups[0]?.allowed ?? [];
  const ejected = sick.filter(({ isEjected }) => isEjected);
  const clusters = servers
    .map(({ id, cluster, isHealthy, serves, hold }) => {
      const { region, state, reason, declaredIn } = cluster.record;
      const own = sick.filter((one) => one.clusterId === id && one.service === name);
      const failing = [
        ...(shownFaults({ ...cluster.record, failingEndpoints: checkFaults(cluster.record) }).failing_endpoints ?? []),
        ...own.map(({ url, detail }) => ({ url, reason: detail })),
      ];
      return {
        cluster_id: id,
        region,
        state,
        reason,
        healthy: isHealthy && !isSick(cluster, name, sick),
        serving: serves && !isSick(cluster, name, ejected),
        ...(hold && hold !== "standby" && { withheld: hold }),
        declared: declaredIn > 0,
        ...(isHealthy && failing.length > 0 && { failing_endpoints: failing }),
      };
    })
    .sort((a, b) => (a.cluster_id < b.cluster_id ? -1 : 1));
  const healthy = clusters.filter((cluster) => cluster.healthy).length;
  const isWhole =
    isServed(servers) &&
    !visits.hasErrors(namespace, name) &&
    clusters.every((one) => one.healthy && !one.failing_endpoints) &&
    service.clusters.every(({ id }) => catalog.cluster(id));
  const isLastResort = servers.some(({ serves, hold }) => serves && hold === "stopped");
  // A last resort in a window works, although its state is not a healthy one.
  const works = groups.some(
    ({ hasVisitors, able, lastResorts }) => hasVisitors && (able.length > 0 || isServed(lastResorts)),
  );
  const isDown = !works && (isServed(servers) || !visits.isAnswering(namespace, name));
  const state = isDown ? "down" : isWhole && !isLastResort ? "up" : "degraded";
  return { namespace, name, affinity, public: service.public, state, healthy, clusters, ...(active && { active }) };
}
