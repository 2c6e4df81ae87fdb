/** Converts a record that an earlier release has stored. */
import { CORE_KINDS, RUMOR_HEAD } from "../base/wire/catalog.ts";
import { DecodeError, Reader, since, struct, union, variant, Writer } from "../base/wire/codec.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { OLD_FEATURE_KINDS } from "./feature-layouts.ts";
import { oldCluster, oldLatency, oldLinks } from "./routed-layouts.ts";

/** The first release stored its records in this version. */
const FIRST_STORED_VERSION = 3;

const { hub, tombstone, "hub-state": hubState } = CORE_KINDS;

/** Every other kind that a hub stores has had one layout. */
const CHANGED_KINDS = {
  hub: variant(hub.tag, {
    ...hub.fields,
    leaving: since(7, hub.fields.leaving, false),
    declaredStamp: since(8, hub.fields.declaredStamp, 0),
    isLean: since(12, hub.fields.isLean, false),
    dataCentre: since(13, hub.fields.dataCentre, null),
    keepsVote: since(15, hub.fields.keepsVote, false),
  }),
  cluster: oldCluster,
  tombstone: variant(tombstone.tag, {
    ...tombstone.fields,
    offer: since(11, tombstone.fields.offer, ""),
    removal: since(14, tombstone.fields.removal, null),
    usedSince: since(15, tombstone.fields.usedSince, 0),
  }),
  "hub-state": variant(hubState.tag, { ...hubState.fields, isRemoved: since(15, hubState.fields.isRemoved, false) }),
  links: oldLinks,
  latency: oldLatency,
  ...OLD_FEATURE_KINDS,
} as const;

const CHANGED_TAGS: ReadonlySet<number> = new Set(Object.values(CHANGED_KINDS).map(({ tag }) => tag));
const changedBody = union(CHANGED_KINDS);
const head = struct(RUMOR_HEAD);

/** Returns the record in the oldest version that this build reads. Returns the same bytes if they need or allow no conversion. */
export function convertRecord(bytes: Uint8Array): Uint8Array {
  const [version = 0] = bytes;
  if (version < FIRST_STORED_VERSION || version >= OLDEST_VERSION) return bytes;
  const reader = new Reader(bytes.subarray(1), version);
  const writer = new Writer(OLDEST_VERSION);
  writer.u8(OLDEST_VERSION);
  try {
    head.write(writer, head.read(reader));
    if (CHANGED_TAGS.has(reader.next)) changedBody.write(writer, changedBody.read(reader));
    writer.raw(reader.view(reader.remaining));
    return writer.finish();
  } catch (error) {
    if (error instanceof DecodeError) return bytes;
    throw error;
  }
}
