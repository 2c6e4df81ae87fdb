/** The one way to forward a request: choose, send, judge, answer, count. */
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import { Fence } from "../single-active/fence.ts";
import type { LeaseKeeper, LeaseSource } from "../single-active/lease-keeper.ts";
import type { Send } from "./attempt.ts";
import { DECISIONS, decide, isSafe, mayRepeat } from "./decisions.ts";
import { hasFiniteBody, isFinalStatus, isOfCloudflare, ORIGIN_TIMEOUT, statusOf } from "./ending.ts";
import { type Call, type Choice, firstAnswer, type Outcome } from "./failover.ts";
import { keyOf } from "./outliers.ts";
import { type BodyFault, isSpent, NO_BODY, type Payload, payloadOf, type Upload } from "./payload.ts";
import { type Answer, type BodyEnd, Unsent, type Watch } from "./transport.ts";

/** A page without Content-Length looks like a stream, so a response gets this long before it is closed. */
const PAGE_MS: DurationMs = 1_000;

/** The rows of `lib/visit/rules.ts` that the pipeline reads. */
export interface PassageRules {
  /** Whether a read that must stay at its endpoint is sent there again after a connection error. */
  readonly resendsReads: boolean;
  /** Whether a page with which Cloudflare reports that it cannot reach an origin becomes a failure. */
  readonly hidesCloudflareErrors: boolean;
  /** Whether the client gets a status outside 200 to 599, if the transport can pass it on. */
  readonly passesAnyStatus: boolean;
  /** Whether `ended` is called. */
  readonly countsBrokenBodies: boolean;
}

/** One request, with a method for each phase. `R` is the response to the client. */
export interface Passage<A extends Answer, R = unknown> extends Call<A> {
  readonly request: Upload;
  readonly rules: PassageRules;
  /** After it has returned `Leases`, it is called again with the active cluster. Null means that there is no cluster. */
  choose(active?: ClusterId): Promise<Choice | Leases | null>;
  answer(answer: A, outcome: Outcome): R | Promise<R>;
  /** `outcome` is null if no cluster was tried. */
  refuse(failure: Failure, outcome: Outcome | null): R;
  /** The request counts with `status`, or else with that of the refusal. */
  count?(response: R, tried: readonly ClusterId[], tookMs: DurationMs, status?: number): void | Promise<void>;
  /** Reports the end of a body that the transport has followed. It can come before `count`. */
  ended?(end: BodyEnd, outcome: Outcome): void;
}

export interface Leases {
  readonly keeper: LeaseKeeper;
  readonly source: LeaseSource;
}

/** The request was not sent. `gone` means that the client has left. */
type Untried = "gone" | "no-cluster" | "no-lease";
/** After `broken`, a cluster may have processed a write. After `unreachable`, none has. */
export type Failure = BodyFault | Untried | "unreachable" | "broken" | "timeout" | "invalid";

/** How many leases a request may use, because one can end under it. */
const MAX_LEASES = 3;
const GATEWAY_TIMEOUT = 504;

export async function forward<A extends Answer, R>(passage: Passage<A, R>): Promise<R> {
  const { request, limits, transport, now } = passage;
  const startedAt = now();
  const payload = request.body ? await payloadOf(request, limits.maxRequestBytes, now) : NO_BODY;
  if (payload === "too-large") await transport.discardUpload?.();
  const end = typeof payload === "string" ? payload : await send(passage, payload);
  const outcome = typeof end === "string" ? null : end;
  const failure = typeof end === "string" ? end : failureOf(passage, payload as Payload, end);
  let response: R;
  let status: number | undefined;
  if (outcome?.answer && failure === null) {
    status = statusOf(outcome.answer);
    response = await passage.answer(followed(passage, outcome), outcome);
  } else {
    if (outcome?.answer) transport.discard(outcome.answer);
    if (failure === "gone" && outcome?.ending === "failed") status = GATEWAY_TIMEOUT;
    response = passage.refuse(failure as Failure, outcome);
  }
  const counted = passage.count?.(response, outcome?.tried ?? [], now() - startedAt, status);
  return counted ? counted.then(() => response) : response;
}

/** If a lease ends first and the request may be repeated, it waits for the next lease. */
async function send<A extends Answer>(passage: Passage<A>, payload: Payload): Promise<Outcome<A> | Untried> {
  const first = await passage.choose();
  for (let round = 1; ; round++) {
    const fence = first && "keeper" in first ? await awaitFence(first) : undefined;
    const choice = fence ? await passage.choose(fence.cluster) : first;
    if (passage.gone?.aborted) return "gone";
    if (choice && "keeper" in choice) return "no-lease";
    if (!choice?.named.length) return "no-cluster";
    const outcome = await firstAnswer(passage, payload, choice, senderOf(passage, payload, choice, fence));
    if (!fence || outcome.answer || fence.isOpen || round === MAX_LEASES) return outcome;
    if (!mayRepeat(passage.method, outcome.ending) || isSpent(payload)) return outcome;
  }
}

async function awaitFence({ keeper, source }: Leases): Promise<Fence | undefined> {
  const lease = await keeper.wait(source);
  return lease ? new Fence(source, lease) : undefined;
}

function senderOf<A extends Answer>(passage: Passage<A>, payload: Payload, choice: Choice, fence?: Fence): Send<A> {
  const { method, transport, now } = passage;
  const { resendsReads } = passage.rules;
  const { named, stats, isLastResort } = choice;
  const hasAffinity = Boolean(choice.hasAffinity || choice.spillable?.sticky);
  const facts = { resendsReads, hasAffinity, isSafe: isSafe(method), body: payload.kind, hasNext: named.length > 1 };
  const mustKnow = isLastResort || payload.kind === "stream" || !facts.isSafe;
  const broken = payload.kind === "stream" ? payload.broken : null;
  const plain: Send<A> = (target, control) => {
    const { signal } = control;
    if (broken?.aborted) control.abort();
    broken?.addEventListener("abort", () => control.abort());
    const needsProof = mustKnow && !stats.outliers.respondedRecently(keyOf(target), now());
    const isFollowed = passage.observer?.begin(target, payload) ?? false;
    const once = (): Promise<A> =>
      transport.send(target, signal, { payload, fence, needsProof, isFollowed, hasNext: facts.hasNext });
    // An upload that breaks while the connection opens must not make the cluster look dead.
    if (broken) return once().catch((error) => Promise.reject(broken.reason ?? error));
    const mayResend = (): boolean => !signal.aborted && decide(DECISIONS.resend, facts);
    return once().catch((error) => (mayResend() ? once() : Promise.reject(error)));
  };
  return fence ? leased(plain, passage, payload, fence) : plain;
}

function followed<A extends Answer>(passage: Passage<A>, outcome: Outcome<A>): A {
  const { transport, observer, method } = passage;
  const { countsBrokenBodies } = passage.rules;
  const answer = outcome.answer as A;
  const isWanted =
    outcome.judgeEnd ||
    observer?.awaitsBody(outcome.target) ||
    (transport.followsAll && countsBrokenBodies && hasFiniteBody(method, answer));
  if (!isWanted || !transport.follow) return answer;
  return transport.follow(answer, (end) => {
    outcome.judgeEnd?.(end);
    observer?.ended(outcome.target, end);
    if (countsBrokenBodies) passage.ended?.(end, outcome);
  });
}

function failureOf(passage: Passage<Answer>, payload: Payload, { answer, ending }: Outcome): Failure | null {
  const { method, gone, rules, isUpgrade } = passage;
  if (gone?.aborted) return "gone";
  if (payload.kind === "stream" && payload.broken?.aborted) return payload.broken.reason as BodyFault;
  // An application that needs a length has seen an empty body, and the visitor must not take that for success.
  if (payload.kind === "stream" && payload.isUnread?.() && answer && isSuccess(answer)) return "broken";
  if (answer && !(rules.hidesCloudflareErrors && isOfCloudflare(answer)))
    return isFinalStatus(answer.status) ||
      (rules.passesAnyStatus && answer.isOwn) ||
      (answer.status === 101 && isUpgrade)
      ? null
      : "invalid";
  if (ending === "timeout" || answer?.status === ORIGIN_TIMEOUT) return "timeout";
  return mayRepeat(method, ending) ? "unreachable" : "broken";
}

/** A response without a length may still grow with the upload. */
function isSuccess({ status, headers }: Answer): boolean {
  return status <= 303 && (status > 200 || headers.get("content-length") !== null);
}

/** Sends the attempts of a `single_active` service, and ends them when their lease ends. */
function leased<A extends Answer>(
  send: Send<A>,
  { method, transport }: Call<A>,
  payload: Payload,
  fence: Fence,
): Send<A> {
  const isStreamed = payload.kind === "stream";
  return async (target, control) => {
    if (target.cluster_id !== fence.cluster || !fence.isOpen) throw new Unsent();
    // In a planned change, a write that was sent whole gets its answer, because the next cluster cannot repeat it.
    const stop = fence.watch(() => (fence.isPlanned && !isStreamed && !isSafe(method)) || control.abort());
    const answer = await send(target, control).finally(stop);
    const { status, headers } = answer;
    if (status === 101) return transport.tie(answer, (close) => fence.watch(close), fence);
    // Such an exchange ends by itself, and sends nothing more.
    if (!isStreamed && (headers.get("content-length") ?? headers.get("location")) !== null) return answer;
    const graceMs = isStreamed || /^text\/event-stream/i.test(headers.get("content-type") ?? "") ? 0 : PAGE_MS;
    const watch: Watch = (close) => {
      control.signal.addEventListener("abort", close);
      return fence.watch(() => control.abort(), graceMs);
    };
    return transport.tie(answer, watch, fence);
  };
}
