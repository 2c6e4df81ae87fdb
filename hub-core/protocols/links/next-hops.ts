import type { HubId } from "../../base/types.ts";

/** Each hub with the hubs to which it can send. */
export type LinkGraph = ReadonlyMap<HubId, readonly HubId[]>;

export interface Journey {
  readonly to: HubId;
  /** The hubs that may be the next hop. */
  readonly candidates: readonly HubId[];
  /** Hubs that have already handled the message. */
  readonly avoid: readonly (HubId | null)[];
  readonly hopsLeft: number;
}

/** Returns the candidates with the shortest path to the destination, or null if none has a path that is short enough. */
export function nextHops(graph: LinkGraph, { to, candidates, avoid, hopsLeft }: Journey): readonly HubId[] | null {
  const reached = new Set([to]);
  for (let hops = 1; hops <= hopsLeft; hops++) {
    const layer = [...graph].filter(
      ([hubId, peers]) => !reached.has(hubId) && !avoid.includes(hubId) && peers.some((peer) => reached.has(peer)),
    );
    if (layer.length === 0) break;
    for (const [hubId] of layer) reached.add(hubId);
    const nearest = candidates.filter((hubId) => hubId !== to && reached.has(hubId));
    if (nearest.length > 0) return nearest;
  }
  return null;
}
