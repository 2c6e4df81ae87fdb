import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { type AskOptions, askHub, askNearest } from "./ask.ts";
import type { HubContext } from "./context.ts";
import { Detour } from "./detour.ts";
import { type Asked, isIncomplete } from "./hubs.ts";
import { membersElsewhere } from "./members.ts";

const MAX_ASKED = 3;
const WITHIN_MS: DurationMs = 3_000;
/** Limits concurrent fallbacks. When a whole federation starts, more would only slow the hubs down. */
const MAX_AT_ONCE = 64;
const AGAIN_AFTER_MS: Readonly<Record<Failure, DurationMs>> = { starting: 250, silent: 5_000 };
const MAX_REMEMBERED = 512;

/** Error codes after which the next hub is tried. */
const NO_ANSWER: ReadonlySet<string> = new Set([
  "hub_left",
  "hub_outdated",
  "hub_unreachable",
  "owner_unsettled",
  "region_unreachable",
]);
/** Error codes after which the hub may still have applied the request. */
const UNCERTAIN: ReadonlySet<string> = new Set(["hub_unreachable", "region_unreachable"]);

/** `starting`: the hub replied but is not synced yet. `silent`: it was unavailable. */
type Failure = "starting" | "silent";

export interface Elsewhere<K extends RequestKind> {
  /** The first usable reply. Null means that there was none and nothing was changed. */
  readonly answer: Asked<K> | null;
  /** True if a remote hub is still starting, so a retry may succeed. */
  readonly isStarting: boolean;
}

export interface ElsewhereOptions extends AskOptions {
  /** Whether to try another hub after one may have received the request without replying. */
  readonly mayRepeat: boolean;
  /** True if this region's hubs are starting. They are asked again after each remote timeout. */
  readonly isStartingHere?: boolean;
}

/** Sends requests to other regions while this region's hubs cannot answer. Each isolate has one instance. */
export class OtherRegions {
  readonly detour = new Detour();
  /** Hubs that failed recently, with the end of their back-off. */
  readonly #resting = new BoundedMap<HubId, { readonly until: Millis; readonly failure: Failure }>(MAX_REMEMBERED);
  #underWay = 0;

  async ask<K extends RequestKind>(
    c: HubContext,
    question: RequestOf<K>,
    options: ElsewhereOptions,
  ): Promise<Elsewhere<K>> {
    if (this.#underWay >= MAX_AT_ONCE) return { answer: null, isStarting: true };
    this.#underWay += 1;
    try {
      return await this.#inTurn(c, question, options);
    } finally {
      this.#underWay -= 1;
    }
  }

  async #inTurn<K extends RequestKind>(
    c: HubContext,
    question: RequestOf<K>,
    { mayRepeat, isStartingHere, ...options }: ElsewhereOptions,
  ): Promise<Elsewhere<K>> {
    let isStarting = false;
    let asked = 0;
    for await (const hub of this.#order(c)) {
      const askedAt = Date.now();
      const answer = await askHub(c, hub, question, { withinMs: WITHIN_MS, ...options });
      const failure = failureIn(answer.reply);
      if (failure === null || (failure === "silent" && !mayRepeat && mayHaveActed(answer.reply)))
        return { answer, isStarting };
      this.#passOver(hub, failure);
      if (isStartingHere && mayRepeat && Date.now() - askedAt >= WITHIN_MS) {
        const here = await askNearest(c, question, options);
        if (failureIn(here.reply) === null) return { answer: here, isStarting };
      }
      isStarting ||= failure === "starting";
      asked += 1;
      if (asked === MAX_ASKED) break;
    }
    return { answer: null, isStarting: isStarting || this.#isAnyStarting() };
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

  #isAnyStarting(): boolean {
    return [...this.#resting.keys()].some((hub) => this.#failureOf(hub) === "starting");
  }

  #passOver(hub: HubId, failure: Failure): void {
    this.#resting.renew(hub, { until: Date.now() + AGAIN_AFTER_MS[failure], failure });
  }
}

function failureIn(reply: Reply): Failure | null {
  if (isIncomplete(reply)) return "starting";
  return !reply.ok && NO_ANSWER.has(reply.problem.code) ? "silent" : null;
}

function mayHaveActed(reply: Reply): boolean {
  return !reply.ok && UNCERTAIN.has(reply.problem.code) && reply.problem.extra?.reached !== false;
}
