/** The loop that asks one hub after another until a reply is final. */
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId } from "../../../hub-core/base/types.ts";
import type { Request as HubRequest } from "../../../hub-core/hub/index.ts";
import { within } from "../../../lib/waits.ts";
import type { HubContext } from "./context.ts";
import type { ForwardOptions } from "./forward.ts";
import type { ReplyFromHub } from "./hubs.ts";
import { type Outcome, outcomeOf } from "./outcome.ts";
import { answeredBy } from "./send.ts";

/** A `write` may reach two hubs, because they share its idempotency key or apply it twice without harm. */
export type Effect = "read" | "write" | "write-once";

/** No further hub is asked after these outcomes. Its attempt could turn a definite failure into an unknown outcome. */
const ENDED_BY: Readonly<Record<Effect, readonly Outcome[]>> = {
  read: [],
  write: ["no-quorum", "undecided"],
  "write-once": ["no-quorum", "undecided", "silent"],
};

/** Which hubs may answer a request, and when their reply is final. */
export interface Plan<Question = HubRequest> {
  /** Starts each attempt only when the loop needs it, so it can depend on the replies so far. */
  attempts(round: Round<Question>): AsyncIterable<Attempt> | Iterable<Attempt>;
  /** The client's reply if none was final. */
  failure(round: Round<Question>): Reply | Promise<Reply>;
  /** Whether the request waits for starting hubs and for a cluster's next owner. */
  readonly waits?: true;
  /** Whether each hub decides a write by itself, so that its refusal says nothing about an attempt at another hub. */
  readonly isUncoordinated?: true;
  /** Whether the whole round takes one place in the queue of listings, because its attempts share a deadline. */
  readonly isPaced?: true;
}

export interface Attempt {
  /** The hub that an unknown outcome names. */
  readonly hub?: HubId;
  /** Whether the client may get the reply although it is not final. */
  readonly isFallback?: true;
  readonly asked: Promise<ReplyFromHub>;
  isFinal(reply: Reply): boolean;
  /** The next attempt starts after this time, while this one stays open. */
  readonly hedgeAfterMs?: DurationMs | undefined;
}

export class Round<Question = HubRequest> {
  readonly c: HubContext;
  readonly question: Question;
  readonly effect: Effect;
  readonly options: ForwardOptions;
  /** Whether the client may get the answer of a hub that is not synced. */
  readonly mayBePartial: boolean;
  readonly attempts: Attempt[] = [];
  /** The replies that were not final, in the order of their arrival. */
  readonly failures: ReplyFromHub[] = [];
  /** The attempts that have no reply yet. */
  readonly open = new Set<Attempt>();
  final: { readonly attempt: Attempt; readonly asked: ReplyFromHub } | null = null;

  constructor(c: HubContext, question: Question, effect: Effect, options: ForwardOptions, mayBePartial = false) {
    this.c = c;
    this.question = question;
    this.effect = effect;
    this.options = options;
    this.mayBePartial = mayBePartial;
  }

  async run(plan: Plan<Question>): Promise<Reply> {
    for await (const attempt of plan.attempts(this)) {
      this.attempts.push(attempt);
      this.open.add(attempt);
      if (attempt.hedgeAfterMs !== undefined) await this.#receive(attempt.hedgeAfterMs);
      else while (!this.final && this.open.has(attempt)) await this.#receive();
      if (this.final || this.failedWith(...ENDED_BY[this.effect])) break;
    }
    // If a quorum is missing, the hubs that have not replied are probably the cause. They may still apply a write.
    if (this.effect !== "read" || !this.failedWith("no-quorum"))
      while (!this.final && this.open.size > 0) await this.#receive();
    return this.final ? answeredBy(this.c, this.final.asked) : plan.failure(this);
  }

  /** Returns the first failure that has one of the outcomes. */
  failedWith(...outcomes: readonly Outcome[]): ReplyFromHub | undefined {
    return this.failures.find(({ reply }) => outcomes.includes(outcomeOf(reply)));
  }

  /** Lets a plan wait for something else. Returns null as soon as an open attempt gets a final reply. */
  async unlessFinal<T>(work: Promise<T>): Promise<T | null> {
    const done = Promise.allSettled([work]).then(() => null);
    while (!this.final && this.open.size > 0) if (!(await this.#receive(Infinity, done))) break;
    return this.final ? null : work;
  }

  /** Returns false if the time or an interruption came before the next reply. */
  async #receive(withinMs: DurationMs = Infinity, ...interruptions: readonly Promise<null>[]): Promise<boolean> {
    const replies = [...this.open].map(async (attempt) => ({ attempt, asked: await attempt.asked }));
    const first = await within(withinMs, Promise.race([...replies, ...interruptions]));
    if (!first) return false;
    this.open.delete(first.attempt);
    if (first.attempt.isFinal(first.asked.reply)) this.final = first;
    else this.failures.push(first.asked);
    return true;
  }
}
