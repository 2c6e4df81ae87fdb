/** The output of `mpreg backup` and `mpreg restore`. */
import type { Restored } from "../../../../client/answers.ts";
import { counted } from "../../../base/plural.ts";
import type { Summary } from "../../backup/documents.ts";
import { joinGroups } from "../../backup/parts.ts";
import { someOf, table } from "../../table.ts";

export function summaryText(file: string, summary: Summary): string {
  const { federation, created_at, groups, sites, declared_clusters, clusters, heartbeat_clusters, eventual_keys } =
    summary;
  const rows = table(
    [
      { title: "group", value: (one) => one.group },
      { title: "keys", value: (one) => one.keys, align: "right" },
      { title: "leased, left out", value: (one) => one.leased_keys, align: "right", spare: 2 },
      { title: "proposals", value: (one) => one.proposals ?? "–", align: "right" },
      { title: "revision", value: (one) => one.revision, align: "right", spare: 1 },
      { title: "taken at", value: (one) => one.taken_at },
    ],
    groups,
  );
  const lines = [`${file}: ${federation}, ${created_at}`, "", rows];
  if (clusters !== null && eventual_keys !== null)
    lines.push(
      "",
      `${counted(clusters, sites ? "registered cluster" : "cluster")}, ${counted(eventual_keys, "eventual key")}`,
    );
  if (sites) lines.push(`${counted(sites, "site")} and ${counted(declared_clusters, "declared cluster")}`);
  if (summary.canaries) lines.push(`${counted(summary.canaries, "service")} with a canary`);
  // The count of clusters that a backup leaves out of its list includes those that it saves with their sites.
  const leftOut = heartbeat_clusters - declared_clusters;
  if (leftOut > 0) lines.push(`left out: ${counted(leftOut, "cluster")} with heartbeats, which will register again`);
  return lines.join("\n");
}

/** Names what a user would expect in the backup and will not find. */
export function gapsOf({
  groups,
  clusters,
  sites,
  canaries,
  failed_hubs,
  missing_hubs,
  unreachable_groups,
}: Summary): string[] {
  if (clusters === null) return ["an older build took this backup. It has no clusters, eventual keys or proposals"];
  const old = groups.filter(({ proposals }) => proposals === null).map(({ group }) => group);
  const gaps: string[] = [];
  if (unreachable_groups.length > 0)
    gaps.push(
      `this partial backup lacks the strong keys and proposals of ${unreachable_groups.join(", ")}. Restore them from an earlier one with --only`,
    );
  if (missing_hubs.length > 0)
    gaps.push(`this partial backup may lack the clusters and eventual keys of ${missing_hubs.join(", ")}`);
  if (old.length > 0) gaps.push(`the backup has no proposals of ${old.join(", ")}, because an older build read them`);
  if (sites && canaries === null)
    gaps.push("an older build took this backup, so it has no canaries. After a restore, stop bad versions again");
  if (failed_hubs.length > 0)
    gaps.push(
      `${failed_hubs.join(", ")} had failed, so the latest clusters and eventual keys from there may be missing`,
    );
  return gaps;
}

interface Planned {
  readonly deleted: number;
  /** Absent for proposals, which a restore deletes but never overwrites. */
  readonly lost?: { readonly count: number; readonly names: readonly string[] } | undefined;
}

/** Lists what a restore with `--replace` would overwrite or delete. `plans` are the results of its checks. */
export function replacedLines(plans: readonly Restored[]): string[] {
  const groups = joinGroups(plans.flatMap((plan) => plan.groups));
  const lineOf = (singular: string, plural: string, found: readonly (Planned | undefined)[]): string[] => {
    const parts = found.filter((part) => part !== undefined);
    const count = parts.reduce((sum, { lost, deleted }) => sum + (lost?.count ?? deleted), 0);
    const names = parts.flatMap(({ lost }) => lost?.names ?? []);
    return count === 0
      ? []
      : [
          `${counted(count, singular, plural)} would be overwritten or deleted${names.length > 0 ? `: ${someOf(names, count)}` : ""}`,
        ];
  };
  return [
    ...groups.flatMap((one) => [
      ...lineOf(`key of ${one.group}`, `keys of ${one.group}`, [one]),
      ...lineOf(`proposal of ${one.group}`, `proposals of ${one.group}`, [one.proposals]),
      ...lineOf("namespace's sites file", "namespaces' sites files", [one.declarations]),
    ]),
    ...lineOf(
      "cluster",
      "clusters",
      plans.map(({ clusters }) => clusters),
    ),
    ...lineOf(
      "eventual key",
      "eventual keys",
      plans.map(({ eventual_keys }) => eventual_keys),
    ),
  ];
}

export function unfinishedText({ clusters }: Summary, restored: Restored): string {
  const left = (clusters ?? 0) - (restored.clusters?.entries ?? 0);
  const count = left > 0 ? `, and up to ${left} of ${clusters} clusters are missing` : "";
  return `The restore is incomplete${count}. Remove the cause and run the command again, which writes the rest`;
}

export function restoredText({ groups, clusters, eventual_keys }: Restored): string {
  const rows = table(
    [
      { title: "group", value: (one) => one.group },
      { title: "keys", value: (one) => one.keys, align: "right" },
      { title: "written", value: (one) => one.written, align: "right" },
      { title: "deleted", value: (one) => one.deleted, align: "right", spare: 1 },
      { title: "revision", value: (one) => one.revision, align: "right", spare: 2 },
    ],
    groups,
  );
  const others = [
    ["clusters", clusters] as const,
    ["eventual keys", eventual_keys] as const,
    ...groups.map(({ declarations }) => ["namespaces with sites", declarations] as const),
    ...groups.map(({ group, proposals }) => [`proposals of ${group}`, proposals] as const),
  ].flatMap(([name, counts]) =>
    counts && counts.entries + counts.written + counts.deleted > 0 ? [{ name, ...counts }] : [],
  );
  if (others.length === 0) return rows;
  const more = table(
    [
      { title: "also", value: (one) => one.name },
      { title: "saved", value: (one) => one.entries, align: "right" },
      { title: "written", value: (one) => one.written, align: "right" },
      { title: "deleted", value: (one) => one.deleted, align: "right", spare: 1 },
      { title: "ended since", value: (one) => one.ended, align: "right" },
    ],
    others,
  );
  return `${rows}\n\n${more}`;
}

/** Names what the restore has left different from the backup. */
export function deviationsOf({ groups, clusters }: Restored): string[] {
  const uncast = groups.flatMap(({ group, proposals }) =>
    proposals?.votes_not_cast
      ? `${counted(proposals.votes_not_cast, "vote")} in ${group} could not be cast again, because the voters have changed or do not answer. Check mpreg proposals`
      : [],
  );
  const splits = groups
    .flatMap(({ kept_splits = [] }) => kept_splits)
    .map((service) => `kept the present split of ${service}. Change it with mpreg config set routing.splits`);
  const kept = clusters?.kept
    ? [
        `kept the present registration, drain or window of ${counted(clusters.kept, "cluster")}, unlike the backup. Check mpreg clusters`,
      ]
    : [];
  return [...kept, ...splits, ...uncast];
}
