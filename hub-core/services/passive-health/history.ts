/** The recent samples of one endpoint, and what is usual for it (PASSIVE-2). */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { LATE_MS, type Sample, SLOW_FACTOR, WAITING_MARKS_MS } from "../traffic/samples.ts";
import { WaitTimeline } from "./wait-timeline.ts";

export interface Judged
  extends Pick<Sample, "id" | "at" | "result" | "ms" | "visitor" | "page" | "kind" | "isDocument"> {
  /** Differs from `visitor` if that is a sticky key. */
  readonly client: number;
  readonly isInBody: boolean;
  readonly isBad: boolean;
  /** It is slow, but nothing is known about its kind. */
  readonly mayBePoll: boolean;
  /** Requests of its kind used to be served within seconds. */
  readonly wasQuick: boolean;
  /** Its duration beyond the usual one. An error counts as a wait, because a full queue refuses requests. */
  readonly extraMs: DurationMs;
  isLearned: boolean;
}

export const WINDOW_MS: DurationMs = 300_000;
const MAX_RECENT = 48;
/** Neither one client nor the clients with one sticky key may fill the window. */
const MAX_OF = { client: 5, visitor: 16 };
const MAX_VISITORS = 256;
export const MAX_REPEATS = 8;
const MAX_KINDS = 32;
/** The usual time may be that of a nearer endpoint. */
const PROMPT = { requests: 3, factor: 1.25, latencyMs: 150 };
/** A queue delays most requests, and slow pages only some. */
const QUEUE = { samples: 16, withinMs: 5_000, quantile: 0.5 };
const LEAST_POLLS = 3;
/** A growing queue must not become usual step by step. So the kept times lie apart, and count only after a while. */
const TIMES = { kept: 16, apartMs: 2_000, atOnce: 4, countAfterMs: 10_000 };
/** The usual rate of failures reflects about this many samples. */
const MEMORY = 300;
/** An endpoint without a past is assumed to have served this many requests. */
const PRIOR = 30;

export function hangs({ result, ms }: Pick<Sample, "result" | "ms">): boolean {
  return result !== "served" && ms >= WAITING_MARKS_MS[1];
}

/** Whether the visitor has got nothing. A late response, or one that may still come, can also be slow work. */
export function isLost(sample: Judged): boolean {
  const { result, isBad, mayBePoll, isDocument, isInBody } = sample;
  if (result === "failed" || result === "cut") return true;
  return isBad && !mayBePoll && (result === "unanswered" ? !isInBody : isDocument && hangs(sample) && sample.wasQuick);
}

export function isWait({ isBad, result }: Judged): boolean {
  return isBad && result !== "failed" && result !== "cut";
}

function latestOf(times: Millis[]): Millis[] {
  return times.sort((a, b) => b - a).slice(0, PROMPT.requests);
}

export class History {
  readonly past = { requests: PRIOR, bad: 0 };
  /** In the order of arrival. */
  #recent: Judged[] = [];
  /** The usual durations by kind, with the latest kind last. */
  readonly #times = new BoundedMap<number, Pick<Sample, "at" | "ms">[]>(MAX_KINDS);
  /** The page that has most requests, if there is one (Boyer and Moore's majority vote). */
  #main = { page: 0, lead: 0 };

  /** The starts of the latest requests that took hardly longer than usual. */
  #promptAt: Millis[] = [];

  timeline = new WaitTimeline();
  /** Its latest visitors, with the newest last. */
  visitors: number[] = [];
  /** The latest requests that it has got after another endpoint, at most one of each client. */
  repeats: Judged[] = [];

  /** Combines the histories of a domain's members. Nothing that it learns changes them. */
  static merged(all: readonly History[], now: Millis): History {
    const merged = new History();
    const recent = all.flatMap((each) => each.recent(now)).sort((a, b) => a.at + a.ms - (b.at + b.ms));
    for (const sample of recent.slice(-4 * MAX_RECENT)) merged.#keep({ ...sample });
    merged.timeline = WaitTimeline.merged(all.map(({ timeline }) => timeline));
    for (const each of all) {
      merged.past.requests += each.past.requests - PRIOR;
      merged.past.bad += each.past.bad;
      for (const [kind, times] of each.#times) merged.#times.set(kind, [...times]);
      if (each.#main.lead > merged.#main.lead) merged.#main = { ...each.#main };
    }
    merged.#promptAt = latestOf(all.flatMap((each) => each.#promptAt));
    const share = Math.ceil(MAX_VISITORS / all.length);
    merged.visitors = [...new Set(all.flatMap(({ visitors }) => visitors.slice(-share)))].slice(-MAX_VISITORS);
    return merged;
  }

  /** The start of the latest request that was served promptly. */
  get promptAt(): Millis {
    return this.#promptAt[0] ?? -Infinity;
  }

  /** The endpoint has served several requests promptly since this time. */
  get promptSince(): Millis {
    return this.#promptAt.length < PROMPT.requests ? -Infinity : Math.min(...this.#promptAt);
  }

  /** The wait of the latest requests beyond their usual time. Undefined if there are none. */
  queueMs(now: Millis): DurationMs | undefined {
    const latest = this.#recent.slice(-QUEUE.samples).filter(({ at, ms }) => now - at - ms < QUEUE.withinMs);
    return latest.map(({ extraMs }) => extraMs).sort((a, b) => a - b)[Math.floor(latest.length * QUEUE.quantile)];
  }

  get hasBad(): boolean {
    return this.#recent.some(({ isBad }) => isBad);
  }

  /** In the order in which the requests began. */
  recent(now: Millis): Judged[] {
    this.#recent = this.#recent.filter(({ at }) => now - at < WINDOW_MS);
    return this.#recent.toSorted((a, b) => a.at - b.at);
  }

  /** The slowest recent duration of the kind, as far as it counts for a request that has begun `at`. */
  usualMs(kind: number, at: Millis = Infinity): DurationMs | undefined {
    const times = this.#times.get(kind);
    const settled = times?.filter((time, index) => index < TIMES.atOnce || at - time.at >= TIMES.countAfterMs);
    return settled && Math.max(...settled.map(({ ms }) => ms));
  }

  /** The recent durations of each kind. */
  get times(): [kind: number, times: DurationMs[]][] {
    return Array.from(this.#times, ([kind, times]) => [kind, times.map(({ ms }) => ms)]);
  }

  /** Whether the endpoint has served little else than this page. */
  hasOnly(page: number): boolean {
    return this.#times.size === 0 || (this.#main.page === page && this.#main.lead >= this.#times.size);
  }

  /** `usualMs` may come from another endpoint. */
  add(sample: Sample, usualMs: DurationMs | undefined): void {
    const { id, at, result, ms, visitor, page, kind, isDocument } = sample;
    const earlier = this.#recent.findIndex((known) => known.id === id);
    if (earlier >= 0) this.#recent.splice(earlier, 1);
    if (!this.visitors.includes(visitor) && this.visitors.push(visitor) > MAX_VISITORS) this.visitors.shift();
    const isBroken = result === "failed" || result === "cut";
    // A caller with a short deadline suffers as soon as it has waited for longer than any recent response took.
    const isSlow =
      result === "unanswered" && ms < WAITING_MARKS_MS[0]
        ? ms > (usualMs ?? 0)
        : ms >= Math.max(LATE_MS, SLOW_FACTOR * (usualMs ?? 0));
    const isBad = isBroken || isSlow;
    if (!isBad && result !== "served") {
      // A long poll that nobody answers still shows how long its kind takes.
      if (result === "unanswered") this.#learnTime(sample);
      return;
    }
    if (result === "served" && ms <= PROMPT.factor * (usualMs ?? 0) + PROMPT.latencyMs)
      this.#promptAt = latestOf([...this.#promptAt, at]);
    const mayBePoll = isSlow && !isBroken && !(isDocument && hangs(sample)) && usualMs === undefined;
    const extraMs = isBroken ? LATE_MS : Math.max(0, ms - (usualMs ?? ms));
    const judged = {
      extraMs,
      isInBody: sample.isInBody === true || result === "cut",
      id,
      at,
      result,
      ms,
      visitor,
      client: sample.client ?? visitor,
      page,
      kind,
      isDocument,
      isBad,
      mayBePoll,
      wasQuick: (usualMs ?? Infinity) < WAITING_MARKS_MS[0],
      isLearned: false,
    };
    this.timeline.add(judged, isWait(judged));
    this.#keep(judged);
    if (this.hasBad) this.#excuseOvertaken();
    if (sample.isRepeat && result !== "waiting")
      this.repeats = [...this.repeats.filter(({ client }) => client !== judged.client), judged].slice(-MAX_REPEATS);
  }

  /**
   * A bad sample becomes usual only if a later request was served, so that the start of a fault does not. With
   * `mayQueue`, the durations do not count, because they may contain a wait.
   */
  learn(mayQueue = false): void {
    const servedAt = this.#recent.reduce((latest, { at, isBad }) => (isBad ? latest : Math.max(latest, at)), 0);
    for (const sample of this.#recent) {
      if (sample.isLearned || sample.at > servedAt) continue;
      // Files that are still served do not excuse a page that used to be quick.
      const wasQuick = sample.isBad && !sample.mayBePoll && (this.usualMs(sample.kind) ?? 0) < WAITING_MARKS_MS[0];
      if (wasQuick && this.#mayBeLost(sample)) continue;
      if (!wasQuick || this.#recent.some(({ kind, at, isBad }) => kind === sample.kind && at >= sample.at && !isBad))
        this.#learn(sample, mayQueue);
    }
  }

  /** The requests just before a fault may already have waited in its queue. */
  forgetLatestTimes(now: Millis): void {
    for (const times of this.#times.values())
      times.splice(0, Infinity, ...times.filter(({ at }, index) => index === 0 || now - at >= TIMES.countAfterMs));
  }

  /** Takes all recent samples as usual. */
  acquit(): void {
    this.timeline = new WaitTimeline();
    for (const sample of this.#recent.splice(0)) this.#learn(sample);
  }

  /** The successes before them go too, or the endpoint would look better than a peer that had the same outage. */
  forgetBad(): void {
    this.timeline = new WaitTimeline();
    const failedAt = Math.max(...this.#recent.filter(({ isBad }) => isBad).map(({ at }) => at));
    this.#recent = this.#recent.filter(({ at }) => at > failedAt);
  }

  #keep(sample: Judged): void {
    this.#recent.push(sample);
    for (const field of ["client", "visitor"] as const) {
      const own = this.#recent.filter((known) => known[field] === sample[field]);
      if (own.length > MAX_OF[field]) this.#recent.splice(this.#recent.indexOf(own[0] as Judged), 1);
    }
    if (this.#recent.length > MAX_RECENT) this.#recent.shift();
  }

  /**
   * A queue or a stop delays all requests. One that a later request of its kind has overtaken is therefore a slow page or a
   * long poll, unless it never gets its response.
   */
  #excuseOvertaken(): void {
    const isExcused = (slow: Judged): boolean => {
      const { kind, at, ms, result, isDocument } = slow;
      if (!slow.isBad || (result !== "served" && result !== "waiting")) return false;
      if (result === "waiting" && ms >= WAITING_MARKS_MS[isDocument ? 1 : 3]) return false;
      const endedAt = result === "served" ? at + ms - LATE_MS : Infinity;
      return this.#recent.some(
        (later) =>
          !later.isBad &&
          later.extraMs <= PROMPT.latencyMs &&
          later.kind === kind &&
          later.at > at &&
          later.at + later.ms < endedAt,
      );
    };
    const excused = this.#recent.filter(isExcused);
    this.#recent = this.#recent.filter((sample) => !excused.includes(sample));
    for (const sample of excused) if (sample.result === "served") this.#learnTime(sample, true);
  }

  /** A request that hangs must not make the next ones look usual. One page that keeps hanging may be a long poll. */
  #mayBeLost(sample: Judged): boolean {
    if (sample.result !== "waiting" && !hangs(sample)) return false;
    if (sample.isDocument || this.hasOnly(sample.page)) return true;
    return this.#recent.filter((each) => each.page === sample.page && each.isBad).length < LEAST_POLLS;
  }

  #learn(sample: Judged, mayQueue = false): void {
    if (sample.isLearned) return;
    sample.isLearned = true;
    const { past } = this;
    const weight = past.requests < MEMORY ? 1 : 1 - 1 / MEMORY;
    past.requests = past.requests * weight + 1;
    past.bad = past.bad * weight + Number(sample.isBad && !sample.mayBePoll);
    if (sample.result === "failed" || sample.result === "cut" || mayQueue) return;
    // The request will take longer than it has waited so far.
    if (sample.result === "waiting" && sample.ms < WAITING_MARKS_MS[2]) return;
    this.#learnTime(sample);
    if (this.#main.lead === 0) this.#main.page = sample.page;
    this.#main.lead = Math.min(MEMORY, this.#main.lead + (this.#main.page === sample.page ? 1 : -1));
  }

  #learnTime({ kind, at, ms, result }: Pick<Sample, "kind" | "at" | "ms" | "result">, isSure = false): void {
    // This would be the caller's patience, and not the endpoint's pace.
    if (result === "unanswered" && ms < WAITING_MARKS_MS[0]) return;
    const times = this.#times.get(kind) ?? [];
    const isApart = times.length < TIMES.atOnce || times.every((time) => Math.abs(at - time.at) >= TIMES.apartMs);
    if ((isApart || isSure) && times.push({ at, ms }) > TIMES.kept) times.shift();
    this.#times.renew(kind, times);
  }
}
