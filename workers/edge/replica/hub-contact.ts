/** Remembers whether hubs answer this isolate, and how often they want to be called. */
import { CROWDED_WAIT_MS } from "../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Held } from "./held-catalog.ts";
import type { Replica } from "./replica.ts";
import type { Sources } from "./sources.ts";

/** Longer than a sync that gets no answer and the pause after it, so that requests do not wait between two of them. */
const OUTAGE_MS: DurationMs = 12_000;

export class HubContact {
  readonly #replica: Replica;
  readonly #sources: Sources;
  #hasHeard = false;
  #unansweredAt: Millis | null = null;
  #waitMs: DurationMs = 0;

  constructor(replica: Replica, sources: Sources) {
    this.#replica = replica;
    this.#sources = sources;
  }

  /** False while the isolate has only the copies of others. */
  get hasHeard(): boolean {
    return this.#hasHeard;
  }

  /** When an isolate of this data centre has last waited in vain. Null once a hub has answered. */
  get unansweredAt(): Millis | null {
    return this.#unansweredAt;
  }

  /** The pause between syncs that the hub asks for. */
  get waitMs(): DurationMs {
    return this.#waitMs;
  }

  get isCrowded(): boolean {
    return this.#waitMs > CROWDED_WAIT_MS;
  }

  /** A removed region may never get another update, so its edge uses its replica only while it follows another region. */
  get isAbandoned(): boolean {
    return this.#sources.isRemoved && this.#unansweredAt !== null;
  }

  /** The mirror, unless the isolate has none or is abandoned. */
  get usable(): Held | null {
    return this.isAbandoned ? null : this.#replica.held;
  }

  /** Whether the hubs have failed so recently that a request should use the last copy at once. */
  isInOutage(now: Millis): boolean {
    return this.#replica.held !== null && Math.abs(now - (this.#unansweredAt ?? -Infinity)) < OUTAGE_MS;
  }

  noteAnswer(waitMs: DurationMs): void {
    this.#hasHeard = true;
    this.#unansweredAt = null;
    this.#waitMs = waitMs;
  }

  /** Notes when this isolate or another one has waited in vain. Null ends the outage. */
  noteOutage(at: Millis | null): void {
    this.#unansweredAt = at;
  }
}
