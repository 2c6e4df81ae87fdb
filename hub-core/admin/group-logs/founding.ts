/** Finds out who could hold a group's log. A parent without a log must ask them all before it founds one (RAFT-36). */
import {
  type DurationMs,
  downGroupOf,
  type GroupId,
  type HubId,
  type HubIdentity,
  type Millis,
} from "../../base/types.ts";
import { type HubRecord, isGone, type MemberState } from "../../base/wire/catalog.ts";
import type { AdminParts } from "../hub-parts.ts";

/** Time allowed for learning about hubs that are not in the federation file. */
export const ARRIVAL_MS: DurationMs = 500;

export interface Peer {
  readonly hubId: HubId;
  /** Null if only its address is known. */
  readonly state: MemberState | null;
  readonly lineage: number | null;
}

/** Returns the id of the log that a hub holds: 0 if it has none, and null if that is unknown. */
export function lineageIn(record: HubRecord | null | undefined, group: GroupId): number | null {
  return !record?.replica ? null : (record.logs.find((log) => log.group === group)?.lineage ?? 0);
}

/** The other hubs of a group, including those that this hub knows only from its storage or from another group. */
export function peersIn(hub: Pick<AdminParts, "known" | "registry">, group: GroupId, parent: HubId): Peer[] {
  return hub
    .known()
    .filter((other) => other.hubId === parent || other.parent === parent)
    .map(({ hubId }) => {
      const view = hub.registry.catalog.hub(hubId);
      return { hubId, state: view?.state ?? null, lineage: lineageIn(view?.record, group) };
    });
}

type FoundingParts = Pick<AdminParts, "config" | "groups" | "known" | "now" | "registry" | "self">;

export class Founding {
  readonly #hub: FoundingParts;
  readonly #silentSeeds: Set<string>;
  #informedSince: Millis | null = null;

  constructor(hub: FoundingParts, seedUrls: readonly string[]) {
    this.#hub = hub;
    this.#silentSeeds = new Set(seedUrls);
  }

  introduced(hubs: readonly HubIdentity[]): void {
    for (const { address } of hubs) this.#silentSeeds.delete(address);
  }

  /** The hubs that must report that they have no log. A seed is listed by its URL until its hub is known. */
  witnesses(group: GroupId): string[] {
    const { config, self } = this.#hub;
    const known = this.#hub.known();
    const seeds = this.#unknownSeeds(known);
    // Nodes usually share their seeds, so these are what the parent waits for.
    if (group !== downGroupOf(self)) return seeds;
    const children = peersIn(this.#hub, group, self.hubId)
      .filter(({ hubId, state, lineage }) => state !== "left" || lineage || config.named.includes(hubId))
      .map(({ hubId }) => hubId);
    // A local hub proves that its regional hub exists.
    const implied = known.flatMap(({ tier, parent }) =>
      self.tier === "global" && tier === "local" && !known.some(({ hubId }) => hubId === parent) ? (parent ?? []) : [],
    );
    return [...new Set([...children, ...implied, ...seeds, ...this.#unaskedParent()])];
  }

  #unknownSeeds(known: readonly HubIdentity[]): string[] {
    return [...this.#silentSeeds].filter((url) => ![this.#hub.self, ...known].some(({ address }) => address === url));
  }

  /** No file names the children of a regional node, but the global group has their records. */
  #unaskedParent(): HubId[] {
    const { config, groups, now, registry, self } = this.#hub;
    if (self.parent === null || config.named.includes(self.parent)) return [];
    const above = groups.find(({ role }) => role === "up");
    const others = (above?.membership.members() ?? []).flatMap(({ identity: { hubId }, state }) =>
      hubId === self.hubId || isGone(state) ? [] : [hubId],
    );
    const isInformed = above?.gossip.comparedAt && others.length > 0 && others.every((id) => registry.hasLogOf(id));
    this.#informedSince = isInformed ? (this.#informedSince ?? now) : null;
    return now - (this.#informedSince ?? now) >= ARRIVAL_MS ? [] : [self.parent];
  }
}
