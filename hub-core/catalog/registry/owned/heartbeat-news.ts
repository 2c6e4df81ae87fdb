/** Predicts from a cluster's published record how a heartbeat will change its routes (ROUTE-83). */
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { isLoadStep, NEARLY_FULL } from "../health/cluster-load.ts";
import { reportedByAgent } from "../health/failing-endpoints.ts";
import type { HeartbeatReport } from "./owned-cluster.ts";

/**
 * - `withdrawal`: the cluster, or one of its services or endpoints, should get no more clients.
 * - `change`: it may recover, or its load has moved by a step.
 */
export type HeartbeatNews = "none" | "change" | "withdrawal";

export function newsOf(report: HeartbeatReport, record: ClusterRecord): HeartbeatNews {
  const { services = {}, failingEndpoints = [] } = report;
  const offers = record.services.map((was) => ({
    was,
    is: Object.hasOwn(services, was.name) ? services[was.name] : undefined,
  }));
  const loads = [{ was: record, is: report }, ...offers].map(
    ({ was, is }) => [was.load, is?.load ?? was.load] as const,
  );
  const isListed = (index: number): boolean => record.failingEndpoints.some((each) => each.index === index);
  const withdraws =
    offers.some(({ was, is }) => was.healthy && is?.healthy === false) ||
    loads.some(([was, is]) => was < NEARLY_FULL && is >= 1) ||
    // A record never lists its only endpoint.
    (record.endpoints.length > 1 &&
      record.endpoints.some(({ url }, index) => failingEndpoints.includes(url) && !isListed(index)));
  if (withdraws && record.state !== "critical") return "withdrawal";
  const changes =
    record.state === "critical" ||
    record.state === "warning" ||
    offers.some(({ was, is }) => !was.healthy && is?.healthy === true) ||
    loads.some(([was, is]) => isLoadStep(was, is) || Math.floor(was) !== Math.floor(is)) ||
    reportedByAgent(record).some((url) => !failingEndpoints.includes(url));
  return changes ? "change" : "none";
}
