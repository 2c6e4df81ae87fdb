/**
 * Shares the load that visitors cause. A cluster of a sites file reports no load, and each hub counts only the requests
 * of its own edges, so each hub publishes its part.
 */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { hash32 } from "../../base/random.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { busyMsOf, isCurrent } from "../traffic/figures.ts";
import type { TrafficRow } from "../traffic/rows.ts";
import { MAX_SERIES } from "../traffic/table.ts";
import { offerKey } from "./flow.ts";
import { MAX_USAGES, type Usage } from "./records.ts";
import type { Counted } from "./traffic.ts";

export interface HubUsage {
  readonly hubId: HubId;
  readonly usages: readonly Usage[];
}

/** A change is published if it exceeds this part of the published value, and this part of the smallest capacity. */
const WORTH = { ofValue: 0.05, ofCapacity: 0.01 };

const keyOf = (clusterId: ClusterId, service: string): number => hash32(offerKey(clusterId, service));

export class UsageMeter {
  readonly #busy = new Map<number, { readonly service: string; ms: DurationMs }>();
  #since: Millis | null = null;
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  count(rows: readonly TrafficRow[], now: Millis): void {
    for (const row of rows) {
      if (row.cluster === "" || !isCurrent(row, now)) continue;
      this.#since ??= now;
      const key = keyOf(row.cluster, row.service);
      const known = this.#busy.get(key);
      if (known) known.ms += busyMsOf(row);
      else if (this.#busy.size < MAX_SERIES) this.#busy.set(key, { service: row.service, ms: busyMsOf(row) });
      else this.#drops?.dropped("usages");
    }
  }

  /** Ends a period if it is over. Returns its usages if they are worth publishing, which needs a known capacity. */
  review(catalog: CatalogView, published: readonly Usage[], periodMs: DurationMs, now: Millis): Usage[] | null {
    if (published.length > 0) this.#since ??= now;
    if (this.#since === null || now - this.#since < periodMs) return null;
    const spanMs = now - this.#since;
    const steps = new Map<number, number>();
    const usages: Usage[] = [];
    for (const [service, counts] of Map.groupBy(this.#busy, ([, { service }]) => service)) {
      const step = WORTH.ofCapacity * leastCapacity(catalog.clustersOffering(service), service);
      for (const [key, { ms }] of counts) {
        steps.set(key, step);
        if (ms / spanMs >= step) usages.push({ key, inFlight: Math.round((100 * ms) / spanMs) / 100 });
      }
    }
    this.#since = this.#busy.size > 0 ? now : null;
    this.#busy.clear();
    this.#drops?.dropped("usages", usages.length - MAX_USAGES);
    const largest = usages.sort((a, b) => b.inFlight - a.inFlight).slice(0, MAX_USAGES);
    const before = new Map(published.map(({ key, inFlight }) => [key, inFlight]));
    const hasMoved = ({ key, inFlight }: Usage): boolean => {
      const was = before.get(key) ?? 0;
      return Math.abs(inFlight - was) >= Math.max(WORTH.ofValue * was, steps.get(key) ?? 0);
    };
    return largest.length !== published.length || largest.some(hasMoved) ? largest : null;
  }
}

function leastCapacity(clusters: Iterable<ClusterView>, service: string): number {
  let least = Infinity;
  for (const { record } of clusters)
    least = Math.min(least, record.services.find(({ name }) => name === service)?.capacity ?? Infinity);
  return least;
}

/** The usages of all live hubs. Visitors are assumed to be at the hub that has counted them. */
export class Usages {
  readonly #byKey = new Map<number, Pick<Counted, "from" | "position" | "inFlight">[]>();

  constructor(all: readonly HubUsage[], catalog: CatalogView) {
    for (const { hubId, usages } of all) {
      const hub = catalog.hub(hubId);
      if (!hub || isGone(hub.state)) continue;
      const place = {
        from: hub.region,
        position: { ...hub.coordinates, source: "region", place: hub.region },
      } as const;
      for (const { key, inFlight } of usages) this.#byKey.getOrInsert(key, []).push({ ...place, inFlight });
    }
  }

  at({ service, clusters }: { readonly service: string; readonly clusters: readonly ClusterView[] }): Counted[] {
    return clusters.flatMap(({ record: { clusterId, namespace } }) =>
      (this.#byKey.get(keyOf(clusterId, service)) ?? []).map((part) => ({ ...part, clusterId, namespace, service })),
    );
  }
}
