/** Estimates this hub's cost for 30 days by extrapolating its usage since it started. */
import { type BillLine, cents, type HubWork, hubUsage, type Meter, PRICES, usdOf } from "../../base/config/index.ts";
import type { DurationMs } from "../../base/types.ts";

/** Below this uptime, startup work distorts the estimate. */
const SETTLED_MS = 60_000;

export interface CostEstimate {
  readonly currency: "USD";
  readonly monthly: number;
  /** How long the rates were observed. */
  readonly observed_ms: DurationMs;
  readonly settled: boolean;
  readonly lines: readonly Omit<BillLine, "included">[];
}

/**
 * Estimates the hub's monthly cost at list prices. Free allowances apply to the whole account, so only `mpreg plan`
 * includes them.
 */
export function estimateCost(observedMs: DurationMs, work: HubWork): CostEstimate {
  const usage = Object.entries(hubUsage(work, observedMs)) as [Meter, number][];
  const lines = usage.map(([meter, amount]) => ({
    item: PRICES[meter].item,
    per_month: Math.round(amount),
    usd: cents(usdOf(meter, amount)),
  }));
  return {
    currency: "USD",
    monthly: cents(lines.reduce((sum, line) => sum + line.usd, 0)),
    observed_ms: observedMs,
    settled: observedMs >= SETTLED_MS,
    lines,
  };
}
