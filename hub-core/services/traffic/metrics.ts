/** The metrics of sites, services and clusters. They are derived when scraped, and take no room from the hub's own. */

import { covers, type Namespaces } from "../../base/namespaces.ts";
import { LATENCY_BOUNDS } from "../../base/telemetry/metric-catalog/index.ts";
import type { HistogramSample, MetricsSnapshot, Sample } from "../../base/telemetry/metrics.ts";
import type { Host } from "../../hub/feature.ts";
import { requestsOf, STATUS_CLASSES, sumOf } from "./figures.ts";
import type { Ledger } from "./ledger.ts";
import { grouped, offerKey } from "./parts.ts";
import type { Span, TrafficRow } from "./rows.ts";
import { MAX_SERIES } from "./table.ts";
import type { UptimeWatch } from "./uptime-watch.ts";

/** The catalog of a hub that has left or was removed no longer changes, so it would hide failures and recoveries. */
export function reportsUptime({ self, departure, decisions }: Pick<Host, "decisions" | "departure" | "self">): boolean {
  return self.tier !== "local" && departure.state !== "left" && decisions.exclusion() === null;
}

export function trafficMetrics(ledger: Ledger, uptime: UptimeWatch | null, within: Namespaces): MetricsSnapshot {
  const rows = ledger.totals.all().filter(({ namespace }) => covers(within, namespace));
  const spans = (uptime?.current() ?? []).filter(({ namespace }) => covers(within, namespace));
  return {
    counters: rows.flatMap(countersOf),
    gauges: spans
      .filter(({ state }) => state !== "planned")
      // If there are too many, the clusters that are down matter most.
      .sort((a, b) => Number(a.state === "up") - Number(b.state === "up"))
      .slice(0, MAX_SERIES)
      .map(({ namespace, service, cluster, state }) =>
        upSample({ namespace, service, clusterId: cluster }, state === "up"),
      )
      .concat(uptime ? plannedServices(spans, uptime) : []),
    histograms: grouped(rows, offerKey).map(histogramOf),
  };
}

interface Offer {
  readonly namespace: string;
  readonly service: string;
  readonly clusterId: string;
}

/** Adds clusters whose failure the catalog no longer shows. Their services are down, whatever is planned for other clusters. */
export function withClustersDown(gauges: readonly Sample[], lost: readonly Offer[]): readonly Sample[] {
  if (lost.length === 0) return gauges;
  const keyOf = ({ name, labels }: Sample): string => name + JSON.stringify(labels);
  const down = lost.slice(0, MAX_SERIES).map((offer) => upSample(offer, false));
  const all = new Map([...gauges, ...down].map((sample) => [keyOf(sample), sample]));
  for (const offer of lost) all.delete(keyOf(plannedSample(offer)));
  return [...all.values()];
}

function upSample({ namespace, service, clusterId }: Offer, isUp: boolean): Sample {
  return { name: "traffic_cluster_up", labels: { namespace, service, cluster_id: clusterId }, value: Number(isUp) };
}

function plannedSample({ namespace, service }: Omit<Offer, "clusterId">): Sample {
  return { name: "traffic_service_in_maintenance", labels: { namespace, service }, value: 1 };
}

function plannedServices(spans: readonly Span[], uptime: UptimeWatch): Sample[] {
  return grouped(spans, ({ namespace, service }) => `${namespace}/${service}`)
    .filter(([span]) => span.state === "planned" && uptime.isInMaintenance(span))
    .slice(0, MAX_SERIES)
    .map(([span]) => plannedSample(span));
}

/** The count of errors is there from the start, because `rate` cannot see the first increase of a new series. */
function countersOf({ namespace, service, site, cluster, statuses, failovers }: TrafficRow): Sample[] {
  const labels = { namespace, service, site, cluster_id: cluster };
  const requests = STATUS_CLASSES.map((status, index): Sample => {
    return { name: "traffic_requests_total", labels: { ...labels, status }, value: statuses[index] as number };
  });
  return [
    ...requests.filter(({ labels: { status }, value }) => value > 0 || status === "5xx"),
    { name: "traffic_failovers_total", labels, value: failovers },
  ];
}

function histogramOf(rows: readonly [TrafficRow, ...TrafficRow[]]): HistogramSample {
  const [{ namespace, service, cluster }] = rows;
  const figures = sumOf(rows);
  const buckets = Object.entries(figures.latency).map(([ms, count]) => ({ seconds: Number(ms) / 1_000, count }));
  const upTo = (bound: number): number =>
    buckets.reduce((sum, { seconds, count }) => sum + (seconds <= bound ? count : 0), 0);
  return {
    name: "traffic_request_duration_seconds",
    labels: { namespace, service, cluster_id: cluster },
    bounds: LATENCY_BOUNDS,
    cumulative: [...LATENCY_BOUNDS, Infinity].map(upTo),
    sum: buckets.reduce((sum, { seconds, count }) => sum + seconds * count, 0),
    count: requestsOf(figures),
  };
}
