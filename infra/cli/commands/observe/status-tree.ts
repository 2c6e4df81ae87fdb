/** The hubs, regions and groups of a large federation in one table, with a line for each region. */
import type { ListedHub, RegistryStatus } from "../../../../client/answers.ts";
import { counted } from "../../../base/plural.ts";
import { type Column, table } from "../../table.ts";
import { indented, inTreeOrder, stateOf } from "../hub-table.ts";
import { type Agreement, canLose, riskLines } from "../status-groups.ts";

/** A global or regional hub, or the local hubs of a region that are in the same unusual state. */
interface Line {
  readonly hub: ListedHub;
  readonly count: number;
}

export function foldedTree({ hubs, summaries = [] }: RegistryStatus, agreement: Agreement): string {
  const headed = new Set(hubs.filter(({ tier }) => tier === "regional").map(({ region }) => region));
  const lines = new Map<string, Line>();
  for (const hub of inTreeOrder(hubs)) {
    if (hub.tier === "local" && stateOf(hub) === "alive" && headed.has(hub.region)) continue;
    const key = hub.tier === "local" ? `${hub.region} ${stateOf(hub)}` : hub.hub_id;
    lines.set(key, { hub, count: (lines.get(key)?.count ?? 0) + 1 });
  }
  const below = ({ hub }: Line): ListedHub[] =>
    hubs.filter(({ tier, region }) =>
      hub.tier === "global" ? tier === "regional" : tier === "local" && region === hub.region,
    );
  const alive = (some: readonly ListedHub[]): number => some.filter(({ state }) => state === "alive").length;
  const healthy = (line: Line): string | undefined => {
    const summary = summaries.find(({ region }) => line.hub.tier === "regional" && region === line.hub.region);
    return summary && (alive([line.hub, ...below(line)]) > 0 ? `${summary.healthy}/${summary.clusters}` : "unknown");
  };
  const groupOf = ({ hub }: Line): Agreement[string] | undefined =>
    agreement[hub.tier === "global" ? "global" : hub.region];
  const spare = (line: Line): string | number | undefined => {
    const group = groupOf(line);
    return group ? canLose(group) : "no answer";
  };
  const versions = (line: Line): string =>
    [...new Set([line.hub, ...below(line)].flatMap(({ version }) => version ?? []))].join(",");
  const ofGroups: Column<Line>[] = [
    { title: "children", value: (line) => `${alive(below(line))}/${below(line).length}`, align: "right" },
    { title: "clusters", value: healthy, align: "right" },
    { title: "leader", value: (line) => groupOf(line)?.leader, spare: 2 },
    { title: "can lose", value: spare, align: "right" },
    { title: "version", value: versions, spare: 1 },
  ];
  const columns: Column<Line>[] = [
    { title: "hub", value: ({ hub, count }) => indented(count > 1 ? { ...hub, hub_id: counted(count, "hub") } : hub) },
    { title: "region", value: ({ hub }) => hub.region },
    { title: "state", value: ({ hub }) => stateOf(hub) },
    ...ofGroups.map((column) => ({
      ...column,
      value: (line: Line) => (line.hub.tier === "local" ? "" : column.value(line)),
    })),
  ];
  const legend = "Children and clusters are shown as healthy/all. --all lists every hub and group.";
  return [table(columns, [...lines.values()]), legend, ...riskLines(agreement, hubs)].join("\n");
}
