/** The updates of a slice, and how a caller asks for one and combines it with the sections that it has. */
import type { HubId, Millis } from "../../base/types.ts";
import { binaryOf, bytesOf } from "../../base/wire/binary-text.ts";
import { DecodeError } from "../../base/wire/codec.ts";
import { encodeItems, type Item, splitItems } from "./items.ts";
import { CELL_BYTES, digestOf, type Fingerprint, fingerprintOf, LEAST_CELLS, MAX_CELLS, toggle } from "./sketch.ts";

interface SentSection {
  readonly digest: string;
  /** Encoded items, in base64. Absent if the caller has the section. */
  readonly items?: string | undefined;
}

/** The caller's description of its copy. */
export interface Holding {
  readonly digests: readonly string[];
  /** The `digestOf` all its items, and their table in base64. */
  readonly sketch?: { readonly digest: string; readonly table: string } | undefined;
}

/** An answer has either all sections of the slice, or a `difference`, or `sketch_too_small`. */
export interface SliceContent {
  readonly sections: readonly SentSection[];
  readonly difference?: { readonly added: string; readonly removed: readonly Fingerprint[] } | undefined;
  readonly sketch_too_small?: boolean | undefined;
  /** The size of the caller's next table. */
  readonly sketch_cells?: number | undefined;
}

export interface SliceUpdate extends SliceContent {
  readonly protocol_version: number;
  readonly changed_at: Millis;
}

/** An item with its encoding, which has one character for each byte. */
export interface Piece {
  readonly item: Item;
  readonly binary: string;
  readonly print: Fingerprint;
}

/** Sections are plain data, because some callers store them. */
const decoded = new WeakMap<SentSection, readonly Piece[]>();

export function split(items: string | undefined, protocol: number): Piece[] {
  if (items === undefined) throw new DecodeError("a new section of the slice has no items");
  return Array.from(splitItems(bytesOf(items), protocol), ([item, bytes]) => {
    const binary = binaryOf(bytes);
    return { item, binary, print: fingerprintOf(binary, protocol) };
  });
}

/** Returns each item of a completed slice once, although a cluster is in the section of each of its services. */
export function piecesOf({ sections, protocol_version }: SliceUpdate): readonly Piece[] {
  const lists = sections.map((section) => {
    const pieces = decoded.get(section) ?? split(section.items, protocol_version);
    decoded.set(section, pieces);
    return pieces;
  });
  return lists.length > 1 ? [...new Map(lists.flat().map((one) => [one.binary, one])).values()] : (lists[0] ?? []);
}

/** Returns the update in a form that needs no earlier one. Unchanged sections remain the same objects. */
export function completeSlice<Update extends SliceUpdate>(update: Update, held: SliceUpdate | null): Update {
  const { difference, protocol_version } = update;
  if (!difference) {
    // Only the first of several equal sections comes with its items.
    const whole = [...update.sections, ...(held?.sections ?? [])].filter((section) => "items" in section);
    const known = new Map(whole.map((section) => [section.digest, section]));
    return { ...update, sections: update.sections.map((section) => known.get(section.digest) ?? section) };
  }
  if (!held) throw new DecodeError("the first update is a difference");
  const removed = new Set(difference.removed);
  const added = split(difference.added, protocol_version);
  const kept = (): Piece[] => piecesOf(held).filter(({ print }) => !removed.has(print));
  const sections = removed.size + added.length === 0 ? held.sections : [joined(kept().concat(added))];
  return { ...update, sections, difference: undefined };
}

/**
 * Adds the clusters of `owners` that only `held` has. Nobody checks them, so they count as critical, and displace no
 * other cluster. Both slices must be complete.
 */
export function keepLastResorts<Slice extends SliceUpdate>(
  slice: Slice,
  held: SliceUpdate,
  owners: readonly HubId[],
): Slice {
  const listClusters = (from: SliceUpdate): Extract<Item, { kind: "cluster" }>[] =>
    piecesOf(from).flatMap(({ item }) => (item.kind === "cluster" ? item : []));
  const known = new Set(listClusters(slice).map(({ record }) => record.clusterId));
  const kept = listClusters(held)
    .filter(({ owner, record }) => owners.includes(owner) && !known.has(record.clusterId))
    .filter(({ record }) => record.state !== "draining" && record.state !== "maintenance")
    .map((item): Item => ({ ...item, vouched: false, record: { ...item.record, state: "critical" } }));
  if (kept.length === 0) return slice;
  const { sections, protocol_version: protocol } = slice;
  return { ...slice, sections: [...sections, joined(split(btoa(binaryOf(encodeItems(kept, protocol))), protocol))] };
}

function joined(pieces: readonly Piece[]): SentSection {
  const section = {
    digest: digestOf(pieces.map(({ print }) => print)),
    // Only a caller that stores the slice pays for encoding all of it.
    get items(): string {
      return btoa(pieces.map(({ binary }) => binary).join(""));
    },
  };
  decoded.set(section, pieces);
  return section;
}

/** Describes a completed slice. If `refusal` has found the table too small, the caller asks again with a larger one. */
export function holdingOf(held: SliceUpdate | null, refusal?: SliceContent): Holding {
  if (!held) return { digests: [] };
  const prints = piecesOf(held).map(({ print }) => print);
  const bytes = new Uint8Array(Math.min((refusal ?? held).sketch_cells ?? LEAST_CELLS, MAX_CELLS) * CELL_BYTES);
  const table = new DataView(bytes.buffer);
  for (const print of prints) toggle(table, print);
  const sketch = { digest: digestOf(prints), table: btoa(binaryOf(bytes)) };
  return { digests: held.sections.map(({ digest }) => digest), sketch };
}
