/**
 * Finds the visitors who would have no copy without a cluster. A hub lists the replacements, and this adds what depends on
 * the command, or what only a replacement's own hub knows. It reads little, so it also works in a large catalog.
 */
import type { Replacements, Substitute } from "../hub-core/apply/replacements.ts";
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

interface ListedSite {
  readonly service: string;
  readonly paths: readonly { readonly service: string }[];
  readonly maintenance_since?: unknown;
}

interface ListedCluster {
  readonly cluster_id: string;
  readonly hub_id: string;
  readonly state: string;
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

interface Page {
  readonly clusters: readonly ListedCluster[];
  readonly next_cursor: string | null;
  readonly replacements?: readonly Replacements[] | undefined;
}

export interface Reads {
  /** Reads `GET /api/clusters`. Returns undefined if that fails. */
  readonly page: (
    query: NamedService & { readonly replacing: string; readonly limit: string },
  ) => Promise<Page | undefined>;
  /** The latest checks of a cluster, which only its own hub knows. Rejects if that hub does not answer. */
  readonly readiness: (hub: string, cluster: string) => Promise<UseView["readiness"]>;
}

export type Absence = "for-a-while" | "for-good";

export interface LastCopy {
  /** Names each of the cluster's services, or each filter of its visitors, that no other cluster can serve. */
  readonly losses: string[];
  /** Names each service for which the reads have failed to show whether it has another healthy cluster. */
  readonly unknown: string[];
  /** If there are losses, says why clusters that are listed as healthy have not counted. */
  readonly notes: string[];
}

export async function lastCopy(reads: Reads, cluster: Offering, absence: Absence = "for-a-while"): Promise<LastCopy> {
  const { cluster_id, namespace, services } = cluster;
  const doubts = new Map<string, string>();
  const checked = new Map<string, Promise<boolean | undefined>>();
  const isReliable = async (other: Substitute, isAsked: boolean): Promise<boolean | undefined> => {
    const { cluster_id: id, window } = other;
    if (window && (absence === "for-good" || window.in_ms < DRAIN_MS)) {
      doubts.set(id, `its maintenance window begins at ${window.starts_at}`);
      return false;
    }
    if (!isAsked || !other.rests_on_check) return true;
    if (!checked.has(id)) checked.set(id, isReady(reads, other));
    const ready = await checked.get(id);
    if (ready === false) doubts.set(id, "it has not passed its last check");
    return ready;
  };
  const examine = async ({ name: service }: { readonly name: string }): Promise<Omit<LastCopy, "notes">> => {
    const name = { namespace, service };
    const groups = await readReplacements(reads.page, name, cluster_id);
    const results = await Promise.all(
      (groups ?? []).map(({ clusters }) =>
        Promise.all(clusters.map((other) => isReliable(other, clusters.length <= MOST_ASKED))),
      ),
    );
    const lost = groups?.filter((_, i) => results[i]?.every((each) => each === false)) ?? [];
    // If all clients would lose their last copy, the filters add nothing.
    const named = lost[0]?.filter === "" ? lost.slice(0, 1) : lost;
    const isKnown = groups && results.every((each) => each.includes(true) || !each.includes(undefined));
    return {
      losses: named.map(({ filter }) => noClusterText(name, filter)),
      unknown: isKnown
        ? []
        : [`${serviceName(name)}: the other clusters could not be looked up, so no healthy one may be left`],
    };
  };
  const found = await Promise.all(services.map(examine));
  const losses = found.flatMap((each) => each.losses);
  const notes = [...doubts].map(([id, doubt]) => `${id} does not count as healthy, because ${doubt}`);
  return { losses, unknown: found.flatMap((each) => each.unknown), notes: losses.length > 0 ? notes : [] };
}

/** Undefined if the reads do not show them. A hub of 0.6.0 lists none, and knows no filters, so its clusters are read. */
export async function readReplacements(
  read: Reads["page"],
  name: NamedService,
  replacing: string,
): Promise<readonly Replacements[] | undefined> {
  const first = await read({ ...name, replacing, limit: "1" });
  if (!first || first.replacements) return first?.replacements;
  const page = await read({ ...name, replacing, limit: "100" });
  if (!page) return undefined;
  const others = page.clusters.filter((each) => each.cluster_id !== replacing && isHealthyFor(each, name.service));
  return others.length > 0 || page.next_cursor === null
    ? [{ filter: "", clusters: others.map(substituteOf) }]
    : undefined;
}

function isHealthyFor(
  { state, services, endpoints, vouched, sick_endpoints }: ListedCluster,
  service: string,
): boolean {
  if (vouched === false || (state !== "passing" && state !== "warning")) return false;
  const isSick = ({ url }: { readonly url: string }): boolean =>
    sick_endpoints?.some((one) => one.url === url && one.service === service) ?? false;
  return services.some(({ name, healthy }) => name === service && healthy) && !endpoints.every(isSick);
}

function substituteOf(cluster: ListedCluster): Substitute {
  const { cluster_id, hub_id, maintenance, health_check, failing_endpoints = [], state_since_at } = cluster;
  const now = hubTimeOf(cluster);
  const isAhead = maintenance && Date.parse(maintenance.ends_at) > now;
  return {
    cluster_id,
    hub_id,
    window: isAhead ? { starts_at: maintenance.starts_at, in_ms: Date.parse(maintenance.starts_at) - now } : null,
    rests_on_check: Boolean(health_check) && failing_endpoints.length === 0,
    state_age_ms: now - Date.parse(state_since_at),
  };
}

/** The caller's own clock may be wrong. */
export function hubTimeOf({ updated_at, age_ms }: { readonly updated_at: string; readonly age_ms: number }): number {
  return Date.parse(updated_at) + age_ms;
}

/** A new cluster is passing until several checks have failed, so its hub is asked. Undefined if that does not answer. */
function isReady(reads: Reads, { cluster_id, hub_id, state_age_ms }: Substitute): Promise<boolean | undefined> {
  return reads.readiness(hub_id, cluster_id).then(
    // A hub that has restarted has no result for any cluster, so a missing one counts only against a new cluster.
    (readiness) => !(readiness?.failed_check ?? (state_age_ms < NEW_FOR_MS && readiness?.fault)),
    () => undefined,
  );
}

/** Leaves out the services whose sites are all in maintenance. `sites` are those of the cluster's namespace. */
export function withOpenServices<Cluster extends Offering>(cluster: Cluster, sites: readonly ListedSite[]): Cluster {
  const isClosed = ({ name }: { readonly name: string }): boolean => {
    const own = sites.filter((site) => [site, ...site.paths].some(({ service }) => service === name));
    return own.length > 0 && own.every(({ maintenance_since }) => maintenance_since);
  };
  return { ...cluster, services: cluster.services.filter((service) => !isClosed(service)) };
}
