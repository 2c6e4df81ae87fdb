/**
 * Limits the large answers that a hub builds at a time. Without it, requests that arrive together are answered in one
 * step, and all their answers are in memory before the first is sent.
 */
import { type Reply, refused } from "../hub-core/base/problem.ts";
import type { Asked } from "../hub-core/hub/contract.ts";
import { SMALL_ANSWER_BYTES } from "../hub-core/hub/index.ts";
import { checkHeap } from "./heap-check.ts";

/** An answer takes several times its size, because it is parsed, copied to the edge and written as JSON. */
export const MAX_ANSWER_BYTES = 8 * 1_024 * 1_024;
export const MAX_WAITING = 4_096;

const TOO_MANY = refused(
  429,
  "too_many_reads",
  `${MAX_WAITING} requests for large answers are waiting at this hub, which is the limit. Try again in a moment.`,
  { limits: { max_reads: MAX_WAITING } },
);

export interface PacedHub {
  readonly answerBytes: (request: Asked["request"]) => number;
  readonly start: (asked: readonly Asked[]) => void;
  readonly refuse: (id: string, reply: Reply) => void;
}

export class AnswerPacer {
  readonly #hub: PacedHub;
  readonly #waiting: Asked[] = [];
  /** Estimated sizes of the large answers that the hub still owes, by request id. */
  readonly #started = new Map<string, number>();
  #bytes = 0;
  /** The part of `#bytes` that is answered. It counts until a later event, by which the answers have been passed on. */
  #answeredBytes = 0;
  #isTimerSet = false;

  constructor(hub: PacedHub) {
    this.#hub = hub;
  }

  /** Starts the requests that fit in one step, and the others later in their order. */
  submit(all: readonly Asked[]): void {
    const due: Asked[] = [];
    for (const asked of all) {
      const bytes = this.#hub.answerBytes(asked.request);
      if (bytes <= SMALL_ANSWER_BYTES) due.push(asked);
      else if (this.#waiting.length === 0 && this.#bytes < MAX_ANSWER_BYTES) due.push(this.#counted(asked, bytes));
      else if (this.#waiting.length < MAX_WAITING) this.#waiting.push(asked);
      else this.#hub.refuse(asked.id, TOO_MANY);
    }
    if (due.length > 0) this.#hub.start(due);
    this.#resumeSoon();
  }

  answered(id: string): void {
    const bytes = this.#started.get(id);
    if (bytes === undefined) return;
    this.#started.delete(id);
    this.#answeredBytes += bytes;
    this.#resumeSoon();
  }

  #counted(asked: Asked, bytes: number): Asked {
    this.#started.set(asked.id, bytes);
    this.#bytes += bytes;
    return asked;
  }

  /** Sets a timer only if a request waits, because the runtime's timers are expensive. */
  #resumeSoon(): void {
    if (this.#isTimerSet || this.#waiting.length === 0 || this.#answeredBytes === 0) return;
    this.#isTimerSet = true;
    setTimeout(() => {
      this.#isTimerSet = false;
      this.#bytes -= this.#answeredBytes;
      this.#answeredBytes = 0;
      checkHeap();
      this.#resume();
    }, 0);
  }

  #resume(): void {
    const due: Asked[] = [];
    for (const asked of this.#waiting) {
      if (this.#bytes >= MAX_ANSWER_BYTES) break;
      const bytes = this.#hub.answerBytes(asked.request);
      due.push(bytes <= SMALL_ANSWER_BYTES ? asked : this.#counted(asked, bytes));
    }
    this.#waiting.splice(0, due.length);
    if (due.length > 0) this.#hub.start(due);
  }
}
