/** The plans that try hubs one by one, and report exactly whether a write may have been applied. */
import type { ErrorCode } from "../../../hub-core/base/error-codes.ts";
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId, HubId } from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import { type Request as HubRequest, isRevocation } from "../../../hub-core/hub/index.ts";
import { sleep } from "../../../lib/waits.ts";
import type { HubAccess } from "./context.ts";
import type { ReplyFromHub } from "./hubs.ts";
import { groupUnknown, hostedMembers, membersElsewhere, membersOf, unlessRemoved } from "./members.ts";
import { hasCode, isIncomplete, outcomeOf } from "./outcome.ts";
import { agreementWithin } from "./patience.ts";
import type { Attempt, Plan, Round } from "./round.ts";
import { answeredBy, followed, sendTo } from "./send.ts";

/**
 * Maximum hubs tried per request, not counting those that are starting or outside the group. Three get past a dead hub
 * and a dead region without overloading the group.
 */
export const MAX_ASKED = 3;
const HEDGE_AFTER_MS: DurationMs = 3_000;
/** Shorter hedging delay after a hub has reported no quorum, so that the client gets that error quickly. */
const SECOND_OPINION_MS: DurationMs = 750;
/** Leaves a lock with the default TTL the time to get past two silent hubs, and then to wait for an election. */
const RENEWAL_HEDGE_MS: DurationMs = 750;
/** Total time of a `write`, as a multiple of the timeout per hub. Other requests have that timeout in total. */
const WRITE_TRIES = 2;

type Order = AsyncIterable<HubId> | Iterable<HubId>;

/** The members of the request's group, or of the global group if it names none. */
export const GROUP: Plan = inGroup();
export const GLOBAL_HERE: Plan = membersHere(GLOBAL_GROUP);
/** The hubs of this edge's region, or the one that the request addresses. */
export const OWN_HUBS: Plan = among(({ hubs }) => hubs.candidates);
/** A starting hub may not know a key yet. */
export const OWN_HUBS_THEN_OTHERS: Plan = among(async function* ({ addressed, deployment, hubs }) {
  yield* hubs.candidates;
  if (addressed === null) yield* membersElsewhere(deployment, hubs);
});

/** `passOn` is the error code with which a hub says that the request concerns another hub. */
export function among(order: (env: HubAccess) => Order, passOn?: ErrorCode): Plan {
  return { attempts: (round) => oneByOne(round, order(round.c.env), { passOn }), failure, isPaced: true };
}

export function membersHere(group: GroupId): Plan {
  return among(({ deployment }) => hostedMembers(group, deployment));
}

/** `known` is the reply of a member that has already been asked. */
export function inGroup(group?: GroupId, known?: ReplyFromHub): Plan {
  const groupOf = ({ question }: Round): GroupId => group ?? (("group" in question && question.group) || GLOBAL_GROUP);
  return {
    attempts(round) {
      const { addressed, deployment, hubs, revocationWaitMs } = round.c.env;
      const order =
        addressed === null ? membersOf(groupOf(round), deployment, hubs, { evenIfLeft: true }) : [addressed];
      // ROUTE-82. A repeated call waits too, because the first one may have been applied only a moment ago.
      return oneByOne(round, order, { known, delayMs: changesRevocation(round.question) ? revocationWaitMs : 0 });
    },
    failure(round) {
      const { addressed, deployment, hubs } = round.c.env;
      if (round.attempts.length === 0) return groupUnknown(groupOf(round), deployment, hubs);
      const reply = failure(round);
      return reply.ok || addressed !== null ? reply : unlessRemoved(reply, groupOf(round), deployment, hubs);
    },
    isPaced: true,
  };
}

export function changesRevocation(question: HubRequest): boolean {
  return (question.kind === "state-put" || question.kind === "state-delete") && isRevocation(question.key);
}

interface Details {
  readonly passOn?: ErrorCode | undefined;
  readonly known?: ReplyFromHub | undefined;
  /** Delays the reply of a hub that has accepted a revocation. Another region's edge does that for its own hubs. */
  readonly delayMs?: DurationMs;
}

async function* oneByOne(round: Round, order: Order, { passOn, known, delayMs = 0 }: Details): AsyncGenerator<Attempt> {
  const { c, question, effect, attempts, failures } = round;
  const { federation, hosted } = c.env.deployment;
  const withinMs = (round.options.withinMs ?? agreementWithin(federation.settings.consensus)) + delayMs;
  const isFinal = (reply: Reply): boolean => outcomeOf(reply) === "answer" && !hasCode(reply, passOn);
  const delayed = (asked: ReplyFromHub): ReplyFromHub | Promise<ReplyFromHub> => {
    if (delayMs === 0 || !asked.reply.ok || !hosted.includes(asked.hubId)) return asked;
    c.env.renewCopies?.();
    return sleep(delayMs).then(() => asked);
  };
  let deadline: number | undefined;
  for await (const hub of order) {
    if (isBehindSilentEdge(hub, round)) continue;
    deadline ??= Date.now() + (effect === "write" ? WRITE_TRIES : 1) * withinMs;
    const options = { ...round.options, withinMs: Math.max(1, Math.min(withinMs, deadline - Date.now())) };
    const asked = hub === known?.hubId ? followed(c, question, known, options) : sendTo(c, hub, question, options);
    yield { hub, asked: asked.then(delayed), isFinal, hedgeAfterMs: hedgeAfter(round) };
    const uncounted = failures.filter(({ reply }) => hasCode(reply, passOn) || isIncomplete(reply));
    if (attempts.length - uncounted.length >= MAX_ASKED || Date.now() >= deadline) return;
    // Another member would add to the load of the group (LOAD-3, LOAD-6).
    if (round.failedWith("busy") || !c.env.hubs.mayPassOn(hub, round.open.size > 0)) return;
  }
}

/** A renewal is the only write that is hedged, because it is harmless when repeated and useless when late. */
function hedgeAfter(round: Round): DurationMs | undefined {
  if (round.question.kind === "lease-renew") return RENEWAL_HEDGE_MS;
  if (round.effect !== "read") return undefined;
  return round.failedWith("no-quorum") ? SECOND_OPINION_MS : HEDGE_AFTER_MS;
}

export function isBehindSilentEdge(hub: HubId, { c, failures }: Pick<Round, "c" | "failures">): boolean {
  return failures.some(({ reply }) => {
    if (reply.ok || reply.problem.code !== "region_unreachable") return false;
    return reply.problem.extra?.region === c.env.deployment.federation.hubs.find(({ id }) => id === hub)?.region;
  });
}

/** Returns the most informative error. */
function failure(round: Round): Reply {
  const unknown = round.failures.find(({ reply }) => hasCode(reply, "outcome_unknown")) ?? round.failedWith("silent");
  if (unknown && round.effect !== "read") return outcomeUnknown(unknown.reply, round);
  const telling =
    round.failedWith("no-quorum") ?? round.failedWith("busy") ?? round.failedWith("absent", "answer") ?? unknown;
  if (telling) return answeredBy(round.c, telling);
  return refused(503, "hub_unreachable", "No hub is available for this request.", { hubs: [] });
}

function outcomeUnknown(reply: Reply, { effect, options: { idempotencyKey }, attempts, failures }: Round): Refusal {
  // Suggest a retry only if every hub can deduplicate the write by its key.
  const key = effect === "write" && idempotencyKey !== undefined ? { idempotency_key: idempotencyKey } : null;
  const own = !reply.ok && reply.problem.code === "outcome_unknown" ? reply.problem : null;
  const said = failures.flatMap(({ reply: heard }) => (heard.ok ? [] : [heard.problem.detail]));
  const silence = `No hub reported the outcome (${[...new Set(said)].join("; ")}). The write may have been applied, or may still be.`;
  const advice = key
    ? "Check the result, or retry with the Idempotency-Key in this response, which applies the write only once."
    : "Check the result before you retry.";
  // A hub's own message already ends with advice.
  const detail = own?.detail ?? `${silence} ${advice}`;
  return refused(504, "outcome_unknown", detail, {
    ...own?.extra,
    hubs: attempts.flatMap(({ hub }) => hub ?? []),
    ...key,
  });
}
