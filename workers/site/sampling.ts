/** Follows some attempts to their end, and reports them to the hubs. */
import { isNodeEndpoint } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { FIRST_WRITE_KIND, type Sample, WAITING_MARKS_MS } from "../../hub-core/services/traffic/samples.ts";
import type { Ended } from "../../lib/proxy/attempt.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { endingOf, hasFiniteBody, isFailure, isFromCache, statusOf } from "../../lib/proxy/ending.ts";
import type { Observer } from "../../lib/proxy/failover.ts";
import { mayAwaitClient, mayBeIdle, type Payload } from "../../lib/proxy/payload.ts";
import { type Answer, type BodyEnd, STALL_MS } from "../../lib/proxy/transport.ts";
import type { Service, SiteCatalog } from "./catalog.ts";
import type { Follower, Scope } from "./follower.ts";
import type { Visit } from "./visit.ts";

/** Whether the request tests a doubted endpoint, or leaves its session to test a peer. */
export type Trial = "doubted" | "peer" | null;

/** An attempt that is sampled. */
interface Followed {
  readonly target: Target;
  readonly base: Omit<Sample, "result" | "ms">;
  readonly payload: Payload;
  /** Lets the Worker end. */
  release?: () => void;
  clock?: ReturnType<typeof setTimeout>;
  /** Set while the body is awaited. */
  head?: { readonly ms: DurationMs; readonly answer: Answer };
}

interface SamplingOptions {
  readonly visit: Visit;
  readonly service: Service;
  readonly follower: Follower;
  readonly scope: Scope;
  /** Called while a response is overdue, because Cloudflare ends a request silently if its visitor leaves. */
  onWaiting(): void;
}

/** The samples of one request. */
export class Sampling implements Observer {
  trial: Trial = null;
  readonly #o: SamplingOptions;
  #followed: Followed[] | undefined;
  #attempts = 0;

  constructor(options: SamplingOptions) {
    this.#o = options;
  }

  begin(target: Target, payload: Payload): boolean {
    const now = Date.now();
    const { namespace, rules, sampler } = this.#o.service;
    this.#attempts += 1;
    // The duration and the failure of a large upload may be the visitor's.
    if (payload.kind === "stream" && !payload.grpc) return false;
    if (!this.#o.follower.traffic.hasRoomForSample(namespace, rules.name)) return false;
    if (!sampler.takes(target.cluster_id, now)) return false;
    if (rules.passive_health === false && !this.#catalog.hasCanary(this.#o.service)) return false;
    const { method, path, address, headers } = this.#o.visit;
    const base = {
      id: Math.floor(Math.random() * 2 ** 32),
      at: now,
      namespace,
      service: rules.name,
      cluster: target.cluster_id,
      endpoint: hash32(target.url),
      visitor: hash32(`${address} ${headers.get("user-agent")}`) >>> VISITOR_SHIFT,
      page: hash32(path),
      kind: kindOf(this.#o.visit),
      isDocument: method === "GET" && (headers.get("accept")?.startsWith("text/html,application/xhtml") ?? false),
      isRepeat: this.#attempts > 1,
    };
    const followed: Followed = { target, base, payload };
    // A Worker would end with a visitor who leaves before the first mark, and nobody would learn that the request hangs.
    this.#o.scope.ctx.waitUntil(new Promise<void>((resolve) => (followed.release = resolve)));
    const wait = (mark: number, waitedMs: DurationMs): void => {
      const ms = WAITING_MARKS_MS[mark];
      if (ms === undefined) return;
      followed.clock = setTimeout(() => {
        wait(mark + 1, ms);
        if (mark > 0) followed.release?.();
        if (mayAwaitClient(payload)) return;
        this.#report(followed, "waiting", ms);
        this.#o.onWaiting();
      }, ms - waitedMs);
    };
    wait(0, 0);
    sampler.noteRequest(target, this.#catalog.endpointsOf(this.#o.service).isTelling(base.kind));
    this.#followed ??= [];
    this.#followed.push(followed);
    return true;
  }

  headed(target: Target, { ending, answer }: Ended<Answer>): void {
    const followed = this.#stop(target);
    if (!followed) return;
    const ms = Math.max(0, Date.now() - followed.base.at);
    // The fault may lie between two servers, and an ejection would end the sessions at all of them. The node's own check
    // sees an application that refuses connections. This sample replaces an overdue one, and counts as nothing.
    if (ending === "unsent" && isNodeEndpoint(target.url))
      return this.#o.follower.traffic.sample({ ...followed.base, result: "waiting", ms: 0 }, false);
    if (answer ? isFromCache(answer) : ending !== "unsent" && mayAwaitClient(followed.payload)) return;
    const result = this.#resultOf({ ending, answer });
    if (!answer || result !== "served" || !(answer.endsWithStatus || hasFiniteBody(this.#o.visit.method, answer)))
      return this.#report(followed, result, ms);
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
    const { ms, answer } = followed.head;
    if (end === "abandoned") {
      const waitedMs = Math.max(0, Date.now() - followed.base.at);
      if (waitedMs < WAITING_MARKS_MS[1]) this.#report(followed, "unanswered", waitedMs);
    }
    // Without a length, a pause may belong to a stream.
    else if (end === "stalled" && !answer.headers.get("content-length"))
      this.#report(followed, "unanswered", ms + STALL_MS);
    else this.#report(followed, this.#resultOf({ ending: endingOf(answer, end), answer }, end), ms);
  }

  get #catalog(): SiteCatalog {
    return this.#o.follower.catalog as SiteCatalog;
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
    const isTurnedAway = this.trial === "peer" && this.#o.visit.method === "GET" && answer.headers.get("location");
    return isTurnedAway || statusOf(answer, end) >= 400 ? "refused" : "served";
  }

  #report({ base, target, payload }: Followed, result: Sample["result"], ms: DurationMs): void {
    if ((result === "waiting" || result === "unanswered") && mayBeIdle(payload)) return;
    const now = Date.now();
    const sample = { ...base, result, ms };
    const endpoints = this.#catalog.endpointsOf(this.#o.service);
    const state = endpoints.cautionOf(target, now)?.state;
    const { sampler } = this.#o.service;
    const isTrial = state === "ejected" || this.trial !== null;
    if (result === "served" && ms < WAITING_MARKS_MS[0]) {
      if (isTrial && endpoints.isTelling(sample.kind)) sampler.notePassedTrial(target);
    } else if (state === "ejected" && result !== "refused") sampler.noteRequest(target, true);
    const isNews = sampler.isAlarming(sample) && state !== "ejected" && state !== "failing";
    const mayEndOutage =
      result === "served" && endpoints.cautioned.some((each) => each.failsAll && each.kinds.includes(sample.kind));
    const isUrgent = isNews || mayEndOutage || endpoints.cautioned.some((each) => each.state === "suspect");
    this.#o.follower.traffic.sample(sample, isUrgent);
    if (isUrgent) this.#o.follower.afterResponse(this.#o.scope, this.#o.visit.position, now);
  }
}

/** The remaining 16 bits tell visitors apart, but cannot be traced back to an address. */
const VISITOR_SHIFT = 16;

/** Segments with a digit are taken for ids. The query's names tell a long poll from the handshake at the same path. */
export function kindOf({ method, path, search }: Visit): number {
  const segments = path.split("/", 8).filter((segment) => segment !== "" && !/\d/.test(segment));
  const type = /\.[a-z]\w{1,4}$/.exec(path.slice(-6))?.[0] ?? "";
  const hash = hash32(`${method} ${segments.slice(0, 3).join("/")} ${type} ${search.replace(/=[^&]*|\d/g, "")}`);
  return (hash >>> 1) + (/^(POST|PUT|PATCH|DELETE)$/.test(method) ? FIRST_WRITE_KIND : 0);
}
