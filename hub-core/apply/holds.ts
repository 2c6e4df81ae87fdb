/**
 * Finds the clusters that a decision keeps from clients, and to which an apply would send requests (SITE-17). Decisions
 * are stored under names, which an edit can change. A server is therefore recognised by its endpoints.
 */
import { addressOf, isTunnel } from "../base/network/endpoint-address.ts";
import type { DurationMs, Millis } from "../base/types.ts";
import type { ClusterRecord } from "../base/wire/catalog.ts";
import type { Revived } from "../services/declaration/declaration.ts";
import type { Server } from "../services/serving/serving.ts";
import type { Mark } from "../services/store/stored-form.ts";
import type { Flow, Outlook } from "./outlook.ts";

export type Revival = Omit<Revived, "allowed">;

/** A head must fit into one value, together with its list of versions. */
const MAX_REMEMBERED_CHARACTERS = 16_000;
/** A cluster that fails later than this after an apply has probably taken writes before. */
const TYPO_FAILS_WITHIN_MS: DurationMs = 120_000;

/** Different spellings of an address are equal. A tunnel has no address, so its cluster's id stands for it. */
export function addressesOf({ clusterId, endpoints }: ClusterRecord): string[] {
  return endpoints.map(({ url }) => {
    if (isTunnel(url)) return clusterId;
    const { host, port } = addressOf(url);
    return `${host.replace(/\.$/, "").replace(/^localhost$/, "127.0.0.1")}:${port}${new URL(url).pathname.replace(/\/$/, "")}`;
  });
}

export function marksOf(outlook: Outlook, singleActive: ReadonlySet<string>): Mark[] {
  return [...outlook].flatMap(([service, servers]) =>
    servers.flatMap(({ id, version, hold, canary, cluster: { record } }) => {
      const roles = [
        hold,
        singleActive.has(service) && hold !== "standby" ? "active" : null,
        canary === "running" ? "trial" : null,
        isWithdrawn(record) ? "drained" : null,
      ] as const;
      return roles.flatMap((role) =>
        role ? addressesOf(record).map((address) => ({ address, id, service, version, role })) : [],
      );
    }),
  );
}

/**
 * A removed active server becomes a former primary once another has worked in its place. Until then, a typo can be undone.
 * `predecessorsOf` returns the services whose hosts the edit would send to an address, because every name may have changed.
 */
export function recalled(
  stored: readonly Mark[],
  now: Outlook,
  singleActive: ReadonlySet<string>,
  predecessorsOf: (address: string) => readonly string[],
  appliedAt: Millis,
): Mark[] {
  const byId = Map.groupBy([...now.values()].flat(), ({ id }) => id);
  const hasWorked = ({ serves, hold, cluster }: Server): boolean =>
    serves || (hold === null && cluster.record.stateSince > appliedAt + TYPO_FAILS_WITHIN_MS);
  return stored.map((mark) => {
    if (mark.role !== "active") return mark;
    const servers = singleActive.has(mark.service)
      ? now.get(mark.service)
      : (byId.get(mark.id) ?? predecessorsOf(mark.address).flatMap((service) => now.get(service) ?? []));
    return servers?.some((each) => hasWorked(each) && !isAt(each, mark.address)) ? { ...mark, role: "standby" } : mark;
  });
}

/** `marks` are those of `before`, followed by the remembered ones. */
export function revivalsOf(before: Outlook, after: Outlook, flows: readonly Flow[], marks: readonly Mark[]): Revival[] {
  if (marks.length === 0) return [];
  const byAddress = Map.groupBy(marks, (m) => m.address);
  const byService = Map.groupBy(marks, (m) => m.service);
  const inflows = Map.groupBy(flows, ({ to }) => to);
  const known = new Map([...before.values()].flat().map((server) => [server.id, server]));
  return [...after].flatMap(([service, servers]) => {
    const sources = new Set(inflows.get(service)?.map(({ from }) => from));
    if (before.get(service)?.length) sources.add(service);
    const inherited = [...sources].flatMap((source) => byService.get(source) ?? []);
    return servers.flatMap((server): Revival[] => {
      const isRevived = (mark: Mark, address: string): boolean => {
        if (!defies(server, mark) || isUpdated(server, mark, known.get(server.id))) return false;
        if (sources.has(mark.service)) return !before.get(mark.service)?.some((old) => isNoNews(old, server, mark));
        // One machine can run several services, and another one's decision does not take it from this one.
        const others = [...sources].flatMap((source) => before.get(source) ?? []);
        return !others.some((old) => defies(old, mark) && isAt(old, address));
      };
      const alike = inherited.filter((mark) =>
        isOfVersion(mark) ? mark.version === server.version : mark.id === server.id && known.has(mark.id),
      );
      const [mark] = addressesOf(server.cluster.record).flatMap((address) =>
        [...(byAddress.get(address) ?? []), ...alike].filter((each) => isRevived(each, address)),
      );
      if (!mark || mark.role === "active" || mark.role === "renamed") return [];
      return [{ cluster_id: server.id, service, hold: mark.role, reason: reasonOf(server, mark, mark.role) }];
    });
  });
}

/**
 * Finds the ids of `single_active` clusters that would pass from one known server to another. An edge gets leases and
 * the catalog separately, so it could follow the next promotion to the wrong one.
 */
export function exchangesOf(marks: readonly Mark[], shown: readonly Mark[]): Revival[] {
  const known = marks.filter(isOfLease);
  const byAddress = Map.groupBy(known, (m) => m.address);
  const byId = Map.groupBy(known, (m) => m.id);
  return shown.filter(isOfLease).flatMap(({ id, address, service }): Revival[] => {
    const [other] = byAddress.get(address) ?? [];
    if (!other || (byId.get(id)?.some((mark) => mark.address === address) ?? true)) return [];
    const reason = `it takes an endpoint of ${other.id}, while edges may still know it as another server`;
    return [{ cluster_id: id, service, hold: "standby", reason }];
  });
}

/** The marks that the state after an apply no longer shows, so that a later apply still finds them. The newest stay. */
export function remembered(marks: readonly Mark[], shown: readonly Mark[], allowed: readonly Server[]): Mark[] {
  const subjectOf = (mark: Mark): string => `${mark.address} ${isOfVersion(mark) ? mark.version : ""}`;
  const nameOf = (mark: Mark): string => `${subjectOf(mark)} ${isOfLease(mark) ? mark.id : ""}`;
  const lasts = ({ role }: Mark): boolean => role !== "drained" && role !== "trial";
  const current = shown.filter(({ role }) => role !== "drained");
  const subjects = new Set(current.map(subjectOf));
  const names = new Set(current.map(nameOf));
  const lifted = Map.groupBy(
    allowed.flatMap(({ cluster, version }) => addressesOf(cluster.record).map((address) => ({ address, version }))),
    ({ address }) => address,
  );
  // Allowing one version on a server says nothing about the others that it has run.
  const isLifted = (mark: Mark): boolean =>
    lifted.get(mark.address)?.some(({ version }) => !isOfVersion(mark) || version === mark.version) ?? false;
  // An active cluster that only loses some of its endpoints has not moved.
  const active = new Set(shown.filter(({ role }) => role === "active").map(({ address }) => address));
  const staying = new Set(
    marks.filter(({ role, address }) => role === "active" && active.has(address)).map((m) => m.id),
  );
  let characters = 0;
  return marks.filter(lasts).flatMap((mark): Mark[] => {
    if (isLifted(mark) || names.has(nameOf(mark))) return [];
    const role =
      subjects.has(subjectOf(mark)) || (mark.role === "active" && staying.has(mark.id)) ? "renamed" : mark.role;
    subjects.add(subjectOf(mark));
    names.add(nameOf(mark));
    characters += JSON.stringify(mark).length;
    return characters <= MAX_REMEMBERED_CHARACTERS ? [{ ...mark, role }] : [];
  });
}

/** True if `old` already gets the requests that `server` would get in spite of the mark. */
function isNoNews(old: Server, server: Server, mark: Mark): boolean {
  if (!defies(old, mark)) return false;
  if (!isOfVersion(mark)) return isAt(old, mark.address) || (old.id === server.id && !isAt(server, mark.address));
  const isAlike = old.version === server.version && (old.version === mark.version || isAt(old, mark.address));
  // A last resort must not become a regular cluster.
  return isAlike && (old.hold === null || server.hold !== null);
}

function isWithdrawn({ draining, state }: ClusterRecord): boolean {
  return draining || state === "maintenance";
}

export function isAt({ cluster }: Server, address: string): boolean {
  return addressesOf(cluster.record).includes(address);
}

function isOfLease({ role }: Mark): boolean {
  return role === "active" || role === "standby" || role === "renamed";
}

/** Health does not matter, because a former primary that is down now gets requests as soon as it is back. */
function defies({ serves, hold, canary, cluster }: Server, mark: Mark): boolean {
  if (mark.role === "active" || mark.role === "renamed") return false;
  if (mark.role === "drained") return !isWithdrawn(cluster.record);
  if (mark.role === "standby") return hold !== "standby";
  return canary === null && (serves || hold === null);
}

function isOfVersion({ role }: Mark): boolean {
  return role === "stopped" || role === "replaced" || role === "trial";
}

/** Another version means that the server was updated, unless its endpoint has only moved to another existing cluster. */
function isUpdated({ id, version }: Server, mark: Mark, old: Server | undefined): boolean {
  const hasMoved = id !== mark.id && old !== undefined && !isAt(old, mark.address);
  return isOfVersion(mark) && version !== null && version !== mark.version && !hasMoved;
}

function reasonOf(server: Server, { id, service, version, address }: Mark, hold: Revived["hold"]): string {
  const isNamesake = id === server.id || !isAt(server, address);
  const subject = isNamesake ? "it" : `it has an endpoint of ${id}, which`;
  const runs = `runs ${version === null ? "the old version" : `version ${version}`} of ${service}`;
  const facts = {
    standby: `is a standby or a former primary of ${service}`,
    stopped: `${runs}, and a canary has stopped that`,
    replaced: `${runs}, and a canary has replaced that`,
    trial: `${runs}, whose canary is still running`,
    drained: "is drained or in maintenance",
  };
  return `${subject} ${facts[hold]}`;
}
