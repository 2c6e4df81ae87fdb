/**
 * Remembers regions whose hubs have been away (REG-103). Peers hold a hub's records only in memory. After their restart,
 * nothing else would show that its region exists, and a backup would leave its keys out.
 */
import type { Context } from "../../../base/machine/outbox.ts";
import type { RegionId } from "../../../base/types.ts";
import { MAX_REMEMBERED_REGIONS, type RecordBody, recordKeys } from "../../../base/wire/catalog.ts";
import type { Uses } from "./parts.ts";

export class RememberedRegions {
  readonly #o: Uses<"log">;
  readonly #regions = new Set<RegionId>();
  #hasGrown = false;

  constructor(options: Uses<"log">) {
    this.#o = options;
  }

  get all(): RegionId[] {
    return [...this.#regions].sort();
  }

  /** Call with the record of any hub, including this one. */
  received(body: RecordBody | null): void {
    if (body?.kind === "regions") for (const region of body.regions) this.#add(region);
  }

  hubsChanged(): void {
    if (this.#o.self.tier === "local") return;
    // A hub whose join was refused counts as left too, but has no record.
    for (const { tier, region, state, record } of this.#o.catalog.hubs())
      if (tier === "regional" && (state === "failed" || (state === "left" && record))) this.#add(region);
  }

  store(ctx: Context): void {
    if (!this.#hasGrown || this.#o.self.tier === "local") return;
    this.#hasGrown = false;
    const stored = this.#o.log.newest(recordKeys.regions)?.body;
    if (stored?.kind === "regions" && stored.regions.length === this.#regions.size) return;
    const body = { kind: "regions", regions: this.all } as const;
    this.#o.log.publish({ key: recordKeys.regions, body, priority: "normal", expiresAt: null, durable: true }, ctx);
  }

  #add(region: RegionId): void {
    if (this.#regions.has(region)) return;
    if (this.#regions.size >= MAX_REMEMBERED_REGIONS) return this.#o.metrics.dropped("regions");
    this.#regions.add(region);
    this.#hasGrown = true;
  }
}
