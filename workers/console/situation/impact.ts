/** Describes how an outage affects writes and clients. */
import type { ListedService } from "../../../hub-core/apply/answers.ts";
import type { IncidentAnswer } from "../../../hub-core/services/incidents/index.ts";
import { clusterCounts, totalOf } from "../cluster-counts.ts";
import { downRegions } from "../hub-state.ts";
import { listed } from "../parts/wording.ts";
import type { Planet, PlanetNode } from "../planet.ts";
import { type GroupWrites, isFailing } from "./writes.ts";

/** The banner links to the other incidents. */
const MOST_QUOTED = 2;

export function impactOnWrites(writes: readonly GroupWrites[]): string {
  const inState = (wanted: GroupWrites["state"]): GroupWrites[] => writes.filter(({ state }) => state === wanted);
  const names = (groups: readonly GroupWrites[]): string[] => groups.map(({ group }) => group);
  const working = inState("working");
  const global = working.find(({ group }) => group === "global")?.votes;
  return [
    ...sentence("Failing in", writes.filter(isFailing).map(withCause)),
    ...sentence("A storage fault may reject writes in", names(inState("storage fault"))),
    ...sentence("Working in", working.length === writes.length ? ["every scope"] : names(working)),
    ...sentence("Still checking", names(inState("checking"))),
    ...(global && global.have === global.need ? ["Global writes stop if one more voter fails."] : []),
  ].join(" ");
}

function withCause({ group, state, votes }: GroupWrites): string {
  return `${group} (${state === "no quorum" && votes ? `${votes.have} of ${votes.need} required votes` : state})`;
}

/**
 * `outage` says which visitors are not served, and is empty if all are. An open incident decides about its services,
 * because the map shows neither filters nor last resorts.
 */
export function impactOnClients(
  nodes: readonly PlanetNode[],
  declared: readonly Pick<ListedService, "namespace" | "name" | "state">[] = [],
  omitted?: Planet["omitted"],
  open: readonly Pick<IncidentAnswer, "faults" | "impact" | "services" | "visitors_affected">[] = [],
): { outage: string; details: string } {
  const counts = clusterCounts({ nodes, omitted });
  const unverified = nodes.filter(({ state }) => state === "unverified").map(({ id }) => id);
  // The hubs know which healthy clusters get no requests, such as standbys.
  const down = new Set(
    declared.filter(({ state }) => state === "down").map((one) => fullName(one.namespace, one.name)),
  );
  const { unserved, rerouted } = omitted ?? affectedServices(nodes, down);
  const stuck = rerouted.names.filter((name) => down.has(name));
  const judged = new Set(open.flatMap(({ services }) => services.map((one) => fullName(one.namespace, one.name))));
  const harmful = open.filter(({ visitors_affected }) => visitors_affected);
  const outages = open.flatMap(({ faults }) => faults.filter(({ kind, ended_at }) => kind === "service" && !ended_at));
  const harmed = new Set(outages.map(({ namespace, name }) => fullName(namespace ?? "", name)));
  const moved = rerouted.names.filter((name) => !down.has(name) && !harmed.has(name));
  const details = [
    ...sentence(
      `Rerouted away from ${listed(rerouted.regions)}:`,
      moved,
      rerouted.count - rerouted.names.length + moved.length,
    ),
    ...(totalOf(counts, "critical") === 0 ? ["No registered cluster is down."] : []),
    ...sentence("Health is unknown for", unverified, totalOf(counts, "unverified")),
    ...sentence("Requests may fail at the edge of", downRegions(nodes)),
  ].join(" ");
  const lost = [...unserved.names, ...stuck].filter((name) => !judged.has(name)).sort();
  const outage = [
    ...harmful.slice(0, MOST_QUOTED).map(({ impact }) => impact),
    ...sentence("No cluster is left for", lost, unserved.count - unserved.names.length + lost.length),
  ];
  return { outage: outage.join(" "), details };
}

function affectedServices(
  nodes: readonly PlanetNode[],
  down: ReadonlySet<string>,
): Omit<NonNullable<Planet["omitted"]>, "clusters"> {
  const critical = nodes.filter(({ state }) => state === "critical");
  const served = new Set(
    nodes.filter(({ state }) => ["passing", "warning", "unverified"].includes(state)).flatMap(servicesOf),
  );
  const isServed = (service: string): boolean => served.has(service) && !down.has(service);
  const affected = [...new Set(critical.flatMap(servicesOf))].sort();
  const unserved = affected.filter((service) => !isServed(service));
  const rerouted = affected.filter(isServed);
  const regions = critical.filter((cluster) => servicesOf(cluster).some(isServed)).map(({ region }) => region);
  return {
    unserved: { names: unserved, count: unserved.length },
    rerouted: { names: rerouted, count: rerouted.length, regions: regions.sort() },
  };
}

/**
 * Returns a cluster's service names with their namespace, because equal names in different namespaces are different
 * services.
 */
function servicesOf({ services = [], namespace = "default" }: PlanetNode): string[] {
  return services.map((name) => fullName(namespace, name));
}

function fullName(namespace: string, name: string): string {
  return namespace === "default" ? name : `${namespace}/${name}`;
}

function sentence(beginning: string, names: readonly string[], total?: number): string[] {
  return names.length === 0 ? [] : [`${beginning} ${listed(names, total)}.`];
}
