/** Converts the usage of hubs and edges to a monthly Cloudflare bill. */
import type { DurationMs } from "../types.ts";
import {
  GB_PER_HUB,
  MESSAGES_PER_REQUEST,
  type Meter,
  MONTH_MS,
  PLAN_USD,
  PRICES,
  PRICES_AS_OF,
  type Price,
} from "./prices.ts";

/** A hub's billable usage over some period. */
export interface HubWork {
  /** Time during which the hub could not hibernate. */
  readonly awakeMs: DurationMs;
  /** Calls from the edge and incoming connections. */
  readonly requests: number;
  readonly messagesReceived: number;
  readonly alarmsRung: number;
  /** Setting an alarm is billed as one written row. */
  readonly alarmsSet: number;
  /** Includes index rows. */
  readonly rowsWritten: number;
  readonly rowsRead: number;
}

/** Usage per meter over 30 days. A missing meter means zero. */
export type Usage = Readonly<Partial<Record<Meter, number>>>;

export function hubUsage(work: HubWork, during: DurationMs): Usage {
  const months = Math.max(1, during) / MONTH_MS;
  return {
    hub_requests: (work.requests + work.alarmsRung + work.messagesReceived / MESSAGES_PER_REQUEST) / months,
    hub_gb_seconds: ((work.awakeMs / 1_000) * GB_PER_HUB) / months,
    rows_read: work.rowsRead / months,
    rows_written: (work.rowsWritten + work.alarmsSet) / months,
  };
}

export function summedUsage(usages: readonly Usage[]): Usage {
  const sum: Partial<Record<Meter, number>> = {};
  for (const usage of usages) {
    for (const meter of METERS) sum[meter] = (sum[meter] ?? 0) + (usage[meter] ?? 0);
  }
  return sum;
}

export interface BillLine {
  readonly item: string;
  readonly per_month: number;
  /** The plan's free monthly allowance. */
  readonly included: number;
  readonly usd: number;
}

export interface Bill {
  readonly currency: "USD";
  readonly prices_as_of: string;
  readonly monthly: number;
  readonly lines: readonly BillLine[];
}

/** Computes the bill of an account that runs nothing else, so that the full free allowances apply. */
export function monthlyBill(usage: Usage): Bill {
  const lines = METERS.map((meter): BillLine => {
    const { item, included, per, roundsUp }: Price = PRICES[meter];
    const used = usage[meter] ?? 0;
    const excess = Math.max(0, used - included);
    const billed = roundsUp ? Math.ceil(excess / per) * per : excess;
    return { item, per_month: rounded(used), included, usd: cents(usdOf(meter, billed)) };
  });
  const all = [{ item: "Workers Paid plan", per_month: 1, included: 0, usd: PLAN_USD }, ...lines];
  const monthly = cents(all.reduce((sum, { usd }) => sum + usd, 0));
  return { currency: "USD", prices_as_of: PRICES_AS_OF, monthly, lines: all };
}

/** Returns the list price, ignoring free allowances. */
export function usdOf(meter: Meter, amount: number): number {
  const { usd, per }: Price = PRICES[meter];
  return (amount / per) * usd;
}

export function cents(usd: number): number {
  return Math.round(usd * 100) / 100;
}

/** Rounds small amounts, such as gigabytes, to three digits and large ones to integers. */
function rounded(amount: number): number {
  return amount < 100 ? Number(amount.toPrecision(3)) : Math.round(amount);
}

const METERS = Object.keys(PRICES) as Meter[];
