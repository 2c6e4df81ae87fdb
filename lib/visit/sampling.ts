/** Follows some attempts to their end, and reports them to the hubs. */
import { isNodeEndpoint } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { LATE_MS, type Sample, SLOW_FACTOR, WAITING_MARKS_MS } from "../../hub-core/services/traffic/samples.ts";
import type { Ended } from "../proxy/attempt.ts";
import type { Target } from "../proxy/candidates.ts";
import { endingOf, hasFiniteBody, isFailure, isFromCache, statusOf } from "../proxy/ending.ts";
import type { Observer } from "../proxy/failover.ts";
import { isLagging, mayAwaitClient, mayBeIdle, type Payload, type UploadProgress } from "../proxy/payload.ts";
import { type Answer, type BodyEnd, STALL_MS } from "../proxy/transport.ts";
import { stickyKeyOf } from "./affinity.ts";
import { mayStemFromMove } from "./moves.ts";
import type { VisitContext } from "./proxied-visit.ts";
import { type HealthSource, healthOf } from "./source.ts";
import { kindOf, type Visit, type VisitedService } from "./visit.ts";

/** Whether the request tests a doubted endpoint, or leaves its session to test a peer. */
export type Trial = "doubted" | "peer" | null;

/** The further marks show sooner that a request is slow for its kind. */
const MARKS_MS = [LATE_MS, 4_000, ...WAITING_MARKS_MS].sort((a, b) => a - b);

/** An attempt that is sampled. */
interface Followed {
  readonly target: Target;
  readonly base: Omit<Sample, "result" | "ms">;
  readonly payload: Payload;
  /** Set for a streamed upload. Its time belongs to the visitor, so the sample's time begins with its last byte. */
  readonly upload: UploadProgress | undefined;
  /** Lets the Worker end. */
  release?: () => void;
  clock?: ReturnType<typeof setTimeout>;
  /** Set while the body is awaited. */
  head?: { readonly ms: DurationMs; readonly answer: Answer };
}

/** The samples of one request. */
export class Sampling implements Observer {
  trial: Trial = null;
  readonly #visit: Visit;
  readonly #service: VisitedService;
  readonly #health: HealthSource;
  #followed: Followed[] | undefined;
  #attempts = 0;

  constructor({ visit, service, source }: VisitContext) {
    this.#visit = visit;
    this.#service = service;
    this.#health = healthOf(source);
  }

  begin(target: Target, payload: Payload): boolean {
    const now = Date.now();
    const { mayEject } = this.#service;
    const health = this.#health;
    const { sampler } = health;
    this.#attempts += 1;
    if (!health.isJudged || !health.hasRoomForSample()) return false;
    if (!sampler.takes(target.cluster_id, health.stickyKey ?? stickyKeyOf(this.#visit), now)) return false;
    if (!mayEject && !health.hasCanary()) return false;
    const base = this.#baseOf(target, now);
    const upload = payload.kind === "stream" && !payload.grpc ? payload.progress : undefined;
    const followed: Followed = { target, base, payload, upload };
    // A Worker would end with a visitor who leaves before the first mark, and nobody would learn that the request hangs.
    health.keep(new Promise<void>((resolve) => (followed.release = resolve)));
    const wait = (mark: number, waitedMs: DurationMs): void => {
      const ms = MARKS_MS[mark];
      if (ms === undefined) return;
      followed.clock = setTimeout(() => {
        wait(mark + 1, ms);
        if (ms >= WAITING_MARKS_MS[1]) followed.release?.();
        if (awaitsVisitor(followed)) return;
        this.#report(followed, "waiting", ms);
        // Cloudflare ends a request silently if its visitor leaves, so an overdue one is reported now.
        health.reportTrouble();
      }, ms - waitedMs);
    };
    const awaitLastByte = (): void => {
      if (upload?.endedAt === null) followed.clock = setTimeout(awaitLastByte, LATE_MS);
      else wait(0, waitedMsOf(followed));
    };
    awaitLastByte();
    if (health.endpoints.isTelling(base.kind)) sampler.noteRequest(target);
    this.#followed ??= [];
    this.#followed.push(followed);
    return true;
  }

  headed(target: Target, { ending, answer }: Ended<Answer>): void {
    const followed = this.#stop(target);
    if (!followed) return;
    const ms = waitedMsOf(followed);
    // The fault may lie between two servers, and an ejection would end the sessions at all of them. The node's own check
    // sees an application that refuses connections.
    const isOfMesh = ending === "unsent" && isNodeEndpoint(target.url);
    // A hedge that has lost has had less time than its rival. This sample replaces an overdue one, and counts as nothing.
    if (isOfMesh || (ending === "late" && followed.base.isRepeat))
      return this.#health.sample({ ...followed.base, result: "waiting", ms: 0 }, false);
    if ((answer && isFromCache(answer)) || mayBeVisitorsFault(followed, { ending, answer })) return;
    const result = this.#resultOf({ ending, answer });
    // A trial's longer wait would pass for the usual time of a long poll.
    if (ending === "late" && ms < WAITING_MARKS_MS[this.trial ? 1 : 0])
      return this.#report(followed, "unanswered", Math.min(ms, WAITING_MARKS_MS[0] - 1), false);
    if (!answer || result !== "served" || !(answer.endsWithStatus || hasFiniteBody(this.#visit.method, answer)))
      return this.#reportResponse(followed, result, ms, answer);
    followed.head = { ms, answer };
    // A stream may last for days. If it fails, that sample replaces this one.
    if (answer.endsWithStatus)
      followed.clock = setTimeout(() => this.#report(followed, result, ms), WAITING_MARKS_MS[1]);
  }

  awaitsBody(target: Target): boolean {
    return this.#of(target)?.head !== undefined;
  }

  ended(target: Target, end: BodyEnd): void {
    const followed = this.#stop(target);
    if (!followed?.head || end === "left") return;
    // The response may depend on the rest of the upload.
    if (end !== "complete" && followed.upload?.endedAt === null) return;
    const { ms, answer } = followed.head;
    if (end === "abandoned") {
      const waitedMs = waitedMsOf(followed);
      if (waitedMs < WAITING_MARKS_MS[1]) this.#report(followed, "unanswered", waitedMs);
    }
    // Without a length, a pause may belong to a stream.
    else if (end === "stalled" && !answer.headers.get("content-length"))
      this.#report({ ...followed, base: { ...followed.base, isInBody: true } }, "unanswered", ms + STALL_MS);
    else this.#reportResponse(followed, this.#resultOf({ ending: endingOf(answer, end), answer }, end), ms, answer);
  }

  /** The visitor gets another response, so the end of this one says nothing. */
  forget(target: Target): void {
    this.#stop(target);
    this.#followed = this.#followed?.filter((each) => each.target !== target);
  }

  /** The usual samples miss the scripts that follow a page at once. */
  reportLackedCode(target: Target): void {
    const health = this.#health;
    const now = Date.now();
    const subject = `files of ${target.cluster_id}`;
    if (!health.hasRoomForSample() || !health.sampler.takes(subject, stickyKeyOf(this.#visit), now)) return;
    health.sample({ ...this.#baseOf(target, now), result: "refused", refusal: "file", ms: 0 }, false);
  }

  #baseOf(target: Target, now: Millis): Followed["base"] {
    const { namespace, name } = this.#service;
    const health = this.#health;
    const client = stickyKeyOf(this.#visit);
    const visitor = health.stickyKey ?? client;
    const { method, path, headers } = this.#visit;
    return {
      id: Math.floor(Math.random() * 2 ** 32),
      at: now,
      namespace,
      service: name,
      cluster: target.cluster_id,
      endpoint: hash32(target.url),
      visitor: hashOfVisitor(visitor),
      ...(visitor !== client && { client: hashOfVisitor(client) }),
      ...health.restriction,
      page: hash32(path),
      kind: kindOf(this.#visit),
      isDocument: method === "GET" && (headers.get("accept")?.startsWith("text/html,application/xhtml") ?? false),
      isRepeat: this.#attempts > 1,
    };
  }

  #of(target: Target): Followed | undefined {
    return this.#followed?.findLast((each) => each.target === target);
  }

  #stop(target: Target): Followed | undefined {
    const followed = this.#of(target);
    if (followed?.clock !== undefined) clearTimeout(followed.clock);
    followed?.release?.();
    return followed;
  }

  #resultOf({ ending, answer }: Ended<Answer>, end?: BodyEnd): Sample["result"] {
    if (end === "cut" || end === "stalled") return "cut";
    if (isFailure(ending)) return "failed";
    if (!answer) return "unanswered";
    // An endpoint that lacks the session redirects a read to its login, which shows nothing about the page.
    const isTurnedAway = this.trial === "peer" && this.#visit.method === "GET" && answer.headers.get("location");
    return isTurnedAway || statusOf(answer, end) >= 400 ? "refused" : "served";
  }

  #reportResponse(followed: Followed, result: Sample["result"], ms: DurationMs, answer: Answer | null): void {
    const isExplained =
      answer && result === "refused" && this.#health.hasCanary() && mayStemFromMove(this.#visit, answer.status);
    this.#report(isExplained ? { ...followed, base: { ...followed.base, refusal: "move" } } : followed, result, ms);
  }

  #report(followed: Followed, result: Sample["result"], ms: DurationMs, mayAlarm = true): void {
    const { base, target, payload, upload } = followed;
    if ((result === "waiting" || result === "unanswered") && !upload && mayBeIdle(payload)) return;
    const now = Date.now();
    const sample = { ...base, at: startOf(followed), result, ms };
    const { endpoints, sampler } = this.#health;
    const state = endpoints.cautionOf(target, now)?.state;
    const isTrial = state === "ejected" || this.trial !== null;
    if (result === "served" && ms < WAITING_MARKS_MS[0] && isTrial && endpoints.isTelling(sample.kind))
      sampler.notePassedTrial(target);
    const isNews = state === "ejected" || (mayAlarm && state !== "failing" && this.#isAlarming(sample));
    const mayEndOutage =
      result === "served" && endpoints.cautioned.some((each) => each.failsAll && each.kinds.includes(sample.kind));
    const isUrgent =
      isNews || mayEndOutage || endpoints.cautioned.some((each) => each.state === "suspect" || each.isOverloaded);
    this.#health.sample(sample, isUrgent);
  }

  /** Whether the sample is worth a call to the hubs before one is due. Only the first unusual marks of a wait are. */
  #isAlarming(sample: Sample): boolean {
    const { result, ms, kind } = sample;
    const { endpoints, sampler } = this.#health;
    if (result === "failed" || result === "cut") return true;
    const leastMs = Math.max(WAITING_MARKS_MS[0], SLOW_FACTOR * endpoints.usualMs);
    const marks = MARKS_MS.filter((mark) => mark >= leastMs).slice(0, endpoints.usualMs > 0 ? 2 : 1);
    const isUnusual = result === "waiting" && marks.includes(ms);
    return (isUnusual || result === "unanswered") && !endpoints.isSlowByNature(kind) && sampler.isAlarming(sample);
  }
}

/** The time from which the endpoint alone has kept the visitor waiting. */
function startOf({ base, upload }: Followed): Millis {
  return upload ? Math.max(base.at, upload.endedAt ?? Date.now()) : base.at;
}

function waitedMsOf(followed: Followed): DurationMs {
  return Math.max(0, Date.now() - startOf(followed));
}

function awaitsVisitor({ payload, upload }: Followed): boolean {
  return upload ? upload.endedAt === null : mayAwaitClient(payload);
}

/** Whether the visitor may have caused this ending, by a body that was slow or incomplete. */
function mayBeVisitorsFault(followed: Followed, { ending, answer }: Ended<Answer>): boolean {
  const { base, payload, upload } = followed;
  if (ending === "unsent") return false;
  if (!upload) return !answer && awaitsVisitor(followed);
  if (payload.kind === "stream" && payload.broken?.aborted) return true;
  if (upload.endedAt === null) return !answer || isLagging(upload, Date.now() - base.at);
  // The end of the body may still have been on its way.
  return ending === "abandoned" && waitedMsOf(followed) < WAITING_MARKS_MS[0];
}

/** Its 16 bits tell visitors apart, but cannot be traced back to an address or a sticky key. */
export function hashOfVisitor(key: string): number {
  return hash32(key) >>> 16;
}
