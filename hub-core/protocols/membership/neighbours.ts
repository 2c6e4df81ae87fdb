/**
 * The overlay neighbours to which this hub keeps links, limited by the group's link budget.
 *
 * The hubs of a region start together. If each followed its growing member list, it would open and close several links for
 * each one that it keeps. So the configured members count from the start (RING-4).
 */
import type { DurationMs, HubId, HubIdentity, Millis } from "../../base/types.ts";
import { isLive } from "./member.ts";
import { Overlay } from "./overlay.ts";
import type { Roster } from "./roster.ts";

const EXPECTED_FOR_MS: DurationMs = 30_000;
const OUTDATED = { version: -1, ids: [] } as const;

export class Neighbours {
  readonly #self: HubId;
  readonly #roster: Roster;
  #max: number;
  /** The neighbours computed for one version of the member table. */
  #cached: { readonly version: number; readonly ids: readonly HubId[] } = OUTDATED;
  #expected: readonly HubIdentity[] = [];
  #expectedUntil: Millis = 0;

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
    this.#cached = OUTDATED;
  }

  expect(hubs: readonly HubIdentity[], now: Millis): void {
    this.#expected = hubs;
    this.#expectedUntil = now + EXPECTED_FOR_MS;
    this.#cached = OUTDATED;
  }

  /** The hubs that count as members although they have not joined yet. */
  expected(): readonly HubIdentity[] {
    if (this.#expected.length > 0) this.#expected = this.#expected.filter(({ hubId }) => !this.#roster.get(hubId));
    return this.#expected;
  }

  dialFailed(): void {
    this.#expectedUntil = 0;
  }

  /** Returns true if it has stopped expecting hubs, which may change the neighbours. */
  review(now: Millis): boolean {
    if (this.#expected.length === 0 || now < this.#expectedUntil) return false;
    this.expect([], now);
    return true;
  }

  /** Returns the neighbours. The relation is symmetric if both hubs have the same member list and link budget. */
  all(): readonly HubId[] {
    const { version } = this.#roster;
    if (this.#cached.version !== version) {
      this.#cached = { version, ids: this.#overlay().neighboursOf(this.#self).slice(0, this.#max) };
    }
    return this.#cached.ids;
  }

  #overlay(): Overlay {
    const expected = this.expected();
    if (expected.length === 0) return this.#roster.overlay;
    const overlay = new Overlay(this.#max);
    for (const { identity, state } of this.#roster.all()) if (isLive(state)) overlay.put(identity);
    for (const hub of expected) overlay.put(hub);
    return overlay;
  }
}
