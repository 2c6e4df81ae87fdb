/**
 * Test messages measure propagation. Each is an ordinary rumor, and every hub that applies it returns a receipt. A hub
 * has one instance for both of its groups, because receipts cross the whole federation.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { Random } from "../../base/random.ts";
import {
  type DurationMs,
  type HubId,
  type HubIdentity,
  type Json,
  type Millis,
  unreachable,
} from "../../base/types.ts";
import type { Rumor, TestRecord } from "../../base/wire/catalog.ts";
import type { Receipt, ReceiptMessage } from "./messages.ts";
import { ReceiptRelay } from "./receipt-relay.ts";

/** Lifetime of a test message in its origin's log. */
export const TEST_MESSAGE_TTL_MS: DurationMs = 60_000;

export interface TestMessagesOptions {
  readonly self: HubIdentity;
  readonly random: Random;
  /** Maximum number of remembered tests, applied separately to started and received ones. The oldest is evicted. */
  readonly limit: number;
  /** Delay before an unacknowledged receipt is resent, normally the repair interval. */
  readonly resendMs?: DurationMs;
}

/** The body of `GET /api/gossip/test-message/{id}`. */
export interface TestReport {
  readonly message_id: string;
  readonly started_at: string;
  readonly age_ms: DurationMs;
  readonly complete: boolean;
  readonly delivered: readonly { readonly hub_id: HubId; readonly after_ms: DurationMs; readonly hops: number }[];
  readonly missing: readonly HubId[];
}

/** The answer to `POST /api/gossip/test-message`. */
export interface TestStarted {
  readonly message_id: string;
  readonly expected: readonly HubId[];
}

interface StartedTest {
  /** `Idempotency-Key` of the request, when it had one. */
  readonly key: string | undefined;
  /** The payload, encoded as JSON. */
  readonly payload: string;
  readonly startedAt: Millis;
  readonly expected: readonly HubId[];
  readonly delivered: Map<HubId, { readonly afterMs: DurationMs; readonly hops: number }>;
}

const RESEND_MS: DurationMs = 1_000;
/** Maximum number of receipts per test, well above the number of hubs in a federation. */
const MAX_DELIVERED = 4_096;

export class TestMessages {
  readonly #self: HubId;
  readonly #random: Random;
  readonly #limit: number;
  readonly #started = new Map<string, StartedTest>();
  /** For each test received from another hub, the neighbour that delivered it. */
  readonly #broughtBy = new Map<string, HubId>();
  readonly #relay: ReceiptRelay;

  constructor({ self, random, limit, resendMs = RESEND_MS }: TestMessagesOptions) {
    this.#self = self.hubId;
    this.#random = random;
    this.#limit = limit;
    this.#relay = new ReceiptRelay({ random, resendMs, reverseHop: (messageId) => this.#broughtBy.get(messageId) });
  }

  /**
   * Starts a test. The caller must publish the record under `recordKeys.test(messageId)`, expiring after
   * `TEST_MESSAGE_TTL_MS`.
   */
  start(
    payload: Json,
    expected: readonly HubId[],
    now: Millis,
    key?: string,
  ): { messageId: string; record: TestRecord } {
    const messageId = [this.#random.uint32(), this.#random.uint32()]
      .map((word) => word.toString(16).padStart(8, "0"))
      .join("");
    const test: StartedTest = {
      key,
      payload: JSON.stringify(payload),
      startedAt: now,
      expected: [...expected],
      delivered: new Map(),
    };
    if (expected.includes(this.#self)) test.delivered.set(this.#self, { afterMs: 0, hops: 0 });
    this.#started.set(messageId, test);
    forgetOldest(this.#started, this.#limit);
    return { messageId, record: { kind: "test", messageId, payload, startedAt: now } };
  }

  /** Finds the test that was started with this idempotency key, and its payload as JSON. */
  startedWith(key: string): { readonly started: TestStarted; readonly payload: string } | undefined {
    for (const [message_id, test] of this.#started) {
      if (test.key === key) return { started: { message_id, expected: test.expected }, payload: test.payload };
    }
    return undefined;
  }

  /** Sends a receipt towards the origin when a test message from another hub is applied. */
  applied(rumor: Rumor, from: HubId | null, hops: number, ctx: Context): void {
    if (rumor.body.kind !== "test" || from === null || rumor.origin === this.#self) return;
    const { messageId, startedAt } = rumor.body;
    if (this.#broughtBy.has(messageId)) return;
    this.#broughtBy.set(messageId, from);
    forgetOldest(this.#broughtBy, this.#limit);
    const afterMs = Math.max(0, ctx.now - startedAt);
    const receipt: Receipt = { messageId, origin: rumor.origin, hubId: this.#self, afterMs, hops, handOvers: 0 };
    this.#relay.take(receipt, null, ctx);
  }

  receive(from: HubId, message: ReceiptMessage, ctx: Context): void {
    switch (message.kind) {
      case "test-receipts":
        ctx.send(from, { kind: "test-receipts-ack", number: message.number });
        if (!this.#relay.isNew(from, message.number)) return;
        for (const receipt of message.receipts) {
          if (receipt.origin === this.#self) this.#arrived(receipt, ctx.now);
          else this.#relay.take(receipt, from, ctx);
        }
        return;
      case "test-receipts-ack":
        return this.#relay.acknowledged(from, message.number);
      default:
        return unreachable(message);
    }
  }

  /** Registers a linked hub as a fallback next hop for receipts. */
  peerUp(hubId: HubId): void {
    this.#relay.peerUp(hubId);
  }

  peerDown(hubId: HubId, now: Millis): void {
    this.#relay.peerDown(hubId, now);
  }

  tick(ctx: Context): void {
    this.#relay.tick(ctx);
  }

  nextDeadline(): Millis {
    return this.#relay.nextDeadline();
  }

  /** Undefined for a test that this hub did not start, or has forgotten. */
  report(messageId: string, now: Millis): TestReport | undefined {
    const test = this.#started.get(messageId);
    if (!test) return undefined;
    const delivered = [...test.delivered]
      .map(([hub_id, { afterMs, hops }]) => ({ hub_id, after_ms: afterMs, hops }))
      .sort((a, b) => a.after_ms - b.after_ms || (a.hub_id < b.hub_id ? -1 : 1));
    const missing = test.expected.filter((hubId) => !test.delivered.has(hubId)).sort();
    return {
      message_id: messageId,
      started_at: new Date(test.startedAt).toISOString(),
      age_ms: Math.max(0, now - test.startedAt),
      complete: missing.length === 0,
      delivered,
      missing,
    };
  }

  #arrived({ messageId, hubId, afterMs, hops }: Receipt, now: Millis): void {
    const test = this.#started.get(messageId);
    if (!test || test.delivered.has(hubId) || test.delivered.size >= MAX_DELIVERED) return;
    // The receiver's clock may be skewed, so cap the delay at the time that the receipt took to arrive.
    test.delivered.set(hubId, { afterMs: Math.min(afterMs, Math.max(0, now - test.startedAt)), hops });
  }
}

function forgetOldest(map: Map<string, unknown>, limit: number): void {
  if (map.size <= limit) return;
  for (const oldest of map.keys()) {
    map.delete(oldest);
    return;
  }
}
