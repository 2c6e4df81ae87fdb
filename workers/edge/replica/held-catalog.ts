/** The isolate's mirror as routing uses it, with its router, its age and the traffic splits. */
import type { Settings, Splits } from "../../../hub-core/base/config/index.ts";
import { Random } from "../../../hub-core/base/random.ts";
import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { invariant, type Millis } from "../../../hub-core/base/types.ts";
import type { Mirror } from "../../../hub-core/catalog/mirror/index.ts";
import { Router } from "../../../hub-core/catalog/routing/index.ts";
import type { FollowedCatalog } from "./followed-catalog.ts";

export interface Held {
  /** The catalog copy. Changes update it in place, but a new snapshot replaces the object. */
  readonly mirror: Mirror;
  readonly router: Router;
  /** Start time of the last complete sync. Other updates do not count, because they bring no rules of sites. */
  readonly heardAt: Millis;
  readonly synced: boolean;
  readonly splits: Splits;
}

export class HeldCatalog {
  readonly #catalog: FollowedCatalog;
  readonly #limits: Settings["limits"];
  #held: Held | null = null;

  constructor(catalog: FollowedCatalog, limits: Settings["limits"]) {
    this.#catalog = catalog;
    this.#limits = limits;
  }

  /** Null until the first sync is complete. */
  get held(): Held | null {
    const held = this.#held;
    // A watch may have updated the catalog since the last sync.
    const { mirror, synced, splits } = this.#catalog;
    if (held && (held.mirror !== mirror || held.synced !== synced || held.splits !== splits))
      this.noteSync(held.heardAt);
    return this.#held;
  }

  noteSync(heardAt: Millis): void {
    const { mirror, synced, splits } = this.#catalog;
    const known = this.#held?.mirror === mirror ? this.#held.router : null;
    known?.review();
    this.#held = mirror && { mirror, router: known ?? this.#routerOver(mirror), heardAt, synced, splits };
  }

  #routerOver(catalog: Mirror): Router {
    const self = catalog.hub(catalog.hubId);
    invariant(self !== undefined, "a hub is in its own catalog");
    // These metrics are discarded. The caller counts a decision only if it uses it.
    return new Router({ self, catalog, config: this.#limits, metrics: new Metrics(), random: new Random(0) });
  }
}
