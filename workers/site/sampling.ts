/**
 * Follows some attempts to their end, and reports them to the hubs. While the hubs doubt an endpoint, it also repeats a few
 * reads in the background, so that both sides of the comparison get the same requests and no visitor pays for a trial.
 */
import { isNodeEndpoint } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { FIRST_WRITE_KIND, type Sample, WAITING_MARKS_MS } from "../../hub-core/sites/traffic/samples.ts";
import { Attempt, type Ended } from "../../lib/proxy/attempt.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { hasFiniteBody, isFromCache } from "../../lib/proxy/ending.ts";
import type { Observer } from "../../lib/proxy/failover.ts";
import { isSameEndpoint } from "../../lib/proxy/outliers.ts";
import { NO_BODY, type Payload } from "../../lib/proxy/payload.ts";
import { type Answer, type BodyEnd, STALL_MS, type Transport } from "../../lib/proxy/transport.ts";
import type { Service, SiteCatalog } from "./catalog.ts";
import type { Follower, Scope } from "./follower.ts";
import type { Visit } from "./visit.ts";

const COMPARISON_TIMEOUT_MS: DurationMs = 10_000;
const MAX_COMPARED_BYTES = 1_024 * 1_024;
const NOT_MODIFIED = 304;
/** A link with a secret may work only once, and a second use of an OAuth code revokes its tokens (RFC 6749 §4.1.2). */
const MAY_HAVE_SECRET = /[^/?&=]{16}|\d{6}|code|token|key|nonce/i;

/** An attempt that is sampled. */
interface Followed {
  readonly target: Target;
  readonly base: Omit<Sample, "result" | "ms">;
  readonly isComparison: boolean;
  clock?: ReturnType<typeof setTimeout>;
  /** Set while the body is awaited. */
  head?: { readonly ms: DurationMs; readonly length: string | null };
}

/** The samples of one request. */
export class Sampling<A extends Answer> implements Observer {
  readonly #visit: Visit;
  readonly #service: Service;
  readonly #transport: Transport<A>;
  readonly #follower: Follower;
  readonly #scope: Scope;
  readonly #onWaiting: () => void;
  #followed: Followed[] | undefined;
  #attempts = 0;
  #hasCompared = false;

  /** `onWaiting` is called while a response is overdue, because Cloudflare ends a request silently if its visitor leaves. */
  constructor(
    visit: Visit,
    service: Service,
    transport: Transport<A>,
    follower: Follower,
    scope: Scope,
    onWaiting: () => void,
  ) {
    this.#visit = visit;
    this.#service = service;
    this.#transport = transport;
    this.#follower = follower;
    this.#scope = scope;
    this.#onWaiting = onWaiting;
  }

  begin(target: Target, payload: Payload): boolean {
    const now = Date.now();
    const { namespace, rules, sampler } = this.#service;
    this.#attempts += 1;
    // The duration and the failure of a large upload may be the visitor's.
    if (payload.kind === "stream" || !this.#follower.traffic.hasRoomForSample(namespace, rules.name)) return false;
    if (!sampler.takes(target.cluster_id, now)) return false;
    if (rules.passive_health === false && !this.#catalog.hasCanary(this.#service)) return false;
    this.#hasCompared ||= payload.kind !== "none";
    this.#followed ??= [];
    this.#followed.push(this.#follow(target, false, now));
    return true;
  }

  headed(target: Target, ended: Ended<Answer>): void {
    const followed = this.#of(target);
    if (followed) this.#headed(followed, ended);
  }

  awaitsBody(target: Target): boolean {
    return this.#of(target)?.head !== undefined;
  }

  ended(target: Target, end: BodyEnd): void {
    const followed = this.#of(target);
    if (followed) this.#ended(followed, end);
  }

  get #catalog(): SiteCatalog {
    return this.#follower.catalog as SiteCatalog;
  }

  #of(target: Target): Followed | undefined {
    return this.#followed?.findLast((each) => each.target === target);
  }

  #follow(target: Target, isComparison: boolean, now: Millis): Followed {
    const { method, path, address, headers } = this.#visit;
    const { namespace, rules, sampler } = this.#service;
    const base = {
      id: Math.floor(Math.random() * 2 ** 32),
      at: now,
      namespace,
      service: rules.name,
      cluster: target.cluster_id,
      endpoint: hash32(target.url),
      visitor: hash32(`${address} ${headers.get("user-agent")}`) >>> VISITOR_SHIFT,
      page: hash32(path),
      kind: kindOf(this.#visit),
      isDocument: method === "GET" && (headers.get("accept")?.startsWith("text/html,application/xhtml") ?? false),
      isRepeat: isComparison || this.#attempts > 1,
    };
    const followed: Followed = { target, base, isComparison };
    const wait = (mark: number, waitedMs: DurationMs): void => {
      const ms = WAITING_MARKS_MS[mark];
      if (ms === undefined) return;
      followed.clock = setTimeout(() => {
        wait(mark + 1, ms);
        this.#report(followed, "waiting", ms);
        if (!isComparison) this.#onWaiting();
      }, ms - waitedMs);
    };
    wait(0, 0);
    sampler.noteRequest(target, this.#catalog.endpointsOf(this.#service).isTelling(base.kind));
    return followed;
  }

  #headed(followed: Followed, { ending, answer }: Ended<Answer>): void {
    if (followed.clock !== undefined) clearTimeout(followed.clock);
    const ms = Math.max(0, Date.now() - followed.base.at);
    if (ending === "timeout" || ending === "late" || ending === "abandoned") {
      // A visitor who leaves at once has only clicked on.
      if (ending === "timeout" || ms >= WAITING_MARKS_MS[0] / 2) this.#report(followed, "unanswered", ms);
      return;
    }
    // The fault may lie between two servers, and an ejection would end the sessions at all of them. The node's own check
    // sees an application that refuses connections. This sample replaces an overdue one, and counts as nothing.
    if (ending === "unsent" && isNodeEndpoint(followed.target.url))
      return this.#follower.traffic.sample({ ...followed.base, result: "waiting", ms: 0 }, false);
    if (answer && isFromCache(answer)) return;
    if (!answer || ending !== "answered") return this.#report(followed, "failed", ms);
    const { status, headers } = answer;
    // An endpoint that lacks the session redirects to its login, which shows nothing about the page.
    const isTurnedAway = followed.isComparison && status >= 300 && status !== NOT_MODIFIED;
    if (status >= 400 || isTurnedAway) return this.#report(followed, "refused", ms);
    // A read that redirects or sets a cookie has probably changed something.
    this.#hasCompared ||= (status >= 300 && status !== NOT_MODIFIED) || headers.get("set-cookie") !== null;
    if (this.#transport.follow && hasFiniteBody(this.#visit.method, answer)) {
      followed.head = { ms, length: headers.get("content-length") };
      return;
    }
    this.#hasCompared ||= status !== NOT_MODIFIED;
    this.#report(followed, "served", ms);
  }

  #ended(followed: Followed, end: BodyEnd): void {
    if (!followed.head) return;
    const { ms, length } = followed.head;
    this.#hasCompared ||= Number(length) > MAX_COMPARED_BYTES;
    if (end === "complete") this.#report(followed, "served", ms);
    // Without a length, a pause may belong to a stream.
    else if (end === "stalled" && length === null) this.#report(followed, "unanswered", ms + STALL_MS);
    else if (end !== "left") this.#report(followed, "cut", ms);
  }

  #report(followed: Followed, result: Sample["result"], ms: DurationMs): void {
    const now = Date.now();
    const sample = { ...followed.base, result, ms };
    const endpoints = this.#catalog.endpointsOf(this.#service);
    const state = endpoints.cautionOf(followed.target, now)?.state;
    const { sampler } = this.#service;
    if (state === "ejected" && result !== "refused") {
      if (result !== "served" || ms >= WAITING_MARKS_MS[0]) sampler.noteRequest(followed.target, true);
      else if (!followed.isComparison && endpoints.isTelling(sample.kind)) sampler.notePassedTrial(followed.target);
    }
    const isNews = sampler.isAlarming(sample) && state !== "ejected" && state !== "failing";
    const isUrgent = isNews || endpoints.cautioned.some((each) => each.state === "suspect");
    this.#follower.traffic.sample(sample, isUrgent);
    if (isUrgent) this.#follower.afterResponse(this.#scope, this.#visit.position, now);
    const other = endpoints.cautioned.length > 0 && this.#comparedWith(followed.target, sample, now);
    if (other) this.#scope.ctx.waitUntil(this.#compare(other));
  }

  /** A read that has failed at a doubted endpoint goes to a peer, and one that a peer has served goes to the doubted one. */
  #comparedWith(target: Target, { result, ms, kind, isDocument }: Sample, now: Millis): Target | undefined {
    const [service, catalog] = [this.#service, this.#catalog];
    const { method, path, search, headers, position, address } = this.#visit;
    const isRead = method === "GET" && !headers.get("upgrade") && this.#attempts === 1;
    if (!isRead || this.#hasCompared || result === "refused" || service.rules.failover === "single_active") return;
    if (MAY_HAVE_SECRET.test(path + search)) return;
    const endpoints = catalog.endpointsOf(service);
    const stateOf = (each: Target) => endpoints.cautionOf(each, now)?.state;
    if (result === "served") {
      const isDoubted = (each: Target): boolean =>
        !isSameEndpoint(each, target) &&
        (stateOf(each) ?? "returning") !== "returning" &&
        catalog.standing(service, each.cluster_id, now, false) === "usable";
      const doubted = ms < WAITING_MARKS_MS[0] ? endpoints.cautioned.filter(isDoubted) : [];
      return doubted.find((each) => service.sampler.compares(each, each.state === "suspect", now));
    }
    const own = endpoints.cautionOf(target, now);
    // A second long poll could take a message that the visitor waits for.
    const isNoPoll = result === "failed" || result === "cut" || isDocument || own?.kinds.includes(kind);
    if (!own || own.state === "returning" || !isNoPoll) return;
    const ranked = (than: ClusterId[]): Target[] =>
      catalog.best(service, { position, address, sticky: null }, than, now);
    const peers = endpoints
      .withSiblings([...ranked([]), ...ranked(endpoints.cautioned.map(({ cluster }) => cluster))], null)
      .filter((each) => !isSameEndpoint(each, target) && !catalog.isStopped(service, each.cluster_id));
    const peer = peers.find((each) => stateOf(each) === undefined) ?? peers[0];
    return peer && service.sampler.compares(peer, own.state === "suspect", now) ? peer : undefined;
  }

  async #compare(target: Target): Promise<void> {
    this.#hasCompared = true;
    const transport = this.#transport;
    const followed = this.#follow(target, true, Date.now());
    const sending = { payload: NO_BODY, fence: undefined, needsProof: false, isFollowed: true };
    const attempt = new Attempt(target, async (_, { signal }) => transport.send(target, signal, sending), Date.now());
    let isOver = false;
    const clock = setTimeout(() => {
      isOver = true;
      attempt.cancel("timeout");
    }, COMPARISON_TIMEOUT_MS);
    const ended = await attempt.ended;
    this.#headed(followed, ended);
    if (ended.answer && followed.head && transport.follow && transport.drain) {
      const answer = transport.follow(ended.answer, (end) => isOver || this.#ended(followed, end));
      // `follow` has reported a failure.
      await transport.drain(answer).catch(() => undefined);
    } else if (ended.answer) transport.discard(ended.answer);
    clearTimeout(clock);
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
