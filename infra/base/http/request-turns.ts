/**
 * Starts only a few requests in each turn of the event loop, and lets the others wait in fair order.
 *
 * Node accepts one connection in each turn. If a turn served a thousand busy connections, a new visitor would wait for
 * many seconds in the kernel's queue. So while connections arrive, turns do nothing but accept them. Even refusals wait,
 * because their clients would fill the next turn with new requests.
 */
import { Admission, STANDING_MS, type Ticket } from "../../../hub-core/base/load/admission.ts";
import { type Handler, type Incoming, ownAnswer } from "./incoming.ts";

export const STARTS_PER_TURN = 32;
/** The most turns in a row that only accept. Other turns earn them back, so that a flood of connections stops no service. */
export const ACCEPTING_TURNS = { most: 2_048, earned: 2 * STARTS_PER_TURN };
/** A refusal costs nearly as much as forwarding, so refusing from a shorter queue would only serve fewer visitors. */
const HARMLESS_QUEUE = 2_048;
const HARMLESS_WAIT_MS = 3_000;
const WAITS_AT_MOST_MS = 10_000;
const LOG_EVERY_MS = 10_000;
const REFUSAL = "Service Unavailable: this server is overloaded, and has not passed the request on\n";

interface Waiting extends Ticket {
  readonly incoming: Incoming;
}

export class RequestTurns {
  readonly #admission: Admission<Waiting>;
  #left = STARTS_PER_TURN;
  #hasAccepted = false;
  #acceptingTurns = ACCEPTING_TURNS.most;
  readonly #toRefuse: Incoming[] = [];
  #isTurnPlanned = false;
  #refused = 0;

  constructor(handler: Handler) {
    this.#admission = new Admission({
      intervalMs: (waiting, waitedMs) =>
        waiting < HARMLESS_QUEUE && waitedMs < HARMLESS_WAIT_MS ? Infinity : STANDING_MS,
      hasRoom: () => this.#left > 0,
      start: ({ incoming }) => {
        if (incoming.aborted) return;
        this.#left -= 1;
        void incoming.runWith(handler);
      },
      refuse: ({ incoming }) => void this.#toRefuse.push(incoming),
    });
  }

  accepted(): void {
    this.#hasAccepted = true;
  }

  submit(incoming: Incoming): void {
    const { headers, address } = incoming;
    const since = performance.now();
    // Behind a proxy, all visitors have its address.
    const flow = [headers.get("host") ?? "", address, headers.get("x-forwarded-for") ?? ""];
    this.#admission.submit({ incoming, priority: "read", flow, since, deadline: since + WAITS_AT_MOST_MS }, since);
    this.#planTurn();
  }

  #planTurn(): void {
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    setImmediate(() => {
      this.#isTurnPlanned = false;
      const onlyAccepts = this.#hasAccepted && this.#acceptingTurns > 0;
      this.#hasAccepted = false;
      if (onlyAccepts) {
        this.#acceptingTurns -= 1;
        return this.#planTurn();
      }
      this.#acceptingTurns = Math.min(ACCEPTING_TURNS.most, this.#acceptingTurns + ACCEPTING_TURNS.earned);
      this.#left = STARTS_PER_TURN;
      this.#admission.resume(performance.now());
      for (const incoming of this.#toRefuse.splice(0)) this.#refuse(incoming);
      if (this.#left < STARTS_PER_TURN) this.#planTurn();
    });
  }

  #refuse(incoming: Incoming): void {
    incoming.respond(ownAnswer(503, ["retry-after", "1", "content-type", "text/plain"], REFUSAL));
    if (this.#refused++ > 0) return;
    setTimeout(() => {
      console.error(`overloaded: refused ${this.#refused} requests in ${LOG_EVERY_MS / 1_000} s`);
      this.#refused = 0;
    }, LOG_EVERY_MS).unref();
  }
}
