/** Divides the large groups of a backup into parts, because an edge has no room for a whole group beside its hubs. */
import type { Restored } from "../../../client/answers.ts";
import { isDecision, isLarge, proposalPartsOf, rangesOf } from "../../../lib/group-parts.ts";
import { type BackupDocument, checksumOf, type SectionName } from "./documents.ts";

/** An edge of 0.6.0 would take a part for the whole group, and delete the other keys. It refuses this version. */
export const WITH_PARTS = 3;

export type RestoreBody = Pick<BackupDocument, "groups" | "checksum" | SectionName> & { readonly version: number };

/** Yields the requests that restore the document, in the order in which they must be written. */
export function* partsOf(document: BackupDocument): Generator<RestoreBody> {
  const large = document.groups.filter(isLarge);
  const { format, federation, federation_groups, created_at } = document;
  const about = { format, version: WITH_PARTS, federation, federation_groups, created_at };
  for (const { group, revision, taken_at, keys, proposals } of large)
    for (const part of [...rangesOf(keys), ...(proposals ? proposalPartsOf(proposals) : [])]) {
      const groups = [{ group, revision, taken_at, leased_keys: 0, keys: [], ...part }];
      yield { ...about, groups, checksum: checksumOf(groups) };
    }
  const groups = document.groups.map((group) =>
    large.includes(group)
      ? {
          ...group,
          keys: group.keys.filter(isDecision),
          proposals: group.proposals?.filter(isDecision),
          part: { has: "decisions" },
        }
      : group,
  );
  yield large.length === 0 ? document : { ...document, version: WITH_PARTS, groups, checksum: checksumOf(groups) };
}

/** Adds up the results for the parts of each group. */
export function joinGroups(results: Restored["groups"]): Restored["groups"] {
  return Array.from(Map.groupBy(results, ({ group }) => group).values(), (parts) =>
    parts.reduce((a, b) => {
      const lost = a.lost &&
        b.lost && { count: a.lost.count + b.lost.count, names: [...a.lost.names, ...b.lost.names] };
      const counts = { keys: a.keys + b.keys, written: a.written + b.written, deleted: a.deleted + b.deleted };
      return { ...b, ...counts, ...(lost && { lost }), ...joinedProposals(a.proposals, b.proposals) };
    }),
  );
}

type ProposalCounts = Restored["groups"][number]["proposals"];

function joinedProposals(a: ProposalCounts, b: ProposalCounts): { proposals?: NonNullable<ProposalCounts> } {
  if (!a || !b) return {};
  const proposals = { ...b };
  for (const name of ["entries", "written", "deleted", "ended", "votes_not_cast"] as const) proposals[name] += a[name];
  return { proposals };
}
