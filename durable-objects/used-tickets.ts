/** Lets each browser ticket be used once, also across a restart of the hub. */
import type { Millis } from "../hub-core/base/types.ts";
import type { Redemption } from "./deployment/index.ts";
import { ReplayGuard } from "./links/index.ts";

/** Tickets share a table with peer tokens but have their own limit, so that users cannot lock peers out. */
const PREFIX = "ticket:";

export function withoutTickets(stored: ReadonlyMap<string, Millis>): Map<string, Millis> {
  return new Map([...stored].filter(([id]) => !id.startsWith(PREFIX)));
}

type Remember = (id: string, expiresAt: Millis, now: Millis) => void;

export class UsedTickets {
  readonly #guard: ReplayGuard;
  readonly #remember: Remember;

  constructor(stored: ReadonlyMap<string, Millis>, remember: Remember) {
    this.#guard = new ReplayGuard(stored);
    this.#remember = remember;
  }

  /**
   * Marks a ticket as used. Expiry is checked with this hub's clock, so that a ticket cannot be accepted again after
   * the hub has forgotten it.
   */
  redeem(ticketId: string, expiresAt: Millis, now: Millis): Redemption {
    const id = PREFIX + ticketId;
    if (expiresAt <= now) return "expired";
    if (!this.#guard.accept(id, expiresAt, now)) return this.#guard.has(id) ? "used" : "full";
    this.#remember(id, expiresAt, now);
    return "accepted";
  }
}
