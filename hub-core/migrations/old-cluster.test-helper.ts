import { type ClusterRecord, recordBody } from "../base/wire/catalog.ts";
import { type Decoded, decode, encode, union } from "../base/wire/codec.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { oldCluster } from "./routed-layouts.ts";

const oldBody = union({ cluster: oldCluster });

/** Returns the record as a hub has it after a migration from that version. */
export function storedIn(version: number, record: ClusterRecord): ClusterRecord {
  const read = (bytes: Uint8Array, from: number) => decode(oldBody, bytes, from) as Decoded<typeof oldBody>;
  const stored = encode(oldBody, read(encode(recordBody, record, OLDEST_VERSION), OLDEST_VERSION), version);
  return decode(recordBody, encode(oldBody, read(stored, version), OLDEST_VERSION), OLDEST_VERSION) as ClusterRecord;
}
