/**
 * Holds requests back while a session has many open. The hub would send them on to HTTP, which costs it three times as
 * much just when it is busiest. A burst waits here, and a lasting excess is refused (LOAD-6).
 */
import { Admission, type Ticket } from "../hub-core/base/load/admission.ts";
import { MAX_OPEN_REQUESTS } from "../lib/session-protocol.ts";
import { steadyNow } from "./steady-clock.ts";

/** Leaves room for watches. */
export const AT_ONCE = MAX_OPEN_REQUESTS - 128;
/** Writes to a group without a leader stay open for longer than a lease of another group lasts. */
const URGENT_ROOM = 32;
const FEWEST = 64;
const GROWTH = 0.05;
/** The program holds all of them in memory anyway. */
const MAX_WAITING = 1_000_000;

interface Waiting extends Ticket {
  decide(isAdmitted: boolean): void;
}

export class SessionQueue {
  #open = 0;
  /** Shrinks when the hub has no room, and grows with each answer. */
  #window = AT_ONCE;
  readonly #admission = new Admission<Waiting>(
    {
      hasRoom: (priority) => this.#hasRoom(priority),
      start: ({ decide }) => {
        this.#open += 1;
        decide(true);
      },
      refuse: ({ decide }) => decide(false),
    },
    MAX_WAITING,
  );

  /** Returns "refused" without sending the request if requests have been waiting too long. */
  async run<T>(
    priority: Ticket["priority"],
    send: () => Promise<T>,
    isBusy: (answer: T) => boolean,
    signal: AbortSignal,
  ): Promise<T | "refused"> {
    // A request that the hub had no room for keeps its age, so that all its waits count towards a refusal.
    for (const since = steadyNow(); ;) {
      if (this.#hasRoom(priority)) this.#open += 1;
      else if (!(await this.#wait(priority, since, signal))) return "refused";
      try {
        const answer = await send();
        // If few requests are open here, it is other clients that fill the hub, and waiting would not help.
        // An urgent request would be sent again at once, because it has room of its own.
        const mustWait = priority !== "urgent" && isBusy(answer) && this.#open > FEWEST;
        this.#window = Math.min(AT_ONCE, mustWait ? this.#open - 1 : this.#window + GROWTH);
        if (!mustWait) return answer;
      } finally {
        this.#open -= 1;
        this.#admission.resume(steadyNow());
      }
    }
  }

  #hasRoom(priority: Ticket["priority"]): boolean {
    return this.#open < this.#window + (priority === "urgent" ? URGENT_ROOM : 0);
  }

  /** It needs no deadline, because `signal` includes the request's timeout. */
  #wait(priority: Ticket["priority"], since: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const abort = (): void => void (this.#admission.cancel(waiting) && reject(signal.reason));
      const decide = (isAdmitted: boolean): void => {
        signal.removeEventListener("abort", abort);
        resolve(isAdmitted);
      };
      const waiting: Waiting = { priority, flow: [], since, deadline: Infinity, decide };
      signal.addEventListener("abort", abort);
      this.#admission.submit(waiting, steadyNow());
    });
  }
}
