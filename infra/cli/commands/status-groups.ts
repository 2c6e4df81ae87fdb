/** The table of Raft groups in `mpreg status`. */
import type { HubStatus } from "../../../client/answers.ts";
import { callOk, type Target } from "../../base/api.ts";
import type { NamedHub } from "../hubs-named.ts";
import { table, terminalWidth, wrapped } from "../table.ts";

type GroupStatus = HubStatus["consensus"][string];

/** Status by group, taken from the most up-to-date hub. */
export type Agreement = Readonly<Record<string, GroupStatus>>;

/** The status is null if none of the group's hubs responded. */
type Line = readonly [group: string, status: GroupStatus | null];

/**
 * Asks the regional hubs, which together cover all groups, and a local hub in each region without one. A hub that does
 * not answer is left out, because the hub table shows it.
 */
export async function regionalStatuses(target: Target, hubs: readonly NamedHub[]): Promise<HubStatus[]> {
  const alive = hubs.filter(({ state }) => state === "alive");
  const regional = alive.filter(({ tier }) => tier === "regional");
  const others = alive.filter(({ tier, region }) =>
    tier === "global" ? regional.length === 0 : !regional.some((hub) => hub.region === region),
  );
  const asked = [...regional, ...new Map(others.map((hub) => [`${hub.tier} ${hub.region}`, hub])).values()];
  const statusAt = (hub: string): Promise<HubStatus[]> =>
    callOk(target, ({ api }) => api.status.$get(), { hub }).then(
      (status) => [status],
      () => [],
    );
  return (await Promise.all(asked.map(({ hub_id }) => statusAt(hub_id)))).flat();
}

/** If the hubs' reports differ, the leader's wins. */
export function agreementOf(statuses: readonly HubStatus[]): Agreement {
  const agreement: Record<string, GroupStatus> = {};
  for (const [group, status] of statuses.flatMap(({ consensus }) => Object.entries(consensus ?? {}))) {
    const known = agreement[group];
    if (!known || better(status, known)) agreement[group] = status;
  }
  return agreement;
}

function better(a: GroupStatus, b: GroupStatus): boolean {
  if (a.term !== b.term) return a.term > b.term;
  if ((a.role === "leader") !== (b.role === "leader")) return a.role === "leader";
  return a.commit_index > b.commit_index;
}

/** Lists all expected groups, followed by warnings about regions whose loss would cost a quorum. */
export function groupTable(agreement: Agreement, hubs: readonly NamedHub[]): string {
  const width = terminalWidth();
  const lines = groupLines(agreement, hubs);
  const rows = table(
    [
      { title: "group", value: ([group]) => group },
      { title: "leader", value: ([, status]) => (status ? (status.leader ?? "none") : "no answer") },
      { title: "term", value: ([, status]) => status?.term, align: "right", spare: 2 },
      { title: "commit", value: ([, status]) => status?.commit_index, align: "right", spare: 1 },
      { title: "voters", value: ([, status]) => status?.voters.length, align: "right" },
      { title: "needed", value: ([, status]) => status?.required_votes, align: "right" },
      { title: "learners", value: ([, status]) => status?.learners.length, align: "right", spare: 3 },
      { title: "can lose", value: ([, status]) => status && canLose(status), align: "right" },
    ],
    lines,
    width,
  );
  return [rows, ...riskLines(agreement, hubs)].join("\n");
}

export function riskLines(agreement: Agreement, hubs: readonly NamedHub[]): string[] {
  const risks = groupLines(agreement, hubs).flatMap(([group, status]) => atRisk(group, status));
  return risks.map((risk) => wrapped(risk, "  "));
}

/** One line per group, except for regions whose hubs have all left. */
function groupLines(agreement: Agreement, hubs: readonly NamedHub[]): Line[] {
  const regions = hubs.filter(({ tier, state }) => tier !== "global" && state !== "left").map(({ region }) => region);
  const groups = new Set([...Object.keys(agreement), ...regions]);
  return [...groups]
    .sort((a, b) => Number(b === "global") - Number(a === "global") || a.localeCompare(b))
    .map((group) => [group, agreement[group] ?? null]);
}

/** The number of hub failures that the group tolerates, or the reason why it cannot write. */
export function canLose({ leader, quorum, survives }: GroupStatus): string | number | undefined {
  if (quorum && quorum.have < quorum.need) return "no quorum";
  if (leader === null) return quorum ? "no leader" : "no quorum";
  return survives?.may_lose;
}

function atRisk(group: string, status: GroupStatus | null): string[] {
  if (!status || typeof canLose(status) === "string") return [];
  const regions = status.survives?.regions_at_risk ?? [];
  const colocated = status.survives?.colocated_at_risk ?? [];
  const which = regions.length === 1 ? regions[0] : `any one of ${regions.join(", ")}`;
  return [
    ...(regions.length > 0 ? [`${which} failed`] : []),
    ...colocated.map((all) => `${all.join(" and ")} failed together. On Cloudflare, expect their hubs in one place`),
  ].map((failure) => `${group} would lose its quorum if ${failure}`);
}

/** Describes whether a group survives the loss of a region. `atRisk` is null if the whole group is in one region. */
export function regionNote(atRisk: readonly string[] | null): string {
  if (atRisk === null) return "fails with it";
  return atRisk.length === 0 ? "survives any" : `not ${atRisk.join(", ")}`;
}
