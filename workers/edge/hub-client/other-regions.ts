import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { HubContext } from "./context.ts";
import { Detour } from "./detour.ts";
import { reading, relay } from "./forward.ts";
import type { ReplyFromHub } from "./hubs.ts";
import { membersElsewhere } from "./members.ts";
import { hasCode, isIncomplete, outcomeOf } from "./outcome.ts";
import type { Attempt, Round } from "./round.ts";
import { sendHere, sendTo } from "./send.ts";

const MAX_ASKED = 3;
const WITHIN_MS: DurationMs = 3_000;
/** Limits concurrent fallbacks. When a whole federation starts, more would only slow the hubs down. */
const MAX_AT_ONCE = 64;
const AGAIN_AFTER_MS: Readonly<Record<Failure, DurationMs>> = { starting: 250, silent: 5_000 };
const MAX_REMEMBERED = 512;

/** `starting`: the hub replied but is not synced yet. `silent`: it was unavailable. */
type Failure = "starting" | "silent";

interface Situation {
  /** True if this region's hubs may still answer, so a refusal for overload is not final. */
  readonly isOptional?: boolean;
  /** True if this region's hubs are starting. They are asked again after each remote timeout. */
  readonly isStartingHere?: boolean;
  /** Set if only one hub has the data, and that may be in any region. */
  readonly isHeld?: (reply: Reply) => boolean;
}

/** Sends requests to other regions while this region's hubs cannot answer. Each isolate has one instance. */
export class OtherRegions {
  readonly detour = new Detour();
  /** Hubs that failed recently, with the end of their back-off. */
  readonly #resting = new BoundedMap<HubId, { readonly until: Millis; readonly failure: Failure }>(MAX_REMEMBERED);
  #underWay = 0;

  /** Returns true if another region may know more than this one later, for example because it is still starting. */
  async *attempts(
    round: Round,
    { isStartingHere, isOptional, isHeld }: Situation = {},
  ): AsyncGenerator<Attempt, boolean> {
    const { c, question, effect, options } = round;
    if (c.env.addressed !== null) return true;
    const isFinal = (reply: Reply): boolean =>
      isHeld?.(reply) ?? (failureIn(reply) === null && !(isOptional && isShed(reply)));
    let isStarting = false;
    const order = this.#order(c);
    for (let tries = 0; isHeld || tries < MAX_ASKED; tries++) {
      if (this.#underWay >= MAX_AT_ONCE) return true;
      // After the configured hubs, the search for the next one asks this region's hubs, which may be slow.
      const next = await round.unlessFinal(this.#counted(c, order.next()));
      if (!next || next.done) break;
      const askedAt = Date.now();
      const asked = this.#counted(c, this.#send(next.value, round));
      yield { asked, isFinal };
      isStarting ||= isIncomplete((await asked).reply);
      if (isStartingHere && effect !== "write-once" && Date.now() - askedAt >= WITHIN_MS)
        yield { asked: sendHere(c, question, options), isFinal };
      if (round.failedWith("busy")) break;
    }
    return isStarting || [...this.#resting.keys()].some((hub) => this.#failureOf(hub) === "starting");
  }

  #counted<T>(c: HubContext, call: Promise<T>): Promise<T> {
    this.#underWay += 1;
    const counted = call.finally(() => this.#underWay--);
    // A call that the runtime cancels with its request would keep its place among the concurrent ones for ever.
    c.env.keep?.(counted);
    return counted;
  }

  async #send(hub: HubId, { c, question, effect, options }: Round): Promise<ReplyFromHub> {
    // After a heartbeat to a dead region, its sender could not get the 404 that makes it register again.
    const mustBeThere = effect === "write-once" || question.kind === "cluster-heartbeat";
    const absent = mustBeThere ? await absenceOf(c, hub) : null;
    const sending = { withinMs: WITHIN_MS, expires: effect === "write", ...options };
    const asked = absent ?? (await sendTo(c, hub, question, sending));
    const failure = failureIn(asked.reply);
    if (failure) this.#resting.renew(hub, { until: Date.now() + AGAIN_AFTER_MS[failure], failure });
    return asked;
  }

  /** Orders the remote hubs. Recently unavailable ones come last, and those still starting are skipped. */
  async *#order({ env: { deployment, hubs } }: HubContext): AsyncGenerator<HubId> {
    const silent: HubId[] = [];
    for await (const hub of membersElsewhere(deployment, hubs)) {
      const failure = this.#failureOf(hub);
      if (failure === null) yield hub;
      else if (failure === "silent") silent.push(hub);
    }
    yield* silent;
  }

  #failureOf(hub: HubId): Failure | null {
    const resting = this.#resting.get(hub);
    return resting && Date.now() < resting.until ? resting.failure : null;
  }
}

/** Tries the hub's edge with a read, because silence after a `write-once` itself would forbid every further attempt. */
async function absenceOf(c: HubContext, hubId: HubId): Promise<ReplyFromHub | null> {
  const reply = await relay(c, hubId, 0, { withinMs: WITHIN_MS, instead: reading(c, "/health") });
  if (reply.ok || reply.problem.code !== "region_unreachable") return null;
  const { status, code, detail, extra } = reply.problem;
  return { hubId, reply: refused(status, code, detail, { ...extra, reached: false }) };
}

function failureIn(reply: Reply): Failure | null {
  if (isIncomplete(reply)) return "starting";
  return ["absent", "silent"].includes(outcomeOf(reply)) || hasCode(reply, "hub_outdated") ? "silent" : null;
}
