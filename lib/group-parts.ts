/** Divides the keys and proposals of a large group into the parts of a restore. It is the counterpart of `group-snapshot.ts`. */
import { RESERVED } from "../hub-core/protocols/reserved-keys/keys.ts";
import { mayUseReserve } from "../hub-core/protocols/state/strong/index.ts";
import { byKey } from "./group-snapshot.ts";

interface Entry {
  readonly key: string;
}

interface Key extends Entry {
  readonly value: unknown;
}

/** A part ends with the key that exceeds this size. */
const PART_CHARACTERS = 1_024 * 1_024;

export function isLarge({
  keys,
  proposals = [],
}: {
  readonly keys: readonly Key[];
  readonly proposals?: readonly Entry[] | undefined;
}): boolean {
  let characters = 0;
  return [...keys, ...proposals].some((key) => {
    characters += sizeOf(key);
    return characters > PART_CHARACTERS;
  });
}

/** The names come first, because deleting the other keys makes room. The keys that fit into a group's reserve come last. */
export function* rangesOf(all: readonly Key[]): Generator<{ keys: Key[]; part: object }> {
  const keys = all.filter((key) => !isDecision(key)).sort(byKey);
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

/** The ids come first, because withdrawing the other proposals makes room. */
export function* proposalPartsOf<Proposal extends Entry & { readonly proposal_id: string }>(
  all: readonly Proposal[],
): Generator<{ proposals: Proposal[]; part: object }> {
  yield { proposals: [], part: { has: "proposals", proposal_ids: all.map(({ proposal_id }) => proposal_id) } };
  for (const proposals of batchesOf(all.filter((each) => !isDecision(each))))
    yield { proposals, part: { has: "proposals" } };
}

function* batchesOf<T extends Entry>(keys: readonly T[]): Generator<T[]> {
  let batch: T[] = [];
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

/** These keys form the last part, because a decision may remove a region or limit the rate of writes. */
export function isDecision({ key }: Entry): boolean {
  return key.startsWith(RESERVED);
}

function sizeOf(key: Entry): number {
  return JSON.stringify(key).length;
}
