import type { GroupId, HubId } from "../../../hub-core/base/types.ts";
import {
  type Request as HubRequest,
  isRevocation,
  type ReplyTo,
  type RequestKind,
  type RequestOf,
} from "../../../hub-core/hub/index.ts";
import { randomUuid } from "../../../lib/http/random-ids.ts";
import { answeredBy } from "./ask.ts";
import { askInTurn, type TurnOptions } from "./ask-in-turn.ts";
import type { HubContext } from "./context.ts";
import type { Asked } from "./hubs.ts";
import { groupUnknown, membersOf, unlessRemoved } from "./members.ts";
import { agreementWithin } from "./patience.ts";

type GroupOptions = Omit<TurnOptions, "withinMs"> & { readonly withinMs?: TurnOptions["withinMs"] };

/**
 * Sends a request to a member of `group`. A write should carry `writeKey`, which makes failover to the next member
 * safe. Fails with 404 `group_unknown`, or with 504 `outcome_unknown` if no hub reported the result of a write.
 */
export function askGroup<K extends RequestKind>(
  c: HubContext,
  group: GroupId,
  question: RequestOf<K>,
  options: GroupOptions,
): Promise<ReplyTo<K>> {
  if (changesRevocation(question)) {
    // ROUTE-82. A repeated call waits too, because the first one may have been applied only a moment ago.
    const { deployment, revocationWaitMs: delayMs } = c.env;
    const withinMs = agreementWithin(deployment.federation.settings.consensus) + delayMs;
    return askMembers(c, group, question, { ...options, withinMs, delayMs });
  }
  const own = c.env.session?.askOwnHub(group, question, c.env.caller);
  if (!own) return askMembers(c, group, question, options);
  return own.then((asked) => (asked.reply.ok ? answeredBy(c, asked) : askMembers(c, group, question, options, asked)));
}

function changesRevocation(question: HubRequest): boolean {
  return (question.kind === "state-put" || question.kind === "state-delete") && isRevocation(question.key);
}

async function askMembers<K extends RequestKind>(
  c: HubContext,
  group: GroupId,
  question: RequestOf<K>,
  options: GroupOptions,
  first?: Asked<K>,
): Promise<ReplyTo<K>> {
  const { addressed, deployment, hubs } = c.env;
  const patient = { withinMs: agreementWithin(deployment.federation.settings.consensus), ...options };
  if (addressed !== null) return askInTurn(c, [addressed], question, patient, first);
  const members = membersOf(group, deployment, hubs);
  const nearest = await members.next();
  if (nearest.done) return groupUnknown(group, deployment, hubs);
  const reply = await askInTurn(c, startingWith(nearest.value, members), question, patient, first);
  return reply.ok ? reply : unlessRemoved(reply, group, deployment, hubs);
}

/** The client's Idempotency-Key or a generated one, so that a write sent to several members is applied once. */
export function writeKey(c: HubContext): string {
  return c.req.header("idempotency-key") ?? randomUuid();
}

async function* startingWith(first: HubId, others: AsyncIterable<HubId>): AsyncGenerator<HubId> {
  yield first;
  yield* others;
}
