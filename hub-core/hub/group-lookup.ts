/**
 * Finds another hub's identity and the group that we share with it. Two hubs share at most one group: their configured
 * one, or else the one that either has joined as an acting coordinator.
 */
import type { CatalogView } from "../base/machine/catalog-view.ts";
import type { HubId, HubIdentity } from "../base/types.ts";
import type { Leadership } from "../base/wire/catalog.ts";
import type { Directory } from "./directory.ts";
import type { Group } from "./group.ts";

export interface GroupLookupOptions {
  readonly directory: Directory;
  readonly catalog: () => CatalogView;
  /** True if the hub's region was removed from the federation. */
  readonly isRemoved: (hub: HubIdentity) => boolean;
}

export class GroupLookup {
  /** The parent's group comes first, and a group joined as an acting coordinator comes last. */
  groups: readonly Group[] = [];
  readonly #o: GroupLookupOptions;
  /** The group of each linked peer. */
  readonly #groupOfLink = new Map<HubId, Group>();

  constructor(options: GroupLookupOptions) {
    this.#o = options;
  }

  /**
   * Returns the group shared with `hub`. `standsIn` is its claim to be an acting coordinator, by default from
   * membership.
   */
  groupFor(hub: HubIdentity, standsIn: Leadership | null = this.#roleOf(hub.hubId)): Group | undefined {
    if (this.#o.isRemoved(hub)) return undefined;
    const own = this.groups.find((group) => isIn(group, hub.hubId, hub.parent));
    if (own || !standsIn || standsIn.parent !== hub.parent || this.#isSuperseded(hub.hubId, standsIn)) return own;
    return this.groups.find((group) => isIn(group, standsIn.parent, standsIn.above));
  }

  /** True if `hub` could join one of our groups as an acting coordinator, because its parent is a member. */
  mayStandIn(hub: HubIdentity): boolean {
    const { parent, tier } = hub;
    if (tier !== "local" || this.#o.isRemoved(hub)) return false;
    const leader = parent === null ? undefined : this.find(parent);
    // If we do not know the parent, let the hub present its claim.
    return parent !== null && (leader === undefined || this.groupFor(leader) !== undefined);
  }

  /** Looks up a hub's identity in membership, then in the directory, then in the catalog. */
  find(id: HubId): HubIdentity | undefined {
    for (const { membership } of this.groups) {
      const member = membership.member(id);
      if (member) return member.identity;
    }
    return this.#o.directory.find(id) ?? this.#o.catalog().hub(id);
  }

  groupOfPeer(peer: HubId): Group | undefined {
    const linked = this.#groupOfLink.get(peer);
    if (linked) return linked;
    const hub = this.find(peer);
    return hub && this.groupFor(hub);
  }

  linked(peer: HubId, group: Group): void {
    this.#groupOfLink.set(peer, group);
  }

  unlinked(peer: HubId): void {
    this.#groupOfLink.delete(peer);
  }

  linkedIn(group: Group): ReadonlySet<HubId> {
    return new Set([...this.#groupOfLink].flatMap(([peer, of]) => (of === group ? [peer] : [])));
  }

  #roleOf(id: HubId): Leadership | null {
    for (const { membership } of this.groups) {
      const member = membership.member(id);
      if (member?.standsIn && member.state !== "left") return member.standsIn;
    }
    return null;
  }

  /** True if membership or the catalog shows another coordinator with a higher term. */
  #isSuperseded(id: HubId, { parent, term }: Leadership): boolean {
    const inGroup = this.groups
      .flatMap(({ membership }) => membership.members())
      .some(
        ({ identity, state, standsIn }) =>
          identity.hubId !== id && isPresent(state) && standsIn?.parent === parent && standsIn.term > term,
      );
    const told = this.#o.catalog().coordinatorOf(parent);
    return inGroup || (told !== null && told.hubId !== id && told.term > term);
  }
}

function isIn(group: Group, hub: HubId, parent: HubId | null): boolean {
  return group.parent !== null && (hub === group.parent || parent === group.parent);
}

function isPresent(state: string): boolean {
  return state !== "failed" && state !== "left";
}
