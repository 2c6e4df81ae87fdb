/** Derives from the reports of hubs whether each consensus group accepts writes. */
import { isGone } from "../hub-state.ts";
import type { PlanetNode } from "../planet.ts";
import type { GroupReport, HubStatus, Reports } from "./reports.ts";

export interface GroupWrites {
  readonly group: string;
  readonly state: "working" | "checking" | "storage fault" | "no leader" | "no quorum" | "unreachable";
  /** Null if no hub of the group has answered. */
  readonly votes: GroupReport["quorum"] | null;
}

export function isFailing({ state }: GroupWrites): boolean {
  return state === "no leader" || state === "no quorum" || state === "unreachable";
}

/** The global group first, then the group of each region. */
export function writesOf(nodes: readonly PlanetNode[], reports: Reports): GroupWrites[] {
  const hubs = nodes.filter(({ kind }) => kind === "hub");
  const regions = hubs.filter(({ tier, state }) => tier !== "global" && state !== "left").map(({ region }) => region);
  const running = hubs.filter(({ state }) => !isGone(state));
  return ["global", ...new Set(regions.sort())].map((group) => ({ group, ...assess(group, running, reports) }));
}

function assess(group: string, running: readonly PlanetNode[], reports: Reports): Omit<GroupWrites, "group"> {
  const views = running.flatMap(({ id }) => {
    const report = reports.get(id);
    const view = report?.status?.consensus[group];
    return report?.status && view ? [{ ...view, at: report.at, status: report.status }] : [];
  });
  const [best] = views.sort(
    (a, b) => b.term - a.term || Number(b.role === "leader") - Number(a.role === "leader") || b.at - a.at,
  );
  if (!best) {
    const members = running.filter(({ tier, region }) => (group === "global" ? tier !== "local" : region === group));
    return { state: members.every(({ id }) => reports.has(id)) ? "unreachable" : "checking", votes: null };
  }
  // A report is some seconds old. The catalog may already know of a later failure.
  const runs = (hub: string | null): boolean => running.some(({ id }) => id === hub);
  const votes = { have: Math.min(best.quorum.have, best.voters.filter(runs).length), need: best.quorum.need };
  if (votes.have < votes.need) return { state: "no quorum", votes };
  if (!runs(best.leader)) return { state: "no leader", votes };
  return { state: views.some(({ status }) => hasStorageFault(status)) ? "storage fault" : "working", votes };
}

/** The consensus check covers a hub's groups and its storage. If the groups work, the storage is at fault. */
function hasStorageFault({ checks, consensus }: HubStatus): boolean {
  const groupsWork = Object.values(consensus).every(({ leader, quorum }) => leader && quorum.have >= quorum.need);
  return groupsWork && checks.consensus_manager.status !== "healthy";
}
