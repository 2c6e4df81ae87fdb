/** Lets the hubs of one isolate share identical record objects, because each of them holds the whole catalog. */
import { SharedValues } from "../../../base/json/shared-values.ts";
import { hash32 } from "../../../base/random.ts";
import { type Rumor, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";

/** A newer record replaces the older one with the same key, so the pool retains few unused records. */
const shared = new SharedValues<Rumor>({
  maxValues: 32_768,
  maxBytes: 8 * 1_048_576,
  sizeOf: (rumor) => rumorCodec.size(rumor, NEWEST_VERSION),
});

export function sharedRumor(rumor: Rumor): Rumor {
  const hash = hash32(rumor.key, hash32(rumor.origin) + partsOfMetadata(rumor));
  return shared.find(hash, (held) => held.seq === rumor.seq && isSame(held, rumor)) ?? shared.keep(hash, rumor);
}

/** Hashes the full and the reduced form of a cluster record differently, so that the pool can hold both. */
function partsOfMetadata({ body }: Rumor): number {
  return body.kind === "cluster" && body.metadata !== null ? Object.keys(Object(body.metadata)).length : 0;
}

/** Deep equality that includes key order, because metadata is returned in the order in which it was written. */
function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  const names = Object.keys(a);
  const others = Object.keys(b);
  return (
    names.length === others.length &&
    names.every((name, i) => name === others[i] && isSame(a[name as keyof typeof a], b[name as keyof typeof b]))
  );
}
