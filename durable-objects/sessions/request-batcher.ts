/**
 * Passes the requests of all sessions to the hub in batches. The hub handles a batch in one step, so its writes share a
 * log entry, a transaction and a frame per follower.
 */

import type { Reply } from "../../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import { type After, ownTimer } from "../timers/index.ts";
import type { Wait } from "../waits.ts";

/** Calls `replied` once for each request, with its index. */
export type Submit = (
  questions: readonly Question[],
  waits: readonly (Wait | undefined)[],
  replied: (at: number, reply: Reply) => void,
) => void;

/** Writes wait until the last batch is answered or this old, because each batch of writes waits for the disk. */
const GATHER_MS: DurationMs = 10;

export class RequestBatcher {
  readonly #submit: Submit;
  readonly #after: After;
  #questions: Question[] = [];
  #waits: (Wait | undefined)[] = [];
  #resolvers: ((reply: Reply) => void)[] = [];
  /** Number of requests in progress. It excludes long polls, which do not indicate load. */
  #unanswered = 0;
  #submittedAt: Millis = 0;
  #cancelFlush: (() => void) | undefined;

  constructor(submit: Submit, after: After = ownTimer) {
    this.#after = after;
    this.#submit = submit;
  }

  ask(question: Question, wait?: Wait): Promise<Reply> {
    this.#waits.push(wait);
    if (this.#questions.push(question) === 1) {
      // If the hub is idle, submit the batch right after this frame. If it is busy, first collect the frames that wait
      // on other sockets.
      if (this.#unanswered === 0) void Promise.resolve().then(() => this.#flush());
      else this.#flushIn("idempotencyKey" in question ? this.#submittedAt + GATHER_MS - Date.now() : 0);
    }
    return new Promise((resolve) => this.#resolvers.push(resolve));
  }

  #flushIn(delayMs: DurationMs): void {
    this.#cancelFlush?.();
    this.#cancelFlush = this.#after(Math.max(0, Math.min(delayMs, GATHER_MS)), () => this.#flush());
  }

  #flush(): void {
    const questions = this.#questions;
    const waits = this.#waits;
    const resolvers: (((reply: Reply) => void) | null)[] = this.#resolvers;
    if (questions.length === 0) return;
    this.#questions = [];
    this.#waits = [];
    this.#resolvers = [];
    this.#submittedAt = Date.now();
    const isLoad = questions.map((question) => !("waitMs" in question));
    this.#unanswered += isLoad.filter(Boolean).length;
    this.#submit(questions, waits, (at, reply) => {
      resolvers[at]?.(reply);
      // A resolver holds on to its reply, and a long poll keeps this batch alive.
      resolvers[at] = null;
      if (!isLoad[at]) return;
      this.#unanswered -= 1;
      if (this.#unanswered === 0 && this.#questions.length > 0) this.#flushIn(0);
    });
  }
}
