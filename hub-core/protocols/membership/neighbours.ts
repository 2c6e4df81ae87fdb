/** The overlay neighbours to which this hub keeps links, limited by the group's link budget. */
import type { HubId } from "../../base/types.ts";
import type { Roster } from "./roster.ts";

export class Neighbours {
  readonly #self: HubId;
  readonly #roster: Roster;
  #max: number;
  /** The neighbours computed for one version of the member table. */
  #cached: { readonly version: number; readonly ids: readonly HubId[] } = { version: -1, ids: [] };

  constructor(self: HubId, roster: Roster, max: number) {
    this.#self = self;
    this.#roster = roster;
    this.#max = max;
  }

  get max(): number {
    return this.#max;
  }

  setMax(max: number): void {
    if (max === this.#max) return;
    this.#max = max;
    this.#roster.overlay.setMaxNeighbours(max);
    this.#cached = { version: -1, ids: [] };
  }

  /** Returns the neighbours. The relation is symmetric if both hubs have the same member list and link budget. */
  all(): readonly HubId[] {
    const { version, overlay } = this.#roster;
    if (this.#cached.version !== version) {
      this.#cached = { version, ids: overlay.neighboursOf(this.#self).slice(0, this.#max) };
    }
    return this.#cached.ids;
  }
}
