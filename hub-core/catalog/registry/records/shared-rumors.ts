/** Lets the hubs of one isolate share identical record objects, because each of them holds the whole catalog. */
import { isSame, SharedValues } from "../../../base/json/shared-values.ts";
import { hash32 } from "../../../base/random.ts";
import type { ClusterId, HubId } from "../../../base/types.ts";
import {
  type ClusterRecord,
  isClusterKey,
  isReducible,
  packedCluster,
  type Rumor,
  recordKeys,
  rumor as rumorCodec,
} from "../../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { MAX_AUDIT_BYTES, MAX_RECORD_BYTES_KEPT, MAX_RECORDS, MAX_STATE_BYTES } from "../limits.ts";

/**
 * The pool must have room for all that one hub holds, in both forms. A hub that catches up reads the records in the
 * order in which a full pool evicts them, and would then share none.
 */
const shared = new SharedValues<Rumor>({
  maxValues: 2 * MAX_RECORDS,
  maxBytes: 2 * MAX_RECORD_BYTES_KEPT + MAX_STATE_BYTES + MAX_AUDIT_BYTES,
  sizeOf: (rumor) => rumorCodec.size(rumor, NEWEST_VERSION),
});

/** The offsets from a key's hash at which the pool holds the two forms of a record. */
const REDUCED = 0;
const WHOLE = 1;

export function sharedRumor(given: Rumor): Rumor {
  const rumor = packed(given);
  const { origin, seq, body } = rumor;
  const hash = hashOf(rumor);
  const isIt = (held: Rumor): boolean => held === rumor || (held.seq === seq && isSameRumor(held, rumor));
  const found = shared.find(hash + REDUCED, isIt) ?? shared.find(hash + WHOLE, isIt);
  if (found) return found;
  // An evicted hub releases nothing, and may never learn of a cluster's removal.
  if (body.kind === "compaction")
    shared.forgetAll((held) => held.origin === origin && held.seq <= body.upTo && isClusterKey(held.key));
  return shared.keep(hash + (body.kind === "cluster" && isReducible(body) ? WHOLE : REDUCED), rumor);
}

function packed(given: Rumor): Rumor {
  const body = given.body.kind === "cluster" ? packedCluster.pack(given.body) : given.body;
  return body === given.body ? given : { ...given, body };
}

/** Returns the owner's record of a cluster, if a hub of this isolate holds one. */
export function sharedCluster(origin: HubId, id: ClusterId): ClusterRecord | undefined {
  const key = recordKeys.cluster(id);
  const hash = hashOf({ origin, key });
  const isIt = (held: Rumor): boolean => held.key === key;
  const held = (shared.find(hash + WHOLE, isIt) ?? shared.find(hash + REDUCED, isIt))?.body;
  return held?.kind === "cluster" ? held : undefined;
}

/** Call when a hub drops or replaces a record. The other hubs will soon do the same, and keep their copy until then. */
export function releaseRumor(rumor: Rumor): void {
  const hash = hashOf(rumor);
  for (const form of [REDUCED, WHOLE]) {
    const held = shared.find(hash + form, ({ seq, key }) => seq <= rumor.seq && key === rumor.key);
    if (held) shared.forget(hash + form, held);
  }
}

function hashOf({ origin, key }: Pick<Rumor, "origin" | "key">): number {
  return hash32(key, hash32(origin));
}

function isSameRumor(a: Rumor, b: Rumor): boolean {
  if (a.body.kind !== "cluster" || b.body.kind !== "cluster") return isSame(a, b);
  return isSame({ ...a, body: null }, { ...b, body: null }) && packedCluster.equals(a.body, b.body);
}
