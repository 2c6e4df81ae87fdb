/**
 * Knows the filters with which each service is visited, at any hub (SERVE-2 to SERVE-4). All that counts is in the hubs'
 * records, so it outlasts a restart. The entries expire by their time alone, so nothing is written without traffic.
 */
import { BoundedMap } from "../../base/bounded-map.ts";
import { inTurns } from "../../base/in-turns.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { encode } from "../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import type { Host } from "../../hub/feature.ts";
import { ServiceClusters } from "../serving/serving.ts";
import { type FilterInUse, filterText, type VisitorFilter } from "../serving/visitor-filter.ts";
import { type FilterReport, joinVisitors, SEVERAL_VISITORS } from "./filter-reports.ts";
import { RECENT_MS } from "./recent-visits.ts";
import { type FilterUse, filterUse, MAX_FILTERS } from "./records.ts";

/** Each publication is a billed write, so a published time may be this much older than the last visit. */
const RENEW_MS: DurationMs = 3_600_000;
/** Alerts must know whether visitors still fail. */
const RENEW_FAILURE_MS: DurationMs = 300_000;
/** A day outlasts a quiet night. */
const IN_USE_MS: DurationMs = 86_400_000 + RENEW_MS;
/** Filters that allow the same clusters are one. A few of them are kept, because a change may set them apart. */
const MAX_ALIKE = 8;
const MAX_OF_SERVICE = 128;
const MAX_SERVICES = 256;
/** Keeps the record within a frame. */
const RECORD_BYTES = 12_288;
/** After a burst of reviews, a hub makes one in this time, however many new filters it sees. */
const REVIEW_EVERY_MS: DurationMs = 60_000;
const BURST = 8;

type FilterParts = Pick<Host, "metrics" | "self" | "storage"> & {
  readonly registry: Pick<Host["registry"], "catalog" | "publishRecord">;
};

interface Counted {
  readonly use: FilterUse;
  readonly isServed: boolean;
  /** The use at the last review, so that a filter that was left out does not cause one review after another. */
  readonly reviewed?: FilterUse | undefined;
}

/** The filters of a service that allow the same clusters. */
interface Alike {
  readonly uses: readonly FilterUse[];
  readonly visitors: readonly number[];
  /** The lowest comes first. */
  readonly rank: number;
}

export class FiltersInUse {
  readonly #hub: FilterParts;
  readonly #published = new Map<HubId, readonly FilterUse[]>();
  /** By service, and then by filter. */
  #latest: ReadonlyMap<string, ReadonlyMap<string, FilterUse>> = new Map();
  readonly #counted = new BoundedMap<string, BoundedMap<string, Counted>>(MAX_SERVICES);
  #isDue = false;
  #pausedUntil: Millis = 0;

  constructor(hub: FilterParts) {
    this.#hub = hub;
  }

  /** It is the same object until a hub publishes its filters. */
  get latest(): object {
    return this.#latest;
  }

  /** The services that may have filters in use. */
  services(): { readonly namespace: string; readonly service: string }[] {
    return [...this.#latest.values()].flatMap((uses) => [...uses.values()].slice(0, 1));
  }

  /** The filters that matter most come first. The list has the empty filter only beside others. */
  of(namespace: string, service: string, now: Millis): FilterInUse[] {
    const uses = this.#latest.get(serviceKey({ namespace, service }));
    if (!uses) return [];
    const inUse = this.#alike([...uses.values()], now).filter(isInUse);
    const listed = ranked(inUse).slice(0, MAX_OF_SERVICE);
    return listed.some(isFiltered) ? listed.map(({ filter, failedAt }) => ({ filter, failedAt })) : [];
  }

  count(reports: readonly FilterReport[], now: Millis): void {
    for (const { namespace, service, visitors, isServed, hasFailed, ...report } of reports) {
      const name = serviceKey({ namespace, service });
      const published = this.#latest.get(name);
      // The client chooses the names, and only a visit that was served proves them.
      if (!isServed && !published && !this.#counted.has(name)) continue;
      const filter = this.#withoutStrangers(report.filter);
      const key = JSON.stringify(filter);
      const own = this.#counted.get(name) ?? new BoundedMap<string, Counted>(MAX_OF_SERVICE);
      this.#counted.renew(name, own);
      const counted = own.get(key);
      const known = published?.get(key);
      const earlier = [known, counted?.use].filter((each) => each !== undefined && isCurrent(each, now)) as FilterUse[];
      const use = [...earlier, { namespace, service, filter, visitors, at: now, failedAt: hasFailed ? now : 0 }].reduce(
        joinUses,
      );
      const wasServed = (known !== undefined && isCurrent(known, now)) || (earlier.length > 0 && !!counted?.isServed);
      const reviewed = isServed && !wasServed ? undefined : counted?.reviewed;
      own.renew(key, { use, isServed: isServed || wasServed, reviewed });
      this.#isDue ||= (isFiltered(use) || published !== undefined) && isNews(use, known) && isNews(use, reviewed);
    }
  }

  /** Takes the record of any hub. */
  changed(origin: HubId, uses: readonly FilterUse[]): void {
    if (uses.length > 0) this.#published.set(origin, uses);
    else this.#published.delete(origin);
    this.#latest = byService([...this.#published.values()].flat());
  }

  nextDeadline(): Millis {
    return this.#isDue ? this.#pausedUntil : Number.POSITIVE_INFINITY;
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    const { metrics, registry, self, storage } = this.#hub;
    this.#isDue = false;
    this.#pausedUntil = Math.max(this.#pausedUntil, now - BURST * REVIEW_EVERY_MS) + REVIEW_EVERY_MS;
    const own = (this.#published.get(self.hubId) ?? []).filter((use) => isCurrent(use, now));
    const unserved = new Set<FilterUse>();
    const served = [...this.#counted.values()].flatMap((counted) =>
      [...counted].flatMap(([key, { use, isServed }]) => {
        counted.set(key, { use, isServed, reviewed: use });
        if (!isServed) unserved.add(use);
        return isServed && isCurrent(use, now) ? use : [];
      }),
    );
    const unservedOf = Map.groupBy(unserved, serviceKey);
    const services = [...byService([...own, ...served])].flatMap(([name, uses]) => {
      if (![...uses.values(), ...(this.#latest.get(name)?.values() ?? [])].some((use) => isLiveFilter(use, now)))
        return [];
      const others = (unservedOf.get(name) ?? []).filter(({ filter }) => !uses.has(JSON.stringify(filter)));
      const alike = this.#alike([...uses.values(), ...others], now);
      return [ranked(alike.filter((each) => each.uses.some((use) => !unserved.has(use))))];
    });
    const namespaces = Map.groupBy(services, ([first]) => first?.namespace);
    const all = inTurns([...namespaces.values()].map(inTurns));
    let room = RECORD_BYTES;
    const filters = all.slice(0, MAX_FILTERS).filter((use) => {
      const bytes = encode(filterUse, use, NEWEST_VERSION).length;
      if (bytes > room) return false;
      room -= bytes;
      return true;
    });
    metrics.dropped("visitor_filters", all.length - filters.length);
    const hasNews = filters.some((use) =>
      isNews(use, this.#latest.get(serviceKey(use))?.get(JSON.stringify(use.filter))),
    );
    if (hasNews && storage.shortage === null) registry.publishRecord({ kind: "filters", filters }, ctx);
  }

  /** A list that is made for each request often names clusters that do not exist. */
  #withoutStrangers(filter: VisitorFilter): VisitorFilter {
    const { catalog } = this.#hub.registry;
    return filter
      .map((term) =>
        term.name === "exclude" ? { ...term, values: term.values.filter((id) => catalog.cluster(id)) } : term,
      )
      .filter(({ values }) => values.length > 0);
  }

  /** Takes the uses of one service. The fewer clusters a filter allows, the sooner it can be left without any. */
  #alike(all: readonly FilterUse[], now: Millis): Alike[] {
    const current = all.filter((use) => isCurrent(use, now));
    const [first] = current;
    if (!first) return [];
    const state = { catalog: this.#hub.registry.catalog, splits: {}, activeOf: () => undefined };
    const clusters = new ServiceClusters(state, first.namespace, first.service);
    const selections = current.map((use) => ({
      use,
      ids: clusters.allowedBy(use.filter),
      text: filterText(use.filter),
    }));
    selections.sort(
      (a, b) =>
        b.use.visitors.length - a.use.visitors.length || a.text.length - b.text.length || (a.text < b.text ? -1 : 1),
    );
    const groups = Map.groupBy(selections, ({ use, ids }) =>
      isFiltered(use) && ids.length > 0 ? ids.join() : JSON.stringify(use.filter),
    );
    const alike = [...groups.values()].map((members) => {
      const visitors = members.map(({ use }) => use.visitors).reduce(joinVisitors);
      const uses = fewOf(
        members.map(({ use }) => use),
        visitors,
      );
      const isFailing = uses.some(({ failedAt }) => now - failedAt < RECENT_MS);
      // A filter without clusters and without failures has been retired.
      const count = uses.some(isFiltered) ? members[0]?.ids.length || (isFailing ? 0 : Number.MAX_SAFE_INTEGER) : 0;
      return { uses, visitors, rank: count - Number(isFailing) / 2 };
    });
    return alike.sort((a, b) => a.rank - b.rank);
  }
}

/** The last place goes to the filter that was seen last, so that any of thousands of tenants keeps their kind in use. */
function fewOf(uses: readonly FilterUse[], visitors: readonly number[]): FilterUse[] {
  // Rounded times spare a write for each change of that filter.
  const newer = (a: Millis, b: Millis, step: DurationMs): number => Math.floor(b / step) - Math.floor(a / step);
  const rest = uses
    .slice(MAX_ALIKE - 1)
    .sort((a, b) => newer(a.at, b.at, RENEW_MS) || newer(a.failedAt, b.failedAt, RENEW_FAILURE_MS));
  return [...uses.slice(0, MAX_ALIKE - 1), ...rest.slice(0, 1).map((use) => ({ ...use, visitors }))];
}

function isInUse({ visitors }: Alike): boolean {
  return visitors.length >= SEVERAL_VISITORS;
}

/**
 * The filters in use come first, and one of each kind before the second of any. That one gets the visitors of its kind,
 * because the others may find no room.
 */
function ranked(alike: readonly Alike[]): FilterUse[] {
  const usesOf = ({ uses, visitors }: Alike): FilterUse[] => uses.with(0, { ...(uses[0] as FilterUse), visitors });
  return [alike.filter(isInUse), alike.filter((each) => !isInUse(each))].flatMap((part) => inTurns(part.map(usesOf)));
}

function byService(uses: readonly FilterUse[]): Map<string, Map<string, FilterUse>> {
  const services = new Map<string, Map<string, FilterUse>>();
  for (const use of uses.toSorted((a, b) => a.at - b.at)) {
    const own = services.getOrInsertComputed(serviceKey(use), () => new Map());
    const key = JSON.stringify(use.filter);
    const earlier = own.get(key);
    own.set(key, earlier && isCurrent(earlier, use.at) ? joinUses(earlier, use) : use);
  }
  return services;
}

function joinUses(earlier: FilterUse, later: FilterUse): FilterUse {
  const failedAt = Math.max(earlier.failedAt, later.failedAt);
  return { ...later, visitors: joinVisitors(earlier.visitors, later.visitors), failedAt };
}

function isNews(use: FilterUse, known: FilterUse | undefined): boolean {
  return (
    !known ||
    use.visitors.length > known.visitors.length ||
    Math.abs(use.at - known.at) >= RENEW_MS ||
    use.failedAt - known.failedAt >= RENEW_FAILURE_MS
  );
}

/** A time far in the future is from a wrong clock. */
function isCurrent({ at }: FilterUse, now: Millis): boolean {
  return Math.abs(now - at) < IN_USE_MS;
}

function isFiltered({ filter }: FilterUse): boolean {
  return filter.length > 0;
}

function isLiveFilter(use: FilterUse, now: Millis): boolean {
  return isFiltered(use) && isCurrent(use, now);
}

function serviceKey({ namespace, service }: Pick<FilterUse, "namespace" | "service">): string {
  return `${namespace}/${service}`;
}
