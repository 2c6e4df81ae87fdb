/** In-memory counters and histograms of one hub or edge. Rendering them is left to the caller. */

import type { Bound } from "./drops.ts";
import {
  CORE_METRICS,
  type Counting,
  type Definitions,
  LATENCY_BOUNDS,
  type Labelled,
  type MetricName,
} from "./metric-catalog/index.ts";

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly name: MetricName;
  readonly labels: Labels;
  readonly value: number;
}

export interface HistogramSample {
  readonly name: MetricName<"histogram">;
  readonly labels: Labels;
  /** Upper bounds, in the metric's unit; counts are cumulative, the last is +Inf. */
  readonly bounds: readonly number[];
  readonly cumulative: readonly number[];
  readonly sum: number;
  readonly count: number;
}

/** A snapshot of all series, for storage or for merging into another `Metrics`. */
export interface Counts {
  readonly counters: readonly (readonly [name: string, labels: Labels, value: number])[];
  readonly histograms: readonly (readonly [name: string, labels: Labels, buckets: readonly number[], sum: number])[];
}

/** Maximum number of series. Further series are dropped and counted in `federation_metric_series_folded_total`. */
const MAX_SERIES = 2_000;

const NO_LABELS: Labels = {};

interface Counter {
  readonly name: MetricName<"counter">;
  readonly labels: Labels;
  value: number;
  /** The part of `value` that was merged in from an earlier run or from an edge. */
  inherited: number;
}

interface Histogram {
  readonly name: MetricName<"histogram">;
  readonly labels: Labels;
  readonly buckets: number[];
  sum: number;
}

export class Metrics {
  readonly #counters = new SeriesIndex<Counter>();
  readonly #histograms = new SeriesIndex<Histogram>();
  #folded = 0;

  count<N extends MetricName<"counter">>(name: N, ...counting: Counting<N>): void;
  count(name: MetricName<"counter">, by = 1, labels = NO_LABELS): void {
    const counter = this.#counter(name, labels);
    if (counter) counter.value += by;
  }

  /**
   * Returns an increment function for hot paths, which looks up the series only once. The series is created on the
   * first increment.
   */
  counter<N extends MetricName<"counter">>(name: N, ...[labels = NO_LABELS]: Labelled<N>): (by?: number) => void {
    let counter: Counter | undefined;
    return (by = 1) => {
      counter ??= this.#counter(name, labels);
      if (counter) counter.value += by;
    };
  }

  dropped(bound: Bound, count = 1): void {
    if (count > 0) this.count("federation_dropped_total", count, { bound });
  }

  /** Records a duration in a histogram. */
  observe<N extends MetricName<"histogram">>(name: N, seconds: number, ...labelled: Labelled<N>): void;
  observe(name: MetricName<"histogram">, seconds: number, labels = NO_LABELS): void {
    record(this.#histogram(name, labels), seconds);
  }

  /** Creates an empty histogram, so that scrapes show zero observations instead of a missing series. */
  declare<N extends MetricName<"histogram">>(name: N, ...[labels = NO_LABELS]: Labelled<N>): void {
    this.#histogram(name, labels);
  }

  /** Returns the count since this instance started, excluding counts merged in by `absorb`. */
  value<N extends MetricName<"counter">>(name: N, ...[labels = NO_LABELS]: Labelled<N>): number {
    const counter = this.#counters.find(name, labels);
    return counter ? counter.value - counter.inherited : 0;
  }

  counters(): Sample[] {
    const samples: Sample[] = this.#counters.all.map(({ name, labels, value }) => ({ name, labels, value }));
    if (this.#folded > 0)
      samples.push({ name: "federation_metric_series_folded_total", labels: {}, value: this.#folded });
    return samples;
  }

  histograms(): HistogramSample[] {
    return this.#histograms.all.map(({ name, labels, buckets, sum }) => {
      let count = 0;
      const cumulative = buckets.map((n) => (count += n));
      return { name, labels, bounds: LATENCY_BOUNDS, cumulative, sum, count };
    });
  }

  counts(): Counts {
    return {
      counters: this.#counters.all.map(({ name, labels, value }) => [name, labels, value]),
      histograms: this.#histograms.all.map(({ name, labels, buckets, sum }) => [name, labels, [...buckets], sum]),
    };
  }

  /** Returns the non-zero series and resets them, so that another `Metrics` can `absorb` the increments. */
  take(): Counts {
    const { counters, histograms } = this.counts();
    for (const counter of this.#counters.all) counter.value = counter.inherited = 0;
    for (const histogram of this.#histograms.all) {
      histogram.buckets.fill(0);
      histogram.sum = 0;
    }
    return {
      counters: counters.filter(([, , value]) => value > 0),
      histograms: histograms.filter(([, , buckets]) => buckets.some((count) => count > 0)),
    };
  }

  /** Merges in counts from an earlier run or from an edge. It skips unknown metrics, unless a feature has `added` them. */
  absorb({ counters, histograms }: Counts, added: Definitions = {}): void {
    for (const [name, labels, value] of counters) {
      const counter = isOfType(added, name, "counter") ? this.#counter(name, labels) : undefined;
      if (!counter) continue;
      counter.value += value;
      counter.inherited += value;
    }
    for (const [name, labels, buckets, sum] of histograms) {
      if (buckets.length !== LATENCY_BOUNDS.length + 1) continue;
      const histogram = isOfType(added, name, "histogram") ? this.#histogram(name, labels) : undefined;
      if (!histogram) continue;
      for (const [index, count] of buckets.entries())
        histogram.buckets[index] = (histogram.buckets[index] ?? 0) + count;
      histogram.sum += sum;
    }
  }

  #counter(name: MetricName<"counter">, labels: Labels): Counter | undefined {
    const known = this.#counters.find(name, labels);
    if (known || !this.#hasRoom()) return known;
    const fresh = { name, labels, value: 0, inherited: 0 };
    this.#counters.add(fresh);
    return fresh;
  }

  #histogram(name: MetricName<"histogram">, labels: Labels): Histogram | undefined {
    const known = this.#histograms.find(name, labels);
    if (known || !this.#hasRoom()) return known;
    const fresh = { name, labels, buckets: new Array(LATENCY_BOUNDS.length + 1).fill(0), sum: 0 };
    this.#histograms.add(fresh);
    return fresh;
  }

  get series(): { readonly used: number; readonly max: number } {
    return { used: this.#counters.all.length + this.#histograms.all.length, max: MAX_SERIES };
  }

  #hasRoom(): boolean {
    if (this.#counters.all.length + this.#histograms.all.length < MAX_SERIES) return true;
    this.#folded += 1;
    return false;
  }
}

function record(histogram: Histogram | undefined, seconds: number): void {
  if (!histogram) return;
  const bucket = LATENCY_BOUNDS.findIndex((bound) => seconds <= bound);
  const index = bucket < 0 ? LATENCY_BOUNDS.length : bucket;
  histogram.buckets[index] = (histogram.buckets[index] ?? 0) + 1;
  histogram.sum += seconds;
}

function isOfType<T extends "counter" | "histogram">(added: Definitions, name: string, type: T): name is MetricName<T> {
  return ((CORE_METRICS as Definitions)[name] ?? added[name])?.type === type;
}

interface Branch<S> {
  series: S | undefined;
  next: Map<string, Branch<S>> | undefined;
}

/** Finds a series by following its name, labels and values through a tree, which is cheaper than building a key. */
class SeriesIndex<S extends { readonly name: string; readonly labels: Labels }> {
  /** In the order of their creation. */
  readonly all: S[] = [];
  readonly #root: Branch<S> = { series: undefined, next: undefined };

  find(name: string, labels: Labels): S | undefined {
    let branch = this.#root.next?.get(name);
    for (const label in labels) branch = branch?.next?.get(label)?.next?.get(labels[label] as string);
    return branch?.series;
  }

  add(series: S): void {
    let branch = this.#root;
    for (const part of [series.name, ...Object.entries(series.labels).flat()]) {
      const child = branch.next?.get(part) ?? { series: undefined, next: undefined };
      branch.next ??= new Map();
      branch.next.set(part, child);
      branch = child;
    }
    branch.series = series;
    this.all.push(series);
  }
}

export interface MetricsSnapshot {
  readonly counters: readonly Sample[];
  readonly gauges: readonly Sample[];
  readonly histograms: readonly HistogramSample[];
}

export type Counters = Pick<Metrics, "count" | "counter">;
