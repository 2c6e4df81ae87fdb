/** The class that carries every request to a service. Its methods are the phases, in their order. `lib/proxy` sends the attempts. */

import type { Problem } from "../../hub-core/base/problem.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { UNDER_WAY_EVERY_MS } from "../../hub-core/services/traffic/feed-pace.ts";
import type { HeaderEditor, HeaderReader } from "../http/request-head.ts";
import type { Target } from "../proxy/candidates.ts";
import { isSafe } from "../proxy/decisions.ts";
import { endingOf, hasFiniteBody, isFailure } from "../proxy/ending.ts";
import type { Outcome, ProxyLimits } from "../proxy/failover.ts";
import { keyOf } from "../proxy/outliers.ts";
import type { Upload } from "../proxy/payload.ts";
import { type Failure, forward, type Leases, type Passage } from "../proxy/pipeline.ts";
import type { Trail } from "../proxy/trail.ts";
import type { Answer, BodyEnd, Signal, Transport } from "../proxy/transport.ts";
import { hasCredentials, MAX_PASSES } from "../proxy/upstream-request.ts";
import { findSession, type VisitorSession } from "./affinity.ts";
import { isBuildFile, lacksFile } from "./build-files.ts";
import { VisitChoice } from "./choice.ts";
import type { FileSearcher } from "./file-search.ts";
import {
  type AnswerEdit,
  answerEdit,
  hopsOf,
  type RequestEdit,
  rewriteRequest,
  type SearchedFile,
} from "./messages.ts";
import { notePage } from "./moves.ts";
import type { VisitRules } from "./rules.ts";
import type { Sampling } from "./sampling.ts";
import { healthOf, type VisitSource } from "./source.ts";
import type { Visit, VisitedService } from "./visit.ts";

/** All that is known about a visit when it begins. */
export interface VisitContext<E = unknown> {
  readonly visit: Visit;
  readonly service: VisitedService;
  readonly rules: VisitRules<E>;
  readonly source: VisitSource;
  /** Called if a cluster lacks a file. The caller supplies it, so that an edge loads that code only then. */
  readonly searchFile?: FileSearcher | undefined;
}

/** A request in the types of its runtime. `A` is a cluster's response, `E` an error, and `R` what the visitor gets. */
export interface Door<A extends Answer, E, R> {
  readonly request: Upload;
  readonly isUpgrade: boolean;
  /** Aborts when the visitor disconnects. Null leaves it to the runtime. */
  readonly gone: Signal | null;
  /** The clock for deadlines, if it is not `Date.now`. */
  readonly now?: () => Millis;
  /** Calls `rewrite` at once, and sends its result with each attempt. */
  transport(rewrite: RequestEdit): Transport<A>;
  /** Reads the `Location` of a response that has one, if its bytes need more than `headers.get`. */
  locationOf?(answer: A, target: Target): string | null | Promise<string | null>;
  /** `edit` is null if the response of `target` stays as it is. */
  respond(answer: A, edit: AnswerEdit | null, target: Target): R;
  respondWithError(error: E): R;
  /** Calls `listener` after the last byte of the response. A Worker cannot see that. */
  readonly whenDone?: ((listener: () => void) => void) | undefined;
}

/** Why the visitor gets no response of a cluster. */
export interface VisitRefusal {
  readonly fault: Failure | "loop" | "secrets";
  /** Null if no cluster was tried. */
  readonly outcome: Outcome | null;
  /** The router's reason for naming no cluster. */
  readonly problem: Problem | null;
  readonly context: VisitContext;
}

export class ProxiedVisit<A extends Answer, E extends { readonly status: number }, R> implements Passage<A, R> {
  readonly rules: VisitRules<E>;
  readonly method: string;
  readonly request: Upload;
  readonly isUpgrade: boolean;
  readonly gone: Signal | null;
  readonly now: () => Millis;
  readonly limits: ProxyLimits;
  readonly trail: Trail;
  readonly observer: Sampling | undefined;
  readonly transport: Transport<A>;
  readonly #context: VisitContext<E>;
  readonly #door: Door<A, E, R>;

  /** The results of `rewrite`. */
  isAnsweredOnce = false;
  #sent: HeaderReader;
  /** The results of `choose`. */
  #session: VisitorSession | null = null;
  #choice: VisitChoice | null = null;
  #problem: Problem | null = null;
  /** The results of `answer`. */
  #answer: A | null = null;
  #search: { readonly status: number; readonly tookMs: DurationMs } | undefined;

  constructor(context: VisitContext<E>, door: Door<A, E, R>) {
    const { visit, service, rules, source } = context;
    this.#context = context;
    this.#door = door;
    this.#sent = visit.headers;
    this.rules = rules;
    this.method = visit.method;
    this.request = rules.chunkedUploads?.(door.request, visit) ?? door.request;
    this.isUpgrade = door.isUpgrade;
    this.gone = door.gone;
    this.now = door.now ?? Date.now;
    this.limits = service.limits;
    this.trail = source.trail;
    this.observer = rules.sampling && !service.isInMaintenance ? new rules.sampling(context) : undefined;
    this.transport = this.connect();
  }

  /** Runs all phases. */
  carry(): R | Promise<R> {
    const fault = this.#screen();
    if (fault === null) return this.#context.source.reportBusy ? this.#reportedUnderWay(forward(this)) : forward(this);
    const response = this.#door.respondWithError(this.#errorFor(fault, null));
    // The earlier passes of a real loop count its error. `mpreg verify` and `deploy` feign one to recognise a site.
    if (fault !== "loop") void this.count(response, [], 0);
    return response;
  }

  /** Makes a transport that sends the rewritten request. */
  connect(): Transport<A> {
    return this.#door.transport((headers) => this.#rewrite(headers));
  }

  #rewrite(headers: HeaderEditor): void {
    const { visit, service, rules } = this.#context;
    rewriteRequest(headers, visit, service, rules);
    // Our own cookies and tokens are gone by now, and the service's headers come afterwards. None of them is a credential.
    this.isAnsweredOnce = !service.retriesWithCredentials && hasCredentials(headers);
    for (const name in service.secrets) headers.set(name, service.secrets[name] as string);
    this.#sent = headers;
  }

  #screen(): "loop" | "secrets" | null {
    const { visit, service, rules } = this.#context;
    // `readCall` has counted the entries of `Via` before the service was looked up.
    if (rules.loopMark !== "via" && hopsOf(visit, rules) > MAX_PASSES) return "loop";
    // The response to TRACE repeats the request's headers.
    return visit.method === "TRACE" && Object.keys(service.secrets).length > 0 ? "secrets" : null;
  }

  async choose(active?: ClusterId): Promise<VisitChoice | Leases | null> {
    const { visit, source } = this.#context;
    const choice = await this.#chooseNow(active);
    const first = choice instanceof VisitChoice && !isSafe(visit.method) && !active ? choice.named[0] : undefined;
    if (!first || !source.health?.awaitRecent || !source.stats.outliers.mayFailCheck(keyOf(first))) return choice;
    // The hubs have checked the endpoint since its failure, and a write cannot be repeated.
    await source.health.awaitRecent();
    return this.#chooseNow();
  }

  async #chooseNow(active?: ClusterId): Promise<VisitChoice | Leases | null> {
    const { visit, service, rules, source } = this.#context;
    if (!active && rules.affinity === "cookie" && service.affinity)
      this.#session = await findSession(service.affinity, visit, healthOf(source));
    const ranked = await source.rank(active);
    if ("keeper" in ranked) return ranked;
    if ("code" in ranked) {
      this.#problem = ranked;
      // A session stays during a drain, even if no cluster takes new visitors.
      const { pinned } = this.#session ?? {};
      const isDraining = ranked.code === "no_eligible_cluster" && !active;
      if (!pinned || !isDraining || healthOf(source).standing(pinned.cluster_id) !== "usable") return null;
    }
    this.#choice = new VisitChoice(this.#context, this, "code" in ranked ? [] : ranked, this.#session, active);
    if (this.observer) this.observer.trial = this.#choice.trial;
    return this.#choice;
  }

  answer(answer: A, outcome: Outcome): Promise<R> {
    const isMissing = this.#context.searchFile && lacksFile(answer) && isBuildFile(this.#context.visit);
    if (isMissing) return this.#answerMissing(answer, outcome);
    if (this.observer) notePage(this.#context, outcome.target, answer);
    return this.#respond(answer, outcome);
  }

  async #answerMissing(answer: A, outcome: Outcome): Promise<R> {
    const startedAt = this.now();
    const search = await this.#context.searchFile?.(this.#context, this, outcome);
    if (!search) return this.#respond(answer, outcome);
    const { found, isComplete, attempts, isOwnCode } = search;
    if (isOwnCode) this.observer?.reportLackedCode(outcome.target);
    this.#search = { status: (found?.answer ?? answer).status, tookMs: this.now() - startedAt };
    if (!found) return this.#respond(answer, { ...outcome, attempts }, isComplete ? undefined : "unsure");
    this.observer?.forget(outcome.target);
    this.transport.discard(answer);
    return this.#respond(found.answer, found, "borrowed");
  }

  async #respond(answer: A, outcome: Outcome, file?: SearchedFile): Promise<R> {
    const { visit, service, rules, source } = this.#context;
    const { target } = outcome;
    this.#answer = answer;
    const cookie = file === "borrowed" ? null : this.#session && (await this.#choice?.cookieFor(answer, outcome));
    let location = answer.headers.get("location");
    if (location !== null && this.#door.locationOf) location = await this.#door.locationOf(answer, target);
    const mapping = { visit, service, endpoint: target.url, sent: this.#sent, answer };
    const provenance = rules.provenance?.(outcome, source);
    return this.#door.respond(answer, answerEdit(rules, mapping, { location, cookie, provenance, file }), target);
  }

  refuse(failure: Failure, outcome: Outcome | null): R {
    const error = this.#errorFor(failure, outcome);
    this.#context.source.refused?.(failure, error.status, outcome);
    return this.#door.respondWithError(error);
  }

  count(_response: R, tried: readonly ClusterId[], tookMs: DurationMs, status?: number): void | Promise<void> {
    // A file from another build counts for the visitor's own cluster, without the search. Both sides of a canary then keep
    // the same mix of requests, and neither looks slow.
    if (status !== undefined) this.trail.status = this.#search?.status ?? status;
    return this.#context.source.count?.(this.trail.status as number, tried, tookMs - (this.#search?.tookMs ?? 0));
  }

  ended(end: BodyEnd, { answer, target }: Outcome): void {
    if (!answer || isFailure(endingOf(answer))) return;
    const { trail } = this;
    const health = healthOf(this.#context.source);
    if (isFailure(endingOf(answer, end))) {
      health.countBroken(target.cluster_id);
      trail.fault = end === "cut" ? end : "erred";
    } else {
      // Without a length, a pause may belong to a stream.
      if (end !== "stalled" || !answer.headers.get("content-length")) return;
      trail.isStalled = true;
    }
    if (trail.status !== null) health.reportTrouble();
  }

  #errorFor(fault: VisitRefusal["fault"], outcome: Outcome | null): E {
    const refusal = fault === "unreachable" ? this.#context.source.refusal : null;
    const problem = refusal ?? (outcome && fault !== "unreachable" && this.#session ? null : this.#problem);
    const error = this.rules.errors({ fault, outcome, problem, context: this.#context });
    this.trail.refusal = problem;
    this.trail.fault = fault;
    this.trail.status = error.status;
    return error;
  }

  /** Reports the request until its response ends. A stream without an end counts only until it begins. */
  async #reportedUnderWay(pending: Promise<R>): Promise<R> {
    const report = (): void => {
      for (const { target } of this.trail.attempts) this.#context.source.reportBusy?.(target.cluster_id);
      timer = setTimeout(report, UNDER_WAY_EVERY_MS);
    };
    let timer = setTimeout(report, UNDER_WAY_EVERY_MS);
    const stop = (): void => clearTimeout(timer);
    try {
      return await pending;
    } finally {
      if (this.#door.whenDone && this.#answer && hasFiniteBody(this.method, this.#answer)) this.#door.whenDone(stop);
      else stop();
    }
  }
}
