/**
 * Converts the copies of the catalog that earlier releases have written into KV, caches and incidents. No start reaches
 * those, so their readers convert them (WIRE-16).
 */
import { type Decoded, Reader, union, variant, Writer } from "../base/wire/codec.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { ITEM_VARIANTS, type SliceUpdate } from "../catalog/mirror/index.ts";
import { oldCluster, oldLatency, oldLinks } from "./routed-layouts.ts";

/** 0.5.0 and 0.6.0 wrote a copy in the version of the release before, and repeated some clusters in their own. */
export interface Supplement {
  readonly protocol_version: number;
  readonly items: string;
}

interface OldCopy {
  readonly protocol_version: number;
  readonly supplement?: Supplement | undefined;
}

/** An edge's snapshot, with its items in base64. */
interface StoredSnapshot extends OldCopy {
  readonly whole: string | null;
}

/** The last version that changed the layout of an item. */
const LAST_CHANGE = 16;

const { cluster, links, latency } = ITEM_VARIANTS;
export const oldItem = union({
  ...ITEM_VARIANTS,
  cluster: variant(cluster.tag, { ...cluster.fields, record: union({ cluster: oldCluster }) }),
  links: variant(links.tag, { ...links.fields, record: union({ links: oldLinks }) }),
  latency: variant(latency.tag, { ...latency.fields, record: union({ latency: oldLatency }) }),
});
type OldItem = Decoded<typeof oldItem>;

/** Throws `DecodeError` on malformed input. */
export function migrateSnapshot<Snapshot extends StoredSnapshot>(stored: Snapshot): Snapshot {
  if (stored.protocol_version >= OLDEST_VERSION) return stored;
  const whole = stored.whole && convertItems(stored.whole, stored);
  return { ...stored, protocol_version: OLDEST_VERSION, supplement: undefined, whole };
}

/** The slice must be complete. Throws `DecodeError` on malformed input. */
export function migrateSlice<Slice extends SliceUpdate & OldCopy>(stored: Slice): Slice {
  if (stored.protocol_version >= OLDEST_VERSION) return stored;
  // A section keeps its digest, so a hub whose bytes differ from the old ones sends it again.
  const sections = stored.sections.map(({ digest, items }) => ({ digest, items: items && convertItems(items, stored) }));
  return { ...stored, protocol_version: OLDEST_VERSION, supplement: undefined, sections };
}

function convertItems(base64: string, { protocol_version: version, supplement }: OldCopy): string {
  if (version >= LAST_CHANGE) return base64;
  const repeated = new Map<string, OldItem>();
  if (supplement)
    for (const item of readItems(supplement.items, supplement.protocol_version))
      if (item.kind === "cluster") repeated.set(item.record.clusterId, item);
  const writer = new Writer(OLDEST_VERSION);
  for (const item of readItems(base64, version))
    oldItem.write(writer, item.kind === "cluster" ? (repeated.get(item.record.clusterId) ?? item) : item);
  return writer.finish().toBase64();
}

function* readItems(base64: string, version: number): Generator<OldItem> {
  const reader = new Reader(Uint8Array.fromBase64(base64), version);
  while (reader.remaining > 0) yield oldItem.read(reader);
}
