/** Finds the limits of Cloudflare's free plan that a federation exceeds. */
import { type Federation, type Meter, PRICES, resolveObservability } from "../../../hub-core/base/config/index.ts";
import { expectedUsage, type Traffic } from "./expected-bill.ts";

const FREE_CRON_TRIGGERS = 5;
export const FREE_PER_DAY: readonly (readonly [Meter, number])[] = [
  ["edge_requests", 100_000],
  ["hub_requests", 100_000],
  ["hub_gb_seconds", 13_000],
  ["rows_read", 5_000_000],
  ["rows_written", 100_000],
  ["kv_reads", 100_000],
  ["kv_writes", 1_000],
  ["log_gb", 0.5],
];

export function paidPlanReasons(federation: Federation, traffic: Traffic = { rps: 0, scrapeInterval: 0 }): string[] {
  const { regions, settings, observability } = federation;
  // Without a profile hubs stay awake, so estimate them as `responsive`.
  const usage = expectedUsage(federation, settings.profile ?? "responsive", traffic);
  const reasons = FREE_PER_DAY.flatMap(([meter, free]) => {
    const daily = (usage[meter] ?? 0) / 30;
    return daily > free ? `${PRICES[meter].item}: ${daily.toFixed(daily < 100 ? 2 : 0)} a day (free: ${free})` : [];
  });
  if (regions.length > FREE_CRON_TRIGGERS)
    reasons.push(`cron triggers: ${regions.length} (free: ${FREE_CRON_TRIGGERS})`);
  const { logs, traces } = resolveObservability(observability);
  if (logs.destinations.length + traces.destinations.length > 0) reasons.push("OTLP export");
  return reasons;
}

/** Edges use KV too, so the text omits "for sites". The items of `--json` keep their released names. */
export function itemText(item: string): string {
  return item.replace(/^(KV \w+) for sites/, "$1");
}

export function paidPlanLines(reasons: readonly string[]): string[] {
  if (reasons.length > 0)
    return ["On Cloudflare this needs the Workers Paid plan:", ...reasons.map((each) => `  ${itemText(each)}`)];
  return [
    "This fits the daily quotas of Cloudflare's free plan. Use the paid plan in",
    "production, because the free one ends a request after 10 ms of CPU time.",
  ];
}
