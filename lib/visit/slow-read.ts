/** Gives the pipeline's `Hedging` the facts about a visitor's read. */

import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Target } from "../proxy/candidates.ts";
import type { Call } from "../proxy/failover.ts";
import { FIRST_PROBE_MS, LOST_AFTER_MS, RECONSIDER_MS, type ReadAdvice } from "../proxy/hedging.ts";
import { SILENCE_MS, type Waiting } from "../proxy/silence.ts";
import type { Answer } from "../proxy/transport.ts";
import { sleep } from "../waits.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { type HealthSource, healthOf } from "./source.ts";
import { kindOf } from "./visit.ts";

/** The parameters of sign-in links and of OAuth's callback. Their page for a second use often has the status 200. */
const ONE_TIME_PARAMETER = /[?&](?:(?:\w+_)?token|code)=/i;

/** A busy single worker would fail the check too, and lose its writes and sessions. A server that has stopped must lose them within 15 s. */
const CHECK_AFTER_MS: DurationMs = 8_000;

/** The part of the request's choice that a slow read consults. */
interface Chosen {
  readonly named: readonly Target[];
  /** True if the first of `named` is doubted. */
  readonly beginsWithTrial: boolean;
  /** Whether the visitor's cookie names the endpoint. */
  holdsSession(target: Target): boolean;
  /** False if the visitor should leave the endpoint, and another one can take over. */
  isKept(target: Target): boolean;
}

/** `isAnsweredOnce` marks a read with credentials. */
type Read = Pick<Call<Answer>, "isAnsweredOnce">;

export class SlowRead implements ReadAdvice {
  readonly #context: VisitContext;
  readonly #read: Read;
  readonly #choice: Chosen;

  constructor(context: VisitContext, read: Read, choice: Chosen) {
    this.#context = context;
    this.#read = read;
    this.#choice = choice;
  }

  /** Each long poll would otherwise cause probes and calls to the hubs. */
  get firstProbeMs(): DurationMs {
    return this.#isSlowByNature ? LOST_AFTER_MS : Math.max(FIRST_PROBE_MS, 2 * this.#health.endpoints.usualMs);
  }

  get mayProbe(): boolean {
    return !this.#health.endpoints.cautioned.some(({ isOverloaded }) => isOverloaded);
  }

  get mayBeUsedUp(): boolean {
    return ONE_TIME_PARAMETER.test(this.#context.visit.search);
  }

  /** A session stays with an endpoint that only this isolate has ejected. */
  isTrial({ target, trialMs }: Waiting): boolean {
    const choice = this.#choice;
    const isTested =
      (trialMs !== null && !choice.holdsSession(target)) || (choice.beginsWithTrial && target === choice.named[0]);
    return isTested && !this.#isSlowByNature;
  }

  /** A release or an operator may also take visitors from an endpoint, but it still finishes their reads. */
  hasFailed({ target }: Waiting, waitedMs: DurationMs): boolean {
    const health = this.#health;
    if (waitedMs >= (this.#isSlowByNature ? LOST_AFTER_MS : RECONSIDER_MS)) health.keepFresh();
    const isAtFault =
      health.standing(target.cluster_id) === "failing" ||
      health.endpoints.cautionOf(target, Date.now())?.state === "ejected";
    return isAtFault && !this.#choice.isKept(target);
  }

  /** Unanswered probes alone request no check. A peer has shown that this read needs no such time. */
  overtaken({ target, key, askedAt }: Waiting): void {
    const health = this.#health;
    const now = Date.now();
    const reporting = sleep(Math.max(0, askedAt + CHECK_AFTER_MS - now)).then(() => {
      if (this.#context.source.stats.outliers.hasRespondedSince(key, now - SILENCE_MS)) return;
      health.reportUnreachable(target);
      health.keepFresh();
    });
    health.keep(reporting);
  }

  replacesCookie({ headers }: Answer): boolean {
    if (!this.#read.isAnsweredOnce) return false;
    const given = this.#context.visit.headers.get("cookie")?.split(/\s*;\s*/) ?? [];
    // Several `Set-Cookie` lines are joined by commas. The date in an attribute has no `=` after its comma.
    const set = headers.get("set-cookie")?.match(/(?<=^|,\s*)[^\s=,;]+=[^,;]*/g) ?? [];
    return set.some(
      (pair) => !given.includes(pair) && given.some((own) => own.startsWith(pair.slice(0, pair.indexOf("=") + 1))),
    );
  }

  get #health(): HealthSource {
    return healthOf(this.#context.source);
  }

  get #isSlowByNature(): boolean {
    return this.#health.endpoints.isSlowByNature(kindOf(this.#context.visit));
  }
}
