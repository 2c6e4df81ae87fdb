/** Keeps a slice of the catalog up to date, and chooses for each query whether the slice or an edge decides. */

import type { DurationMs } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { holdingOf, MAX_SLICE_NAMES } from "../../hub-core/catalog/mirror/index.ts";
import type { OwnPaths } from "../../hub-core/catalog/routing/evidence.ts";
import { randomUuid } from "../../lib/http/random-ids.ts";
import type { Slice, SliceRequest } from "../answers.ts";
import { notify, Task, warn } from "../background.ts";
import type { AccessOptions } from "../edge-options.ts";
import { Edges } from "../edges.ts";
import { ProblemError, problemOf, UnreachableError } from "../errors.ts";
import { withMeasured } from "../local-routing.ts";
import type { LocalRoutingOptions } from "../local-routing-options.ts";
import { MajorityEdges } from "../majority-edges.ts";
import { isTransient } from "../retry.ts";
import type { RouteQuery } from "../route.ts";
import { IS_WORKER } from "../runtime.ts";
import { steadyNow } from "../steady-clock.ts";
import type { Decision } from "../typed.ts";
import { LocalCatalog } from "./catalog.ts";
import { isId, type Question, readQuestion } from "./question.ts";
import { UsedNames } from "./used-names.ts";

const REFRESH_MS: DurationMs = 1_000;
/** An edge that hangs is noticed before the copy counts as too old, so that no decision waits for it. */
const QUICK_TIMEOUT_MS: DurationMs = 3_000;
const LATE_MS: DurationMs = 100;
const GRACE_MS: DurationMs = 4_000;
/** After a failed update, the next one waits for up to this many intervals. */
const BACK_OFF = 5;

export class LocalRouter {
  readonly #edges: Edges;
  /** For requests that have a fallback, and during an outage. It tries each edge once. */
  readonly #quickEdges: MajorityEdges;
  readonly #refreshMs: DurationMs;
  readonly #maxAgeMs: DurationMs;
  readonly #onStatus: (error: Error | null) => void;
  readonly #signal: AbortSignal | null;
  readonly #services: UsedNames;
  readonly #places = new UsedNames();
  #catalog: LocalCatalog | null = null;
  #proxy: Slice["proxy"] | null = null;
  #failure: Error | null = null;
  /** True if the latest update began after an idle time, in which the last failure may have ended unnoticed. */
  #isFailureOld = false;
  #isCutOff = false;
  #reported: Error | null = null;
  #updating: Task<void> | null = null;
  /** When the timer should begin the next update. */
  #dueAt = Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(edges: AccessOptions, options: LocalRoutingOptions) {
    const { services = [], refreshMs = REFRESH_MS, maxAgeMs = refreshMs + GRACE_MS } = options;
    const invalid = services.find((name) => !isId(name));
    if (invalid !== undefined) throw new TypeError(`localRouting.services: "${invalid}" is not a service name`);
    if (services.length > MAX_SLICE_NAMES)
      throw new RangeError(`localRouting.services has ${services.length} names, expected at most ${MAX_SLICE_NAMES}`);
    this.#edges = new Edges(edges);
    this.#quickEdges = new MajorityEdges(
      new Edges({ timeoutMs: QUICK_TIMEOUT_MS, ...edges, attempts: this.#edges.count }),
    );
    this.#refreshMs = refreshMs;
    this.#maxAgeMs = maxAgeMs;
    this.#onStatus = options.onStatus ?? warnOfFailure;
    this.#signal = options.signal ?? null;
    this.#services = new UsedNames(services);
    if (services.length > 0) void this.update();
  }

  /** The federation's proxy settings, or null before the first update. */
  get proxy(): Slice["proxy"] | null {
    return this.#proxy;
  }

  /** The proxy settings with the limits of this service. Waits for a slice that includes the service. */
  async proxyFor(
    namespace: string,
    service: string,
  ): Promise<(Slice["proxy"] & { retry_with_credentials?: boolean | undefined }) | null> {
    const question = readQuestion({ service });
    for (let round = 0; round < 2 && question && this.#needsUpdate(question); round++) await this.update();
    const own = this.#proxy?.services?.find((one) => one.namespace === namespace && one.service === service);
    return this.#proxy && { ...this.#proxy, ...own };
  }

  /** Why the last update failed, or null if it succeeded. */
  get failure(): Error | null {
    return this.#failure;
  }

  async route(given: RouteQuery, paths?: OwnPaths): Promise<Decision> {
    const query = withMeasured(given, paths);
    if (this.#signal?.aborted) return askRoute(this.#edges, query);
    const question = readQuestion(given, paths);
    if (question === null) return this.#routeAtEdge(query);
    // A Worker's timer and update may have ended with their request. This request then takes over.
    if (IS_WORKER && this.#isOverdue) await this.update();
    // An update that is already running may not include this question, so it can take a second one.
    for (let round = 0; round < 2 && this.#needsUpdate(question); round++) await this.update();
    const now = steadyNow();
    const catalog = this.#catalog;
    const own = catalog?.decide(question, now);
    if (!catalog || !own) return this.#routeAtEdge(query);
    // The edge confirms a refusal, because it may already know a cluster that has just registered or recovered.
    const isSure = !(own instanceof ProblemError) && now - catalog.askedAt <= this.#maxAgeMs;
    if (isSure || isOutage(this.#failure)) return unwrap(own);
    try {
      return await askRoute(this.#quickEdges, query);
    } catch (error) {
      const fallback = isOutage(error) && this.#catalog?.decide(question, steadyNow());
      if (!fallback) throw error;
      return unwrap(fallback);
    }
  }

  /** Never asks an edge. Returns null if the copy has no cluster for the query. */
  routeFromCopy(
    query: RouteQuery,
    paths?: OwnPaths,
    failed?: readonly string[],
    passed: readonly string[] = [],
  ): Decision | null {
    const question = readQuestion(query, paths);
    // A request may have passed more clusters than a query can exclude.
    const exclude = [...(question?.constraints.exclude ?? []), ...passed];
    const own =
      question &&
      this.#catalog?.decide({ ...question, constraints: { ...question.constraints, exclude } }, steadyNow(), failed);
    return !own || own instanceof ProblemError ? null : own;
  }

  endpointsOf(cluster: string, service?: string): ReturnType<LocalCatalog["endpointsOf"]> {
    return this.#catalog?.endpointsOf(cluster, service) ?? [];
  }

  /** Updates the slice now and then periodically. A failure goes to `onStatus`. */
  async update(): Promise<void> {
    const running = this.#updating;
    if (running && (await running.result()) !== null) return;
    if (this.#updating !== running) return this.update();
    this.#isFailureOld = this.#failure !== null && steadyNow() > this.#dueAt + GRACE_MS;
    const update = this.#fetchSlice().then(
      () => this.#finishUpdate(null),
      (error: unknown) => this.#finishUpdate(error instanceof Error ? error : new Error(String(error))),
    );
    this.#updating = new Task(update);
    return update;
  }

  /** An outage permits a copy of any age, so all requests wait for the update that checks an old failure. */
  get #isOverdue(): boolean {
    return this.#updating ? this.#updating.hasStopped || this.#isFailureOld : steadyNow() > this.#dueAt + LATE_MS;
  }

  /** During an outage each edge still gets one short attempt, because it may have recovered since the last update. */
  async #routeAtEdge(query: RouteQuery): Promise<Decision> {
    try {
      return await askRoute(isOutage(this.#failure) ? this.#quickEdges : this.#edges, query);
    } catch (error) {
      const place = query.from === undefined ? "" : ` from "${query.from}"`;
      if (error instanceof UnreachableError)
        error.message += `, and the local copy cannot route this request for "${query.service}"${place}`;
      throw error;
    }
  }

  /** Adds the question's names to future slices, and returns whether it is worth waiting for one. */
  #needsUpdate(question: Question): boolean {
    const { constraints, from } = question;
    const now = steadyNow();
    const hasRoom = this.#services.use(constraints.service, now) && (from === null || this.#places.use(from, now));
    return hasRoom && this.#failure === null && !this.#catalog?.includes(question);
  }

  async #fetchSlice(): Promise<void> {
    clearTimeout(this.#timer);
    this.#signal?.throwIfAborted();
    const askedAt = steadyNow();
    const request: SliceRequest = {
      protocol_version: NEWEST_VERSION,
      services: this.#services.all,
      places: this.#places.all,
      accepts_partial: true,
    };
    let slice: Slice | undefined;
    let held = this.#catalog?.held ?? null;
    for (;;) {
      const body = JSON.stringify({ ...request, ...holdingOf(held, slice) });
      // The call only reads. The key lets `Edges` repeat it at another edge.
      const headers = { "content-type": "application/json", "idempotency-key": randomUuid() };
      const init = { method: "POST", headers, body, signal: this.#signal };
      slice = await bodyOf<Slice>(await this.#quickEdges.send("/api/catalog/slice", init));
      if (held && this.#catalog?.outlasts(slice)) held = null;
      else if (!slice.sketch_too_small) break;
    }
    this.#catalog = new LocalCatalog(request, slice, askedAt, this.#catalog);
    this.#proxy = slice.proxy;
    this.#isCutOff = slice.cut_off === true;
    if (this.#isCutOff) void this.#quickEdges.avoidCutOff();
  }

  #finishUpdate(failure: Error | null): void {
    this.#updating = null;
    if (this.#signal?.aborted) return;
    // A token that has expired or was revoked must not keep routing.
    if (failure instanceof ProblemError && (failure.status === 401 || failure.status === 403)) this.#catalog = null;
    const status = failure ?? (this.#isCutOff ? new Error("the edge is cut off from most regions") : null);
    const hasChanged = status?.message !== this.#reported?.message;
    this.#reported = status;
    this.#failure = failure;
    const intervals = failure ? 1 + Math.random() * (BACK_OFF - 1) : 1;
    this.#dueAt = steadyNow() + this.#refreshMs * intervals;
    this.#timer = setTimeout(() => void this.update(), this.#refreshMs * intervals);
    // In browsers a timer is a number.
    (this.#timer as { unref?: () => void }).unref?.();
    if (hasChanged) notify(this.#onStatus, status);
  }
}

async function askRoute(edges: Pick<Edges, "send">, query: RouteQuery): Promise<Decision> {
  return bodyOf(await edges.send(`/api/route?${new URLSearchParams(query)}`));
}

async function bodyOf<T>(response: Response): Promise<T> {
  if (!response.ok) throw new ProblemError(await problemOf(response));
  return (await response.json()) as T;
}

/** Whether no edge can answer at present. An error page with a 5xx status comes from a gateway in front of a dead edge. */
function isOutage(error: unknown): boolean {
  if (!(error instanceof ProblemError)) return error instanceof UnreachableError;
  return (
    isTransient(error) ||
    error.code === "records_missing" ||
    error.status === 500 ||
    (error.status > 500 && error.code === "no_edge")
  );
}

function unwrap(outcome: Decision | ProblemError): Decision {
  if (outcome instanceof ProblemError) throw outcome;
  return outcome;
}

function warnOfFailure(error: Error | null): void {
  if (error) warn("cannot update the catalog for local routing", error);
}
