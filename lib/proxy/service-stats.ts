/** Per-service proxy statistics of this isolate: outlier detection, queues and response times. */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { ClockWatch } from "../../hub-core/base/time/clock-watch.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { Outliers } from "./outliers.ts";
import { Queues } from "./spilling/queues.ts";

export interface ServiceStats {
  readonly outliers: Outliers;
  readonly queues?: Queues;
  /** Absent for a site, which does not hedge by response times. */
  readonly times?: AnswerTimes;
}

const MAX_SERVICES = 256;

export class StatsByService {
  readonly #of = new BoundedMap<string, ServiceStats>(MAX_SERVICES);
  readonly #clock = new ClockWatch();

  /**
   * Call only for services that exist, so that clients cannot evict entries with invented names. In a Worker, `now` must
   * come from its `IsolateClock`.
   */
  of(namespace: string, service: string, now: Millis): ServiceStats {
    const key = `${namespace}/${service}`;
    // An agent proxies with this code too, and nothing restarts it after a step.
    if (this.#clock.hasSteppedBack(now)) this.#of.clear();
    const known = this.#of.get(key);
    if (known) return known;
    const fresh = { outliers: new Outliers(), queues: new Queues(), times: new AnswerTimes() };
    this.#of.set(key, fresh);
    return fresh;
  }

  /** See `Queues.breadth`. The service need not exist. */
  breadth(namespace: string, service: string, usual: number, now: Millis): number {
    return this.#of.get(`${namespace}/${service}`)?.queues?.breadth(usual, now) ?? usual;
  }
}

/** Plain `/proxy` may be open to everyone, so its callers must not eject an endpoint for the visitors of a Worker. */
export const callerStats = new StatsByService();
export const visitorStats = new StatsByService();

const SAMPLES = 128;
const LEAST_SAMPLES = 20;
const RECOMPUTE_EVERY = 16;
const QUANTILE = 0.95;

/** Estimates a service's p95 response time, for use as the hedging delay (Dean & Barroso 2013). */
class AnswerTimes {
  readonly #took = new Float64Array(SAMPLES);
  #count = 0;
  #p95: DurationMs | null = null;

  /** Null until there are enough samples. */
  get p95(): DurationMs | null {
    return this.#p95;
  }

  add(tookMs: DurationMs): void {
    this.#took[this.#count % SAMPLES] = tookMs;
    this.#count += 1;
    if (this.#count < LEAST_SAMPLES || this.#count % RECOMPUTE_EVERY !== 0) return;
    const sorted = this.#took.slice(0, this.#count).sort();
    this.#p95 = sorted[Math.floor(sorted.length * QUANTILE)] as DurationMs;
  }
}
