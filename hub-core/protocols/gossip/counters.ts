/** Gossip counters of one group, kept as plain numbers for the API and as labelled counters for Prometheus. */
import type { Metrics } from "../../base/telemetry/metrics.ts";
import type { GroupId, Millis } from "../../base/types.ts";

const NAMES = [
  "rounds",
  "messages_sent",
  "messages_received",
  "rumors_sent",
  "rumors_received",
  "duplicates",
  "rejected",
  "grafts",
  "prunes",
  "repairs",
  "anti_entropy_runs",
  "anti_entropy_rumors",
  "anti_entropy_bytes",
  "hop_limited",
  "dropped",
  "oversized",
  "unlinked",
  "bytes_sent",
  "bytes_received",
  "bytes_uncompressed",
] as const;

export type CounterName = (typeof NAMES)[number];

export class GossipCounters {
  readonly #metrics: Metrics;
  readonly #labels: { readonly group: GroupId };
  readonly #values = Object.fromEntries(NAMES.map((name) => [name, 0])) as Record<CounterName, number>;

  #listeningSince: Millis | null = null;
  readonly #counters: Readonly<Record<CounterName, (by: number) => void>>;

  constructor(group: GroupId, metrics: Metrics) {
    this.#metrics = metrics;
    this.#labels = { group };
    const counters = NAMES.map((name) => [name, metrics.counter(`gossip_${name}_total`, this.#labels)]);
    this.#counters = Object.fromEntries(counters);
  }

  add(name: CounterName, by = 1): void {
    if (by === 0) return;
    this.#values[name] += by;
    this.#counters[name](by);
  }

  value(name: CounterName): number {
    return this.#values[name];
  }

  listening(now: Millis): void {
    this.#listeningSince ??= now;
  }

  /**
   * Records a rumor's propagation latency, which includes clock skew. Rumors older than this hub's first link are
   * skipped, because their age is not latency.
   */
  arrived(madeAt: Millis, now: Millis): void {
    if (this.#listeningSince === null || madeAt < this.#listeningSince) return;
    this.#metrics.observe("gossip_message_latency_seconds", Math.max(0, now - madeAt) / 1_000, this.#labels);
  }
}
