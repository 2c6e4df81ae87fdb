/** Keeps only the outlines of other regions' logs while this hub is lean, and serves such outlines to gossip. */
import { Patience } from "../../../base/time/patience.ts";
import type { HubId, HubIdentity, Millis } from "../../../base/types.ts";
import type { Outlines, RumorStore } from "../../../base/wire/catalog.ts";
import type { RecordStore } from "../records/record-store.ts";
import type { Catalog } from "./catalog.ts";
import { provenanceOf, routingForm } from "./store-view.ts";

export class RegionOutlines implements Outlines {
  readonly #self: HubIdentity;
  readonly #configured: ReadonlyMap<HubId, HubIdentity>;
  readonly #store: RecordStore;
  readonly #catalog: Catalog;
  #isLean = false;
  /** How far each log was complete as an outline, while its details are still on their way. */
  readonly #unfilled = new Map<HubId, number>();
  #patience = new Patience(0);
  /** The sequence numbers that those logs lacked at the last call of `awaitDetails`. */
  #missing = 0;

  constructor(self: HubIdentity, configured: readonly HubIdentity[], store: RecordStore, catalog: Catalog) {
    this.#self = self;
    this.#configured = new Map(configured.map((hub) => [hub.hubId, hub]));
    this.#store = store;
    this.#catalog = catalog;
  }

  get isLean(): boolean {
    return this.#isLean;
  }

  /** True while this hub is lean, and afterwards until the details have arrived. */
  get lacksDetails(): boolean {
    return this.#isLean || this.#unfilled.size > 0;
  }

  isAbroad(origin: HubId): boolean {
    const hub = this.#catalog.hub(origin) ?? this.#configured.get(origin);
    return provenanceOf(origin, hub, this.#self) !== "own-region";
  }

  skipsDetailsOf(origin: HubId): boolean {
    return this.#isLean && this.isAbroad(origin);
  }

  setLean(isLean: boolean, now: Millis): void {
    this.#isLean = isLean;
    this.#unfilled.clear();
    for (const origin of [...this.#store.hubs()]) this.hubChanged(origin, now);
  }

  /** Call when a hub's record has changed, because it may have moved into this region or out of it. */
  hubChanged(origin: HubId, now: Millis): void {
    const upTo = this.#store.completeTo(origin);
    if (this.skipsDetailsOf(origin)) this.#store.dropDetails(origin, now);
    else if (this.#store.wantDetails(origin) && upTo > 0) {
      this.#unfilled.set(origin, upTo);
      this.#patience = new Patience(now);
    }
  }

  /** Call regularly while details are missing. The wait goes on if some have arrived, or if none could. */
  awaitDetails(now: Millis, isHeldUp: boolean): void {
    let missing = 0;
    for (const [origin, upTo] of this.#unfilled) missing += Math.max(0, upTo - this.#store.completeTo(origin));
    if (isHeldUp || missing < this.#missing) this.#patience.extend(now);
    this.#missing = missing;
  }

  review(now: Millis): void {
    for (const [origin, upTo] of this.#unfilled) {
      if (now < this.#patience.endsAt && this.#store.completeTo(origin) < upTo) return;
      this.#unfilled.delete(origin);
    }
  }

  nextDeadline(): Millis {
    return this.#unfilled.size > 0 ? this.#patience.endsAt : Number.POSITIVE_INFINITY;
  }

  lastUpTo(origin: HubId, bound: number): number {
    return this.#store.lastOfOutline(origin, bound);
  }

  changesSince(
    origin: HubId,
    after: number,
    maxBytes: number,
    maxRumors?: number,
  ): ReturnType<RumorStore["changesSince"]> {
    const changes = this.#store.changesSince(origin, after, maxBytes, maxRumors, true);
    return { ...changes, rumors: changes.rumors.map(routingForm) };
  }

  completeUpTo(origin: HubId, upTo: number): void {
    this.#store.completeOutline(origin, upTo);
  }
}
