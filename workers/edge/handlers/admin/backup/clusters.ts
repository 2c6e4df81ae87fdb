/** Clusters, with their drains and maintenance windows, as a section of a backup. */

import { canonical } from "../../../../../hub-core/base/json/canonical-json.ts";
import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { Json } from "../../../../../hub-core/base/types.ts";
import { asCarried } from "../../../../../hub-core/base/wire/catalog.ts";
import { registrationSchema } from "../../../../../hub-core/catalog/registry/index.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { ask, type HubContext } from "../../../hub-client/index.ts";
import { FORWARDED_AT_ONCE, writeClusters } from "./cluster-writes.ts";
import { instead } from "./reach.ts";
import type { ClusterBackup } from "./schemas.ts";
import { askComplete, CONFLICT, type Section, scan } from "./sections.ts";

type Cluster = AnswerTo<"cluster-get">;
type Registration = ClusterBackup["registration"];

/** A page can hold 24 KiB per cluster. */
const PAGE = 100;

export const clusters: Section<ClusterBackup> = {
  noun: "clusters",
  removalsAtOnce: FORWARDED_AT_ONCE,
  idOf: ({ registration }) => registration.cluster_id,
  async list(c, cursor, completeTo) {
    const page = await askComplete(c, { kind: "cluster-list", cursor, limit: PAGE, withSecrets: true, completeTo });
    if (!page.ok) return page;
    return answered({ entries: page.value.clusters.map(clusterBackup), next_cursor: page.value.next_cursor });
  },
  isSaved: (entry) => !returnsByItself(entry) || entry.draining || entry.maintenance !== null,
  current: withoutEndedWindows,
  outcome,
  applicable: withoutOutdatedDrains,
  isHeld: (entry) => entry.draining || clusters.current(entry).maintenance !== null,
  isSame: (a, b) => isSameRegistration(a, b) && a.draining === b.draining && hasWindowsOf(a, b) && hasWindowsOf(b, a),
  write: writeClusters,
  remove(c, clusterId) {
    const options = instead(c, "DELETE", `/api/clusters/${encodeURIComponent(clusterId)}`);
    const question = { kind: "cluster-remove", clusterId, isRestored: true, onlyIfSynced: true } as const;
    return { send: () => ask(c, question, options), asGood: "cluster_unknown" };
  },
};

function withoutEndedWindows(saved: ClusterBackup): ClusterBackup {
  const isPending = ({ ends_at }: { readonly ends_at: string }): boolean => Date.parse(ends_at) > Date.now();
  if (!saved.maintenance || (saved.windows ?? [saved.maintenance]).every(isPending)) return saved;
  const windows = saved.windows?.filter(isPending) ?? [];
  const [next] = windows;
  return {
    ...saved,
    maintenance: next ? { starts_at: next.starts_at, ends_at: next.ends_at } : null,
    windows: next && windows,
  };
}

/** Leaves out the saved drains that, together with later ones, would take all clusters of a service. */
async function withoutOutdatedDrains(
  c: HubContext,
  entries: readonly ClusterBackup[],
  cursor: string | null,
): Promise<Reply<readonly ClusterBackup[]>> {
  const drained = new Set(entries.filter(({ draining }) => draining).map(clusters.idOf));
  if (drained.size === 0) return answered(entries);
  const servicesOf = ({ registration: { namespace, services } }: ClusterBackup): string[] =>
    services.map(({ name }) => `${namespace}/${name}`);
  const unserved = new Set<string>();
  const drainedLater = new Set<string>();
  const inService = new Set<string>();
  const last = [...drained].sort().at(-1) ?? "";
  const own = await scan(c, clusters, cursor, (present) => {
    const id = clusters.idOf(present);
    if (drained.has(id) && !present.draining) inService.add(id);
    return id < last;
  });
  if (!own.ok) return own;
  // Listing the whole catalog for each page would make a restore quadratic.
  if (inService.size === 0) return answered(entries);
  for (const service of entries.filter((entry) => inService.has(clusters.idOf(entry))).flatMap(servicesOf))
    unserved.add(service);
  const others = await scan(c, clusters, null, (other) => {
    for (const service of drained.has(clusters.idOf(other)) ? [] : servicesOf(other))
      if (other.draining) drainedLater.add(service);
      else unserved.delete(service);
    return unserved.size > 0;
  });
  if (!others.ok) return others;
  const isNeeded = (entry: ClusterBackup): boolean =>
    inService.has(clusters.idOf(entry)) &&
    servicesOf(entry).some((service) => drainedLater.has(service) && unserved.has(service));
  return answered(entries.map((entry) => (isNeeded(entry) ? { ...entry, draining: false } : entry)));
}

function clusterBackup(cluster: Cluster): ClusterBackup {
  // Hubs other than the owner have rounded coordinates, and the backup must not depend on which hub answered.
  const shown = { ...cluster, coordinates: asCarried(cluster.coordinates), metadata: cluster.metadata ?? null };
  const { services } = registrationSchema.shape;
  const registration = {
    ...fieldsOf(registrationSchema.shape, shown),
    services: cluster.services.map((service) => fieldsOf(services.element.shape, service)),
  };
  const { maintenance, windows, declared } = cluster;
  // An instance's own drain ends with its registration.
  const draining = cluster.draining && cluster.drained_by !== "instance";
  return {
    registration: registration as Registration,
    draining,
    maintenance,
    ...(declared && { declared }),
    ...(windows && { windows: [...windows] }),
  };
}

/**
 * Picks the fields that a registration accepts from an answer. A field that is added to registrations is therefore
 * backed up too, and the call does not compile until answers show it.
 */
function fieldsOf<Field extends string>(
  accepted: Readonly<Record<Field, unknown>>,
  answer: Readonly<Record<NoInfer<Field>, unknown>>,
): Record<string, unknown> {
  return Object.fromEntries(Object.entries(answer).filter(([name, value]) => name in accepted && value !== null));
}

function outcome(
  saved: ClusterBackup | undefined,
  present: ClusterBackup,
  replace: boolean,
): ClusterBackup | undefined | typeof CONFLICT {
  if (saved === undefined) return replace && !returnsByItself(present) ? undefined : present;
  const { registration } = present;
  // Only a person ends a drain or a window.
  const draining = saved.draining || present.draining;
  if (replace) {
    const { maintenance, windows } = clusters.current(present).maintenance ? present : saved;
    // A cluster that registers itself or is declared never gets an older registration.
    return { ...saved, draining, maintenance, windows, ...(returnsByItself(present) && { registration }) };
  }
  // Agents often register before the restore, and know the cluster better than the backup does.
  const losesWindow = saved.maintenance && present.maintenance && !hasWindowsOf(present, saved);
  if (losesWindow || saved.registration.namespace !== registration.namespace) return CONFLICT;
  const { maintenance, windows } = present.maintenance ? present : saved;
  return { registration, draining, maintenance, windows };
}

function returnsByItself({ registration, declared }: ClusterBackup): boolean {
  return registration.ttl_ms !== undefined || declared === true;
}

/** Ignores the health of services, which belongs to their heartbeats. */
function isSameRegistration(a: ClusterBackup, b: ClusterBackup): boolean {
  const textOf = ({ registration }: ClusterBackup): string =>
    canonical({ ...registration, services: registration.services.map(({ healthy: _, ...rest }) => rest) } as Json);
  return textOf(a) === textOf(b);
}

function hasWindowsOf(entry: ClusterBackup, other: ClusterBackup): boolean {
  const periodsOf = ({ maintenance, windows }: ClusterBackup): string[] =>
    (windows ?? (maintenance ? [maintenance] : [])).map(({ starts_at, ends_at }) => `${starts_at} ${ends_at}`);
  return periodsOf(other).every((period) => periodsOf(entry).includes(period));
}
