/** The plans for requests that a single hub answers from its own data. They begin in this region. */
import { isShed } from "../../../hub-core/base/load/priorities.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { isForwarded } from "./handover.ts";
import { broadestFirst } from "./members.ts";
import { hasCode, isIncomplete } from "./outcome.ts";
import type { Attempt, Plan, Round } from "./round.ts";
import { answeredBy, sendHere } from "./send.ts";

/** How long a route waits for hubs that are probably catching up, before it also goes to another region. */
const DETOUR_AFTER_MS: DurationMs = 1_000;

export const NEAREST: Plan = { attempts: (round) => [here(round)], failure, isUncoordinated: true };

/** Prefers this region's hubs of the global group, because they are the first to know of an apply. */
export const BROADEST: Plan = {
  *attempts({ c, question, options }) {
    const { addressed, deployment, hubs } = c.env;
    const ordered = addressed === null ? hubs.among(broadestFirst(deployment)) : hubs;
    yield { asked: ordered.ask(question, undefined, options.doubts), isFinal: always };
  },
  failure,
  isUncoordinated: true,
};

/** A synced hub, in another region if necessary (ROUTE-70). */
export const SYNCED: Plan = {
  async *attempts(round) {
    const { c, question, effect, options } = round;
    // `mpreg undrain` needs this refusal, because the other hubs may no longer list the one that has left.
    const showsDeparture = (reply: Reply): boolean => question.kind === "registry-status" && hasCode(reply, "hub_left");
    const first = here(round, (reply) => showsDeparture(reply) || (!isIncomplete(reply) && !isDown(reply)));
    yield first;
    const isStartingHere = isIncomplete((await first.asked).reply);
    const isStartingElsewhere = yield* c.env.otherRegions.attempts(round, { isStartingHere });
    // Accept an unsynced hub if no other region will know more. Registrations and heartbeats never wait for one.
    const mayDecide = !isForwarded(c.env.handover) && (!isStartingElsewhere || effect === "write");
    if (isStartingHere && mayDecide && "onlyIfSynced" in question && question.onlyIfSynced)
      yield { asked: sendHere(c, { ...question, onlyIfSynced: false }, options), isFinal: always };
  },
  failure: (round) => partialListing(round) ?? failure(round),
  waits: true,
  isUncoordinated: true,
};

/** Like `SYNCED`, with a `Detour`. `catalog` describes the edge's own copy, which decides if the hubs here are down. */
export function forRoute(catalog: "none" | "incomplete" | "complete"): Plan {
  async function* attempts(round: Round): AsyncGenerator<Attempt> {
    const { addressed, session, otherRegions } = round.c.env;
    const detour = addressed === null && !session ? otherRegions.detour : null;
    // If the edge has no complete catalog, slow hubs are probably catching up.
    const mayLeave = detour !== null && catalog !== "complete";
    let isLate = false;
    const isFinal = (reply: Reply): boolean =>
      !isIncomplete(reply) && !(isDown(reply) && (isLate || catalog === "none"));
    if (mayLeave && detour.takes(Date.now())) {
      yield* otherRegions.attempts(round, { isStartingHere: true, isOptional: true });
      detour.end();
      yield here(round, isFinal);
      return;
    }
    const first = { ...here(round, isFinal), hedgeAfterMs: mayLeave ? DETOUR_AFTER_MS : undefined };
    const isStarting = (): boolean => !isLate && round.failures.slice(0, 1).some(({ reply }) => isIncomplete(reply));
    try {
      yield first;
      isLate = round.open.has(first);
      yield* otherRegions.attempts(round, { isStartingHere: isStarting(), isOptional: isLate });
    } finally {
      const { final } = round;
      const isFromHere = final?.attempt === first;
      if (final && !isFromHere && (isLate || (isStarting() && final.asked.reply.ok))) detour?.begin(Date.now());
      else if (isLate || (isFromHere && !isDown(final.asked.reply))) detour?.end();
      // Hubs that were slow from overload must not pass their load on to other regions.
      if (isLate) first.asked.then(({ reply }) => isShed(reply) && detour?.end()).catch(() => undefined);
    }
  }
  return { attempts, failure: (round) => failure(round, catalog !== "none"), waits: true };
}

/** The one hub of this region that has the data. */
export const HOLDER: Plan = {
  *attempts(round) {
    const first = here(
      round,
      (reply) => reply.ok || (reply.problem.status !== 404 && !hasCode(reply, "hub_starting") && !isDown(reply)),
    );
    yield first;
    const all = round.c.env.hubs.askEach(round.question);
    yield { asked: all.then((each) => each.find(({ reply }) => isHeld(reply)) ?? first.asked), isFinal: isHeld };
  },
  failure,
};

/** Another region may have made a routing decision while this region's hubs were starting, or the edge may follow it. */
export const HOLDER_ANYWHERE: Plan = {
  async *attempts(round) {
    yield* HOLDER.attempts(round);
    const { deployment, otherRegions } = round.c.env;
    yield* otherRegions.attempts(round, deployment.federation.settings.proxy.edgeFreshnessMs ? { isHeld } : {});
  },
  failure,
};

function here({ c, question, options }: Round, isFinal: Attempt["isFinal"] = always): Attempt {
  return { asked: sendHere(c, question, options), isFinal, isFallback: true };
}

/** The holder of a routing decision repeats its refusal, or reports that it can no longer replay it. */
function isHeld(reply: Reply): boolean {
  return reply.ok || hasCode(reply, "no_eligible_cluster") || hasCode(reply, "compacted");
}

function always(): boolean {
  return true;
}

/** A hub that is only overloaded does not count, because its load must not spill over into other regions. */
function isDown(reply: Reply): boolean {
  if (reply.ok) return false;
  const { code, extra } = reply.problem;
  // With `changing_owner`, only the target of a redirect has left.
  return (code === "hub_unreachable" && !extra?.overloaded) || (code === "hub_left" && !extra?.changing_owner);
}

/** Returns the first listing of an unsynced hub. The mark goes into the body, so that clients and other edges get it. */
function partialListing({ c, mayBePartial, failures }: Round): Reply | null {
  const partial = mayBePartial ? failures.find(({ reply }) => reply.ok) : undefined;
  const reply: Reply | undefined = partial && answeredBy(c, partial);
  return reply?.ok ? { ...reply, value: { ...(reply.value as object), synced: false } } : null;
}

/** Returns this region's reply, even a partial one, unless another region is busy or may have applied the request. */
async function failure(round: Round, canEdgeDecide = false): Promise<Reply> {
  const telling = round.failedWith(round.effect === "write-once" ? "silent" : "busy");
  const own = await (round.attempts.find(({ isFallback }) => isFallback) as Attempt).asked;
  return answeredBy(round.c, canEdgeDecide && isDown(own.reply) ? own : (telling ?? own));
}
