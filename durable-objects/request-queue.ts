/**
 * The queue before a hub's step (LOAD-1 to LOAD-4). The platform delivers calls in their order of arrival, and hides those
 * that wait. The hub therefore starts only a few requests in each turn of the event loop. That brings the backlog into
 * this queue, which can order it and refuse it.
 */

import { flowOf } from "../hub-core/base/caller.ts";
import { Admission, CATCHES_UP_MS, STANDING_MS, type Ticket } from "../hub-core/base/load/admission.ts";
import { Demand } from "../hub-core/base/load/demand.ts";
import { overloaded, type Priority } from "../hub-core/base/load/priorities.ts";
import type { Reply } from "../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../hub-core/base/types.ts";
import { REQUESTS } from "../hub-core/features.ts";
import type { HubEvent, IncomingRequest } from "../hub-core/hub/contract.ts";
import { SMALL_ANSWER_BYTES } from "../hub-core/hub/index.ts";
import { checkHeap } from "./heap-check.ts";
import type { Wait } from "./waits.ts";

/** An answer takes several times its size, because it is parsed, copied to the edge and written as JSON. */
export const MAX_ANSWER_BYTES = 8 * 1_024 * 1_024;
/** Frames of links and timers wait behind at most this many requests. */
export const REQUESTS_PER_TURN = 256;
/** How often deadlines are enforced while listings wait for answers that take long. */
const REVIEW_MS: DurationMs = 100;

export interface QueuedHub {
  now(): Millis;
  after(delayMs: DurationMs, callback: () => void): void;
  answerBytes(request: IncomingRequest["request"]): number;
  feed(event: HubEvent): void;
  reply(id: string, reply: Reply): void;
}

class Queued implements Ticket {
  readonly asked: IncomingRequest;
  readonly priority: Priority;
  readonly flow: Ticket["flow"];
  readonly since: Millis;
  readonly bytes: number;
  readonly isSignOfLife: boolean;
  readonly #wait: Wait;
  readonly #isLight: boolean;

  constructor(asked: IncomingRequest, wait: Wait, bytes: number, isLight: boolean) {
    const subject = REQUESTS.keptAliveBy(asked.request);
    this.asked = asked;
    this.priority = REQUESTS.priorityOf(asked.request, bytes);
    this.flow = [...flowOf(asked.caller), subject ?? asked.request.kind];
    this.since = wait.since;
    this.bytes = bytes > SMALL_ANSWER_BYTES ? bytes : 0;
    this.isSignOfLife = subject !== null;
    this.#wait = wait;
    this.#isLight = isLight;
  }

  get deadline(): Millis {
    const { kind } = this.asked.request;
    // An edge in the hub's process is just as late, so it still waits, and would pass the refusal on (LOAD-10).
    if (this.#isLight && this.priority === "read" && this.#wait.deadline > this.since) return Number.POSITIVE_INFINITY;
    // A heartbeat or a renewal is still evidence after its caller has given up.
    return kind === "cluster-heartbeat" || kind === "lease-renew" ? Number.POSITIVE_INFINITY : this.#wait.deadline;
  }
}

export class RequestQueue {
  readonly #hub: QueuedHub;
  readonly #perTurn: number;
  readonly #demand = new Demand();
  readonly #admission = new Admission<Queued>({
    intervalMs: () => (this.#demand.isLight ? CATCHES_UP_MS : STANDING_MS),
    hasRoom: (priority) => this.#left > 0 && (priority !== "listing" || this.#bytes < MAX_ANSWER_BYTES),
    start: (work) => this.#start(work),
    refuse: (work) => void this.#refused.push(work),
  });
  #due: IncomingRequest[] = [];
  #refused: Queued[] = [];
  #delayMs: DurationMs = 0;
  /** Requests that may still start in this turn. */
  #left: number;
  /** Estimated sizes of the large answers that the hub still owes, by request id. */
  readonly #started = new Map<string, number>();
  #bytes = 0;
  /** The part of `#bytes` that is answered. It counts until a later event, by which the answers have been passed on. */
  #answeredBytes = 0;
  #nextTurn: { readonly delayMs: DurationMs } | null = null;

  constructor(hub: QueuedHub, perTurn = REQUESTS_PER_TURN) {
    this.#hub = hub;
    this.#perTurn = perTurn;
    this.#left = perTurn;
  }

  /** Starts the requests that fit in one step. `delayMs` is how long their call has waited before it got here. */
  submit(all: readonly (readonly [IncomingRequest, Wait])[], delayMs: DurationMs = 0): void {
    const now = this.#hub.now();
    this.#delayMs = Math.max(this.#delayMs, delayMs);
    for (const [asked, wait] of all) {
      const work = new Queued(asked, wait, this.#hub.answerBytes(asked.request), this.#demand.isLight);
      this.#demand.arrived(work.priority, now);
      this.#admission.submit(work, now);
    }
    this.#step();
  }

  answered(id: string): void {
    const bytes = this.#started.get(id);
    if (bytes === undefined) return;
    this.#started.delete(id);
    this.#answeredBytes += bytes;
    this.#planTurn();
  }

  #start({ asked, bytes, since, isSignOfLife }: Queued): void {
    this.#left -= 1;
    this.#due.push(asked);
    if (isSignOfLife) this.#delayMs = Math.max(this.#delayMs, this.#hub.now() - since);
    if (bytes === 0) return;
    this.#started.set(asked.id, bytes);
    this.#bytes += bytes;
  }

  #step(): void {
    const asked = this.#due;
    const refused = this.#refused;
    const delayMs = this.#delayMs;
    [this.#due, this.#refused, this.#delayMs] = [[], [], 0];
    for (const { asked, priority } of refused) this.#hub.reply(asked.id, overloaded("hub", priority));
    // A request that its client has cancelled is no sign of overload.
    const shed = refused.filter(({ since, deadline }) => deadline > since).map(({ priority }) => priority);
    if (asked.length + shed.length > 0 || delayMs > REVIEW_MS)
      this.#hub.feed({ kind: "requests", asked, delayMs, shed });
    this.#planTurn();
  }

  /** Sets a timer only if a request waits, because the runtime's timers are expensive. */
  #planTurn(): void {
    if (this.#admission.waiting === 0) return;
    const delayMs = this.#left === 0 || this.#answeredBytes > 0 ? 0 : REVIEW_MS;
    if (this.#nextTurn && this.#nextTurn.delayMs <= delayMs) return;
    const turn = { delayMs };
    this.#nextTurn = turn;
    this.#hub.after(delayMs, () => this.#nextTurn === turn && this.#takeTurn());
  }

  #takeTurn(): void {
    this.#nextTurn = null;
    this.#left = this.#perTurn;
    if (this.#answeredBytes > 0) checkHeap();
    this.#bytes -= this.#answeredBytes;
    this.#answeredBytes = 0;
    this.#admission.resume(this.#hub.now());
    this.#step();
  }
}
