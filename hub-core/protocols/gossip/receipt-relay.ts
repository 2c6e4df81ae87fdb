/**
 * Relays the receipts of test messages hop by hop to their origin. A hub resends a receipt until the next hop
 * acknowledges it. The next hop is the neighbour that delivered the test message, or another one if that link is gone.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import type { Random } from "../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Receipt } from "./messages.ts";
import { pages, RECEIPTS_PER_MESSAGE } from "./pages.ts";

export interface ReceiptRelayOptions {
  readonly random: Random;
  readonly resendMs: DurationMs;
  /** Returns the neighbour from which this hub received the test message. */
  readonly reverseHop: (messageId: string) => HubId | undefined;
}

interface Held {
  readonly receipt: Receipt;
  /** The previous hop, to which the receipt returns only from a dead end. Null for this hub's own receipt. */
  readonly from: HubId | null;
  readonly giveUpAt: Millis;
}

interface HandOver {
  readonly to: HubId;
  readonly held: readonly Held[];
  offerAgainAt: Millis;
}

const COALESCE_MS: DurationMs = 3;
/** How long a receipt is retried. It equals the lifetime of a test message. */
const HOLD_MS: DurationMs = 60_000;
/** Maximum number of queued or unacknowledged receipts. At the limit, the oldest queued one is dropped. */
export const MAX_HELD = 4_096;
/** Hop limit for receipts. It exceeds any real path and ends routing loops. */
export const MAX_HAND_OVERS = 32;
/** Batch numbers remembered per neighbour to detect retransmissions. */
const MAX_NUMBERS = 256;

export class ReceiptRelay {
  readonly #options: ReceiptRelayOptions;
  #waiting: Held[] = [];
  #offerAt: Millis = Number.POSITIVE_INFINITY;
  readonly #offered = new Map<number, HandOver>();
  readonly #numbersOf = new Map<HubId, Set<number>>();
  readonly #neighbours = new Set<HubId>();
  #number: number;

  constructor(options: ReceiptRelayOptions) {
    this.#options = options;
    // Start at a random number, so that batches after a restart are not mistaken for retransmissions.
    this.#number = options.random.uint32();
  }

  peerUp(hubId: HubId): void {
    this.#neighbours.add(hubId);
  }

  /** Requeues the receipts that the lost peer had not acknowledged. */
  peerDown(hubId: HubId, now: Millis): void {
    this.#neighbours.delete(hubId);
    this.#numbersOf.delete(hubId);
    for (const [number, handOver] of this.#offered) if (handOver.to === hubId) this.#takeBack(number, handOver, now);
  }

  /** Queues a receipt for relaying. `from` is the previous hop, or null for this hub's own receipt. */
  take(receipt: Receipt, from: HubId | null, ctx: Context): void {
    if (receipt.handOvers >= MAX_HAND_OVERS)
      return ctx.log("warn", "gossip_receipt_lost", { message_id: receipt.messageId });
    this.#hold({ receipt, from, giveUpAt: ctx.now + HOLD_MS });
    this.#offerAt = Math.min(this.#offerAt, ctx.now + COALESCE_MS);
  }

  /** Returns false for a batch that was already received and is resent because our acknowledgement was lost. */
  isNew(from: HubId, number: number): boolean {
    const numbers = this.#numbersOf.get(from) ?? new Set<number>();
    this.#numbersOf.set(from, numbers);
    if (numbers.has(number)) return false;
    numbers.add(number);
    if (numbers.size <= MAX_NUMBERS) return true;
    for (const oldest of numbers) {
      numbers.delete(oldest);
      break;
    }
    return true;
  }

  acknowledged(from: HubId, number: number): void {
    if (this.#offered.get(number)?.to === from) this.#offered.delete(number);
  }

  nextDeadline(): Millis {
    let next = this.#offerAt;
    for (const { offerAgainAt } of this.#offered.values()) next = Math.min(next, offerAgainAt);
    return next;
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    for (const [number, handOver] of this.#offered) {
      if (handOver.offerAgainAt > now) continue;
      if (ctx.connected(handOver.to) && handOver.held.some(({ giveUpAt }) => giveUpAt > now)) {
        this.#offer(number, handOver, ctx);
      } else this.#takeBack(number, handOver, now);
    }
    if (this.#offerAt <= now) this.#offerWaiting(ctx);
  }

  #offerWaiting(ctx: Context): void {
    const { now } = ctx;
    const held = this.#waiting.filter(({ giveUpAt }) => giveUpAt > now);
    this.#waiting = [];
    const byNextHop = Map.groupBy(held, (each) => this.#nextHop(each, ctx));
    for (const [to, receipts] of byNextHop) {
      if (to === null) {
        this.#waiting.push(...receipts);
        continue;
      }
      for (const page of pages(receipts, RECEIPTS_PER_MESSAGE)) {
        this.#number += 1;
        const handOver = { to, held: page, offerAgainAt: now };
        this.#offered.set(this.#number, handOver);
        this.#offer(this.#number, handOver, ctx);
      }
    }
    this.#offerAt = this.#waiting.length > 0 ? now + this.#options.resendMs : Number.POSITIVE_INFINITY;
  }

  #offer(number: number, handOver: HandOver, ctx: Context): void {
    handOver.offerAgainAt = ctx.now + this.#options.resendMs;
    const receipts = handOver.held.map(({ receipt }) => ({ ...receipt, handOvers: receipt.handOvers + 1 }));
    ctx.send(handOver.to, { kind: "test-receipts", number, receipts });
  }

  #takeBack(number: number, { held }: HandOver, now: Millis): void {
    this.#offered.delete(number);
    for (const each of held) if (each.giveUpAt > now) this.#hold(each);
    if (this.#waiting.length > 0) this.#offerAt = Math.min(this.#offerAt, now + COALESCE_MS);
  }

  #hold(held: Held): void {
    let offered = 0;
    for (const handOver of this.#offered.values()) offered += handOver.held.length;
    this.#waiting.push(held);
    if (this.#waiting.length + offered > MAX_HELD) this.#waiting.shift();
  }

  /**
   * Prefers the origin itself, then the reverse path of the test message, then a random neighbour. Returns null if none
   * is linked.
   */
  #nextHop({ receipt, from }: Held, out: Outbox): HubId | null {
    if (out.connected(receipt.origin)) return receipt.origin;
    const reverse = this.#options.reverseHop(receipt.messageId);
    const back = reverse !== undefined && out.connected(reverse) ? reverse : null;
    if (back !== null && back !== from) return back;
    const others = [...this.#neighbours].filter((hubId) => hubId !== from && out.connected(hubId));
    // A region's only local hub has no other way than back to its parent.
    return this.#options.random.pick(others) ?? back;
  }
}
