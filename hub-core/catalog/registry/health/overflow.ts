/**
 * Detects whether a service has spilled traffic, because one of its clusters is unavailable, nearly full or ramping up.
 */
import type { CatalogView, ClusterView } from "../../../base/machine/catalog-view.ts";
import { hash32 } from "../../../base/random.ts";
import type { ClusterId, DurationMs, Millis } from "../../../base/types.ts";
import { MAX_SPILLING, type OfferedService } from "../../../base/wire/catalog.ts";
import { partKept } from "../../view/fullness.ts";

const CACHE_MS: DurationMs = 2_000;

export class Overflow {
  readonly #catalog: CatalogView;
  readonly #summarized: () => readonly number[] | undefined;
  /** The clusters that spilled traffic at the last look. Only a change in the catalog can add another. */
  #spilling: ReadonlySet<ClusterId> = new Set();
  #hashes: ReadonlySet<number> = new Set();
  #isAll = false;
  #version: number | null = null;
  #lookedAt: Millis = Number.NEGATIVE_INFINITY;

  /** A lean hub lacks other regions' clusters, so `summarized` returns the `hashes` of its coordinator. */
  constructor(catalog: CatalogView, summarized: () => readonly number[] | undefined) {
    this.#catalog = catalog;
    this.#summarized = summarized;
  }

  of(service: string, now: Millis): boolean {
    if (now - this.#lookedAt >= CACHE_MS) this.#look(now);
    return this.#isAll || (this.#hashes.size > 0 && this.#hashes.has(hash32(service)));
  }

  /** Returns a hash of each service that spills traffic. A full list stands for all services. */
  hashes(now: Millis): number[] {
    this.#look(now);
    return [...this.#hashes].sort((a, b) => a - b).slice(0, MAX_SPILLING);
  }

  #look(now: Millis): void {
    const catalog = this.#catalog;
    const changed = this.#version === null ? null : catalog.changedSince(this.#version);
    const suspects = changed ? [...this.#spilling, ...changed].map((id) => catalog.cluster(id)) : catalog.clusters();
    const summarized = this.#summarized() ?? [];
    const spilling = new Set<ClusterId>();
    const hashes = new Set(summarized);
    for (const cluster of suspects) {
      for (const offered of cluster?.record.services ?? []) {
        if (!cluster || !passesOn(cluster, offered, now)) continue;
        spilling.add(cluster.record.clusterId);
        hashes.add(hash32(offered.name));
      }
    }
    this.#spilling = spilling;
    this.#hashes = hashes;
    this.#isAll = summarized.length === MAX_SPILLING;
    this.#version = catalog.version;
    this.#lookedAt = now;
  }
}

function passesOn({ record, vouched }: ClusterView, { demand, healthy }: OfferedService, now: Millis): boolean {
  if (demand === 0) return false;
  const serves = vouched && healthy && (record.state === "passing" || record.state === "warning");
  return !serves || partKept(demand) < 1 || now < (record.rampUntil ?? 0);
}
