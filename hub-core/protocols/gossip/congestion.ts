/**
 * Decides when the hubs of a large region offer their changes as a backlog, instead of pushing them (GOSSIP-41). These
 * hubs share a thread, and each of them handles every change. Pushes do not wait for their turn, so a few thousand
 * would delay the probes until hubs count as failed, and the adoptions would cause more pushes.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { isDetailKey, type Rumor } from "../../base/wire/catalog.ts";
import type { GroupState } from "./group-state.ts";

const PERIOD_MS: DurationMs = 1_000;
/** The routine changes of its own that a hub pushes in one period. */
export const MAX_OWN_PUSHES = 20;
/** The urgent changes of all origins that a congested hub pushes in one period. */
export const MAX_URGENT_PUSHES = 30;

export interface Deferred {
  readonly rumor: Rumor;
  readonly hops: number;
}

export class Congestion {
  readonly #state: GroupState;
  /** The rumors that were not pushed lately, oldest first. */
  readonly #deferred: (Deferred & { readonly dueAt: Millis })[] = [];
  #period: { readonly since: Millis; own: number; urgent: number } = { since: 0, own: 0, urgent: 0 };

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** True for the records that every hub of a large region gets, in numbers that grow with its clusters. */
  concerns({ origin, key }: Rumor): boolean {
    const { lean, outlines, peers } = this.#state;
    if (!isDetailKey(key) || outlines?.isAbroad(origin) !== false) return false;
    return lean.isLean || [...peers.values()].some(({ isLean }) => isLean);
  }

  /** Counts a new rumor, and returns whether it may be pushed. `isCopying` is true while backlogs are on their way. */
  admits({ origin, priority }: Rumor, isCopying: boolean, { now, health }: Context): boolean {
    if (now - this.#period.since >= PERIOD_MS) this.#period = { since: now, own: 0, urgent: 0 };
    const isCongested = isCopying || now - health.lateAt < PERIOD_MS;
    if (priority === "urgent") return ++this.#period.urgent <= MAX_URGENT_PUSHES || !isCongested;
    return !isCongested && (origin !== this.#state.self.hubId || ++this.#period.own <= MAX_OWN_PUSHES);
  }

  /** Keeps a rumor for one to two periods, so that many become due together. Beyond the limit, it has only its first offer. */
  remember(deferred: Deferred, now: Millis): void {
    const { metrics, queueLimit } = this.#state;
    if (this.#deferred.length >= queueLimit) metrics.dropped("gossip_tracking");
    else this.#deferred.push({ ...deferred, dueAt: (Math.ceil(now / PERIOD_MS) + 1) * PERIOD_MS });
  }

  nextDeadline(): Millis {
    return this.#deferred[0]?.dueAt ?? Number.POSITIVE_INFINITY;
  }

  /** Leaves out the rumors that have been superseded. */
  takeDue(now: Millis): Deferred[] {
    const waiting = this.#deferred.findIndex(({ dueAt }) => dueAt > now);
    const due = this.#deferred.splice(0, waiting < 0 ? this.#deferred.length : waiting);
    return due.filter(({ rumor }) => this.#state.store.get(rumor.origin, rumor.seq));
  }
}
