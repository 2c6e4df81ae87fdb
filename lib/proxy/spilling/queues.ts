/** Spills the requests that would queue at an endpoint, by what this proxy itself sees of one service (SPILL-10). */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Target } from "../candidates.ts";
import { keyOf } from "../outliers.ts";
import { AIMED_WAIT_MS, EndpointQueue, type Entry } from "./endpoint-queue.ts";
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

/** The facts about a request that may be spilled. */
export interface Spillable {
  readonly page: string;
  readonly sticky: string | null;
  mayHost?(target: Target): boolean;
}

interface Asker extends Pick<Spillable, "sticky"> {
  readonly isTimed: boolean;
}

/** `unanswered` has taken at least its time. The time of `untimed` depends on the client or on a cache. */
export type Result = "answered" | "file" | "unanswered" | "untimed" | "refused" | "failed";

interface Ticket {
  readonly endpoint: Endpoint;
  readonly entry: Entry;
  readonly page: string;
  readonly networkMs: DurationMs;
  readonly isGuest: boolean;
}

interface Endpoint {
  readonly queue: EndpointQueue;
  /** The latest answers, if they were all late. */
  run: { readonly since: Millis; length: number; page: string } | null;
  /** Only a congested endpoint's own clients obey its limit. `passed` counts those spilled since its last request. */
  congestion: { readonly since: Millis; fullAt: Millis; passed: number } | null;
}

export class Queues {
  readonly #endpoints = new BoundedMap<string, Endpoint>(MAX_ENDPOINTS);
  /** Where sticky clients were last sent during a congestion. */
  readonly #placed = new BoundedMap<number, { readonly endpoint: string; readonly at: Millis }>(MAX_CLIENTS);
  readonly #usual = new UsualTime();
  readonly #relief = new Relief();
  #promptPage = "";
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

  #place(home: Endpoint, hosts: () => readonly Target[], { sticky, isTimed }: Asker, now: Millis): Target | undefined {
    const { queue, congestion } = home;
    const relief = this.#relief;
    // Sticky clients accept a longer queue, which forms only when spilling all others is not enough.
    if (!congestion || queue.fullness <= 1 + (sticky ? LATE_MS / (this.#usual.ms + AIMED_WAIT_MS) : 0)) return;
    congestion.fullAt = now;
    relief.noteFull(queue.meanMs, this.#usual.tellingRun, now);
    const idleMs = now - queue.sentAt;
    const isRetry = idleMs > RETRY.afterMs || (congestion.passed >= RETRY.requests && idleMs > 2 * queue.meanMs);
    // An untimed request can test neither its home nor a host.
    if (relief.credit < 1 || (isTimed ? isRetry : now - relief.helpedAt > CALM_MS)) return;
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

  sent(target: Target, page: string, isGuest: boolean, now: Millis): Ticket {
    const endpoint = this.#endpointOf(keyOf(target));
    if (endpoint.congestion) endpoint.congestion.passed = 0;
    return { endpoint, entry: endpoint.queue.enter(now), page, networkMs: target.expected_latency_ms ?? 0, isGuest };
  }

  /** Returns true if the endpoint has refused the request only because its queue is full. */
  ended(ticket: Ticket, result: Result, now: Millis): boolean {
    const { endpoint, entry, networkMs, isGuest } = ticket;
    const lateMs = networkMs + this.#usual.lateMs;
    if (result === "answered") this.#pageAt = now;
    // A web server sends files at once, while the application behind it may have a queue.
    const isTimed = result === "answered" || (result === "file" && now - this.#pageAt > CALM_MS);
    if (isTimed || ((result === "unanswered" || result === "file") && now - entry.at > lateMs)) {
      this.#time(ticket, lateMs, now);
      return false;
    }
    endpoint.queue.drop(entry);
    const isFull = result === "refused" && endpoint.queue.refuse(entry, now);
    if (isFull) endpoint.congestion ??= { since: now, fullAt: now, passed: 0 };
    else if (isGuest && (result === "failed" || result === "refused")) endpoint.queue.fail(now);
    if (isGuest) this.#relief.credit += 1;
    return isFull;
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
    if (this.#isTelling(ticket, tookMs > lateMs, now) && isSlow && !congestion) {
      endpoint.congestion = { since: now, fullAt: now, passed: 0 };
      queue.shrink(entry, dueMs, 1);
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

  /** Adds an answer to the endpoint's run of late ones, and returns whether that run shows a congestion. */
  #isTelling({ endpoint, page }: Ticket, isLate: boolean, now: Millis): boolean {
    const { run } = endpoint;
    if (!isLate) this.#promptPage = page;
    if (!isLate || !run) {
      endpoint.run = isLate ? { since: now, length: 1, page } : null;
      return false;
    }
    // One page may always be slow.
    if (page !== run.page || page === this.#promptPage) run.length += 1;
    run.page = page;
    const { tellingRun, ms } = this.#usual;
    return run.length >= tellingRun && now - run.since >= Math.max(LEAST_RUN_MS, LEAST_RUN_PART * ms);
  }

  #endpointOf(key: string): Endpoint {
    const known = this.#endpoints.get(key);
    if (known) return known;
    const fresh = { queue: new EndpointQueue(), run: null, congestion: null };
    this.#endpoints.set(key, fresh);
    return fresh;
  }
}
