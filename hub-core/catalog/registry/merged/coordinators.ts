/**
 * Tracks which hubs claim to coordinate each group. A group is identified by its configured parent. The live claimant
 * with the highest term wins. Without a claim, the parent coordinates while it is alive.
 */
import type { HubId } from "../../../base/types.ts";
import type { HubRecord, Leadership } from "../../../base/wire/catalog.ts";

export class Coordinators {
  /** Claims by parent id, then by claimant. */
  readonly #claims = new Map<HubId, Map<HubId, Leadership>>();
  readonly #claimed = new Map<HubId, readonly HubId[]>();

  /** Replaces a hub's claims and returns the parents of the affected groups. */
  set(hub: HubId, record: HubRecord | null): readonly HubId[] {
    // A hub may coordinate only its own children or its parent's group.
    const claims = (record?.leads ?? []).filter(({ parent }) => parent === hub || parent === record?.parent);
    const before = this.#claimed.get(hub) ?? [];
    const after = claims.map(({ parent }) => parent);
    if (before.length === 0 && after.length === 0) return [];
    for (const parent of before) this.#claims.get(parent)?.delete(hub);
    for (const claim of claims) {
      this.#claims.getOrInsertComputed(claim.parent, () => new Map<HubId, Leadership>()).set(hub, claim);
    }
    if (after.length === 0) this.#claimed.delete(hub);
    else this.#claimed.set(hub, after);
    return [...new Set([...before, ...after])];
  }

  /** Returns the parents of the groups that `hub` claims to coordinate. */
  claimedBy(hub: HubId): readonly HubId[] {
    return this.#claimed.get(hub) ?? [];
  }

  /** Returns the claim with the highest term among the hubs that satisfy `isFit`. */
  newest(parent: HubId, isFit: (hub: HubId) => boolean): { readonly hubId: HubId; readonly claim: Leadership } | null {
    let best: { hubId: HubId; claim: Leadership } | null = null;
    for (const [hubId, claim] of this.#claims.get(parent) ?? []) {
      const wins = !best || claim.term > best.claim.term || (claim.term === best.claim.term && hubId < best.hubId);
      if (wins && isFit(hubId)) best = { hubId, claim };
    }
    return best;
  }
}
