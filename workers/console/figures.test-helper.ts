/** Traffic answers for tests. */
import type { Traffic, TrafficFigures } from "../../hub-core/services/traffic/answers.ts";

function figures(requests: number, errors: number): TrafficFigures {
  const statuses = { "1xx": 0, "2xx": requests - errors, "3xx": 0, "4xx": 0, "5xx": errors };
  return { requests, statuses, failovers: 0, latency_ms: null };
}

/** The requests and errors of each `namespace/service`. */
export function trafficOf(counts: Readonly<Record<string, readonly [requests: number, errors: number]>>): Traffic {
  const services = Object.entries(counts).map(([key, [requests, errors]]) => {
    const [namespace = "", service = ""] = key.split("/");
    return { namespace, service, trend: [], ...figures(requests, errors) };
  });
  const sum = (i: 0 | 1): number => Object.values(counts).reduce((total, count) => total + count[i], 0);
  const empty = { missing: [], points: [], origins: [], sites: [], clusters: [] };
  return { since: "", until: "", step: "minute", total: figures(sum(0), sum(1)), services, ...empty };
}
