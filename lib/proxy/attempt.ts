/** One attempt to send a proxied request to one cluster. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Target } from "./candidates.ts";
import { type Ending, endingOf, statusOf } from "./ending.ts";
import { keyOf } from "./outliers.ts";
import { type Answer, Unsent } from "./transport.ts";

export interface Ended<A> {
  readonly ending: Ending;
  readonly answer: A | null;
}

export type Send<A> = (target: Target, control: AbortController) => Promise<A>;

/** Reasons for cancelling an attempt. */
type Cancelled = Extract<Ending, "failed" | "timeout" | "late" | "abandoned">;

export class Attempt<A extends Answer> {
  readonly target: Target;
  /** The endpoint's name among the outliers. */
  readonly key: string;
  readonly askedAt: Millis;
  /** Resolves when the response headers arrive or the attempt fails. Never rejects. */
  readonly ended: Promise<Ended<A>>;
  /** The delay of a hedge if this isolate has ejected the endpoint, so that the attempt is its trial. */
  trialMs: DurationMs | null = null;
  /** For the request's `Trail`. An attempt ends with either a status or a failure. */
  status: number | null = null;
  failure: Ending | null = null;
  error: unknown;
  endedAt: Millis | null = null;
  readonly #control: AbortController;

  constructor(target: Target, send: Send<A>, now: Millis, control = new AbortController()) {
    this.#control = control;
    this.target = target;
    this.key = keyOf(target);
    this.askedAt = now;
    this.ended = send(target, this.#control).then(
      (answer) => {
        this.status = statusOf(answer);
        return { ending: endingOf(answer), answer };
      },
      (error) => {
        if (!this.failure) this.error = error;
        this.failure ??= error instanceof Unsent ? "unsent" : "broken";
        return { ending: this.failure, answer: null };
      },
    );
  }

  cancel(because: Cancelled): void {
    this.failure ??= because;
    this.#control.abort();
  }
}
