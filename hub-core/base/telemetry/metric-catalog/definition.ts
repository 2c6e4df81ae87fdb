/** How a metric is described: its type, its labels and what it means. */

/** Histogram bucket bounds in seconds, ranging from a loopback frame to a slow consensus round. */
export const LATENCY_BOUNDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const;

export interface Definition<T extends MetricType = MetricType, L extends string = string> {
  readonly type: T;
  readonly labels: readonly L[];
  readonly help: string;
}

export type MetricType = "counter" | "gauge" | "histogram";

export const counter = <const L extends string = never>(help: string, labels: readonly L[] = []) =>
  ({ type: "counter", labels, help }) as const satisfies Definition<"counter", L>;

export const gauge = <const L extends string = never>(help: string, labels: readonly L[] = []) =>
  ({ type: "gauge", labels, help }) as const satisfies Definition<"gauge", L>;

/** Defines a histogram of durations in seconds, with the buckets of `LATENCY_BOUNDS`. */
export const histogram = <const L extends string = never>(help: string, labels: readonly L[] = []) =>
  ({ type: "histogram", labels, help }) as const satisfies Definition<"histogram", L>;
