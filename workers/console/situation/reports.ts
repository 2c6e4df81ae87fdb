/** The health that hubs report about themselves. The catalog does not contain it: there, a degraded hub is `alive`. */
import type { Health } from "../../../hub-core/hub/reports/health.ts";
import type { GroupStatus } from "../../../hub-core/protocols/consensus/index.ts";
import type { PlanetNode } from "../planet.ts";

export type GroupReport = Pick<GroupStatus, "role" | "term" | "leader" | "voters" | "quorum">;

/** The fields of `GET /api/status` that the console reads. */
export interface HubStatus extends Pick<Health, "status" | "draining" | "checks"> {
  readonly consensus: Readonly<Record<string, GroupReport>>;
}

export interface Report {
  readonly at: number;
  readonly state: "alive" | "degraded" | "unhealthy" | "draining" | "unreachable";
  /** When this page first saw the state. Hubs do not record when their health changed. */
  readonly firstSeenAt: number;
  /** Null if the hub did not answer. */
  readonly status: HubStatus | null;
}

/** The latest report of each hub, by hub id. */
export type Reports = ReadonlyMap<string, Report>;

const OFTEN_MS = 4_000;
const RARELY_MS = 20_000;

export function reportOf(status: HubStatus | null, previous: Report | undefined, at: number): Report {
  const state = stateOf(status);
  return { at, state, status, firstSeenAt: previous?.state === state ? previous.firstSeenAt : at };
}

function stateOf(status: HubStatus | null): Report["state"] {
  if (!status) return "unreachable";
  if (status.status !== "healthy") return status.status;
  return status.draining ? "draining" : "alive";
}

/** The hubs to poll, the most overdue first. Most hubs are healthy local followers, and those are polled rarely. */
export function dueHubs(hubs: readonly PlanetNode[], reports: Reports, now: number): string[] {
  const dueAt = ({ id, tier }: PlanetNode): number => {
    const report = reports.get(id);
    if (!report) return tier === "local" ? 1 : 0;
    const follows = Object.values(report.status?.consensus ?? {}).every(
      ({ leader }) => leader !== id && hubs.some((hub) => hub.id === leader),
    );
    return report.at + (tier === "local" && report.state === "alive" && follows ? RARELY_MS : OFTEN_MS);
  };
  return hubs
    .map((hub) => ({ id: hub.id, at: dueAt(hub) }))
    .filter(({ at }) => at <= now)
    .sort((a, b) => a.at - b.at)
    .map(({ id }) => id);
}

/** Replaces `alive` by the state that the hub reports. */
export function withReport(node: PlanetNode, report: Report | undefined): PlanetNode {
  if (node.state !== "alive" || !report || report.state === "alive") return node;
  const failing = Object.values(report.status?.checks ?? {}).filter(({ status }) => status !== "healthy");
  // The details of a check begin with its fault. Routine figures follow.
  const reason = failing.map(({ details }) => details.split("; ")[0]).join("; ");
  return { ...node, state: report.state, reason, since: { at: report.firstSeenAt, isExact: false } };
}
