/**
 * Knows which services were recently used through `mpreg.fetch` or `/proxy`, at any hub. No declaration says that such a
 * service has visitors. The entries expire by their time alone, so nothing is written without traffic (TRAFFIC-21).
 */
import { inTurns } from "../../base/in-turns.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { encode } from "../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { clustersServing } from "../../catalog/view/service-health.ts";
import type { Host } from "../../hub/feature.ts";
import { isCurrent } from "./figures.ts";
import { type LastVisit, lastVisit, MAX_VISITED } from "./records.ts";
import type { TrafficRow } from "./rows.ts";

/** A longer time would alert more operators who retire a service on purpose. */
export const RECENT_MS: DurationMs = 900_000;
/** Each publication is a billed write, so a published time may be this much older than the last visit. */
const RENEW_MS: DurationMs = 300_000;
/** Many quiet services each need a renewal at another time, so a longer record is published less often. */
const PAUSE_MS_PER_SERVICE: DurationMs = 250;
/** Keeps the record within a frame. */
const RECORD_BYTES = 12_288;

type VisitParts = Pick<Host, "metrics" | "registry" | "self" | "storage">;

export class RecentVisits {
  readonly #hub: VisitParts;
  readonly #published = new Map<HubId, ReadonlyMap<string, LastVisit>>();
  /** The visits since this hub's last publication. Their names come from the catalog, which bounds them. */
  readonly #counted = new Map<string, LastVisit>();
  #latest: ReadonlyMap<string, LastVisit> = new Map();
  #isDue = false;
  #pausedUntil: Millis = 0;

  constructor(hub: VisitParts) {
    this.#hub = hub;
  }

  /** The latest published visit of each service, including expired ones. It is the same map until it changes. */
  get latest(): ReadonlyMap<string, LastVisit> {
    return this.#latest;
  }

  /** Counts only the visits of `mpreg.fetch`. */
  has(namespace: string, service: string, now: Millis): boolean {
    const visit = this.#latest.get(keyOf({ namespace, service, isOfCallers: false }));
    return visit !== undefined && isRecent(visit, now);
  }

  /** The last request of each recently used service. */
  all(now: Millis): LastVisit[] {
    const recent = [...this.#latest.values()].filter((visit) => isRecent(visit, now)).sort((a, b) => a.at - b.at);
    return [...new Map(recent.map((visit) => [`${visit.namespace}/${visit.service}`, visit])).values()];
  }

  count(rows: readonly TrafficRow[], now: Millis): void {
    const { registry, self } = this.#hub;
    for (const row of rows) {
      const { namespace, service, site, cluster, isVisit } = row;
      if (site !== "" || !isCurrent(row, now)) continue;
      // A row may arrive after its cluster has left.
      if (cluster === "" && clustersServing(registry.catalog, namespace, service).length === 0) continue;
      const visit = { namespace, service, at: now, isOfCallers: !isVisit };
      const key = keyOf(visit);
      const published = this.#published.get(self.hubId)?.get(key);
      this.#counted.set(key, visit);
      this.#isDue ||= !published || Math.abs(now - published.at) >= RENEW_MS;
    }
  }

  /** Takes the record of any hub. */
  changed(origin: HubId, visits: readonly LastVisit[]): void {
    if (visits.length > 0) this.#published.set(origin, byService(visits));
    else this.#published.delete(origin);
    const all = [...this.#published.values()].flatMap((each) => [...each.values()]);
    this.#latest = byService(all.sort((a, b) => a.at - b.at));
  }

  nextDeadline(): Millis {
    return this.#isDue ? this.#pausedUntil : Number.POSITIVE_INFINITY;
  }

  tick(ctx: Context): void {
    const { metrics, registry, self, storage } = this.#hub;
    const own = byService([...(this.#published.get(self.hubId)?.values() ?? []), ...this.#counted.values()]);
    const recent = [...own.values()]
      .filter((visit) => isRecent(visit, ctx.now))
      .sort((a, b) => Number(a.isOfCallers) - Number(b.isOfCallers) || b.at - a.at);
    let room = RECORD_BYTES;
    const visits = inTurns([...Map.groupBy(recent, ({ namespace }) => namespace).values()])
      .slice(0, MAX_VISITED)
      .filter((visit) => {
        room -= encode(lastVisit, visit, NEWEST_VERSION).length;
        return room >= 0;
      });
    metrics.dropped("visited_services", recent.length - visits.length);
    this.#counted.clear();
    this.#isDue = false;
    this.#pausedUntil = ctx.now + visits.length * PAUSE_MS_PER_SERVICE;
    if (storage.shortage === null) registry.publishRecord({ kind: "visits", visits }, ctx);
  }
}

/** A later entry replaces an earlier one. */
function byService(visits: readonly LastVisit[]): Map<string, LastVisit> {
  return new Map(visits.map((visit) => [keyOf(visit), visit]));
}

/** A time far in the future is from a wrong clock. */
function isRecent({ at }: LastVisit, now: Millis): boolean {
  return Math.abs(now - at) < RECENT_MS;
}

function keyOf({ namespace, service, isOfCallers }: Omit<LastVisit, "at">): string {
  return `${namespace}/${service}${isOfCallers ? " callers" : ""}`;
}
