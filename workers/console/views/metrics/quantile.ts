import type { Series } from "./exposition.ts";

const boundOf = ({ labels: { le } }: Series): number => (le === "+Inf" ? Number.POSITIVE_INFINITY : Number(le));

/** A histogram's quantile between two scrapes, in ms, interpolated as in Prometheus. Null without observations. */
export function quantile(part: number, before: readonly Series[], now: readonly Series[]): number | null {
  const counts = new Map<number, number>();
  for (const series of now) counts.set(boundOf(series), (counts.get(boundOf(series)) ?? 0) + series.value);
  for (const series of before) counts.set(boundOf(series), (counts.get(boundOf(series)) ?? 0) - series.value);
  const buckets = [...counts].sort(([a], [b]) => a - b);
  const wanted = part * (buckets.at(-1)?.[1] ?? 0);
  if (wanted <= 0) return null;
  const at = buckets.findIndex(([, count]) => count >= wanted);
  const [lower, below] = buckets[at - 1] ?? [0, 0];
  const [upper, upTo] = buckets[at] as [number, number];
  if (upper === Number.POSITIVE_INFINITY) return 1_000 * lower;
  return 1_000 * (lower + ((upper - lower) * (wanted - below)) / (upTo - below));
}
