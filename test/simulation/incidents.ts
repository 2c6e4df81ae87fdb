/** Checks INC-12 after the faults of a run have healed. It reads the catalog itself, and not through the core's rules. */
import type { Millis } from "../../hub-core/base/types.ts";
import { QUIET_MS } from "../../hub-core/services/incidents/error-rates.ts";
import type { IncidentAnswer } from "../../hub-core/services/incidents/index.ts";
import type { World } from "./world.ts";

/** A cluster that is critical from its registration has this long to become ready. */
const GRACE_MS = 60_000;

/** Records when an edge last reported a failed request of each `namespace/service/cluster`. */
export function reportedErrors(world: World): ReadonlyMap<string, Millis> {
  const lastAt = new Map<string, Millis>();
  world.watchers.push((_hub, event) => {
    if (event.kind !== "requests") return;
    const rows = event.asked.flatMap(({ request }) => (request.kind === "edge-sync" && request.traffic?.rows) || []);
    for (const { namespace, service, cluster, statuses } of rows)
      if (statuses[4]) lastAt.set(`${namespace}/${service}/${cluster}`, world.clock.now);
  });
  return lastAt;
}

/** Describes the first way in which the incidents contradict each other or the catalog, or returns null. */
export function untrueIncidents(world: World, errors: ReadonlyMap<string, Millis>): string | null {
  const [first, ...others] = world.hubs.map((hub) => ({ hub, insight: world.inspect(hub) }));
  if (!first?.insight) return null;
  const incidents = first.insight.incidents();
  if (!incidents) return null;
  const differing = others.find(({ insight }) => statesOf(insight?.incidents() ?? []) !== statesOf(incidents));
  if (differing)
    return `${first.hub.id} and ${differing.hub.id} list different incidents: ${statesOf(incidents)} against ${statesOf(differing.insight?.incidents() ?? [])}`;

  const open = incidents.filter(({ state }) => state === "open");
  const critical = [...first.insight.catalog.clusters()].flatMap(({ record }) =>
    record.state === "critical" ? record : [],
  );
  const isCritical = (id: string | null): boolean => critical.some(({ clusterId }) => clusterId === id);
  const { catalog } = first.insight;
  for (const { id, faults, services, unlisted_faults } of open) {
    // A deregistered cluster is still missed while only a cluster in a window is left to its service (INC-14).
    const needsWindow = services.some(({ namespace, name }) => {
      const records = [...catalog.clustersOffering(name)].flatMap(({ record }) =>
        record.namespace === namespace ? record : [],
      );
      return records.some(({ state }) => state === "maintenance") && !records.some(({ state }) => state === "passing");
    });
    const lasting = faults.filter(({ ended_at }) => ended_at === null);
    const healed = lasting.find(({ kind, namespace, name, cluster_id }) => {
      if (kind === "cluster" && needsWindow && !catalog.cluster(name)) return false;
      if (kind !== "errors") return kind !== "service" && !isCritical(cluster_id);
      const lastAt = errors.get(`${namespace}/${name}/${cluster_id ?? ""}`);
      return lastAt === undefined || world.clock.now - lastAt > QUIET_MS;
    });
    if (healed) return `incident ${id} still has the fault ${healed.kind} ${healed.name}`;
    if (lasting.length === 0 && (unlisted_faults === 0 || critical.length === 0))
      return `incident ${id} is open without a fault`;
  }
  const isListed = (id: string): boolean =>
    open.some(
      ({ faults, unlisted_faults }) =>
        unlisted_faults > 0 || faults.some((fault) => fault.cluster_id === id && !fault.ended_at),
    );
  const missed = critical.find(
    ({ clusterId, registeredAt }) =>
      !isListed(clusterId) && Math.abs(world.hubNow(first.hub) - registeredAt) > GRACE_MS,
  );
  return missed ? `${missed.clusterId} is critical, and in no open incident` : null;
}

function statesOf(incidents: readonly IncidentAnswer[]): string {
  return incidents.map(({ id, state, recorded_by }) => `${id} ${state} ${recorded_by}`).join();
}
