/**
 * Decides when a read that has no response yet also goes to a second endpoint. Time alone cannot tell a long poll or an
 * export from an endpoint that has stopped, so the read sends a probe, which a living endpoint answers at once.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Target } from "../proxy/candidates.ts";
import { DECISIONS, decide } from "../proxy/decisions.ts";
import type { Call, Hedging, Waiting } from "../proxy/failover.ts";
import type { Outliers } from "../proxy/outliers.ts";
import type { Answer } from "../proxy/transport.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { healthOf } from "./source.ts";
import { kindOf } from "./visit.ts";

/** The first probe leaves after this time. With its answer and a peer's page, a visitor loses less than a second. */
const PROBE_AFTER_MS: DurationMs = 500;
/** A probe gets this time for its answer, plus the round trip and the service's usual time. */
const PROBE_MS: DurationMs = 200;
/** How often a read that keeps waiting checks whether its cluster has failed meanwhile. */
const RECONSIDER_MS: DurationMs = 2_000;
/** A peer may lack the session and still answer 200, so a short pause must not send a session's read there. */
const SESSION_SILENCE_MS: DurationMs = 3_000;
const MAX_ENDPOINTS = 128;
const NOT_MODIFIED = 304;

/** When each endpoint has last got a probe, which the reads of an isolate share. A service's outliers outlast the catalog. */
const probedAt = new WeakMap<Outliers, BoundedMap<string, Millis>>();

/** The part of the request's choice that a slow read consults. */
interface Chosen {
  readonly named: readonly Target[];
  /** True if the first of `named` is doubted. */
  readonly beginsWithTrial: boolean;
  readonly hasAffinity: boolean;
  /** Whether the visitor's cookie names the endpoint. */
  holdsSession(target: Target): boolean;
  /** False once the endpoint has failed its check or was ejected, and another one can take over. */
  isKept(target: Target): boolean;
}

/** `isAnsweredOnce` marks a read with credentials. */
type Read = Pick<Call<Answer>, "transport" | "isAnsweredOnce">;

export class SlowRead implements Hedging {
  readonly #context: VisitContext;
  readonly #read: Read;
  readonly #choice: Chosen;
  /** The probe that was sent for this attempt, and how long the attempt had waited by then. */
  #probed: { readonly slow: Waiting; readonly sentAt: Millis; readonly afterMs: DurationMs } | undefined;
  /** The attempt whose endpoint has been reported. */
  #reported: Waiting | undefined;

  constructor(context: VisitContext, read: Read, choice: Chosen) {
    this.#context = context;
    this.#read = read;
    this.#choice = choice;
  }

  patienceMs(slow: Waiting, waitedMs: DurationMs): DurationMs {
    const probe = this.#probed?.slow === slow && this.#isUnanswered ? this.#probed : null;
    const marks = [
      this.#isTrial(slow) ? PROBE_AFTER_MS : this.#firstProbeMs,
      probe ? probe.sentAt - slow.askedAt + this.#probeMs(slow.target) : 0,
      this.#choice.holdsSession(slow.target) ? SESSION_SILENCE_MS : 0,
      RECONSIDER_MS * (1 + Math.floor(waitedMs / RECONSIDER_MS)),
      this.#context.service.limits.timeoutMs / 2,
    ];
    return Math.ceil(Math.min(...marks.filter((ms) => ms > waitedMs)) - waitedMs);
  }

  isDue(slow: Waiting, waitedMs: DurationMs): boolean {
    const { service, source } = this.#context;
    const isSilent = this.#watch(slow, waitedMs);
    return decide(DECISIONS.hedgeVisitor, {
      isSilent: isSilent && (!this.#choice.holdsSession(slow.target) || waitedMs >= SESSION_SILENCE_MS),
      isCutOff: healthOf(source).isCutOff,
      isOverdue: waitedMs >= service.limits.timeoutMs / 2,
      isKept: !healthOf(source).watchesReads || this.#choice.isKept(slow.target),
      hasAffinity: this.#choice.hasAffinity,
    });
  }

  outranks(open: Waiting, answer: Answer): boolean {
    const { service, source } = this.#context;
    if (!this.mayLackSession(answer) || this.#isTrial(open)) return false;
    const waitedMs = Date.now() - open.askedAt;
    const isLost = this.#watch(open, waitedMs) && healthOf(source).isCutOff && waitedMs >= service.limits.timeoutMs / 2;
    return !isLost && this.#choice.isKept(open.target);
  }

  /** A peer that does not know the visitor refuses the read, redirects it to a login, or replaces the session's cookie. */
  mayLackSession({ status, headers }: Answer): boolean {
    // A session may also be named in the URL.
    if (status >= 400) return true;
    if (!this.#read.isAnsweredOnce) return false;
    const given = this.#context.visit.headers.get("cookie")?.split(/\s*;\s*/) ?? [];
    // Several `Set-Cookie` lines are joined by commas. The date in an attribute has no `=` after its comma.
    const set = headers.get("set-cookie")?.match(/(?<=^|,\s*)[^\s=,;]+=[^,;]*/g) ?? [];
    const replaces = (pair: string): boolean =>
      !given.includes(pair) && given.some((own) => own.startsWith(pair.slice(0, pair.indexOf("=") + 1)));
    return (status >= 300 && status !== NOT_MODIFIED) || set.some(replaces);
  }

  /** Probes the endpoint, has it checked, and asks for the hubs' findings, as far as that is due. Returns whether it is silent. */
  #watch(slow: Waiting, waitedMs: DurationMs): boolean {
    const health = healthOf(this.#context.source);
    // A long poll would cause a probe each time.
    if (this.#isSlowByNature || !health.watchesReads) return false;
    // The probe of an overloaded endpoint would wait in its queue.
    const mayProbe =
      this.#read.transport.probe !== undefined &&
      (health.endpoints.isJudged || health.isCutOff) &&
      !health.endpoints.cautioned.some(({ isOverloaded }) => isOverloaded);
    const isSilent = this.#isTrial(slow)
      ? waitedMs >= PROBE_AFTER_MS
      : mayProbe && waitedMs >= this.#firstProbeMs && this.#isSilent(slow, waitedMs);
    if (waitedMs < RECONSIDER_MS) return isSilent;
    if (this.#reported !== slow && (mayProbe ? isSilent : waitedMs < 2 * RECONSIDER_MS && !this.#hasResponded(slow))) {
      this.#reported = slow;
      health.reportUnreachable(slow.target);
    }
    health.keepFresh();
    return isSilent;
  }

  /** A session stays with an endpoint that only this isolate has ejected. */
  #isTrial({ target, testsEjection }: Waiting): boolean {
    const choice = this.#choice;
    return (testsEjection && !choice.holdsSession(target)) || (choice.beginsWithTrial && target === choice.named[0]);
  }

  /** Probes again whenever the wait has grown fourfold, because an endpoint may also stop during a slow request. */
  #isSilent(slow: Waiting, waitedMs: DurationMs): boolean {
    if (this.#probed?.slow !== slow || (!this.#isUnanswered && waitedMs >= 4 * this.#probed.afterMs))
      this.#probed = { slow, sentAt: this.#probe(slow, slow.askedAt + waitedMs / 2), afterMs: waitedMs };
    return this.#isUnanswered && Date.now() - this.#probed.sentAt >= this.#probeMs(slow.target);
  }

  /** Sends a probe, unless the endpoint has responded or got one after `since`. Returns the time from which a response counts. */
  #probe({ target, key }: Waiting, since: Millis): Millis {
    const { source } = this.#context;
    const { outliers } = source.stats;
    const times = probedAt.get(outliers) ?? new BoundedMap(MAX_ENDPOINTS);
    const last = times.get(key) ?? 0;
    const now = Date.now();
    if (outliers.hasRespondedSince(key, since)) return since;
    if (since <= last && last <= now) return last;
    probedAt.set(outliers, times);
    times.renew(key, now);
    const noting = this.#read.transport.probe?.(target).then((isAnswered) => {
      if (isAnswered) outliers.noteProbeAnswered(key, Date.now());
    });
    if (noting) healthOf(source).keep(noting);
    return now;
  }

  get #isUnanswered(): boolean {
    const probed = this.#probed;
    return (
      probed !== undefined && !this.#context.source.stats.outliers.hasRespondedSince(probed.slow.key, probed.sentAt)
    );
  }

  #hasResponded({ key }: Waiting): boolean {
    return this.#context.source.stats.outliers.respondedRecently(key, Date.now());
  }

  get #usualMs(): DurationMs {
    return healthOf(this.#context.source).endpoints.usualMs;
  }

  get #isSlowByNature(): boolean {
    return healthOf(this.#context.source).endpoints.isSlowByNature(kindOf(this.#context.visit));
  }

  get #firstProbeMs(): DurationMs {
    return Math.max(this.#isSlowByNature ? RECONSIDER_MS : PROBE_AFTER_MS, 2 * this.#usualMs);
  }

  /** An application may render a page for the probe's path too. */
  #probeMs({ expected_latency_ms: latencyMs = 0 }: Target): DurationMs {
    return PROBE_MS + 2 * (latencyMs ?? 0) + 1.5 * this.#usualMs;
  }
}
