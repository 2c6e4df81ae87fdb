/** The one way to forward a request: choose, send, judge, answer, count. */
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import { Fence } from "../single-active/fence.ts";
import type { LeaseKeeper, LeaseSource } from "../single-active/lease-keeper.ts";
import type { Send } from "./attempt.ts";
import { DECISIONS, decide, isSafe, mayRepeat } from "./decisions.ts";
import { hasFiniteBody, isFinalStatus, isOfCloudflare } from "./ending.ts";
import { type Call, type Choice, firstAnswer, type Outcome } from "./failover.ts";
import { leased } from "./leased.ts";
import { keyOf } from "./outliers.ts";
import { type BodyFault, isSpent, NO_BODY, type Payload, payloadOf, type Upload } from "./payload.ts";
import type { Answer, BodyEnd } from "./transport.ts";

/** One request, and all that differs between a site, `/proxy` and the agent. `R` is the response to the client. */
export interface Passage<A extends Answer, R = unknown> extends Call<A> {
  readonly request: Upload;
  readonly isSite: boolean;
  /** After it has returned `Leases`, it is called again with the active cluster. Null means that there is no cluster. */
  choose(active?: ClusterId): Promise<Choice | Leases | null>;
  answer(answer: A, outcome: Outcome): R | Promise<R>;
  /** `outcome` is null if no cluster was tried. */
  refuse(failure: Failure, outcome: Outcome | null): R;
  count?(response: R, tried: readonly ClusterId[], tookMs: DurationMs): void | Promise<void>;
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
/** Cloudflare's status for an origin that has accepted a request and does not answer it. */
const ORIGIN_TIMEOUT = 524;

export async function forward<A extends Answer, R>(passage: Passage<A, R>): Promise<R> {
  const { request, limits, transport, now } = passage;
  const startedAt = now();
  const payload = request.body ? await payloadOf(request, limits.maxRequestBytes, now) : NO_BODY;
  if (payload === "too-large") await transport.discardUpload?.();
  const end = typeof payload === "string" ? payload : await send(passage, payload);
  const isTried = typeof end !== "string";
  const response = isTried ? await answer(passage, payload as Payload, end) : passage.refuse(end, null);
  const counted = passage.count?.(response, isTried ? end.tried : [], now() - startedAt);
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
  return lease ? new Fence(keeper, source, lease) : undefined;
}

function senderOf<A extends Answer>(passage: Passage<A>, payload: Payload, choice: Choice, fence?: Fence): Send<A> {
  const { method, isSite, transport, now } = passage;
  const { named, stats, hasAffinity = false, isLastResort } = choice;
  const facts = { isSite, hasAffinity, isSafe: isSafe(method), body: payload.kind, hasNext: named.length > 1 };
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

function answer<A extends Answer, R>(passage: Passage<A, R>, payload: Payload, outcome: Outcome<A>): R | Promise<R> {
  const failure = failureOf(passage, payload, outcome);
  if (failure === null) return passage.answer(followed(passage, outcome), outcome);
  if (outcome.answer) passage.transport.discard(outcome.answer);
  return passage.refuse(failure, outcome);
}

function followed<A extends Answer>(passage: Passage<A>, outcome: Outcome<A>): A {
  const { transport, observer, method } = passage;
  const answer = outcome.answer as A;
  const isWanted =
    observer?.awaitsBody(outcome.target) || (transport.followsAll && passage.ended && hasFiniteBody(method, answer));
  if (!isWanted || !transport.follow) return answer;
  return transport.follow(answer, (end) => {
    observer?.ended(outcome.target, end);
    passage.ended?.(end, outcome);
  });
}

function failureOf(passage: Passage<Answer>, payload: Payload, { answer, ending }: Outcome): Failure | null {
  const { method, gone, isSite, isUpgrade } = passage;
  if (gone?.aborted) return "gone";
  if (payload.kind === "stream" && payload.broken?.aborted) return payload.broken.reason as BodyFault;
  // An application that needs a length has seen an empty body, and the visitor must not take that for success.
  if (payload.kind === "stream" && payload.isUnread?.() && answer && isSuccess(answer)) return "broken";
  // A site shows its own page instead of the one with which Cloudflare reports that it cannot reach an origin.
  if (answer && !(isSite && isOfCloudflare(answer)))
    return isFinalStatus(answer.status) || (isSite && answer.isOwn) || (answer.status === 101 && isUpgrade)
      ? null
      : "invalid";
  if (ending === "timeout" || answer?.status === ORIGIN_TIMEOUT) return "timeout";
  return mayRepeat(method, ending) ? "unreachable" : "broken";
}

/** A response without a length may still grow with the upload. */
function isSuccess({ status, headers }: Answer): boolean {
  return status <= 303 && (status > 200 || headers.get("content-length") !== null);
}
