/** Estimates a federation's monthly bill from idle hub activity and client traffic. */
import {
  type Bill,
  type Federation,
  hubUsage,
  monthlyBill,
  summedUsage,
  type Usage,
} from "../../hub-core/config/index.ts";
import { type ClientTraffic, hubCalls } from "./hub-calls.ts";
import { type BilledProfile, idleWork } from "./idle-work.ts";
import measured from "./measured.json" with { type: "json" };

const HOUR_MS = 3_600_000;
const MONTH_SECONDS = 30 * 24 * 3_600;
/** Cron invocations per month (see `crons` in wrangler.toml). Each one calls every hub of the region. */
const WAKING_CALLS = MONTH_SECONDS / 300;

/** External load on a federation. */
export interface Traffic extends ClientTraffic {
  /** Prometheus scrape interval in seconds. 0 means no scraping. */
  readonly scrapeInterval: number;
}

export function expectedBill(federation: Federation, profile: BilledProfile, traffic: Traffic): Bill {
  const { regions, hubs } = federation;
  const idle = federation.hubs.map((hub): Usage => {
    const work = idleWork(federation, hub, profile);
    // Requests from other regions pass through the edge. A local hub has no peers in other regions.
    const outside = hub.tier === "local" ? 0 : (work.requests * MONTH_SECONDS) / 3_600;
    return { ...hubUsage(work, HOUR_MS), edge_requests: outside };
  });
  const others = [
    waking(regions.length, hubs.length),
    scraped(regions.length, hubs.length, traffic.scrapeInterval),
    asked(federation, traffic),
  ];
  return monthlyBill(summedUsage([...idle, ...others]));
}

function waking(regions: number, hubs: number): Usage {
  return { edge_requests: regions * WAKING_CALLS, hub_requests: hubs * WAKING_CALLS };
}

/** Usage from scrapes: an edge queries each of its hubs, and each hub persists its counters. */
function scraped(regions: number, hubs: number, interval: number): Usage {
  const times = interval === 0 ? 0 : MONTH_SECONDS / interval;
  return { edge_requests: regions * times, hub_requests: hubs * times, rows_written: hubs * times };
}

function asked(federation: Federation, traffic: ClientTraffic): Usage {
  const calls = hubCalls(federation, traffic).reduce((sum, hub) => sum + hub.calls_per_second, 0);
  const questions = traffic.rps * MONTH_SECONDS;
  return {
    edge_requests: questions,
    edge_cpu_ms: questions * measured.edgeCpuMsPerRequest,
    hub_requests: calls * MONTH_SECONDS,
  };
}
