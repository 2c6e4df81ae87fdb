/** A bounded list of hubs to redial round-robin, because they have failed or were never reached. */
import type { HubId, HubIdentity, Millis } from "../../base/types.ts";

export const MAX_CONTACTS = 256;

interface Contact {
  /** A pinned contact never expires. Seeds, the parent and children are pinned. */
  readonly pinned: boolean;
  readonly since: Millis;
}

export class Contacts {
  readonly #contacts = new Map<HubId, Contact>();
  #lastDialled: HubId | null = null;

  get size(): number {
    return this.#contacts.size;
  }

  /** Adds a contact. Returns false if the list is full, unless the contact is pinned and can evict an unpinned one. */
  add(hub: HubIdentity, pinned: boolean, now: Millis): boolean {
    const known = this.#contacts.get(hub.hubId);
    if (!known && this.#contacts.size >= MAX_CONTACTS && !(pinned && this.#dropOneUnpinned())) return false;
    this.#contacts.set(hub.hubId, { pinned: pinned || (known?.pinned ?? false), since: now });
    return true;
  }

  isPinned(id: HubId): boolean {
    return this.#contacts.get(id)?.pinned ?? false;
  }

  all(): IterableIterator<HubId> {
    return this.#contacts.keys();
  }

  /** Removes unpinned contacts that were added before `before`. */
  expire(before: Millis): void {
    for (const [id, contact] of this.#contacts) {
      if (!contact.pinned && contact.since < before) this.#contacts.delete(id);
    }
  }

  /** Picks the next candidate, round-robin in id order. */
  next(candidates: readonly HubId[]): HubId | undefined {
    const sorted = [...candidates].sort();
    const last = this.#lastDialled;
    const next = (last === null ? undefined : sorted.find((id) => id > last)) ?? sorted[0];
    if (next !== undefined) this.#lastDialled = next;
    return next;
  }

  #dropOneUnpinned(): boolean {
    for (const [id, contact] of this.#contacts) {
      if (!contact.pinned) return this.#contacts.delete(id);
    }
    return false;
  }
}
