/** Carries the active cluster, the epoch and the former primaries of a service over to its new name, or to new ids of its clusters (SITE-18). */
import type { ClusterId } from "../base/types.ts";
import type { ClusterRecord } from "../base/wire/catalog.ts";
import { type ActiveDecision, UNDECIDED } from "../services/active/decision.ts";
import { bounded, historyOf, isSameHistory } from "../services/active/history.ts";
import type { Mark } from "../services/store/stored-form.ts";
import { addressesOf } from "./holds.ts";

/** A wanted service with `failover: single_active`. */
export interface Heir {
  readonly service: string;
  readonly clusters: readonly ClusterRecord[];
  /** The services that get its hosts' requests now. */
  readonly sources: readonly string[];
}

export interface Past {
  readonly marks: readonly Mark[];
  /** The services that are `single_active` now. */
  readonly governed: ReadonlySet<string>;
  decisionOf(service: string): ActiveDecision;
}

export function inheritedBy(heir: Heir, past: Past): ActiveDecision {
  const { service, clusters, sources } = heir;
  const marks = past.marks.filter(({ role }) => role === "active" || role === "standby");
  const predecessor = predecessorOf(heir, { ...past, marks });
  const isEarly = predecessor !== service && clusters.length === 0;
  const source = { ...past.decisionOf(predecessor), ...(isEarly && { awaits_agent: true }) };
  const has = (id: ClusterId | null | undefined): boolean => clusters.some(({ clusterId }) => clusterId === id);
  const renamed = (id: ClusterId): ClusterId => {
    const addresses = marks.filter((mark) => mark.service === predecessor && mark.id === id).map((m) => m.address);
    const successor = clusters.find((record) => addressesOf(record).some((one) => addresses.includes(one)));
    return has(id) ? id : (successor?.clusterId ?? id);
  };
  const cluster_id = source.cluster_id && renamed(source.cluster_id);
  const change = source.change && { ...source.change, to: renamed(source.change.to) };
  const previous = source.previous && renamed(source.previous);
  const marksById = Map.groupBy(marks, ({ id }) => id);
  const addressesAt = (id: ClusterId): string[] => marksById.get(id)?.map(({ address }) => address) ?? [];
  // A server keeps its outdated data under any id, also if another server takes its old id.
  const idsOf = (id: ClusterId): ClusterId[] => {
    const addresses = addressesAt(id);
    const successors = clusters.filter((record) =>
      addressesOf(record).some((one) => addresses.includes(one) && !addressesAt(record.clusterId).includes(one)),
    );
    return [...(has(id) || successors.length === 0 ? [id] : []), ...successors.map(({ clusterId }) => clusterId)];
  };
  const known = historyOf(source);
  const primaries = known.primaries.flatMap(idsOf);
  const readmitted = known.readmitted.map(renamed);
  const withHistory = (decision: ActiveDecision): ActiveDecision => {
    const history = bounded({ ...known, epoch: decision.epoch, primaries, readmitted });
    // An apply writes only the decisions that differ, because a write starts the wait for the leases again.
    return isSameHistory(history, historyOf(decision)) ? decision : { ...decision, history };
  };
  const highest = Math.max(...[service, predecessor, ...sources].map((name) => past.decisionOf(name).epoch));
  const isStranger = predecessor !== service && clusters.length > 0 && !has(cluster_id) && !has(change?.to);
  if (isStranger || (cluster_id === null && !change)) return withHistory({ ...UNDECIDED, epoch: highest });
  if (highest === source.epoch) return withHistory({ ...source, cluster_id, previous, change });
  // Another cluster may have had the highest epoch, so this one gets the next.
  const epoch = highest + 1;
  const next = change && { ...change, epoch: change.phase === "waiting" ? Math.max(change.epoch, epoch + 1) : epoch };
  return withHistory({ ...source, cluster_id, previous, epoch, change: next });
}

/** The service that last had these servers. Agents offer a new name only later, so without clusters the hosts decide. */
function predecessorOf({ service, clusters, sources }: Heir, { marks, governed, decisionOf }: Past): string {
  const names = new Set(clusters.flatMap((record) => [record.clusterId, ...addressesOf(record)]));
  const relatives = marks.filter(({ id, address }) => names.has(id) || names.has(address)).map((m) => m.service);
  if (governed.has(service) && (relatives.length === 0 || relatives.includes(service))) return service;
  const found = clusters.length > 0 ? relatives : sources.filter((name) => governed.has(name));
  const [latest = service] = found.sort(
    (a, b) => Number(governed.has(b)) - Number(governed.has(a)) || decisionOf(b).epoch - decisionOf(a).epoch,
  );
  return latest;
}
