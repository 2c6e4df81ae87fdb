/**
 * Determines which members keep links to each other. Live members are arranged on k rings, and each links to its
 * neighbours on every ring (Rapid, Suresh 2018 §4.1). All hubs compute the same rings, so both ends want each link.
 * Random rings form an expander graph, and a join or leave changes at most two links per ring.
 *
 * The third ring is ordered by region and longitude, so that some links are short. Hubs with different link budgets
 * share their first rings. A regional hub divides its links between two groups, so the others pass it over on the second
 * half of their rings. It would otherwise evict their links, and they would dial again, for ever.
 */
import { hash32 } from "../../base/random.ts";
import type { HubId, HubIdentity } from "../../base/types.ts";

type Key = readonly (string | number)[];

interface Place {
  readonly key: Key;
  readonly hubId: HubId;
}

const NEAR_RING = 2;
/** With the default link limit, even a hub that is in two groups has this many rings in each. */
const BACKBONE_RINGS = 2;

export class Overlay {
  #maxNeighbours = 0;
  #rings: Place[][] = [];
  readonly #members = new Map<HubId, HubIdentity>();
  /** Cached neighbours of each member, cleared whenever the members change. */
  readonly #neighbours = new Map<HubId, readonly HubId[]>();

  constructor(maxNeighbours: number) {
    this.setMaxNeighbours(maxNeighbours);
  }

  setMaxNeighbours(maxNeighbours: number): void {
    this.#maxNeighbours = maxNeighbours;
    this.#neighbours.clear();
    const rings = Math.max(1, Math.floor(maxNeighbours / 2));
    if (rings === this.#rings.length) return;
    this.#rings = Array.from({ length: rings }, (_, index) =>
      [...this.#members.values()]
        .map((hub) => ({ key: keyOf(hub, index), hubId: hub.hubId }))
        .sort((a, b) => (isBefore(a.key, b.key) ? -1 : 1)),
    );
  }

  get size(): number {
    return this.#members.size;
  }

  has(hubId: HubId): boolean {
    return this.#members.has(hubId);
  }

  /** Adds a member, or moves it when its identity changed. */
  put(hub: HubIdentity): void {
    this.delete(hub.hubId);
    this.#members.set(hub.hubId, hub);
    this.#neighbours.clear();
    this.#rings.forEach((ring, index) => {
      const place = { key: keyOf(hub, index), hubId: hub.hubId };
      ring.splice(lowerBound(ring, place.key), 0, place);
    });
  }

  delete(hubId: HubId): void {
    const hub = this.#members.get(hubId);
    if (!hub) return;
    this.#members.delete(hubId);
    this.#neighbours.clear();
    this.#rings.forEach((ring, index) => {
      ring.splice(lowerBound(ring, keyOf(hub, index)), 1);
    });
  }

  /** Returns the next member on the first ring, or undefined if there is no other member. */
  successorOf(hubId: HubId): HubId | undefined {
    const hub = this.#members.get(hubId);
    const ring = this.#rings[0];
    if (!hub || !ring || ring.length < 2) return undefined;
    return ring[(lowerBound(ring, keyOf(hub, 0)) + 1) % ring.length]?.hubId;
  }

  /**
   * Returns the predecessor and successor on every ring, without duplicates. In a small group, all members are
   * neighbours.
   */
  neighboursOf(hubId: HubId): readonly HubId[] {
    const cached = this.#neighbours.get(hubId);
    if (cached) return cached;
    const found = this.nearest(hubId, () => true);
    this.#neighbours.set(hubId, found);
    return found;
  }

  /** Returns each member with its neighbours on the first rings, or with all others in a small group. */
  backbone(): ReadonlyMap<HubId, readonly HubId[]> {
    const ids = [...this.#members.keys()];
    if (ids.length - 1 <= this.#maxNeighbours) return new Map(ids.map((hubId) => [hubId, this.neighboursOf(hubId)]));
    const links = new Map<HubId, HubId[]>(ids.map((hubId) => [hubId, []]));
    for (const ring of this.#rings.slice(0, BACKBONE_RINGS)) {
      for (const [at, { hubId }] of ring.entries()) {
        const previous = (ring.at(at - 1) as Place).hubId;
        links.get(hubId)?.push(previous);
        links.get(previous)?.push(hubId);
      }
    }
    return links;
  }

  /** Like `neighboursOf`, but skips the members for which `isFit` is false. */
  nearest(hubId: HubId, isFit: (other: HubId) => boolean): readonly HubId[] {
    const hub = this.#members.get(hubId);
    if (!hub) return [];
    const found = new Set<HubId>();
    if (this.#members.size - 1 <= this.#maxNeighbours) {
      for (const place of this.#rings[0] ?? []) if (place.hubId !== hubId && isFit(place.hubId)) found.add(place.hubId);
      return [...found];
    }
    this.#rings.forEach((ring, index) => {
      const at = lowerBound(ring, keyOf(hub, index));
      const isHalfOnly = hub.tier !== "regional" && index >= Math.max(BACKBONE_RINGS, this.#rings.length / 2);
      const isCandidate = (other: HubId): boolean =>
        isFit(other) && !(isHalfOnly && this.#members.get(other)?.tier === "regional");
      for (const step of [ring.length - 1, 1]) {
        let next = (at + step) % ring.length;
        while (next !== at && !isCandidate(ring[next]?.hubId ?? hubId)) next = (next + step) % ring.length;
        const other = ring[next]?.hubId;
        if (other !== undefined && other !== hubId) found.add(other);
      }
    });
    return [...found];
  }
}

function keyOf(hub: HubIdentity, ring: number): Key {
  if (ring !== NEAR_RING) return [hash32(hub.hubId, ring), hub.hubId];
  const { latitude, longitude } = hub.coordinates;
  return [hub.region, longitude, latitude, hub.hubId];
}

function lowerBound(ring: readonly Place[], key: Key): number {
  let low = 0;
  let high = ring.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const place = ring[middle];
    if (place && isBefore(place.key, key)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function isBefore(a: Key, b: Key): boolean {
  for (let i = 0; i < a.length; i++) {
    const left = a[i] ?? "";
    const right = b[i] ?? "";
    if (left !== right) return left < right;
  }
  return false;
}
