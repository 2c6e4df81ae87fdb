/**
 * Decides whether this hub may serve a backup. A hub cannot see that it lacks the end of another's log, so a backup first
 * asks each region where its logs end.
 */
import { type Refusal, refused } from "../../../base/problem.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import { isClusterKey, isGone, isStateKey, recordKeys } from "../../../base/wire/catalog.ts";
import { isChangingOwner } from "../merged/owner-change.ts";
import type { Uses } from "../owned/parts.ts";

type Parts = Uses<"store" | "log" | "configured" | "hasLogOf">;

/** For each hub, the sequence number of its latest record of a cluster or an eventual key. */
export type LogEnds = Readonly<Record<HubId, number>>;

export interface LogsAnswer {
  /** Covers the hubs of this region. */
  readonly ends: LogEnds;
  /** The failed hubs whose records this hub does not have up to their failure. */
  readonly missing: readonly HubId[];
}

export function logsAnswer({ self, catalog, store, configured, hasLogOf }: Parts): LogsAnswer {
  const ends = [...catalog.hubs()]
    .filter(({ region }) => region === self.region)
    // Nobody fills a gap in the log of a hub that is gone.
    .map(({ hubId, state }) => [
      hubId,
      Math.min(endOf(hubId, store), isGone(state) ? store.receivedTo(hubId) : Infinity),
    ]);
  const isWhole = (hub: HubId): boolean => hasLogOf(hub) && store.receivedTo(hub) >= endOf(hub, store);
  const missing = [...catalog.directory.census(configured)].filter(
    ([hub, state]) => state === "failed" && !isWhole(hub),
  );
  return { ends: Object.fromEntries(ends), missing: missing.map(([hub]) => hub) };
}

function endOf(hub: HubId, store: Parts["store"]): number {
  return store.rumorsOf(hub).findLast(({ key }) => isClusterKey(key) || isStateKey(key))?.seq ?? 0;
}

/** Returns 503 unless this hub has the logs up to `ends`, and the log of each running hub at all. */
export function lacksLogs(ends: LogEnds, { self, catalog, store }: Parts): Refusal | null {
  const unheard = [...catalog.hubs()].filter(({ state, record }) => state === "alive" && record === null);
  const behind = Object.entries(ends).filter(
    ([hub, end]) => hub !== self.hubId && store.completeTo(hub) < end && catalog.directory.stateOf(hub) !== "left",
  );
  const hubs = new Set([...unheard.map(({ hubId }) => hubId), ...behind.map(([hub]) => hub)]);
  return hubs.size === 0 ? null : incomplete(self.hubId, `has not received all records of ${[...hubs].join(", ")}`);
}

/** Returns 503 if a cluster among these ids is between two owners (REG-98). */
export function lacksMoving(after: string, upTo: string | null, parts: Parts, now: Millis): Refusal | null {
  const { self, catalog, store } = parts;
  // The catalog keeps no trace of an ordinary withdrawal.
  for (const hub of store.hubs())
    for (const { key, body } of store.rumorsOf(hub)) {
      if (body.kind !== "withdrawn" || !isClusterKey(key)) continue;
      const id = key.slice(recordKeys.cluster("").length);
      const lacksSuccessor = (catalog.cluster(id)?.owner ?? hub) === hub;
      if (id > after && (upTo === null || id <= upTo) && lacksSuccessor && isChangingOwner(id, parts, now))
        return incomplete(self.hubId, `awaits the record of ${id} from its new owner`);
    }
  return null;
}

export function incomplete(hub: HubId, cause: string): Refusal {
  const detail = `Hub ${hub} ${cause}, so the backup would be incomplete. Repeat it once mpreg status shows no fault.`;
  return refused(503, "backup_incomplete", detail, { hub_id: hub, synced: false });
}
