/** The fault tolerance report of `mpreg validate-config`. */
import {
  type Federation,
  failureDomains,
  type NodeFile,
  placementWarnings,
  plannedGroups,
  survivalBySize,
  survivalOf,
  survivalWarnings,
} from "../../../../hub-core/base/config/index.ts";
import { inMillionths } from "../../../../hub-core/base/voting/required-votes.ts";
import { table, terminalWidth, wrapped } from "../../table.ts";
import { regionNote } from "../status-groups.ts";

interface GroupLine {
  readonly group: string;
  readonly members: readonly string[];
  readonly voters: readonly string[];
  readonly required_votes: number;
  /** Number of simultaneous hub failures that the group always tolerates. */
  readonly may_lose: number;
  /** Regions whose loss would cost the quorum. Null if the whole group is in one region. */
  readonly regions_at_risk: readonly string[] | null;
}

interface SizeLine {
  readonly voters: number;
  readonly required_votes: number;
  readonly may_lose: number;
}

export interface Survives {
  /** Fault tolerance per group. Set only for a federation file. */
  readonly survives: readonly GroupLine[] | null;
  /** Fault tolerance by number of voters. Set only for a node file, which does not list the group's members. */
  readonly survives_by_size: readonly SizeLine[] | null;
  readonly warnings: readonly string[];
}

/** The empty report, used for invalid files. */
export const NOTHING_SURVIVES: Survives = { survives: null, survives_by_size: null, warnings: [] };

export function survivesOfFederation({ regions, hubs, settings, warnings = [] }: Federation): Survives {
  const { threshold } = settings.consensus;
  const groups = plannedGroups(hubs, failureDomains(regions));
  return {
    survives: groups.map(({ id, members }) => {
      const survival = survivalOf(id, members, inMillionths(threshold));
      return {
        group: id,
        members: survival.members,
        voters: survival.voters,
        required_votes: survival.requiredVotes,
        may_lose: survival.mayLose,
        regions_at_risk: survival.inOneRegion ? null : survival.atRisk.map(({ region }) => region),
      };
    }),
    survives_by_size: null,
    warnings: [
      ...groups.flatMap((group) => survivalWarnings(group, threshold)),
      ...placementWarnings(regions),
      ...warnings,
    ],
  };
}

export function survivesOfNode({ settings, warnings }: NodeFile): Survives {
  const sizes = survivalBySize(settings.consensus.threshold);
  return {
    survives: null,
    survives_by_size: sizes.map(({ voters, requiredVotes, mayLose }) => ({
      voters,
      required_votes: requiredVotes,
      may_lose: mayLose,
    })),
    warnings,
  };
}

export function survivalLines({ survives, survives_by_size, warnings }: Survives): string[] {
  const width = terminalWidth();
  return [
    ...(survives
      ? ["", "Failures that each group tolerates while it still accepts writes:", groupTable(survives, width)]
      : []),
    ...(survives_by_size
      ? ["", "Failures that its groups tolerate, by group size:", sizeTable(survives_by_size, width)]
      : []),
    ...warnings.map((warning) => wrapped(`warning: ${warning}`, "  ", width)),
  ];
}

function groupTable(lines: readonly GroupLine[], width: number): string {
  return table(
    [
      { title: "group", value: ({ group }) => group },
      { title: "hubs", value: ({ members }) => members.length, align: "right" },
      { title: "voters", value: ({ voters }) => voters.length, align: "right" },
      { title: "needed", value: ({ required_votes }) => required_votes, align: "right" },
      { title: "can lose", value: ({ may_lose }) => may_lose, align: "right" },
      { title: "one region lost", value: ({ regions_at_risk }) => regionNote(regions_at_risk) },
    ],
    lines,
    width,
  );
}

function sizeTable(lines: readonly SizeLine[], width: number): string {
  return table(
    [
      { title: "voters", value: ({ voters }) => voters, align: "right" },
      { title: "needed", value: ({ required_votes }) => required_votes, align: "right" },
      { title: "can lose", value: ({ may_lose }) => may_lose, align: "right" },
    ],
    lines,
    width,
  );
}
