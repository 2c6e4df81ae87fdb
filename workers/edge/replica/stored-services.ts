/** Chooses the services of a large catalog for the stored copy, and tells when that copy is behind (ROUTE-100). */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Mirror } from "../../../hub-core/catalog/mirror/index.ts";
import { essenceOf } from "../../base/following/essence.ts";
import { type Contents, type Copy, type ListedService, mirrorOf } from "./copy.ts";
import { MAX_USED_SERVICES } from "./followed-catalog.ts";

/** A service that nobody has routed to for this long gives its room to others. */
const IDLE_MS: DurationMs = 86_400_000;
/** The time of a service's last use is worth a write once in this time. */
const USE_NOTED_EVERY_MS: DurationMs = IDLE_MS / 2;
/** A service that is in use keeps its room, whatever else visitors name. */
const RANKS = { held: 0, waiting: 1, idle: 2 } as const;

export interface RankedService extends Omit<ListedService, "essence"> {
  readonly rank: number;
}

/** The services that an isolate has routed to, with the time of its last route. */
export type UsedServices = ReadonlyMap<string, Millis>;

export function essenceOfService(mirror: Mirror, name: string): string {
  return essenceOf({ clusters: () => mirror.clustersOffering(name), forRouting: mirror.forRouting });
}

/** A copy of the whole catalog, or one of 0.5.0, does not say which of its services are in use. */
function listOf(stored: Copy | null): readonly ListedService[] {
  if (!stored || stored.contents) return stored?.contents?.services ?? [];
  const names = stored.answer.catalog.only?.services ?? mirrorOf(stored).services();
  return Array.from(names, (name) => ({ name, used_at: 0, essence: "" }));
}

/** The services to ask a hub for. */
export function rankServices(stored: Copy | null, used: UsedServices, now: Millis): RankedService[] {
  const listed = new Map(listOf(stored).map((service) => [service.name, service]));
  const ranked = Array.from(new Set([...listed.keys(), ...used.keys()]), (name): RankedService => {
    const { used_at: listedAt = 0, essence = null } = listed.get(name) ?? {};
    const usedAt = used.get(name) ?? 0;
    const used_at = Math.min(now, isWorthNoting(listedAt, usedAt) ? usedAt : listedAt);
    const isIdle = used_at === 0 || now - used_at >= IDLE_MS;
    return { name, used_at, rank: isIdle ? RANKS.idle : essence === null ? RANKS.waiting : RANKS.held };
  });
  return ranked.sort((a, b) => a.rank - b.rank).slice(0, MAX_USED_SERVICES);
}

/** Describes what the hub has sent. Idle services stay listed only while they have clusters in the copy. */
export function listServices(ranked: readonly RankedService[], mirror: Mirror): ListedService[] {
  const offered = new Set(mirror.services());
  return ranked
    .filter(({ name, rank }) => rank !== RANKS.idle || (offered.has(name) && mirror.covers(name)))
    .map(({ name, used_at }) => ({
      name,
      used_at,
      essence: mirror.covers(name) ? essenceOfService(mirror, name) : null,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Names the most recently used services first, because 0.5.0 keeps only the first 128 after a rollback. */
export function withContents({ answer, ...copy }: Copy, contents: Contents): Copy {
  const usedAt = new Map(contents.services.map(({ name, used_at }) => [name, used_at]));
  const covered = answer.catalog.only?.services ?? [];
  const services = covered.toSorted((a, b) => (usedAt.get(b) ?? 0) - (usedAt.get(a) ?? 0));
  return { ...copy, answer: { ...answer, catalog: { ...answer.catalog, only: { services, sums: [] } } }, contents };
}

/** Whether the list would take in a further service, or a later use of one. */
export function lacksUse(listed: readonly ListedService[], used: UsedServices, now: Millis): boolean {
  const hasRoom = listed.length < MAX_USED_SERVICES || listed.some(({ used_at }) => now - used_at >= IDLE_MS);
  const listedAt = new Map(listed.map(({ name, used_at }) => [name, used_at]));
  return [...used].some(([name, usedAt]) => {
    const at = listedAt.get(name);
    return at === undefined ? hasRoom : isWorthNoting(at, usedAt);
  });
}

/** Whether the mirror has other clusters for a service than the copy has. */
export function lacksChange(listed: readonly ListedService[], mirror: Mirror): boolean {
  return listed.some(
    ({ name, essence }) => essence !== null && mirror.covers(name) && essence !== essenceOfService(mirror, name),
  );
}

function isWorthNoting(listedAt: Millis, usedAt: Millis): boolean {
  return listedAt === 0 || usedAt - listedAt >= USE_NOTED_EVERY_MS;
}
