/**
 * Detects whether a service has spilled traffic, because one of its clusters is unavailable, nearly full or ramping up.
 */
import type { CatalogView, ClusterView } from "../../../base/machine/catalog-view.ts";
import { hash32 } from "../../../base/random.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import { MAX_SPILLING } from "../../../base/wire/catalog.ts";
import { partKept } from "../../view/fullness.ts";

/** The result is cached for this long, because computing it scans all clusters of the service. */
const CACHE_MS: DurationMs = 2_000;
const MAX_SERVICES = 1_000;

export class Overflow {
  readonly #catalog: Pick<CatalogView, "clustersOffering">;
  readonly #summarized: () => readonly number[];
  readonly #known = new Map<string, { readonly at: Millis; readonly there: boolean }>();

  /** A lean hub lacks other regions' clusters, so `summarized` returns its coordinator's `spillingServices`. */
  constructor(catalog: Pick<CatalogView, "clustersOffering">, summarized: () => readonly number[] = () => []) {
    this.#catalog = catalog;
    this.#summarized = summarized;
  }

  of(service: string, now: Millis): boolean {
    const known = this.#known.get(service);
    if (known && now - known.at < CACHE_MS) return known.there;
    const there = this.#scan(service, now);
    if (this.#known.size >= MAX_SERVICES) this.#known.clear();
    this.#known.set(service, { at: now, there });
    return there;
  }

  #scan(service: string, now: Millis): boolean {
    for (const cluster of this.#catalog.clustersOffering(service)) if (passesOn(cluster, service, now)) return true;
    const spilling = this.#summarized();
    return spilling.length === MAX_SPILLING || spilling.includes(hash32(service));
  }
}

/** Returns a hash of each service that spills traffic. A full list stands for all services. */
export function spillingServices(catalog: Pick<CatalogView, "clusters">, now: Millis): number[] {
  const names = new Set<string>();
  for (const cluster of catalog.clusters())
    for (const { name } of cluster.record.services) if (passesOn(cluster, name, now)) names.add(name);
  return Array.from(names, (name) => hash32(name))
    .sort((a, b) => a - b)
    .slice(0, MAX_SPILLING);
}

function passesOn({ record, vouched }: ClusterView, service: string, now: Millis): boolean {
  const offered = record.services.find(({ name }) => name === service);
  const demand = offered?.demand ?? 0;
  if (!offered || demand === 0) return false;
  const serves = vouched && offered.healthy && (record.state === "passing" || record.state === "warning");
  return !serves || partKept(demand) < 1 || now < (record.rampUntil ?? 0);
}
