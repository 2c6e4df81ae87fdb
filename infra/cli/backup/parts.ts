/** Divides the large groups of a backup into parts, because an edge has no room for a whole group beside its hubs. */
import type { Restored } from "../../../client/answers.ts";
import { RESERVED } from "../../../hub-core/protocols/reserved-keys/keys.ts";
import { mayUseReserve } from "../../../hub-core/protocols/state/strong/index.ts";
import { byKey } from "../../../lib/group-snapshot.ts";
import { type BackupDocument, checksumOf, type SectionName } from "./documents.ts";

type Group = BackupDocument["groups"][number];
type Key = Group["keys"][number];

/** A part ends with the key that exceeds this size. */
const PART_CHARACTERS = 1_024 * 1_024;
/** An older edge would take a part for the whole group, and delete the other keys. It refuses this version. */
export const WITH_PARTS = 3;

export type RestoreBody = Pick<BackupDocument, "groups" | "checksum" | SectionName> & { readonly version: number };

export function isLarge({ keys }: Group): boolean {
  let characters = 0;
  return keys.some((key) => {
    characters += sizeOf(key);
    return characters > PART_CHARACTERS;
  });
}

/** Yields the requests that restore the document, in the order in which they must be written. */
export function* partsOf(document: BackupDocument): Generator<RestoreBody> {
  const large = document.groups.filter(isLarge);
  const { format, federation, federation_groups, created_at } = document;
  const about = { format, version: WITH_PARTS, federation, federation_groups, created_at };
  for (const { group, revision, taken_at, keys } of large)
    for (const part of rangesOf(keys.filter((key) => !isDecision(key)).sort(byKey))) {
      const groups = [{ group, revision, taken_at, leased_keys: 0, ...part }];
      yield { ...about, groups, checksum: checksumOf(groups) };
    }
  const groups = document.groups.map((group) =>
    large.includes(group) ? { ...group, keys: group.keys.filter(isDecision), part: { has: "decisions" } } : group,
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
      return { ...b, ...counts, ...(lost && { lost }) };
    }),
  );
}

/** The names come first, because deleting the other keys makes room. The keys that fit into a group's reserve come last. */
function* rangesOf(keys: readonly Key[]): Generator<{ keys: Key[]; part: object }> {
  const names = [...batchesOf(keys.map(({ key }) => ({ key, value: null })))];
  for (const [i, batch] of (names.length > 0 ? names : [[]]).entries()) {
    const range = { after: names[i - 1]?.at(-1)?.key, last: names[i + 1] && batch.at(-1)?.key };
    yield { keys: batch, part: { has: "names", ...range } };
  }
  const { early = [], late = [] } = Object.groupBy(keys, ({ key, value }) =>
    mayUseReserve({ key, value: JSON.stringify(value), lease: null }) ? "late" : "early",
  );
  const previous = new Map(keys.map(({ key }, i) => [key, keys[i - 1]?.key]));
  for (const batch of [...batchesOf(early), ...batchesOf(late)])
    yield { keys: batch, part: { has: "values", after: previous.get((batch[0] as Key).key), last: batch.at(-1)?.key } };
}

function* batchesOf(keys: readonly Key[]): Generator<Key[]> {
  let batch: Key[] = [];
  let characters = 0;
  for (const key of keys) {
    batch.push(key);
    characters += sizeOf(key);
    if (characters < PART_CHARACTERS) continue;
    yield batch;
    [batch, characters] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

function isDecision({ key }: Key): boolean {
  return key.startsWith(RESERVED);
}

function sizeOf(key: Key): number {
  return JSON.stringify(key).length;
}
