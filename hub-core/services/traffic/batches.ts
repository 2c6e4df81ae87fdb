/**
 * Carries figures from a site Worker to an edge, and from an edge to a hub. A sender repeats a batch unchanged until it
 * is acknowledged, and a receiver counts it once (TRAFFIC-2).
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import { addResponse, addRetries, startOf } from "./figures.ts";
import type { FilterReport, FilterReports } from "./filter-reports.ts";
import { RequestList } from "./request-list.ts";
import type { Series, TrafficRow, TroubledRequest } from "./rows.ts";
import { MAX_SAMPLES, type Sample } from "./samples.ts";
import { rowIn, TrafficTable } from "./table.ts";

export interface TrafficBatch {
  /** Random, and different for each isolate. */
  readonly sender: string;
  readonly number: number;
  readonly rows: readonly TrafficRow[];
  readonly requests?: readonly TroubledRequest[] | undefined;
  readonly samples?: readonly Sample[] | undefined;
  readonly filters?: readonly FilterReport[] | undefined;
  /** The clusters that have a long request under way. */
  readonly busy?: readonly ClusterId[] | undefined;
}

/** One request that has got its response. */
export interface Served extends Omit<Series, "cluster"> {
  /** The clusters that were tried. The last one determined the response. */
  readonly tried: readonly ClusterId[];
  readonly status: number;
  readonly tookMs: DurationMs;
  readonly origin: string;
}

/** Half of what an edge accepts as the body of a request. */
export const MAX_BATCH_BYTES = 128 * 1_024;
const REQUESTS_SIZE = 32 * 1_024;
const MAX_SENDERS = 10_000;
/** The busy clusters that an edge accepts in one batch. */
export const MAX_BUSY = 256;
/** More clusters than a federation is meant to have, so that a drain of any size waits for its requests. */
export const MAX_DRAINED = 32_768;
const FEW_SAMPLES = 8;
const NEW_FAILURE_AFTER_MS: DurationMs = 60_000;
/** Sampling is expensive. A service whose good sample found no room is sampled once in this many batches. */
const REST_BATCHES = 4;

export class TrafficOutbox {
  readonly troubled = new RequestList(REQUESTS_SIZE);
  readonly #waiting = new TrafficTable();
  /** By service. */
  readonly #samples = new Map<string, Sample[]>();
  /** The number of samples, by namespace. */
  readonly #ofNamespace = new Map<string, number>();
  readonly #resting = new Set<string>();
  /** True for the clusters that may be drained. */
  readonly #busy = new Map<ClusterId, boolean>();
  readonly #busyPerBatch: number;
  readonly #filters: FilterReports | undefined;
  #hasBusyLeft = false;
  #sampled = 0;
  readonly #drawId: () => string;
  #sender: string | null = null;
  #batches = 0;
  #unacknowledged: TrafficBatch | undefined;
  #requests = 0;
  #hasFailure = false;
  #isFailureNew = false;
  /** The time of each namespace's latest failure. */
  readonly #failedAt = new BoundedMap<string, Millis>(MAX_SAMPLES);

  /** `drawId` is called with the first batch, because a Worker has no randomness while it starts. A site has no `filters`. */
  constructor(drawId: () => string, busyPerBatch = MAX_BUSY, filters?: FilterReports) {
    this.#filters = filters;
    this.#busyPerBatch = busyPerBatch;
    this.#drawId = drawId;
  }

  /** True if the last batch has arrived and more is waiting. */
  get hasNextBatch(): boolean {
    return (this.#waiting.size > 0 || this.#hasBusyLeft) && this.#unacknowledged === undefined;
  }

  /** The requests that were counted since the last batch was made. */
  get requests(): number {
    return this.#requests;
  }

  /** True if one of those requests has failed, or has needed a second cluster. */
  get hasFailure(): boolean {
    return this.#hasFailure;
  }

  /** True if one of those failures is the first of its namespace for a while. */
  get isFailureNew(): boolean {
    return this.#isFailureNew;
  }

  #noteFailure(namespace: string, now: Millis): void {
    this.#hasFailure = true;
    this.#isFailureNew ||= Math.abs(now - (this.#failedAt.get(namespace) ?? -Infinity)) > NEW_FAILURE_AFTER_MS;
    this.#failedAt.renew(namespace, now);
  }

  count(served: Served, now: Millis): void {
    const { namespace, service, site, isSteered, isVisit, cohort, tried, status, tookMs, origin } = served;
    const rowOf = (cluster: ClusterId = ""): TrafficRow | null =>
      rowIn(this.#waiting, at, { namespace, service, site, isSteered, isVisit, cohort, cluster });
    const at = startOf("minute", now);
    const last = tried.length - 1;
    this.#requests += 1;
    if (status >= 500 || last > 0) {
      this.#noteFailure(namespace, now);
      this.#resting.delete(`${namespace} ${service}`);
    }
    for (let attempt = 0; attempt < last; attempt++) {
      const left = rowOf(tried[attempt]);
      if (left) left.failovers += 1;
      if (left && attempt > 0) addRetries(left, { attempts: 1, failed: 1 });
    }
    const row = rowOf(tried[last]);
    if (row) addResponse(row, status, tookMs, origin);
    if (row && last > 0) addRetries(row, { attempts: 1, failed: Number(status >= 500) });
  }

  /** Counts a body that broke off. `count` has its response, which began at `at`. */
  countBroken(series: Series, at: Millis): void {
    const row = rowIn(this.#waiting, startOf("minute", at), series);
    if (row) row.broken = (row.broken ?? 0) + 1;
    this.#noteFailure(series.namespace, at);
  }

  /** Half of the room is kept for the attempts that are still followed, and for quiet services. */
  hasRoomForSample(namespace: string, service: string): boolean {
    const key = `${namespace} ${service}`;
    if (this.#resting.has(key)) return false;
    if (this.#sampled < MAX_SAMPLES / 2) return true;
    const own = this.#samples.get(key);
    if ((this.#ofNamespace.get(namespace) ?? 0) < MAX_SAMPLES / 2 / this.#ofNamespace.size) return true;
    // Beyond their equal shares, many services would only displace each other's samples.
    return !own || own.length + 1 <= Math.min(FEW_SAMPLES, MAX_SAMPLES / this.#samples.size);
  }

  /** An urgent sample is delivered as soon as a failure is. */
  sample(sample: Sample, isUrgent: boolean): void {
    const key = `${sample.namespace} ${sample.service}`;
    this.#samples.set(key, [...(this.#samples.get(key) ?? []), sample]);
    this.#countSample(sample.namespace, 1);
    if (this.#sampled < MAX_SAMPLES) this.#sampled += 1;
    else this.#dropSample();
    if (isUrgent) this.#noteFailure(sample.namespace, sample.at);
  }

  /**
   * The namespace with most samples gives way. Among its services with most samples, one that works does, so that many of
   * them cannot hide a sick one.
   */
  #dropSample(): void {
    const [fullest] = [...this.#ofNamespace].reduce((a, b) => (b[1] > a[1] ? b : a));
    const weightOf = (samples: Sample[]): number => 2 * samples.length + Number(samples[0]?.result === "served");
    const [key, samples] = [...this.#samples]
      .filter(([, [first]]) => first?.namespace === fullest)
      .reduce((a, b) => (weightOf(b[1]) > weightOf(a[1]) ? b : a));
    const dropped = samples.shift();
    this.#countSample(fullest, -1);
    if (samples.length > 0) return;
    this.#samples.delete(key);
    if (dropped?.result === "served") this.#resting.add(key);
  }

  #countSample(namespace: string, change: number): void {
    const count = (this.#ofNamespace.get(namespace) ?? 0) + change;
    if (count > 0) this.#ofNamespace.set(namespace, count);
    else this.#ofNamespace.delete(namespace);
  }

  noteBusy(cluster: ClusterId, mayBeDrained: boolean): void {
    if (this.#busy.size < (mayBeDrained ? MAX_DRAINED : MAX_BUSY)) this.#busy.set(cluster, mayBeDrained);
  }

  /** Only a drain waits for these reports, so drained clusters come first, and those that do not fit follow. */
  #takeBusy(): ClusterId[] {
    const all = [...this.#busy].sort(([, a], [, b]) => Number(b) - Number(a));
    for (const [i, [cluster, mayBeDrained]] of all.entries())
      if (i < this.#busyPerBatch || !mayBeDrained) this.#busy.delete(cluster);
    this.#hasBusyLeft = this.#busy.size > 0;
    return all.slice(0, this.#busyPerBatch).map(([cluster]) => cluster);
  }

  /** Adds what another isolate has counted. */
  relay(rows: readonly TrafficRow[]): void {
    for (const row of rows) this.#waiting.add(row);
  }

  /** The batch to send now, if there is any. */
  next(): TrafficBatch | undefined {
    if (this.#unacknowledged) return this.#unacknowledged;
    const filters = this.#filters?.take() ?? [];
    if (this.#waiting.size + this.#sampled + this.#busy.size + filters.length === 0 && this.troubled.isEmpty) return;
    let bytes = 0;
    const rows = this.#waiting.take((row) => {
      if (bytes >= MAX_BATCH_BYTES) return false;
      bytes += JSON.stringify(row).length;
      return true;
    });
    this.#sender ??= this.#drawId();
    this.#batches += 1;
    this.#requests = 0;
    this.#hasFailure = false;
    this.#isFailureNew = false;
    this.#unacknowledged = {
      sender: this.#sender,
      number: this.#batches,
      rows,
      ...(!this.troubled.isEmpty && { requests: this.troubled.take() }),
      ...(this.#sampled > 0 && { samples: [...this.#samples.values()].flat() }),
      ...(filters.length > 0 && { filters }),
      ...(this.#busy.size > 0 && { busy: this.#takeBusy() }),
    };
    if (this.#batches % REST_BATCHES === 0) this.#resting.clear();
    this.#samples.clear();
    this.#ofNamespace.clear();
    this.#sampled = 0;
    return this.#unacknowledged;
  }

  acknowledge(batch: TrafficBatch | undefined): void {
    if (this.#unacknowledged === batch) this.#unacknowledged = undefined;
  }
}

export class TrafficInbox {
  /** The latest batch of each sender. The sender that has been silent for the longest time comes first. */
  readonly #latest = new BoundedMap<string, number>(MAX_SENDERS, () => this.#drops?.dropped("traffic_senders"));
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  /** Returns the rows of a batch, or none if it has arrived before. */
  accept(batch: TrafficBatch | undefined): readonly TrafficRow[] {
    if (!batch || batch.number <= (this.#latest.get(batch.sender) ?? 0)) return [];
    this.#latest.renew(batch.sender, batch.number);
    return batch.rows;
  }
}
