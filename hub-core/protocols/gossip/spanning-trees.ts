/**
 * Plumtree's eager links (Leitão 2007, §3), with one tree per origin. A tree consists of the links that delivered the
 * origin's rumors first. A single shared tree would give most origins long paths. Building a tree costs one flood.
 */
import type { HubId } from "../../base/types.ts";

interface Tree {
  /** The peer that delivers this origin's rumors, or this hub if the rumors enter the group here. */
  parent: HubId | null;
  /** Peers that exchange only announcements for this origin. All other peers are eager. */
  readonly lazy: Set<HubId>;
  /** Higher for a more recently used tree. */
  used: number;
}

/** Maximum number of trees. The least recently used tree is evicted, and its origin's next rumor is flooded again. */
export const MAX_TREES = 1_024;

export class SpanningTrees {
  readonly #self: HubId;
  readonly #byOrigin = new Map<HubId, Tree>();
  #uses = 0;

  constructor(self: HubId) {
    this.#self = self;
  }

  isEager(origin: HubId, peer: HubId): boolean {
    return !this.#byOrigin.get(origin)?.lazy.has(peer);
  }

  /**
   * True if the origin's rumors are pushed to `peer`. A rumor that arrived by anti-entropy must not go back to the
   * parent, which would prune the link as redundant and cut off this subtree.
   */
  isChild(origin: HubId, peer: HubId): boolean {
    const tree = this.#byOrigin.get(origin);
    return !tree || (tree.parent !== peer && !tree.lazy.has(peer));
  }

  /**
   * Makes this hub the root of the origin's tree, because the rumors are its own or are relayed from its other group.
   */
  root(origin: HubId): void {
    this.#tree(origin).parent = this.#self;
  }

  /**
   * Makes `peer` the parent after it pushed a new rumor. A late push on a pruned link does not replace an existing
   * parent.
   */
  delivered(origin: HubId, peer: HubId): void {
    const tree = this.#tree(origin);
    if (tree.parent !== null && tree.lazy.has(peer)) return;
    tree.lazy.delete(peer);
    tree.parent = peer;
  }

  /** Records that `peer` pushed a duplicate. Returns true if it should be sent a prune. */
  redundant(origin: HubId, peer: HubId): boolean {
    const tree = this.#tree(origin);
    // The first copy came by anti-entropy or a graft, so the tree may have no parent yet.
    tree.parent ??= peer;
    if (tree.parent === peer) return false;
    tree.lazy.add(peer);
    return true;
  }

  graft(origin: HubId, peer: HubId): void {
    this.#byOrigin.get(origin)?.lazy.delete(peer);
  }

  prune(origin: HubId, peer: HubId): void {
    const tree = this.#tree(origin);
    tree.lazy.add(peer);
    if (tree.parent === peer) tree.parent = null;
  }

  /**
   * Removes a peer. Returns the origins for which it was the parent, each with the lazy peers that the caller must now
   * graft.
   */
  leave(peer: HubId): Map<HubId, HubId[]> {
    const orphaned = new Map<HubId, HubId[]>();
    for (const [origin, tree] of this.#byOrigin) {
      tree.lazy.delete(peer);
      if (tree.parent !== peer) continue;
      tree.parent = null;
      if (tree.lazy.size > 0) orphaned.set(origin, [...tree.lazy]);
      tree.lazy.clear();
    }
    return orphaned;
  }

  get size(): number {
    return this.#byOrigin.size;
  }

  #tree(origin: HubId): Tree {
    const known = this.#byOrigin.get(origin);
    if (!known && this.#byOrigin.size === MAX_TREES) this.#evict();
    const tree = known ?? { parent: null, lazy: new Set(), used: 0 };
    if (!known) this.#byOrigin.set(origin, tree);
    tree.used = ++this.#uses;
    return tree;
  }

  #evict(): void {
    const [origin] = [...this.#byOrigin].reduce((oldest, each) => (each[1].used < oldest[1].used ? each : oldest));
    this.#byOrigin.delete(origin);
  }
}
