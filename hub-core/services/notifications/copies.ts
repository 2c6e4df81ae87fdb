/** Merges the copies that hubs publish of each notification, and chooses the slots of this hub's own copies. */
import type { HubId, Millis } from "../../base/types.ts";
import { recipientIn } from "./recipients.ts";
import { MAX_NOTIFICATIONS, type Notification } from "./records.ts";

export interface Copy {
  readonly origin: HubId;
  readonly slot: number;
  readonly notification: Notification;
}

/** With this many copies in the federation, a hub reuses its slots before it takes a new one. */
const ENOUGH_COPIES = 1_000;
/** A delivery outranks everything, so that no hub sends it again. */
const RANKS = { pending: 0, skipped: 1, failed: 2, delivered: 3 } as const;

export const queueOf = ({ namespace, receiver, id }: Pick<Notification, "namespace" | "receiver" | "id">): string =>
  `${namespace}/${receiver}${recipientIn(id)}`;

export class Copies {
  /** The newest state of each notification, oldest first, by `queueOf`. */
  readonly queues: ReadonlyMap<string, readonly Notification[]>;
  readonly newest = new Map<string, Notification>();
  readonly own: readonly Copy[];
  /** The ids of which any hub has a pending copy. */
  readonly #unsettled = new Set<string>();
  readonly #count: number;

  constructor(held: Iterable<Copy>, self: HubId) {
    const all = [...held].sort((a, b) => (a.origin < b.origin ? -1 : Number(a.origin > b.origin)));
    for (const { notification } of all) {
      const known = this.newest.get(notification.id);
      if (!known || outranks(notification, known)) this.newest.set(notification.id, notification);
      if (notification.state === "pending") this.#unsettled.add(notification.id);
    }
    const oldestFirst = [...this.newest.values()].sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1));
    this.queues = Map.groupBy(oldestFirst, queueOf);
    this.own = all.filter(({ origin }) => origin === self);
    this.#count = all.length;
  }

  /**
   * Returns the slot for a copy, and the pending notification that it displaces if nothing else is left. The record of
   * a delivery stays while any hub has a pending copy, which would otherwise be sent again.
   */
  slotFor(id: string): { readonly slot: number; readonly displaced?: Notification } {
    const same = this.own.find(({ notification }) => notification.id === id);
    if (same) return { slot: same.slot };
    const timeOf = ({ notification }: Copy): Millis => notification.at;
    const oldestFirst = this.own.toSorted((a, b) => timeOf(a) - timeOf(b));
    const settled = oldestFirst.find(({ notification }) => !this.#unsettled.has(notification.id));
    const hasRoom = this.own.length < MAX_NOTIFICATIONS;
    if (settled && (!hasRoom || this.#count >= ENOUGH_COPIES)) return { slot: settled.slot };
    // A flood for one receiver must not displace the notifications of another.
    const byQueue = Map.groupBy(oldestFirst, ({ notification }) => queueOf(notification));
    const [oldest] = [...byQueue.values()].sort((a, b) => b.length - a.length)[0] ?? [];
    if (oldest && !hasRoom) return { slot: oldest.slot, displaced: oldest.notification };
    const taken = new Set(this.own.map(({ slot }) => slot));
    let slot = 0;
    while (taken.has(slot)) slot += 1;
    return { slot };
  }
}

function outranks(a: Notification, b: Notification): boolean {
  return (RANKS[a.state] - RANKS[b.state] || a.revision - b.revision) > 0;
}
