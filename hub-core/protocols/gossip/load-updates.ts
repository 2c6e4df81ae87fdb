/**
 * Reduces a cluster record to its measurements, and rebuilds it at the receiver (GOSSIP-35). Another region already has
 * the endpoints, tags and metadata, which can be a hundred times as large.
 */
import { hashBytes } from "../../base/wire/bytes.ts";
import {
  packedCluster,
  type Rumor,
  type RumorStore,
  recordKeys,
  rumor as rumorCodec,
} from "../../base/wire/catalog.ts";
import { encode } from "../../base/wire/codec.ts";
import type { LoadUpdate } from "../../base/wire/gossip-messages.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";

/** Returns null unless the rumor is a cluster record that was published only for its measurements. */
export function toLoadUpdate(rumor: Rumor): LoadUpdate | null {
  const { origin, seq, priority, body } = rumor;
  if (body.kind !== "cluster" || priority !== "bulk") return null;
  const { clusterId, load, inFlight, checkRttMs, updatedAt } = body;
  const services = body.services.map((service) => ({ load: service.load, demand: service.demand }));
  const measured = { load, inFlight, checkRttMs, updatedAt };
  return { origin, seq, clusterId, measured, services, checksum: checksumOf(rumor) };
}

/** Returns null if the stored record is missing, or differs from the sender's in more than its measurements. */
export function fromLoadUpdate(update: LoadUpdate, store: Pick<RumorStore, "newest">): Rumor | null {
  const stored = store.newest(update.origin, recordKeys.cluster(update.clusterId));
  if (stored?.body.kind !== "cluster") return null;
  const services = stored.body.services.map((service, i) => ({ ...service, ...update.services[i] }));
  const body = packedCluster.pack(stored.body, { ...update.measured, services });
  const rumor: Rumor = { ...stored, seq: update.seq, priority: "bulk", body };
  return checksumOf(rumor) === update.checksum ? rumor : null;
}

/** A rumor goes to several peers, and needs its checksum for each. */
const checksums = new WeakMap<Rumor, number>();

/** If a later version adds a field, checksums differ between builds. Hubs then fall back to whole records. */
function checksumOf(rumor: Rumor): number {
  let checksum = checksums.get(rumor);
  if (checksum === undefined) {
    const bytes = encode(rumorCodec, rumor, NEWEST_VERSION);
    checksum = hashBytes(bytes, 0, bytes.length);
    checksums.set(rumor, checksum);
  }
  return checksum;
}
