import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import { type DurationMs, type HubId, unreachable } from "../../../hub-core/base/types.ts";
import type { ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import { type AskOptions, answeredBy, askHub, followed } from "./ask.ts";
import type { HubContext } from "./context.ts";
import { type Asked, isIncomplete } from "./hubs.ts";

/**
 * Maximum hubs tried per request, not counting those that are starting or outside the group. Three get past a dead hub
 * and a dead region without overloading the group.
 */
const MAX_ASKED = 3;
const PATIENCE_MS: DurationMs = 3_000;
/** Shorter hedging delay after a hub has reported no quorum, so that the client gets that error quickly. */
const SECOND_OPINION_MS: DurationMs = 750;
/** Total time budget of a write, as a multiple of the per-hub timeout. */
const WRITE_TRIES = 2;

export interface TurnOptions {
  /** Timeout per hub for a write, and in total for a read. */
  readonly withinMs: DurationMs;
  /**
   * A `write` has an idempotency key that the whole group recognises, so it can fail over. A `write-once` has none, so
   * it stops at the first hub that may have applied it.
   */
  readonly effect: "read" | "write" | "write-once";
  readonly idempotencyKey?: string;
  /** The HTTP request to send to another region's edge, if it differs from the client's. */
  readonly instead?: AskOptions["instead"];
  /** Error codes that mean "try another hub". These replies do not count towards `MAX_ASKED`. */
  readonly passOn?: readonly string[];
  /** Delays the reply of a hub that has accepted the request. Another region's edge does that for its own hubs. */
  readonly delayMs?: DurationMs;
}

/** `first` is the reply of the first hub in `order`, if the caller has already asked it. */
export function askInTurn<K extends RequestKind>(
  c: HubContext,
  order: AsyncIterable<HubId> | Iterable<HubId>,
  question: RequestOf<K>,
  options: TurnOptions,
  first?: Asked<K>,
): Promise<ReplyTo<K>> {
  return c.env.hubs.paced(question, async () => {
    const turn = new Turn(c, question, options);
    for await (const hub of order) {
      const answer = await turn.ask(hub, hub === first?.hubId ? first : undefined);
      if (options.delayMs && answer?.reply.ok && c.env.deployment.hosted.includes(answer.hubId))
        await sleep(options.delayMs);
      if (answer) return answeredBy(c, answer);
      if (turn.over) break;
    }
    return turn.end();
  });
}

type Outcome =
  | "answer"
  /** The hub did not apply the request, and another hub may. */
  | "pass"
  /** The hub did not apply the request, because it has no quorum. */
  | "no-quorum"
  /** The hub did not apply the request, because it has too much to do. Another member would add to the group's load. */
  | "busy"
  /** The hub may have applied the request, or may still do so. */
  | "unknown";

class Turn<K extends RequestKind> {
  readonly #c: HubContext;
  readonly #question: RequestOf<K>;
  readonly #o: TurnOptions;
  readonly #deadline: number;
  readonly #asked: HubId[] = [];
  readonly #waiting = new Set<Promise<Asked<K>>>();
  readonly #heard: Asked<K>[] = [];
  /** Regions whose edge did not respond. Their other hubs are skipped. */
  readonly #silentRegions = new Set<unknown>();

  constructor(c: HubContext, question: RequestOf<K>, options: TurnOptions) {
    this.#c = c;
    this.#question = question;
    this.#o = options;
    this.#deadline = Date.now() + (options.effect === "write" ? WRITE_TRIES : 1) * options.withinMs;
  }

  /** Returns the final reply, or null if the next hub should be tried. */
  async ask(hub: HubId, replied: Asked<K> | undefined): Promise<Asked<K> | null> {
    const { federation } = this.#c.env.deployment;
    if (this.#silentRegions.has(federation.hubs.find(({ id }) => id === hub)?.region)) return null;
    this.#asked.push(hub);
    const { idempotencyKey, instead, withinMs, effect } = this.#o;
    const options = {
      withinMs: Math.max(1, Math.min(withinMs, this.#deadline - Date.now())),
      ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
      ...(instead && { instead }),
    };
    const asked = replied
      ? followed(this.#c, this.#question, replied, options)
      : askHub(this.#c, hub, this.#question, options);
    this.#waiting.add(asked);
    if (effect !== "read") return this.#listen(Infinity);
    return this.#listen(this.#lacksQuorum ? SECOND_OPINION_MS : PATIENCE_MS);
  }

  get #lacksQuorum(): boolean {
    return this.#heard.some(({ reply }) => this.#outcomeOf(reply) === "no-quorum");
  }

  get over(): boolean {
    const strangers = this.#heard.filter(({ reply }) => this.#isAnothers(reply) || isIncomplete(reply)).length;
    if (this.#asked.length - strangers >= MAX_ASKED || Date.now() >= this.#deadline) return true;
    const outcomes = this.#heard.map(({ reply }) => this.#outcomeOf(reply));
    if (outcomes.includes("busy") || !this.#c.env.hubs.mayPassOn(this.#asked.at(-1) ?? "", this.#waiting.size > 0))
      return true;
    switch (this.#o.effect) {
      case "read":
        return false;
      // Stop after "no quorum" or "outcome unknown". Another hub would fail too, and its attempt could turn a definite
      // failure into an unknown outcome. A hub that is catching up may be the only one that lacks the result.
      case "write":
        return (
          outcomes.includes("no-quorum") ||
          this.#heard.some(({ reply }) => saysUnknown(reply) && reply.problem.extra?.catching_up !== true)
        );
      case "write-once":
        return outcomes.some((outcome) => outcome !== "pass");
      default:
        return unreachable(this.#o.effect);
    }
  }

  /** Waits for outstanding requests, then returns the most informative error if none succeeded. */
  async end(): Promise<ReplyTo<K>> {
    const isTold = this.#o.effect === "read" && this.#lacksQuorum;
    while (this.#waiting.size > 0 && !isTold) {
      const answer = await this.#listen(Infinity);
      if (answer) return answeredBy(this.#c, answer);
    }
    const found = (wanted: Outcome) => this.#heard.find(({ reply }) => this.#outcomeOf(reply) === wanted);
    const unknown = this.#heard.find(({ reply }) => saysUnknown(reply)) ?? found("unknown");
    const telling = found("no-quorum") ?? found("busy") ?? found("pass") ?? unknown;
    if (this.#o.effect !== "read" && unknown) return this.#outcomeUnknown(unknown.reply);
    if (telling) return answeredBy(this.#c, telling);
    return refused(503, "hub_unreachable", "No hub is available for this request.", { hubs: [] });
  }

  async #listen(patienceMs: DurationMs): Promise<Asked<K> | null> {
    const answers = [...this.#waiting].map(async (of) => ({ of, asked: await of }));
    const first = await within(patienceMs, Promise.race(answers));
    if (!first) return null;
    this.#waiting.delete(first.of);
    this.#heard.push(first.asked);
    const { reply } = first.asked;
    if (!reply.ok && reply.problem.code === "region_unreachable") this.#silentRegions.add(reply.problem.extra?.region);
    return this.#outcomeOf(reply) === "answer" ? first.asked : null;
  }

  #outcomeOf(reply: Reply): Outcome {
    if (reply.ok) return "answer";
    if (this.#isAnothers(reply)) return "pass";
    switch (reply.problem.code) {
      case "hub_left":
      case "hub_starting":
      case "hub_unknown":
      case "owner_unsettled":
        return "pass";
      case "no_quorum":
        // A hub that has just started may lack links to a group that does have a quorum.
        return isIncomplete(reply) ? "pass" : "no-quorum";
      case "overloaded":
      case "rate_limited":
      case "too_many_writes":
        return "busy";
      case "region_unreachable":
        return reply.problem.extra?.reached === false ? "pass" : "unknown";
      case "hub_unreachable":
      case "outcome_unknown":
        return "unknown";
      default:
        return "answer";
    }
  }

  #isAnothers(reply: Reply): boolean {
    return !reply.ok && this.#o.passOn?.includes(reply.problem.code) === true;
  }

  #outcomeUnknown(reply: Reply): Refusal {
    const { idempotencyKey, effect } = this.#o;
    // Suggest a retry only if every hub can deduplicate the write by its key.
    const key = effect === "write" && idempotencyKey !== undefined ? { idempotency_key: idempotencyKey } : null;
    const own = saysUnknown(reply) ? reply.problem : null;
    const said = this.#heard.flatMap(({ reply: heard }) => (heard.ok ? [] : [heard.problem.detail]));
    const silence = `No hub reported the outcome (${[...new Set(said)].join("; ")}). The write may have been applied, or may still be.`;
    const advice = key
      ? "Check the result, or retry with the Idempotency-Key in this response, which applies the write only once."
      : "Check the result before you retry.";
    // A hub's own message already ends with advice.
    const detail = own?.detail ?? `${silence} ${advice}`;
    return refused(504, "outcome_unknown", detail, { ...own?.extra, hubs: this.#asked, ...key });
  }
}

/** Whether the hub itself timed out and replied `outcome_unknown`. */
function saysUnknown(reply: Reply): reply is Refusal {
  return !reply.ok && reply.problem.code === "outcome_unknown";
}
