/** A caller's copy of a catalog slice. It puts the sections of `SliceSource` together into a mirror. */
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { encodeItems, type Item, latencyName } from "./items.ts";
import { Mirror } from "./mirror.ts";
import type { MirrorAnswer } from "./mirror-source.ts";
import { completeSlice, type Piece, piecesOf, type SliceUpdate } from "./slice-updates.ts";

/** Limits both the services and the places of one slice. */
export const MAX_SLICE_NAMES = 128;

type ByEncoding = ReadonlyMap<string, Item>;
type Present = Exclude<Item, { kind: "gone" }>;

export class SliceCopy {
  /** It counts its own versions, because those of different hubs cannot be compared. */
  readonly mirror = new Mirror(changesOf([], { version: 0, network_version: 0, changed_at: 0 }));
  #held: SliceUpdate | null = null;
  #items: ByEncoding = new Map();
  readonly #amend: (record: ClusterRecord) => ClusterRecord;

  /** `amend` changes each cluster on its way into the mirror. */
  constructor(amend = (record: ClusterRecord): ClusterRecord => record) {
    this.#amend = amend;
  }

  /** The completed slice, or null before the first update. */
  get held(): SliceUpdate | null {
    return this.#held;
  }

  /** Throws on malformed input, and then stays as it was. */
  apply(update: SliceUpdate): void {
    const slice = completeSlice(update, this.#held);
    const changes = slice.sections === this.#held?.sections ? [] : this.#changeTo(piecesOf(slice));
    this.#held = slice;
    const isOfNetwork = changes.some((item) => (item.kind === "gone" ? item.what : item.kind) !== "cluster");
    const version = this.mirror.version + 1;
    const network_version = this.mirror.networkVersion + Number(isOfNetwork);
    this.mirror.follow(changesOf(changes, { version, network_version, changed_at: slice.changed_at }));
  }

  /** Returns the items that turn the previous slice into this one. */
  #changeTo(pieces: readonly Piece[]): Item[] {
    const items = new Map(pieces.map(({ binary, item }) => [binary, item]));
    const gone = onlyIn(this.#items, items);
    const come = onlyIn(items, this.#items);
    this.#items = items;
    const changes: Item[] = [];
    for (const [key, item] of gone)
      if (!come.has(key)) changes.push({ kind: "gone", what: item.kind, name: nameOf(item) });
    for (const item of come.values())
      changes.push(item.kind === "cluster" ? { ...item, record: this.#amend(item.record) } : item);
    return changes;
  }
}

function onlyIn(items: ByEncoding, others: ByEncoding): Map<string, Present> {
  const byName = new Map<string, Present>();
  for (const [binary, item] of items)
    if (!others.has(binary) && item.kind !== "gone") byName.set(`${item.kind}/${nameOf(item)}`, item);
  return byName;
}

function changesOf(
  items: readonly Item[],
  at: Pick<MirrorAnswer, "version" | "network_version" | "changed_at">,
): MirrorAnswer {
  return {
    ...at,
    hub_id: "",
    protocol_version: NEWEST_VERSION,
    whole: null,
    changes: encodeItems(items, NEWEST_VERSION),
  };
}

function nameOf(item: Present): string {
  switch (item.kind) {
    case "hub":
      return item.hubId;
    case "cluster":
      return item.record.clusterId;
    case "links":
      return item.origin;
    case "latency":
      return latencyName(item.origin, item.record);
    case "coordinator":
      return item.parent;
  }
}
