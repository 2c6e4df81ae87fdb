/** Finds services without a healthy cluster. It reads only a few records, so it also works in a large catalog. */
import { type NamedService, noClusterText, serviceName } from "../hub-core/base/service-name.ts";
import type { UseView } from "../hub-core/services/traffic/answers.ts";

/** A drain is expected to end within this time. */
const DRAIN_MS = 15 * 60_000;
const MOST_ASKED = 3;
const NEW_FOR_MS = 60_000;

export interface Offering {
  readonly cluster_id: string;
  readonly namespace: string;
  readonly services: readonly { readonly name: string }[];
}

interface Listed extends Pick<Offering, "cluster_id"> {
  readonly hub_id: string;
  readonly state_since_at: string;
  readonly updated_at: string;
  readonly age_ms: number;
  readonly maintenance?: { readonly starts_at: string; readonly ends_at: string } | null | undefined;
  readonly health_check?: unknown;
  readonly failing_endpoints?: readonly unknown[] | undefined;
  readonly services: readonly { readonly name: string; readonly healthy: boolean }[];
  readonly vouched?: boolean;
  readonly endpoints: readonly { readonly url: string }[];
  readonly sick_endpoints?: readonly { readonly service: string; readonly url: string }[] | undefined;
}

interface ListedSite {
  readonly service: string;
  readonly paths: readonly { readonly service: string }[];
  readonly maintenance_since?: unknown;
}

/** Reads the first page of `GET /api/clusters`. Returns undefined if that fails. */
type ReadPage = (
  filter: NamedService & { readonly state: "passing" | "warning" },
) => Promise<{ readonly clusters: readonly Listed[]; readonly next_cursor: string | null } | undefined>;

export interface Reads {
  readonly page: ReadPage;
  /** The latest checks of a cluster, which only its own hub knows. Rejects if that hub does not answer. */
  readonly readiness: (hub: string, cluster: string) => Promise<UseView["readiness"]>;
}

export type Absence = "for-a-while" | "for-good";

export interface LastCopy {
  /** Names each of the cluster's services that has no other healthy cluster. */
  readonly losses: string[];
  /** Names each service for which the reads have failed to show whether it has another healthy cluster. */
  readonly unknown: string[];
  /** If there are losses, says why clusters that are listed as healthy have not counted. */
  readonly notes: string[];
}

export async function lastCopy(reads: Reads, cluster: Offering, absence: Absence = "for-a-while"): Promise<LastCopy> {
  const { cluster_id, namespace, services } = cluster;
  const doubts = new Map<string, string>();
  const unread = new Set<string>();
  const readReliable: ReadPage = async (filter) => {
    const page = await reads.page(filter);
    const others = page?.clusters.filter((other) => other.cluster_id !== cluster_id) ?? [];
    const examine = async (other: Listed): Promise<void> => {
      if (hasWindowAhead(other, absence))
        doubts.set(other.cluster_id, `its maintenance window begins at ${other.maintenance?.starts_at}`);
      else if (
        others.length <= MOST_ASKED &&
        (await isUnready(reads, other).catch(() => void unread.add(other.cluster_id)))
      )
        doubts.set(other.cluster_id, "it has not passed its last check");
    };
    await Promise.all(others.map(examine));
    return page && { ...page, clusters: others.filter((other) => !doubts.has(other.cluster_id)) };
  };
  const names = services.map(({ name }) => ({ namespace, service: name }));
  const found = await Promise.all(names.map((name) => hasHealthy(readReliable, name, unread)));
  const losses = names.filter((_, i) => found[i] === false).map(noClusterText);
  const unknown = names
    .filter((_, i) => found[i] === undefined)
    .map((name) => `${serviceName(name)}: the other clusters could not be looked up, so no healthy one may be left`);
  const notes = [...doubts].map(([id, doubt]) => `${id} does not count as healthy, because ${doubt}`);
  return { losses, unknown, notes: losses.length > 0 ? notes : [] };
}

/** The caller's own clock may be wrong. */
export function hubTimeOf({ updated_at, age_ms }: Pick<Listed, "updated_at" | "age_ms">): number {
  return Date.parse(updated_at) + age_ms;
}

function hasWindowAhead(cluster: Listed, absence: Absence): boolean {
  const { maintenance: window } = cluster;
  const now = hubTimeOf(cluster);
  if (!window || Date.parse(window.ends_at) <= now) return false;
  return absence === "for-good" || Date.parse(window.starts_at) < now + DRAIN_MS;
}

/** A new cluster is passing until several checks have failed, so its hub is asked. */
async function isUnready(reads: Reads, cluster: Listed): Promise<boolean> {
  const { cluster_id, hub_id, health_check, failing_endpoints = [], state_since_at } = cluster;
  // The other endpoints of such a cluster work.
  if (!health_check || failing_endpoints.length > 0) return false;
  const readiness = await reads.readiness(hub_id, cluster_id);
  // A hub that has restarted has no result for any cluster, so a missing one counts only against a new cluster.
  const isNew = hubTimeOf(cluster) - Date.parse(state_since_at) < NEW_FOR_MS;
  return Boolean(readiness?.failed_check ?? (isNew && readiness?.fault));
}

/** Leaves out the services whose sites are all in maintenance. `sites` are those of the cluster's namespace. */
export function withOpenServices<Cluster extends Offering>(cluster: Cluster, sites: readonly ListedSite[]): Cluster {
  const isClosed = ({ name }: { readonly name: string }): boolean => {
    const own = sites.filter((site) => [site, ...site.paths].some(({ service }) => service === name));
    return own.length > 0 && own.every(({ maintenance_since }) => maintenance_since);
  };
  return { ...cluster, services: cluster.services.filter((service) => !isClosed(service)) };
}

/** The services that are known to have no healthy cluster. */
export async function withoutHealthy(read: ReadPage, all: readonly NamedService[]): Promise<NamedService[]> {
  const found = await Promise.all(all.map((name) => hasHealthy(read, name)));
  return all.filter((_, i) => found[i] === false);
}

/** Undefined if the reads do not show it. `unread` has the clusters whose latest checks could not be read. */
async function hasHealthy(
  read: ReadPage,
  name: NamedService,
  unread: ReadonlySet<string> = new Set(),
): Promise<boolean | undefined> {
  let isComplete = true;
  for (const state of ["passing", "warning"] as const) {
    const page = await read({ ...name, state });
    if (!page) return undefined;
    const healthy = page.clusters.filter((cluster) => isHealthyFor(cluster, name.service));
    if (healthy.some(({ cluster_id }) => !unread.has(cluster_id))) return true;
    isComplete &&= page.next_cursor === null && healthy.length === 0;
  }
  return isComplete ? false : undefined;
}

/** A passing cluster does not count if all its endpoints fail visitors, or if no hub has confirmed it since its own failed. */
function isHealthyFor({ services, endpoints, vouched, sick_endpoints: sick = [] }: Listed, service: string): boolean {
  if (vouched === false) return false;
  const isSick = ({ url }: { readonly url: string }): boolean =>
    sick.some((one) => one.url === url && one.service === service);
  return services.some(({ name, healthy }) => name === service && healthy) && !endpoints.every(isSick);
}
