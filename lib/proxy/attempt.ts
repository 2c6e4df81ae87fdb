/** One attempt to send a proxied request to one cluster. */
import type { Millis } from "../../hub-core/base/types.ts";
import type { Target } from "./candidates.ts";
import { type Ending, endingOfStatus } from "./ending.ts";
import { keyOf } from "./outliers.ts";
import { type Answer, Unsent } from "./transport.ts";

export interface Ended<A> {
  readonly ending: Ending;
  readonly answer: A | null;
}

export type Send<A> = (target: Target, control: AbortController) => Promise<A>;

/** Reasons for cancelling an attempt. */
type Cancelled = Extract<Ending, "timeout" | "late" | "abandoned">;

export class Attempt<A extends Answer> {
  readonly target: Target;
  /** The endpoint's name among the outliers. */
  readonly key: string;
  readonly askedAt: Millis;
  /** Resolves when the response headers arrive or the attempt fails. Never rejects. */
  readonly ended: Promise<Ended<A>>;
  readonly #control = new AbortController();
  #cancelled: Cancelled | null = null;

  constructor(target: Target, send: Send<A>, now: Millis) {
    this.target = target;
    this.key = keyOf(target);
    this.askedAt = now;
    this.ended = send(target, this.#control).then(
      (answer) => ({ ending: endingOfStatus(answer.status), answer }),
      (error) => ({ ending: this.#cancelled ?? (error instanceof Unsent ? "unsent" : "broken"), answer: null }),
    );
  }

  cancel(because: Cancelled): void {
    this.#cancelled ??= because;
    this.#control.abort();
  }
}
