/** The times until which a fault may belong to a normal start or return, and therefore opens no incident (INC-2). */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import { addressOf, isHttp, nodeAddressOf } from "../../base/network/endpoint-address.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { type ClusterRecord, isGone } from "../../base/wire/catalog.ts";
import { decisionsOf, windowsOf } from "../../catalog/registry/index.ts";
import { isFromConsul, isOnlyDamped } from "../serving/consul-maintenance.ts";
import type { Scene } from "./scene.ts";

/** Time for a new cluster to pass its first check, and for the other hubs to start after this one. */
const START_GRACE_MS: DurationMs = 60_000;
/** Time for a person to run `mpreg join` on a server that was added. */
const JOIN_GRACE_MS: DurationMs = 1_800_000;
/** Time for the checks to see that a cluster was restarted during its drain. */
export const RETURN_GRACE_MS: DurationMs = 10_000;
/** Repeated maintenance through Consul's API counts as flapping, which delays the cluster's return. */
const DAMPED_GRACE_MS: DurationMs = 300_000;

/** A hub without a record has not been seen since this one started. */
export function afterStart(failed: readonly HubView[], { startedAt }: Scene): Millis {
  return failed.some(({ record }) => record !== null) ? 0 : startedAt + START_GRACE_MS;
}

/** A cluster may register before it is ready, as Consul's services do. */
export function afterRegistration(record: ClusterRecord, beganAt: Scene["stateBeganAt"]): Millis {
  const { stateSince } = record;
  // Each change of a Consul check registers its cluster again, which is no new start.
  const registeredAt = (isFromConsul(record) && record.heldSince) || record.registeredAt;
  const isNew = stateSince <= registeredAt && registeredAt - stateSince < 1_000;
  return isNew ? beganAt(record) + START_GRACE_MS : 0;
}

/** The sites file names a server before its node joins. Its application can pass a check only after that. */
export function afterJoin({ endpoints, stateSince }: ClusterRecord, catalog: CatalogView, now: Millis): Millis {
  const addresses = endpoints.map(({ url }) => nodeAddressOf(url));
  if (addresses.length === 0 || addresses.includes(null) || Math.abs(now - stateSince) >= JOIN_GRACE_MS) return 0;
  const node = [...catalog.hubs()].find(
    ({ address }) => isHttp(address) && addresses.includes(addressOf(address).host),
  );
  if (!node) return stateSince + JOIN_GRACE_MS;
  // After a restart of both hubs, this one meets the node later than the node has checked its cluster.
  const joinedAt = node.record?.startedAt ?? catalog.hubSince(node.hubId);
  return !isGone(node.state) && joinedAt > stateSince ? Math.min(now, joinedAt) + START_GRACE_MS : 0;
}

/** A cluster that is critical from the end of its drain or window may only have failed a check while it restarted. */
export function afterReturn(record: ClusterRecord, { stateBeganAt, maintenanceEndedAt }: Scene): Millis {
  const { stateSince, directedAt, registeredAt, ttlMs } = record;
  const undrainedAt = directedAt > registeredAt ? directedAt : (record.decisions?.drain.at ?? 0);
  const isUndrained = stateSince <= undrainedAt && undrainedAt - stateSince < 1_000;
  const hasReturned =
    isUndrained || windowsOf(decisionsOf(record).window).some(({ endsAt }) => Math.abs(stateSince - endsAt) < 1_000);
  const graceMs = Math.min(START_GRACE_MS, RETURN_GRACE_MS + (ttlMs ?? 0));
  const returnedAt = hasReturned ? stateBeganAt(record) : maintenanceEndedAt(record.clusterId);
  return returnedAt === undefined ? 0 : returnedAt + (isOnlyDamped(record) ? DAMPED_GRACE_MS : graceMs);
}
