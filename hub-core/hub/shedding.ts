/** Tracks what this hub, and the edges and the gate before it, refuse under overload (LOAD-9). */
import { EPISODE_ENDS_AFTER_MS } from "../base/load/episodes.ts";
import type { Priority, Stage } from "../base/load/priorities.ts";
import type { Counts, Metrics } from "../base/telemetry/metrics.ts";
import { isoTime } from "../base/time/iso-time.ts";
import type { HubId, Millis } from "../base/types.ts";

const METRIC = "federation_requests_shed_total";

/** The refusals of one class at one stage, since they began. */
export interface Shed {
  /** The hub that has refused the requests, or to which the edge has reported them. */
  readonly hub_id: HubId;
  readonly refused_by: Stage;
  readonly priority: Priority;
  readonly requests: number;
  readonly since_at: string;
  readonly last_at: string;
}

interface Refusals extends Pick<Shed, "refused_by" | "priority" | "requests"> {
  readonly since: Millis;
  readonly lastAt: Millis;
}

export class Shedding {
  readonly #metrics: Metrics;
  readonly #refusals = new Map<string, Refusals>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  /** Counts a request that this hub has refused. */
  count(priority: Priority, now: Millis): void {
    this.#metrics.count(METRIC, 1, { stage: "hub", priority });
    this.#note("hub", priority, 1, now);
  }

  /** Adds an edge's counts to the metrics. */
  absorb(counts: Counts, now: Millis): void {
    this.#metrics.absorb(counts);
    for (const [name, { stage, priority }, requests] of counts.counters)
      if (name === METRIC) this.#note(stage as Stage, priority as Priority, requests, now);
  }

  /** Is empty unless a request was refused recently. */
  status(hubId: HubId, now: Millis): Shed[] {
    return [...this.#refusals.values()]
      .filter(({ lastAt }) => now - lastAt <= EPISODE_ENDS_AFTER_MS)
      .map(({ since, lastAt, ...counted }) => ({
        hub_id: hubId,
        ...counted,
        since_at: isoTime(since),
        last_at: isoTime(lastAt),
      }));
  }

  #note(stage: Stage, priority: Priority, more: number, now: Millis): void {
    const key = `${stage} ${priority}`;
    const before = this.#refusals.get(key);
    const { since = now, requests = 0 } = before && now - before.lastAt <= EPISODE_ENDS_AFTER_MS ? before : {};
    this.#refusals.set(key, { refused_by: stage, priority, requests: requests + more, since, lastAt: now });
  }
}
