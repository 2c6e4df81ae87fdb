/** Spills the requests that would queue at an endpoint, by what this proxy itself sees of one service (SPILL-10). */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Target } from "../candidates.ts";
import { keyOf } from "../outliers.ts";
import { AIMED_WAIT_MS, EndpointQueue, type Entry } from "./endpoint-queue.ts";
import { Growth } from "./growth.ts";
import { EPISODE_MS, Relief } from "./relief.ts";
import { LATE_MS, USUAL_OVER_MS, UsualTime } from "./usual-time.ts";

/** A stall of the proxy, or an event that ends many long polls, makes answers late all at one moment. */
const LEAST_RUN_MS: DurationMs = 400;
/** The slow pages of a burst end together, so a run must also last for this part of the usual time. */
const LEAST_RUN_PART = 0.75;
/** A congestion ends when no request has found the endpoint full for this time. */
const CALM_MS: DurationMs = 8_000;
/** An endpoint without room still gets one request after this many, or after this time, which shows its recovery. */
const RETRY = { requests: 10, afterMs: 30_000 };
/** Spilled requests go further on once this part of a host's limit is used. The rest is for its own clients. */
const FOR_GUESTS = 0.45;
/** The clusters that a route names while an endpoint is congested. */
const WIDE = 32;
/** A browser sends several requests before it has its cookie, and all of them must get the same endpoint. */
const TOGETHER_MS: DurationMs = 1_000;
const MAX_CLIENTS = 512;
const MAX_ENDPOINTS = 128;
const MAX_ROUTES = 64;

/** A visit's kind (`kindOf`), or else the request's path. */
type RouteName = number | string;

/** The facts about a request that may be spilled. */
export interface Spillable {
  readonly page: string;
  readonly sticky: string | null;
  mayHost?(target: Target): boolean;
}

interface Asker extends Pick<Spillable, "sticky"> {
  readonly isTimed: boolean;
  /** Whether the request may travel to find out if other endpoints are faster. */
  readonly mayTest: boolean;
}

/** `unanswered` has taken at least its time. The time of `untimed` depends on the client or on a cache. */
export type Result = "answered" | "file" | "unanswered" | "untimed" | "refused" | "failed";

interface Ticket {
  readonly endpoint: Endpoint;
  readonly entry: Entry;
  readonly route: RouteName;
  readonly networkMs: DurationMs;
  readonly isGuest: boolean;
}

interface Endpoint {
  readonly queue: EndpointQueue;
  readonly growth: Growth;
  /** The latest answers, if they were all late. `slowed` counts those of routes that used to be prompt. */
  run: { readonly since: Millis; length: number; slowed: number } | null;
  /** Only a congested endpoint's own clients obey its limit. */
  congestion: Congestion | null;
}

interface Congestion {
  readonly since: Millis;
  fullAt: Millis;
  /** The requests that were spilled since the endpoint's last one. */
  passed: number;
  /** False if the endpoint has only become slow, as all others may have. */
  isQueue: boolean;
}

export class Queues {
  readonly #endpoints = new BoundedMap<string, Endpoint>(MAX_ENDPOINTS);
  /** Where sticky clients were last sent during a congestion. */
  readonly #placed = new BoundedMap<number, { readonly endpoint: string; readonly at: Millis }>(MAX_CLIENTS);
  readonly #usual = new UsualTime();
  readonly #relief = new Relief();
  /** The latest routes that were served, and whether one of their answers was prompt. */
  readonly #routes = new BoundedMap<RouteName, { isPrompt: boolean; servedAt: Millis }>(MAX_ROUTES);
  #pageAt: Millis = -Infinity;

  /** Returns how many clusters a route should name, if `usual` suffice for a failover. */
  breadth(usual: number, now: Millis): number {
    return this.#relief.isNeeded(now) ? WIDE : usual;
  }

  /** Returns the target that takes a request instead of `home`, if any. `hosts` returns the others, nearest first. */
  hostFor(home: Target, hosts: () => readonly Target[], asker: Asker, now: Millis): Target | undefined {
    const endpoint = this.#endpointOf(keyOf(home));
    if (!asker.sticky || !endpoint.congestion) return this.#place(endpoint, hosts, asker, now);
    const client = hash32(asker.sticky);
    const last = this.#placed.get(client);
    if (last && now - last.at < TOGETHER_MS) return hosts().find((host) => keyOf(host) === last.endpoint);
    const host = this.#place(endpoint, hosts, asker, now);
    this.#placed.renew(client, { endpoint: keyOf(host ?? home), at: now });
    return host;
  }

  #place(home: Endpoint, hosts: () => readonly Target[], asker: Asker, now: Millis): Target | undefined {
    const { sticky, isTimed, mayTest } = asker;
    const { queue, congestion } = home;
    const relief = this.#relief;
    // Sticky clients accept a longer queue, which forms only when spilling all others is not enough.
    if (!congestion || queue.fullness <= 1 + (sticky ? LATE_MS / (this.#usual.ms + AIMED_WAIT_MS) : 0)) return;
    const hasHelped = now - relief.helpedAt <= CALM_MS;
    if (!congestion.isQueue && !mayTest && !hasHelped) return;
    congestion.fullAt = now;
    relief.noteFull(queue.meanMs, this.#usual.tellingRun, now);
    const idleMs = now - queue.sentAt;
    const isRetry = idleMs > RETRY.afterMs || (congestion.passed >= RETRY.requests && idleMs > 2 * queue.meanMs);
    // An untimed request can test neither its home nor a host.
    if (relief.credit < 1 || (isTimed ? isRetry : !hasHelped)) return;
    const host = this.#roomiest(hosts(), queue, sticky ? 1 : FOR_GUESTS, now);
    if (!host) return;
    congestion.passed += 1;
    relief.credit -= 1;
    return host;
  }

  /** Returns the first host that is at most `enough` full, or else the least full one, unless that is `home`. */
  #roomiest(hosts: readonly Target[], home: EndpointQueue, enough: number, now: Millis): Target | undefined {
    let best: Target | undefined;
    let least = home.fullness;
    for (const host of hosts) {
      const { queue } = this.#endpointOf(keyOf(host));
      if (now - queue.sentAt > RETRY.afterMs) queue.reopen(1 / FOR_GUESTS);
      if (queue.fullness < least) [best, least] = [host, queue.fullness];
      if (least <= enough) break;
    }
    return best;
  }

  sent(target: Target, name: RouteName, isGuest: boolean, now: Millis): Ticket {
    const endpoint = this.#endpointOf(keyOf(target));
    if (endpoint.congestion) endpoint.congestion.passed = 0;
    // Segments with a digit are taken for ids.
    const route = typeof name === "string" ? name.replace(/[^/]+/g, (part) => (/\d/.test(part) ? "" : part)) : name;
    return { endpoint, entry: endpoint.queue.enter(now), route, networkMs: target.expected_latency_ms ?? 0, isGuest };
  }

  /** Returns true if the endpoint has refused the request only because its queue is full. */
  ended(ticket: Ticket, result: Result, now: Millis): boolean {
    const { endpoint, entry, route, networkMs, isGuest } = ticket;
    const lateMs = networkMs + this.#usual.lateMs;
    if (result === "answered" || result === "file") this.#noteServed(route, now - entry.at <= lateMs, now);
    if (result === "answered") this.#pageAt = now;
    // A web server sends files at once, while the application behind it may have a queue.
    const isTimed = result === "answered" || (result === "file" && now - this.#pageAt > CALM_MS);
    if (isTimed || ((result === "unanswered" || result === "file") && now - entry.at > lateMs)) {
      this.#time(ticket, lateMs, now);
      return false;
    }
    endpoint.queue.drop(entry);
    // A route that is never served may be refused everywhere, however few requests are open.
    const isServed = now - (this.#routes.get(route)?.servedAt ?? -Infinity) < CALM_MS;
    const full = result === "refused" && isServed ? endpoint.queue.refuse(entry, now) : null;
    // Late answers confirm that the 503s come from a full queue.
    if (full === "sure" || (full && endpoint.run)) congest(endpoint, true, now);
    if (!full && isGuest && (result === "failed" || result === "refused")) endpoint.queue.fail(now);
    if (isGuest) this.#relief.credit += 1;
    return full !== null;
  }

  #noteServed(route: RouteName, isPrompt: boolean, now: Millis): void {
    this.#routes.renew(route, { isPrompt: isPrompt || this.#routes.get(route)?.isPrompt === true, servedAt: now });
  }

  #time(ticket: Ticket, lateMs: DurationMs, now: Millis): void {
    const { endpoint, entry, networkMs, isGuest } = ticket;
    const { queue, congestion } = endpoint;
    const usual = this.#usual;
    const relief = this.#relief;
    const tookMs = Math.max(0, now - entry.at);
    if (!congestion && !endpoint.run) usual.count(tookMs > lateMs);
    const goodMs = Math.max(networkMs + usual.upperMs + AIMED_WAIT_MS, relief.clearlyBetterMs);
    // A host may be slower by nature, and a home need not be faster than the hosts have turned out to be.
    const fairMs = isGuest ? Math.min(queue.aloneMs, Math.max(goodMs, lateMs)) : networkMs + relief.abroadMs(now);
    const dueMs = Math.max(networkMs + usual.ms, fairMs);
    if (!queue.answer(entry, dueMs, now)) return;

    const isSlow = queue.meanMs > networkMs + usual.slowMs;
    endpoint.growth.note(tookMs, entry.place, now);
    const sign = this.#signOf(ticket, tookMs > lateMs, now);
    if (sign && isSlow) {
      congest(endpoint, sign === "queue", now);
      if (!congestion) queue.shrink(entry, dueMs, 1);
    } else if (congestion && !endpoint.run && now - congestion.fullAt > CALM_MS) endpoint.congestion = null;

    if (isGuest) {
      relief.noteGuest(tookMs - networkMs, tookMs <= goodMs, now);
      // A proxy that has started during a surge has taken the queue for usual.
      if (relief.isKnown && networkMs + relief.abroadMs(now) < usual.ms / 2) usual.correct(tookMs);
      return;
    }
    const isUsual = congestion ? now - congestion.since > USUAL_OVER_MS : !isSlow;
    if (isUsual && now - relief.helpedAt > EPISODE_MS) usual.add(tookMs, now);
  }

  /** Adds an answer to the endpoint's run of late ones, and returns what that run shows. */
  #signOf({ endpoint, route }: Ticket, isLate: boolean, now: Millis): "queue" | "slowdown" | null {
    endpoint.run = isLate ? (endpoint.run ?? { since: now, length: 0, slowed: 0 }) : null;
    const { run, growth } = endpoint;
    if (!run) return null;
    run.length += 1;
    if (this.#routes.get(route)?.isPrompt) run.slowed += 1;
    const { tellingRun, ms } = this.#usual;
    if (run.length < tellingRun || now - run.since < Math.max(LEAST_RUN_MS, LEAST_RUN_PART * ms)) return null;
    if (growth.showsQueue) return "queue";
    return run.slowed >= tellingRun ? "slowdown" : null;
  }

  #endpointOf(key: string): Endpoint {
    const known = this.#endpoints.get(key);
    if (known) return known;
    const fresh = { queue: new EndpointQueue(), growth: new Growth(), run: null, congestion: null };
    this.#endpoints.set(key, fresh);
    return fresh;
  }
}

function congest(endpoint: Endpoint, isQueue: boolean, now: Millis): void {
  endpoint.congestion ??= { since: now, fullAt: now, passed: 0, isQueue };
  endpoint.congestion.isQueue ||= isQueue;
}
