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
import { endingOf, isCausedByCluster, isFailure, isFromCache, isOfCloudflare } from "./ending.ts";
import type { Circumstances, Outliers } from "./outliers.ts";
import { isSpent, mayAwaitClient, mayBeIdle, type Payload, uploadMs } from "./payload.ts";
import type { Result } from "./spilling/queues.ts";
import type { Trail } from "./trail.ts";
import type { Answer, BodyEnd, Restarting, Signal, Transport } from "./transport.ts";

/** The budget refills within a minute, so that it recovers on an edge with little traffic. */
export const PROXY_RETRIES: BudgetOptions = { max: 50, perSecond: 50 / 60 };
/** The fraction of the budget that a speculative retry, such as a hedge, may not use. */
export const KEPT_FOR_FAILURES = 0.5;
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
  /** Without it, `watchSilence` times the hedge of a read, and the first response wins. */
  readonly hedging?: Hedging | undefined;
  /** Called after each attempt, unless the client has disconnected. */
  judged?(target: Target, how: AttemptEnd): void;
}

export type Waiting = Pick<Attempt<Answer>, "target" | "key" | "askedAt" | "testsEjection">;

export interface Hedging {
  /** The time until `isDue` is asked next. A `hedgeAfter` of the limits replaces it. */
  patienceMs(slow: Waiting, waitedMs: DurationMs): DurationMs;
  isDue(slow: Waiting, waitedMs: DurationMs): boolean;
  /** Whether the client should keep waiting for `open`, although its hedge has got this response. */
  outranks(open: Waiting, answer: Answer): boolean;
  /** Whether an endpoint that does not know the client might give this response. */
  mayLackSession(answer: Answer): boolean;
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

/** Lower bound of the default hedging delay. */
const MIN_HEDGE_MS: DurationMs = 50;
/** Any response after this time shows that the endpoint lives, so the long polls of a busy one send few probes. */
const SIGN_AFTER_MS: DurationMs = 5_000;
const PROBE_AFTER_MS: DurationMs = 10_000;
const SILENT_AFTER_MS: DurationMs = 15_000;
/** How often a request whose hedge has lost checks whether its own endpoint is still worth waiting for. */
const HELD_MS: DurationMs = 1_000;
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
  const { maxAttempts, timeoutMs, hedgeAfter } = call.limits;
  const { outliers, queues, times } = choice.stats;
  const { hedging } = choice;
  const startedAt = now();
  budget.earn(call.limits.retryPart);
  const leftMs = (): DurationMs => {
    const movedAt = payload.kind === "stream" ? payload.movedAt() : startedAt;
    return Math.max(startedAt, movedAt) + timeoutMs + uploadMs(payload) - now();
  };
  const isRead = !isUpgrade && ["GET", "HEAD"].includes(method);
  const timing = hedging ?? (isRead ? watchSilence(call, outliers, startedAt) : undefined);
  const mayTry = payload.kind !== "stream" && !isUpgrade && isSafe(method) && !call.isAnsweredOnce;
  const candidates = new Candidates(choice, now, mayTry);
  if (candidates.beginsDown) await candidates.decideAgain();
  const spilledFrom = candidates.spill(payload.kind !== "stream" || payload.grpc?.isBrief === true);
  let hedgeAfterMs = hedgeAfter === "p95" ? (times?.p95 ?? null) : hedgeAfter;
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
    const trialMs = outliers.asked(attempt.key, attempt.askedAt, choice.visitor);
    attempt.testsEjection = trialMs !== null;
    if (trialMs !== null && !hedging) hedgeAfterMs = trialMs;
    const isGuest = spilledFrom !== undefined && asked.length === 1;
    const ticket = queues?.sent(target, choice.spillable?.page ?? "", isGuest, attempt.askedAt);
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
      const slow = running.at(-1) as Attempt<A>;
      const checkMs =
        mayHedge && hedgeAfterMs === null ? (timing?.patienceMs(slow, now() - slow.askedAt) ?? null) : null;
      const hedgeMs = mayHedge ? (hedgeAfterMs ?? checkMs ?? Math.max(MIN_HEDGE_MS, leftMs() / 2)) : null;
      const first = await firstEnded(running, held ? HELD_MS : hedgeMs, leftMs);
      if (first === null && held) {
        if (!hedging?.outranks(running[0] as Attempt<A>, held.answer)) release();
        continue;
      }
      if (first === null) {
        const waitedMs = now() - slow.askedAt;
        if (checkMs !== null && !timing?.isDue(slow, waitedMs)) continue;
        const hangs = running.some(({ key, askedAt }) => outliers.isSilent(key, askedAt));
        const hasDelay = hedgeAfterMs !== null || (checkMs !== null && waitedMs < timeoutMs / 2);
        const cost = decide(DECISIONS.hedgeCost, { hangs, hasDelay });
        hedgeAfterMs = null;
        if (cost === "free" || budget.take(now(), cost === "paid" ? 0 : KEPT_FOR_FAILURES)) ask();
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
        (ended.ending === "erred" || (call.isAnsweredOnce === true && hedging?.mayLackSession(answer) === true));
      // The usual case needs no decision.
      if (ended.ending === "answered" && asked.length === 1 && !hasFailedTrial)
        return { target: attempt.target, attempts: 1, tried: asked, ending: "answered", answer, judgeEnd, spilledFrom };
      const [open] = running;
      running = running.filter((other) => other !== attempt);
      const isFinal = ended.ending === "answered" || ended.ending === "erred";
      if (answer && isFinal && open && open !== attempt && hedging?.outranks(open, answer)) {
        if (held) transport.discard(answer);
        held ??= { attempt, answer };
        continue;
      }
      if (mayRepeat(method, ended.ending) && ended.ending !== "timeout") release();
      if (ended.ending === "unsent") unsent += 1;
      if (call.isAnsweredOnce && !isTrial && answer && !isOfCloudflare(answer)) isAnswered = true;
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
          other.cancel(now() - other.askedAt < timeoutMs / 2 ? "late" : "timeout");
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
 * Times the hedge of a read without `hedging`. Half of a long timeout is too late at an endpoint that has stopped, and a
 * shorter time would repeat healthy slow reads. A probe tells the two apart. Returns undefined for a short timeout.
 */
function watchSilence<A extends Answer>(
  { limits: { timeoutMs }, transport, now }: Call<A>,
  outliers: Outliers,
  startedAt: Millis,
): Pick<Hedging, "patienceMs" | "isDue"> | undefined {
  if (!transport.probe || timeoutMs / 2 <= SILENT_AFTER_MS) return undefined;
  const overdueMs = ({ askedAt }: Waiting): DurationMs => (startedAt + timeoutMs - askedAt) / 2;
  let probed: Waiting | undefined;
  return {
    patienceMs(slow, waitedMs) {
      const marks = [PROBE_AFTER_MS, SILENT_AFTER_MS, overdueMs(slow)].filter((ms) => ms > waitedMs);
      const halfOfRestMs = Math.max(MIN_HEDGE_MS, overdueMs(slow) - waitedMs / 2);
      return marks.length > 0 ? Math.ceil(Math.min(...marks) - waitedMs) : halfOfRestMs;
    },
    isDue(slow, waitedMs) {
      if (waitedMs >= overdueMs(slow)) return true;
      if (waitedMs < PROBE_AFTER_MS || outliers.hasRespondedSince(slow.key, slow.askedAt + SIGN_AFTER_MS)) return false;
      if (probed === slow) return waitedMs >= SILENT_AFTER_MS;
      probed = slow;
      void transport.probe?.(slow.target).then((lives) => lives && outliers.noteProbeAnswered(slow.key, now()));
      return false;
    },
  };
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
