/**
 * Tries clusters in order until one responds, and hedges slow reads. All attempts share one deadline and are cancelled
 * when the client disconnects.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { Settings } from "../../hub-core/base/config/index.ts";
import { Budget, type BudgetOptions } from "../../hub-core/base/load/budget.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { Attempt, type Ended, type Send } from "./attempt.ts";
import { Candidates, type Ranking, type Target } from "./candidates.ts";
import { DECISIONS, decide, isSafe, mayRepeat } from "./decisions.ts";
import { endingOf, isCausedByCluster, isFailure, isFromCache, isOfCloudflare, ORIGIN_TIMEOUT } from "./ending.ts";
import { Hedging, type ReadAdvice } from "./hedging.ts";
import type { Circumstances } from "./outliers.ts";
import { isSpent, mayAwaitClient, mayBeIdle, type Payload, uploadMs } from "./payload.ts";
import type { Result } from "./spilling/queues.ts";
import type { Trail } from "./trail.ts";
import type { Answer, BodyEnd, Restarting, Signal, Transport } from "./transport.ts";

/** The budget refills within a minute, so that it recovers on an edge with little traffic. */
export const PROXY_RETRIES: BudgetOptions = { max: 50, perSecond: 50 / 60 };
/** The visitors of each namespace have a budget. All other requests of this isolate or process share one. */
const budgets = new BoundedMap<string | undefined, Budget>(256);

export type ProxyLimits = Pick<
  Settings["proxy"],
  "timeoutMs" | "maxRequestBytes" | "maxAttempts" | "hedgeAfter" | "retryPart"
>;

export interface Call<A extends Answer> {
  readonly method: string;
  readonly isUpgrade: boolean;
  /** True if no further cluster may get the request once one has responded, even with a gateway error. */
  readonly isAnsweredOnce?: boolean;
  /** Aborts when the client disconnects. Null leaves it to the runtime, which then cancels the whole request. */
  readonly gone: Signal | null;
  readonly limits: ProxyLimits;
  readonly transport: Transport<A>;
  readonly now: () => Millis;
  readonly observer?: Observer | undefined;
  readonly trail?: Trail;
}

/** Follows some attempts of a request to their end. */
export interface Observer {
  /** Returns whether it follows this attempt. */
  begin(target: Target, payload: Payload): boolean;
  headed(target: Target, ended: Ended<Answer>): void;
  awaitsBody(target: Target): boolean;
  ended(target: Target, end: BodyEnd): void;
}

export interface Choice extends Ranking, Circumstances {
  readonly hasAffinity?: boolean;
  /** True if the clusters are probably down. */
  readonly isLastResort?: boolean;
  /** The namespace whose own retry budget pays. */
  readonly budgetOf?: string | undefined;
  /** Asked before a retry that the budget pays for. A quiet isolate's own budget is always full. */
  mayRetry?(): boolean;
  /** True if the first endpoint gets a read only as a test, so that the next one repeats it after any error. */
  readonly beginsWithTrial?: boolean;
  readonly hedging?: ReadAdvice | undefined;
  /** Called after each attempt, unless the client has disconnected. */
  judged?(target: Target, how: AttemptEnd): void;
}

export interface AttemptEnd extends Ended<Answer> {
  /** Time from sending the request to receiving the response headers. */
  readonly tookMs: DurationMs;
  /** True if this attempt got the cluster ejected. */
  readonly isEjected: boolean;
  /** True if the cluster's hub should run a health check now. */
  readonly isDoubtful: boolean;
}

export interface Outcome<A = Answer> extends Ended<A> {
  /** The cluster that responded, or else the last one tried. */
  readonly target: Target;
  readonly attempts: number;
  /** The clusters in the order of their attempts, up to `target`. */
  readonly tried: readonly ClusterId[];
  /** The best endpoint, if the request has passed it because of its queue. */
  readonly spilledFrom?: Target | undefined;
  /** Set if only the end of the body shows whether the attempt has succeeded. */
  readonly judgeEnd?: ((end: BodyEnd) => void) | undefined;
}

const TOO_MANY_REQUESTS = 429;
const UNAVAILABLE = 503;

/** `choice` names at least one cluster. An attempt that never reached a cluster does not count towards `maxAttempts`. */
export async function firstAnswer<A extends Answer>(
  call: Call<A>,
  payload: Payload,
  choice: Choice,
  send: Send<A>,
  budget: Budget = budgetOf(choice),
): Promise<Outcome<A>> {
  const { method, isUpgrade, gone, transport, now } = call;
  const { maxAttempts, timeoutMs } = call.limits;
  const { outliers, queues } = choice.stats;
  const hedging = new Hedging(call, choice);
  const startedAt = now();
  budget.earn(call.limits.retryPart);
  const leftMs = (): DurationMs => {
    const movedAt = payload.kind === "stream" ? payload.movedAt() : startedAt;
    return Math.max(startedAt, movedAt) + timeoutMs + uploadMs(payload) - now();
  };
  const isRead = !isUpgrade && ["GET", "HEAD"].includes(method);
  const mayTry = payload.kind !== "stream" && !isUpgrade && isSafe(method) && !call.isAnsweredOnce;
  const candidates = new Candidates(choice, now, mayTry);
  if (candidates.beginsDown) await candidates.decideAgain();
  const spilledFrom = candidates.spill(payload.kind !== "stream" || payload.grpc?.isBrief === true);
  const asked: ClusterId[] = [];
  let unsent = 0;
  let running: Attempt<A>[] = [];
  /** A hedge whose response counts only if the earlier attempt fails. */
  let held: { readonly attempt: Attempt<A>; readonly answer: A } | undefined;
  /** A request that no other cluster takes waits for this one, once. */
  let restart: { readonly target: Target; readonly cause: Restarting; hasWaited?: true } | undefined;
  const ask = (again?: Target): void => {
    // All endpoints of a cluster may share a fault, so a hedge and the last attempt go to another cluster.
    const target =
      again ??
      candidates.next(running.length > 0 || asked.length - unsent >= maxAttempts - 1 ? asked.at(-1) : undefined);
    asked.push(target.cluster_id);
    const attempt = new Attempt(target, send, now(), transport.control?.());
    attempt.trialMs = outliers.asked(attempt.key, attempt.askedAt, choice.visitor);
    const isGuest = spilledFrom !== undefined && asked.length === 1;
    const ticket = queues?.sent(target, choice.kind ?? choice.spillable?.page ?? "", isGuest, attempt.askedAt);
    void attempt.ended.then((ended) => {
      attempt.endedAt = now();
      // An ejection would send all clients of a full endpoint to the next one.
      const isFull = ticket && queues?.ended(ticket, resultOf(ended, payload), attempt.endedAt);
      call.observer?.headed(target, ended);
      // The head of a gRPC call shows only that the endpoint accepts connections.
      if (ended.answer?.endsWithStatus && !outliers.isDown(attempt.key)) return;
      if (ended.answer || ended.ending === "failed" || !gone?.aborted)
        judge(attempt, ended, payload, choice, now(), isFull === true);
    });
    running.push(attempt);
    call.trail?.attempts.push(attempt);
  };
  const discard = ({ answer }: Ended<A>): void => void (answer && transport.discard(answer));
  const release = (): void => {
    if (held) running.push(held.attempt);
    held = undefined;
  };
  let isAnswered = false;
  const isExhausted = (): boolean => isAnswered || asked.length - unsent >= maxAttempts || leftMs() <= 0;
  const abandon = (): void => {
    for (const attempt of running) {
      const hangs = !mayBeIdle(payload) && outliers.noteLeft(attempt.key, attempt.askedAt, now(), choice.page);
      attempt.cancel(hangs ? "failed" : "abandoned");
    }
  };
  gone?.addEventListener("abort", abandon, { once: true });
  try {
    ask();
    for (;;) {
      const { hasNext } = candidates;
      const mayHedge = decide(DECISIONS.hedge, { isRead, body: payload.kind, hasNext, isExhausted: isExhausted() });
      const first = await firstEnded(running, held || mayHedge ? hedging.patienceMs(running) : null, leftMs);
      if (first === null && held) {
        if (!hedging.outranks(running[0] as Attempt<A>, held.answer)) release();
        continue;
      }
      if (first === null) {
        if (!hedging.isDue(running)) continue;
        // Leaving an endpoint that hangs while others answer adds no load.
        if (running.some(({ key, askedAt }) => outliers.isSilent(key, askedAt)) || budget.take(now())) ask();
        continue;
      }
      const { attempt, ended } = first;
      const { answer } = ended;
      const judgeEnd = answer?.endsWithStatus
        ? (end: BodyEnd) => judge(attempt, { ending: endingOf(answer, end), answer }, payload, choice, now())
        : undefined;
      const isTrial = choice.beginsWithTrial === true && asked.length === 1 && attempt.target === choice.named[0];
      const hasFailedTrial =
        isTrial &&
        answer !== null &&
        (ended.ending === "erred" || (call.isAnsweredOnce === true && hedging.mayMislead(answer)));
      // The usual case needs no decision.
      if (ended.ending === "answered" && asked.length === 1 && !hasFailedTrial)
        return { target: attempt.target, attempts: 1, tried: asked, ending: "answered", answer, judgeEnd, spilledFrom };
      const [open] = running;
      running = running.filter((other) => other !== attempt);
      const isFinal = ended.ending === "answered" || ended.ending === "erred";
      if (answer && isFinal && open && open !== attempt && hedging.outranks(open, answer)) {
        if (held) transport.discard(answer);
        held ??= { attempt, answer };
        continue;
      }
      if (mayRepeat(method, ended.ending) && ended.ending !== "timeout") release();
      if (ended.ending === "unsent") unsent += 1;
      if (call.isAnsweredOnce && !isTrial && answer && !isOfCloudflare(answer)) isAnswered = true;
      // Cloudflare has ended a slow request, and would end it at the next cluster too.
      if (answer?.status === ORIGIN_TIMEOUT && !isTrial) isAnswered = true;
      const next = decide(DECISIONS.retry, {
        ending: ended.ending,
        isRepeatable: (mayRepeat(method, ended.ending) || hasFailedTrial) && !isSpent(payload) && !gone?.aborted,
        isHedged: running.length > 0,
        isExhausted: isExhausted(),
        isDown: outliers.isDown(attempt.key),
      });
      const isPaid = next === "paid" && choice.mayRetry?.() !== false && budget.take(now());
      const mayAsk = (next === "free" || isPaid) && (await candidates.more());
      const cause = (attempt.error as { cause?: Restarting } | undefined)?.cause;
      if (cause?.isBack) restart ??= { target: attempt.target, cause };
      if (restart && !restart.hasWaited && !mayAsk && unsent === asked.length && !isSpent(payload)) {
        restart.hasWaited = true;
        if ((await restart.cause.isBack(leftMs())) && !gone?.aborted) {
          ask(restart.target);
          continue;
        }
      }
      if (next !== "wait" && (!mayAsk || gone?.aborted)) {
        for (const other of running) {
          if (answer) hedging.noteOvertaken(other, attempt);
          other.cancel("late");
          void other.ended.then(discard);
        }
        const tried = asked.slice(0, asked.lastIndexOf(attempt.target.cluster_id) + 1);
        return { target: attempt.target, attempts: asked.length, tried, ...ended, judgeEnd, spilledFrom };
      }
      discard(ended);
      if (mayAsk) ask();
    }
  } finally {
    gone?.removeEventListener("abort", abandon);
    if (held) transport.discard(held.answer);
  }
}

function budgetOf({ budgetOf: namespace }: Choice): Budget {
  const known = budgets.get(namespace);
  if (known) return known;
  const fresh = new Budget(PROXY_RETRIES);
  budgets.set(namespace, fresh);
  return fresh;
}

/** Decides what an attempt says about its endpoint's queue. */
function resultOf({ ending, answer }: Ended<Answer>, payload: Payload): Result {
  if (answer?.status === UNAVAILABLE) return "refused";
  if (isFailure(ending) || answer?.status === TOO_MANY_REQUESTS) return "failed";
  if (mayBeIdle(payload) || (answer && isFromCache(answer))) return "untimed";
  if (!answer) return "unanswered";
  return answer.headers.get("last-modified") === null ? "answered" : "file";
}

/** Decides what an attempt says about its cluster. */
function judge(
  attempt: Attempt<Answer>,
  ended: Ended<Answer>,
  payload: Payload,
  choice: Choice,
  now: Millis,
  isFull = false,
): void {
  const { target, key, askedAt } = attempt;
  const { outliers, times } = choice.stats;
  let { ending, answer } = ended;
  // One slow request may be a long poll. The cluster is at fault only if it answered no request while others did.
  if (ending === "timeout" && outliers.isSilent(key, askedAt)) ending = "failed";
  if (ending === "late" && !outliers.isSilent(key, askedAt)) ending = "timeout";
  // A streamed upload can also fail because of the client, so do not blame the cluster.
  const mayBeTheClient = mayAwaitClient(payload) && ending !== "unsent" && !answer;
  const tookMs = (attempt.endedAt ?? now) - askedAt;
  const isCached = answer !== null && isFromCache(answer);
  if (isCached) outliers.bypassed(key);
  const circumstances = isFull ? { page: choice.page, visitor: choice.visitor, mayEject: false } : choice;
  const isEjected =
    !isCached && !mayBeTheClient && isCausedByCluster(ending) && outliers.note(key, ending, now, tookMs, circumstances);
  const isDoubtful = isEjected || (!mayBeTheClient && ["unsent", "broken", "failed"].includes(ending));
  if (ending === "answered") times?.add(tookMs);
  choice.judged?.(target, { ending, tookMs, answer, isEjected, isDoubtful });
}

/**
 * Returns the first attempt to finish, or null if none does within `patienceMs`. Ends all attempts when no time is left.
 * One timer serves both purposes, because timers are expensive in workerd.
 */
function firstEnded<A extends Answer>(
  running: readonly Attempt<A>[],
  patienceMs: DurationMs | null,
  leftMs: () => DurationMs,
): Promise<{ readonly attempt: Attempt<A>; readonly ended: Ended<A> } | null> {
  return new Promise((resolve) => {
    const expire = (): void => {
      // The remaining time can grow during an upload.
      if (leftMs() > 0) clock = setTimeout(expire, leftMs());
      else for (const attempt of running) attempt.cancel("timeout");
    };
    const left = leftMs();
    let clock =
      patienceMs !== null && patienceMs < left ? setTimeout(() => resolve(null), patienceMs) : setTimeout(expire, left);
    for (const attempt of running) {
      void attempt.ended.then((ended) => {
        clearTimeout(clock);
        resolve({ attempt, ended });
      });
    }
  });
}
