/** Remembers whether hubs answer this isolate, and how often they want to be called. */
import type { Reply } from "../../../hub-core/base/problem.ts";
import { CROWDED_WAIT_MS } from "../../../hub-core/base/time/edge-pace.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { within } from "../../../lib/waits.ts";
import type { Held } from "./held-catalog.ts";
import type { Replica } from "./replica.ts";
import type { Sources } from "./sources.ts";

/** Longer than a sync that gets no answer and the pause after it, so that requests do not wait between two of them. */
const OUTAGE_MS: DurationMs = 12_000;
/** The waits for a flag that the edge lacks. The usual one leaves time to get past one silent hub. */
const READ_WAITS = { usualMs: 4_000, whileSilentMs: 200 };
/** After a read has been given up, the other flags of that visit come within this time. */
const ONE_VISIT_MS: DurationMs = 1_000;

export class HubContact {
  readonly #replica: Replica;
  readonly #sources: Sources;
  #hasHeard = false;
  #unansweredAt: Millis | null = null;
  #waitMs: DurationMs = 0;
  #answers = 0;
  /** When a read was last given up, and when one has last waited its full time. Any answer of a hub resets both. */
  #gaveUpAt: Millis = -Infinity;
  #timedOutAt: Millis = -Infinity;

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

  /** Whether a flag should wait for no sync, because a read has just waited in vain. */
  hasTimedOut(now: Millis): boolean {
    return Math.abs(now - this.#timedOutAt) < OUTAGE_MS;
  }

  /** Reads a flag at the hubs, and returns null if they do not answer. While they hang, a visit waits only once (ROUTE-110). */
  async awaitRead<T>(read: () => Promise<Reply<T>>): Promise<Reply<T> | null> {
    const startedAt = Date.now();
    const isSilent = (): boolean => this.isInOutage(Date.now()) || this.hasTimedOut(Date.now());
    if (isSilent() && Math.abs(startedAt - this.#gaveUpAt) < ONE_VISIT_MS) return null;
    const answers = this.#answers;
    const reading = read();
    // An outage may be noticed during the wait.
    for (let waitedMs = 0; waitedMs < READ_WAITS.usualMs; waitedMs += READ_WAITS.whileSilentMs) {
      const reply = await within(READ_WAITS.whileSilentMs, reading);
      if (reply && (reply.ok || reply.problem.code !== "hub_unreachable")) this.#noteReply();
      else if (isSilent()) {
        this.#gaveUpAt = Date.now();
        return null;
      }
      if (reply) return reply;
    }
    if (answers === this.#answers) this.#gaveUpAt = this.#timedOutAt = Date.now();
    return null;
  }

  #noteReply(): void {
    this.#answers += 1;
    this.#gaveUpAt = this.#timedOutAt = -Infinity;
  }

  noteAnswer(waitMs: DurationMs): void {
    this.#noteReply();
    this.#hasHeard = true;
    this.#unansweredAt = null;
    this.#waitMs = waitMs;
  }

  /** Notes when this isolate or another one has waited in vain. Null ends the outage. */
  noteOutage(at: Millis | null): void {
    this.#unansweredAt = at;
  }
}
