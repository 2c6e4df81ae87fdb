/** Rewrites a copy as version 0.5.0 would have written it, which is in protocol version 15, and without the fields that it did not know. */
import { Reader, Writer } from "../../hub-core/base/wire/codec.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { oldItem } from "../../hub-core/migrations/catalog-copies.ts";
import { seal, unseal } from "../../lib/http/seal.ts";
import { PEER_KEY } from "../bench/bill/platform.ts";

/** Null keeps a whole value. A list's shape is that of its elements. */
type Shape = { readonly [field: string]: Shape } | null;

const whole = (names: string): Shape => Object.fromEntries(names.split(/\s+/).map((name) => [name, null]));

const EDGE_COPY: Shape = {
  ...whole("asked_at listed_at unanswered_at"),
  flags: { ...whole("key usedAt askedAt isUnconfirmed version"), value: whole("json heardAt") },
  answer: {
    ...whole("rules cautions revoked leased wait_ms"),
    progress: { is_current: null, log: whole("id revision") },
    catalog: whole(`hub_id protocol_version version network_version changed_at whole changes supplement only synced
      lacks missing_hubs with_consul splits revocations sites cut_off_since`),
  },
};
const SITE_COPY = whole(`asked_at unanswered_at hub_id catalog_version rules_digest rules splits missing_hubs cautions
  proxy wait_ms freshness_ms protocol_version changed_at supplement sections difference sketch_too_small sketch_cells`);

/** Returns null for an entry that 0.5.0 would not have written at all. */
export async function inReleasedForm(bytes: ArrayBuffer, federation: string): Promise<ArrayBuffer | null> {
  for (const [purpose, shape] of [
    [`edge copy ${federation}`, EDGE_COPY],
    ["site copy", SITE_COPY],
  ] as const) {
    const content = await unseal(bytes, purpose, [PEER_KEY]);
    // KV has a copy inside `snapshot`, and a cache has it at the top.
    if (!content) continue;
    const known = cut(content, { ...shape, essence: null, snapshot: shape });
    return seal(withOldItems(known) as object, purpose, PEER_KEY);
  }
  return null;
}

interface Items {
  readonly protocol_version?: number;
  readonly whole?: string;
  readonly sections?: readonly { readonly digest: string; readonly items: string }[];
}

/** Encodes the catalog in version 15, wherever it lies in the copy. The supplement repeats all items in version 16. */
function withOldItems(value: unknown): unknown {
  if (value === null || typeof value !== "object" || Array.isArray(value)) return value;
  const { protocol_version, whole, sections = [] } = value as Items;
  if (protocol_version === undefined)
    return Object.fromEntries(Object.entries(value).map(([field, inner]) => [field, withOldItems(inner)]));
  if (protocol_version !== NEWEST_VERSION) return value;
  const all = whole === undefined ? sections.map(({ items }) => items) : [whole];
  const old = sections.map(({ digest, items }) => ({ digest: `stored-${digest}`, items: encodeIn(15, [items]) }));
  return {
    ...value,
    ...(whole === undefined ? { sections: old } : { whole: encodeIn(15, all) }),
    protocol_version: 15,
    supplement: { protocol_version: 16, items: encodeIn(16, all) },
  };
}

function encodeIn(version: number, texts: readonly string[]): string {
  const writer = new Writer(version);
  for (const base64 of texts) {
    const reader = new Reader(Uint8Array.fromBase64(base64), NEWEST_VERSION);
    while (reader.remaining > 0) oldItem.write(writer, oldItem.read(reader));
  }
  return writer.finish().toBase64();
}

function cut(value: unknown, shape: Shape): unknown {
  if (shape === null || value === null || typeof value !== "object") return value;
  if (Array.isArray(value)) return value.map((element) => cut(element, shape));
  const known = Object.entries(value).filter(([field]) => field in shape);
  return Object.fromEntries(known.map(([field, inner]) => [field, cut(inner, shape[field] ?? null)]));
}
