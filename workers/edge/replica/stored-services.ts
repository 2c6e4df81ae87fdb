/** Chooses the services of a large catalog for the stored copy, and tells when that copy is behind (ROUTE-100). */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Mirror } from "../../../hub-core/catalog/mirror/index.ts";
import { essenceOf } from "../../base/following/essence.ts";
import { type Contents, type Copy, type ListedService, mirrorOf } from "./copy.ts";
import { REGULAR_READS, type Use } from "./flag-places.ts";
import { MAX_USED_SERVICES } from "./followed-catalog.ts";

/** A service that nobody has routed to for this long gives its room to others. */
const IDLE_MS: DurationMs = 86_400_000;
/** The time of a service's last use is worth a write once in this time. */
const USE_NOTED_EVERY_MS: DurationMs = IDLE_MS / 2;
/** A service in regular use keeps its room, whatever else visitors name. One that waits for room has the next rank. */
const RANKS = { regular: 0, casual: 2, idle: 4 } as const;

export interface RankedService extends Omit<ListedService, "essence"> {
  readonly rank: number;
}

/** The services that an isolate has routed to. */
export type UsedServices = ReadonlyMap<string, Use>;

export function essenceOfService(mirror: Mirror, name: string): string {
  return essenceOf({ clusters: () => mirror.clustersOffering(name), forRouting: mirror.forRouting });
}

/** A copy of the whole catalog, or one of 0.5.0, does not say which of its services are in use. */
function listOf(stored: Copy | null): readonly ListedService[] {
  if (!stored || stored.contents) return stored?.contents?.services ?? [];
  const names = stored.answer.catalog.only?.services ?? mirrorOf(stored).services();
  return Array.from(names, (name) => ({ name, used_at: 0, is_regular: false, essence: "" }));
}

/** The services to ask a hub for. */
export function rankServices(stored: Copy | null, used: UsedServices, now: Millis): RankedService[] {
  const listed = new Map(listOf(stored).map((service) => [service.name, service]));
  const ranked = Array.from(new Set([...listed.keys(), ...used.keys()]), (name): RankedService => {
    const { used_at: listedAt = 0, is_regular: wasRegular = false, essence = null } = listed.get(name) ?? {};
    const { usedAt = 0, reads = 0 } = used.get(name) ?? {};
    const used_at = Math.min(now, isWorthNoting(listedAt, usedAt) ? usedAt : listedAt);
    const isIdle = used_at === 0 || now - used_at >= IDLE_MS;
    const is_regular = reads >= REGULAR_READS || (wasRegular && now - listedAt < IDLE_MS);
    const rank = isIdle ? RANKS.idle : (is_regular ? RANKS.regular : RANKS.casual) + Number(essence === null);
    return { name, used_at, is_regular, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).slice(0, MAX_USED_SERVICES);
}

/** Describes what the hub has sent. Idle services stay listed only while they have clusters in the copy. */
export function listServices(ranked: readonly RankedService[], mirror: Mirror): ListedService[] {
  const offered = new Set(mirror.services());
  return ranked
    .filter(({ name, rank }) => rank !== RANKS.idle || (offered.has(name) && mirror.covers(name)))
    .map(({ name, used_at, is_regular }) => ({
      name,
      used_at,
      is_regular,
      essence: mirror.covers(name) ? essenceOfService(mirror, name) : null,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function withContents({ answer, ...copy }: Copy, contents: Contents): Copy {
  const services = answer.catalog.only?.services ?? [];
  return { ...copy, answer: { ...answer, catalog: { ...answer.catalog, only: { services } } }, contents };
}

/** Whether the list would take in a further service, or a later or more regular use of one. */
export function lacksUse(listed: readonly ListedService[], used: UsedServices, now: Millis): boolean {
  const hasRoom = listed.length < MAX_USED_SERVICES || listed.some(({ used_at }) => now - used_at >= IDLE_MS);
  const hasCasual = listed.some(({ is_regular }) => !is_regular);
  const byName = new Map(listed.map((service) => [service.name, service]));
  return [...used].some(([name, { usedAt, reads = 0 }]) => {
    const service = byName.get(name);
    const isRegular = reads >= REGULAR_READS;
    if (!service) return hasRoom || (isRegular && hasCasual);
    return isWorthNoting(service.used_at, usedAt) || (isRegular && !service.is_regular);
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
