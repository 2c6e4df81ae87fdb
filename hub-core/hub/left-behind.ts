/** Reads the storage of stopped hubs, to find what a changed configuration would make unreachable. */
import type { StoredLog, StoredRecords } from "../base/machine/outbox.ts";
import { downGroupOf, type GroupId, type HubId, type HubIdentity, upGroupOf } from "../base/types.ts";
import { type Rumor, readStateKey } from "../base/wire/catalog.ts";
import { DecodeError } from "../base/wire/codec.ts";
import { GLOBAL_GROUP } from "../base/wire/log.ts";
import { isOwnLogKey, readStored } from "../catalog/registry/index.ts";
import { applyRest, GroupState, newestLog } from "../protocols/consensus/index.ts";
import { reservedKeysIn } from "../protocols/reserved-keys/decided-keys.ts";
import { REGIONS } from "../protocols/reserved-keys/keys.ts";
import { regionDecision } from "../protocols/reserved-keys/values.ts";
import { StrongKeyValues } from "../protocols/state/strong/index.ts";

export type Place = Pick<HubIdentity, "tier" | "region">;
export type StoredSelf = Place & Pick<HubIdentity, "hubId" | "address">;

export interface StoredHub {
  readonly self: StoredSelf;
  /** The hub's place in the new configuration, or null if no hub will open this storage. */
  readonly next: Place | null;
  readonly replica: number;
  readonly records: StoredRecords;
  readonly logs: ReadonlyMap<GroupId, StoredLog>;
}

export interface Loss {
  /** Number of clusters that no remaining hub owns. */
  readonly clusters: number;
  /** Number of eventual keys with writes that no remaining hub stores. */
  readonly eventualKeys: number;
  /** The groups that count on the hub's vote, each with the number of its strong keys. */
  readonly votes: readonly { readonly group: GroupId; readonly keys: number }[];
}

/** Decodes a hub's stored hub record, which says what it was when it last ran. */
export function storedSelf(record: Uint8Array): StoredSelf | null {
  const [stored] = decoded([record]);
  if (stored?.body.kind !== "hub") return null;
  const { tier, region, address } = stored.body;
  return { hubId: stored.origin, tier, region, address };
}

/** Returns the groups of which the hub is no longer a member in its `next` place. */
export function groupsLeft({ self, next }: Pick<StoredHub, "self" | "next">): GroupId[] {
  return groupsOf(self).filter((group) => next === null || !groupsOf(next).includes(group));
}

/**
 * Returns the hubs of one federation that would leave something behind. A hub that was shut down has handed everything
 * over, and the data of a removed region was given up by ballot.
 */
export function lossesOf<Hub extends StoredHub>(hubs: readonly Hub[]): Map<Hub, Loss> {
  const leaving = hubs.filter((hub) => groupsLeft(hub).length > 0);
  const needed = new Set([GLOBAL_GROUP, ...leaving.flatMap(groupsLeft)]);
  const groups = new Map([...needed].map((group) => [group, replayed(group, hubs)]));
  const kept = new Set(hubs.flatMap((hub) => (hub.next === null ? [] : heldBy(hub).map(({ key }) => key))));
  const losses = new Map<Hub, Loss>();
  for (const hub of leaving) {
    if (groups.get(GLOBAL_GROUP)?.removedRegions.includes(hub.self.region)) continue;
    const lost = heldBy(hub).filter(({ key }) => !kept.has(key));
    const clusters = lost.filter(({ body }) => body.kind === "cluster").length;
    const eventualKeys = new Set(lost.flatMap(({ key }) => readStateKey(key)?.key ?? [])).size;
    const votes = groupsLeft(hub).flatMap((group) => {
      const { voters = [], keys = 0 } = groups.get(group) ?? {};
      const isVoter = voters.some(({ hubId, replica }) => hubId === hub.self.hubId && replica === hub.replica);
      // The last hub of a region keeps its vote when it shuts down, which matters only if the region has keys.
      const isEmpty = group !== GLOBAL_GROUP && keys === 0 && hubs.every((other) => !staysIn(group, other));
      return isVoter && !isEmpty ? [{ group, keys }] : [];
    });
    if (clusters + eventualKeys + votes.length > 0) losses.set(hub, { clusters, eventualKeys, votes });
  }
  return losses;
}

interface ReplayedGroup {
  readonly voters: readonly { readonly hubId: HubId; readonly replica: number }[];
  readonly keys: number;
  readonly removedRegions: readonly string[];
}

function replayed(group: GroupId, hubs: readonly StoredHub[]): ReplayedGroup | null {
  const stored = hubs.flatMap(({ logs }) => logs.get(group) ?? []);
  const newest = newestLog(group, stored);
  if (newest === null) return null;
  const { log, snapshot } = newest;
  const state = new GroupState({ group, keyValues: new StrongKeyValues(group), validate: () => null });
  if (snapshot) state.restore(snapshot.data);
  // The stored commit index lags, and the next leader would commit the rest of the newest log.
  applyRest(log, log.snapshotIndex, state);
  const reserved = reservedKeysIn(state.keyValues);
  const removed = reserved.filter(
    ({ key, value }) => key.startsWith(REGIONS) && regionDecision.safeParse(value).data?.state === "removed",
  );
  return {
    voters: [...log.configuration.voters, ...(log.configuration.outgoing ?? [])],
    keys: state.keyValues.usage().keys.used - reserved.length - state.keyValues.secrets().size,
    removedRegions: removed.map(({ key }) => key.slice(REGIONS.length)),
  };
}

/** The hub's clusters and its contributions to eventual keys. A hub that takes one over stores it under the same key. */
function heldBy({ records }: StoredHub): Rumor[] {
  const ownLog = [...records].flatMap(([key, bytes]) => (isOwnLogKey(key) ? [bytes] : []));
  return decoded(ownLog).filter(
    ({ body }) => body.kind === "cluster" || (body.kind === "state" && body.contribution !== null),
  );
}

function decoded(records: readonly Uint8Array[]): Rumor[] {
  return records.map((bytes) => readStored(bytes, [])).filter((read): read is Rumor => !(read instanceof DecodeError));
}

function groupsOf(place: Place): GroupId[] {
  return [upGroupOf(place), downGroupOf(place)].filter((group) => group !== null);
}

function staysIn(group: GroupId, { next }: StoredHub): boolean {
  return next !== null && groupsOf(next).includes(group);
}
