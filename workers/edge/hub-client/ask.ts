import type { Reply } from "../../../hub-core/base/problem.ts";
import { type Backoff, delayOf } from "../../../hub-core/base/time/backoff.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Request as HubRequest, ReplyTo, RequestOf } from "../../../hub-core/hub/index.ts";
import { sleep } from "../../../lib/waits.ts";
import type { HubContext } from "./context.ts";
import { checkDenial } from "./denials.ts";
import type { ForwardOptions } from "./forward.ts";
import { changesRevocation, GROUP, inGroup } from "./group-plans.ts";
import type { Doubts } from "./hubs.ts";
import { hasCode, isIncomplete, mayBeApplied, outcomeOf } from "./outcome.ts";
import { type AskedKind, LISTINGS, policyOf } from "./policies.ts";
import { type Effect, type Plan, Round } from "./round.ts";
import { answeredBy } from "./send.ts";

export interface AskOptions extends ForwardOptions {
  /** Replaces the plan that `policies.ts` has for the kind of request. */
  readonly to?: Plan;
}

/**
 * Gets a request answered by the hubs. Other regions receive the client's HTTP request or `options.instead`, so that
 * must be equivalent to `question`.
 */
export function ask<K extends AskedKind>(
  c: HubContext,
  question: RequestOf<K>,
  options?: AskOptions,
): Promise<ReplyTo<K>>;
export function ask(c: HubContext, question: RequestOf<AskedKind>, options: AskOptions = {}): Promise<Reply> {
  const [usual, effect] = policyOf(question);
  const plan = options.to ?? usual;
  // Most requests of a session end at its own hub, and need no round.
  const group = plan === GROUP && "group" in question && !changesRevocation(question) && question.group;
  const own = group && c.env.session?.askOwnHub(group, question, c.env.caller);
  if (plan.isUncoordinated && effect !== "read") return withoutFalseRefusal(c, question, plan, effect, options);
  if (!own) return inRounds(c, question, plan, effect, options);
  return own.then((asked) =>
    asked.reply.ok ? answeredBy(c, asked) : inRounds(c, question, inGroup(group, asked), effect, options),
  );
}

/** A refusal says that nothing has changed. After an attempt without a result, the client gets that attempt's error (REG-173). */
async function withoutFalseRefusal(
  c: HubContext,
  question: HubRequest,
  plan: Plan,
  effect: Effect,
  options: AskOptions,
): Promise<Reply> {
  const doubts: Doubts = [];
  const reply = await inRounds(c, question, plan, effect, { ...options, doubts });
  return reply.ok || mayBeApplied(reply) || !doubts[0] ? reply : answeredBy(c, doubts[0]);
}

/** How long a request waits for each state that ends by itself. */
const WAIT_MS = {
  /** Longer than a typical startup, and shorter than the timeouts of clients. */
  starting: 8_000,
  /** A restarted node knows no other region at first, and a client cannot see that its empty listing is partial. */
  partial: 2_000,
  /** Hubs redirect to a dead owner until they detect its failure and adopt its clusters. */
  "dead-owner": 5_000,
  /** The hub has not received the record of the cluster's new owner yet (REG-98). */
  "new-owner": 5_000,
  /** Gossip may be about to deliver a registration that another hub has acknowledged (REG-76). */
  "new-cluster": 1_000,
} satisfies Record<string, DurationMs>;
type Cause = keyof typeof WAIT_MS;
const ALL_WAITS_MS: DurationMs = 10_000;

/** All heartbeats for a dead region pause, just when the hubs are busy with adopting its clusters. */
const PAUSE: Backoff = { firstMs: 250, longestMs: 1_000 };

async function inRounds(
  c: HubContext,
  question: HubRequest,
  plan: Plan,
  effect: Effect,
  options: AskOptions,
): Promise<Reply> {
  const { addressed, hubs } = c.env;
  const idempotencyKey = "idempotencyKey" in question ? question.idempotencyKey : undefined;
  const mayBePartial = (LISTINGS[question.kind]?.partial ?? "never") !== "never";
  const sending = { idempotencyKey, isRead: effect === "read", ...options };
  const deadlines: Partial<Record<Cause, Millis>> = {};
  const latest = Date.now() + ALL_WAITS_MS;
  for (let pauses = 0; ; pauses++) {
    const startedAt = Date.now();
    const round = new Round(c, question, effect, sending, mayBePartial);
    const run = (): Promise<Reply> => round.run(plan);
    const reply = await (plan.isPaced ? hubs.paced(question, run) : run());
    // The sender of an addressed request, such as another edge, decides how to retry.
    const cause = plan.waits && addressed === null ? causeToWait(reply, question, effect) : null;
    // The answer to a write shows the key's whole value, of which a starting hub may lack a part.
    if (reply.ok && reply.synced === false && ["state-eventual-put", "state-eventual-delete"].includes(question.kind))
      return { ...reply, value: { ...(reply.value as object), synced: false } };
    if (cause === null) return checkDenial(round, reply);
    // A slow round must not use up the wait for a new owner, because the client would get a wrong 404.
    deadlines[cause] ??= (cause === "new-owner" ? Date.now() : startedAt) + WAIT_MS[cause];
    const leftMs = Math.min(deadlines[cause], latest) - Date.now();
    if (leftMs < PAUSE.firstMs) return checkDenial(round, reply);
    await sleep(Math.min(delayOf(PAUSE, pauses), leftMs));
  }
}

function causeToWait(reply: Reply, { kind }: HubRequest, effect: Effect): Cause | null {
  if (reply.ok) return reply.synced === false && LISTINGS[kind]?.partial === "after-wait" ? "partial" : null;
  if (isIncomplete(reply)) return "starting";
  if (reply.problem.extra?.changing_owner === true) return "new-owner";
  if (reply.problem.extra?.may_be_new === true) return "new-cluster";
  const mayRepeat = effect !== "write-once" || outcomeOf(reply) === "absent";
  return mayRepeat && hasCode(reply, "region_unreachable") ? "dead-owner" : null;
}
