/** The charts of a service or a cluster, and the choice of their period. */
import { useMemo } from "preact/hooks";
import type { Traffic, TrafficFigures } from "../../../hub-core/services/traffic/answers.ts";
import { queryParam, setQuery } from "../address.ts";
import { amount, milliseconds, stepsOf } from "../figures.ts";
import type { Live } from "../live.ts";
import { type TrafficQuery, useTraffic } from "../traffic.ts";
import { Chart, type Line } from "./chart.tsx";
import { Choice } from "./choice.tsx";
import { Meter, percent } from "./meter.tsx";
import { Panel } from "./panel.tsx";

const PERIODS: Readonly<Record<string, string | null>> = {
  "1 h": null,
  "24 h": "24h",
  "2 d": "2d",
  "7 d": "7d",
  "90 d": "90d",
};
const MOST_ORIGINS = 6;

/** The traffic in the period that the URL names. */
export function usePeriodTraffic(of: Omit<TrafficQuery, "since">): Live<Traffic> {
  const since = queryParam("since");
  return useTraffic({ ...of, since: since ?? "1h" }, since === null ? 5_000 : 60_000);
}

export function Period() {
  return (
    <Choice title="Period" options={PERIODS} chosen={queryParam("since")} choose={(since) => setQuery({ since })} />
  );
}

export function TrafficHistory({ traffic }: { traffic: Traffic }) {
  const { times, counts, latencies } = useMemo(() => linesOf(traffic), [traffic]);
  const empty = "No requests in this period.";
  const { origins, total } = traffic;
  return (
    <div class="charts wide">
      <Chart title={`Requests per ${traffic.step}`} times={times} lines={counts} format={amount} empty={empty} />
      <Chart title="Response time" times={times} lines={latencies} format={milliseconds} empty={empty} />
      <Panel title="Visitors came from">
        {origins.length === 0 && <p class="hint">{empty}</p>}
        <ul class="links">
          {origins.slice(0, MOST_ORIGINS).map(({ from, requests }) => (
            <li key={from}>
              {placeName(from)}
              <Meter part={requests / total.requests} says={percent(requests / total.requests)} isShare />
            </li>
          ))}
        </ul>
        {origins.length > MOST_ORIGINS && <p class="hint">and {origins.length - MOST_ORIGINS} more places</p>}
      </Panel>
    </div>
  );
}

function linesOf(traffic: Traffic): { times: number[]; counts: Line[]; latencies: Line[] } {
  const { total } = traffic;
  const times = stepsOf(traffic);
  if (total.requests + total.failovers === 0) return { times, counts: [], latencies: [] };
  const points = new Map(traffic.points.map((point) => [Date.parse(point.at), point]));
  const count = (name: string, colour: string, of: (figures: TrafficFigures) => number): Line => {
    // Only the total is drawn at zero, where the other lines would cover it.
    const none = name === "all" ? 0 : null;
    const values = times.map((at) => points.get(at)).map((point) => (point && of(point)) || none);
    return { name, colour, values, figure: amount(of(total)) };
  };
  const latency = (name: "p50" | "p95" | "p99", colour: string): Line => {
    const values = times.map((at) => points.get(at)?.latency_ms?.[name] ?? null);
    return { name, colour, values, figure: total.latency_ms ? milliseconds(total.latency_ms[name]) : "–" };
  };
  const counts = [
    count("all", "series-1", ({ requests }) => requests),
    count("4xx", "series-2", ({ statuses }) => statuses["4xx"]),
    count("failovers", "series-5", ({ failovers }) => failovers),
    count("5xx", "series-error", ({ statuses }) => statuses["5xx"]),
  ];
  return {
    times,
    counts,
    latencies: [latency("p50", "series-3"), latency("p95", "series-1"), latency("p99", "series-4")],
  };
}

const COUNTRIES = new Intl.DisplayNames("en", { type: "region" });

/** An origin is a country code, or the id of the region that received the request. */
function placeName(from: string): string {
  return /^[A-Z]{2}$/.test(from) ? (COUNTRIES.of(from) ?? from) : from;
}
