import type { Counters } from "../../base/telemetry/metrics.ts";
import { LATENCY_SOURCES, type LatencySource } from "./latency-model.ts";

export type CountChosen = (source: LatencySource) => void;

/** Counts successful decisions. It finds each series only once, because that takes longer than a cached decision. */
export function chosenCounter(metrics: Counters): CountChosen {
  const counters = LATENCY_SOURCES.map((source) =>
    metrics.counter("routing_decisions_total", { outcome: "chosen", source }),
  );
  return (source) => counters[LATENCY_SOURCES.indexOf(source)]?.();
}
