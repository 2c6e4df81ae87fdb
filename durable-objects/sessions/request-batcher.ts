/**
 * Passes the requests of all sessions to the hub in batches. The hub handles a batch in one step, so its writes share a
 * log entry, a transaction and a frame per follower.
 */
import type { Reply } from "../../hub-core/common/problem.ts";
import type { Question } from "../../hub-core/hub/index.ts";

/** Calls `replied` once for each request, with its index. */
export type Submit = (questions: readonly Question[], replied: (at: number, reply: Reply) => void) => void;

export class RequestBatcher {
  readonly #submit: Submit;
  #questions: Question[] = [];
  #resolvers: ((reply: Reply) => void)[] = [];
  /** Number of requests in progress. It excludes long polls, which do not indicate load. */
  #unanswered = 0;

  constructor(submit: Submit) {
    this.#submit = submit;
  }

  ask(question: Question): Promise<Reply> {
    if (this.#questions.push(question) === 1) {
      // If the hub is idle, submit the batch right after this frame. If it is busy, first collect the frames that wait
      // on other sockets.
      if (this.#unanswered === 0) void Promise.resolve().then(() => this.#flush());
      else setTimeout(() => this.#flush(), 0);
    }
    return new Promise((resolve) => this.#resolvers.push(resolve));
  }

  #flush(): void {
    const questions = this.#questions;
    const resolvers = this.#resolvers;
    this.#questions = [];
    this.#resolvers = [];
    const isLoad = questions.map((question) => !("waitMs" in question));
    this.#unanswered += isLoad.filter(Boolean).length;
    this.#submit(questions, (at, reply) => {
      if (isLoad[at]) this.#unanswered -= 1;
      resolvers[at]?.(reply);
    });
  }
}
