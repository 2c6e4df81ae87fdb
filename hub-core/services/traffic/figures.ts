/** The figures of a set of requests. They are all counts, so those of any isolates, hubs and periods can be added. */

import type { DurationMs, Millis } from "../../base/types.ts";
import type { Figures, Retries, TrafficRow } from "./rows.ts";

export const STATUS_CLASSES = ["1xx", "2xx", "3xx", "4xx", "5xx"] as const;

const DAY_MS = 86_400_000;
export const STEP_MS = { minute: 60_000, hour: 3_600_000, day: DAY_MS } as const;
export type Step = keyof typeof STEP_MS;
export const STEPS = ["minute", "hour", "day"] as const satisfies readonly Step[];
export const KEPT_MS: Readonly<Record<Step, DurationMs>> = {
  minute: 2 * DAY_MS,
  hour: 90 * DAY_MS,
  day: 90 * DAY_MS,
};

export function startOf(step: Step, at: Millis): Millis {
  return at - (at % STEP_MS[step]);
}

/** A row has the start of its minute. Older rows were held up by an outage, and say nothing about the present. */
export function isCurrent({ at }: Pick<TrafficRow, "at">, now: Millis): boolean {
  return now - at < 2 * STEP_MS.minute;
}

export function noFigures(): Figures {
  return { statuses: [0, 0, 0, 0, 0], failovers: 0, latency: {}, origins: {} };
}

export function requestsOf({ statuses }: Figures): number {
  return statuses.reduce((sum, count) => sum + count, 0);
}

/** A body can break after its request was reported, so one report may have more errors than requests. */
export function errorsOf({ statuses, broken = 0 }: Figures): number {
  return (statuses[4] as number) + broken;
}

/** A visitor who leaves sooner has only clicked on. */
const GIVES_UP_AFTER_MS: DurationMs = 1_500;

/** An upper bound for the visitors who gave up waiting. Each is counted as a late 400. */
export function abandonedOf({ statuses, latency }: Figures): number {
  let late = 0;
  for (const bucket in latency) if (Number(bucket) >= GIVES_UP_AFTER_MS) late += latency[bucket] as number;
  return Math.min(late, statuses[3] as number);
}

/** The sum of all response times. Divided by the length of the period, it gives the concurrent requests (Little's law). */
export function busyMsOf({ latency }: Figures): DurationMs {
  return Object.entries(latency).reduce((sum, [bucket, count]) => sum + Number(bucket) * count, 0);
}

export function addResponse(to: Figures, status: number, tookMs: DurationMs, origin: string): void {
  const index = Math.min(4, Math.max(0, Math.floor(status / 100) - 1));
  const bucket = bucketOf(tookMs);
  to.statuses[index] = (to.statuses[index] as number) + 1;
  to.latency[bucket] = (to.latency[bucket] ?? 0) + 1;
  addOrigin(to, origin, 1);
}

export function addFigures(to: Figures, { statuses, failovers, retries, broken, latency, origins }: Figures): Figures {
  for (const [index, count] of statuses.entries()) to.statuses[index] = (to.statuses[index] as number) + count;
  to.failovers += failovers;
  if (broken) to.broken = (to.broken ?? 0) + broken;
  if (retries) addRetries(to, retries);
  for (const bucket in latency) to.latency[bucket] = (to.latency[bucket] ?? 0) + (latency[bucket] as number);
  for (const origin in origins) addOrigin(to, origin, origins[origin] as number);
  return to;
}

export function addRetries(to: Figures, { attempts, failed }: Retries): void {
  to.retries = { attempts: (to.retries?.attempts ?? 0) + attempts, failed: (to.retries?.failed ?? 0) + failed };
}

export function sumOf(all: readonly Figures[]): Figures {
  return all.reduce(addFigures, noFigures());
}

/** A region may be called `constructor`, which every object has. */
function addOrigin({ origins }: Figures, origin: string, count: number): void {
  origins[origin] = Object.hasOwn(origins, origin) ? (origins[origin] as number) + count : count;
}

/** Reads Cloudflare's `cf.country`. The form of a code bounds the number of origins. */
export function countryOf(country: unknown): string | null {
  return typeof country === "string" && /^[A-Z][A-Z\d]$/.test(country) ? country : null;
}

const EXACT_BITS = 6;
const SLOWEST_MS: DurationMs = 2 ** 22 - 1;

/**
 * Rounds a duration to the middle of its bucket, which is at most 1/64 away. As in HdrHistogram, each doubling has 32
 * buckets of equal width. Durations below 64 ms stay exact.
 */
function bucketOf(tookMs: DurationMs): DurationMs {
  const ms = Math.min(SLOWEST_MS, Math.max(0, Math.round(tookMs)));
  const shift = 32 - Math.clz32(ms) - EXACT_BITS;
  return shift <= 0 ? ms : ((ms >> shift) << shift) + (1 << (shift - 1));
}

/** The shortest duration that `percent` of the responses did not exceed, or 0 if there were none. */
export function percentileOf(figures: Figures, percent: number): DurationMs {
  let missing = Math.ceil((requestsOf(figures) * percent) / 100);
  // An object lists its integer keys in ascending order.
  for (const bucket in figures.latency) {
    missing -= figures.latency[bucket] as number;
    if (missing <= 0) return Number(bucket);
  }
  return 0;
}
