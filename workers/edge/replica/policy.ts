/** The decisions in which an edge with `proxy.edge_freshness` differs from one without it. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { HubClient, Search } from "./sources.ts";

/** Describes a request that is about to read the replica. */
export interface ReplicaRead {
  /** The request's own limit on the mirror's age. */
  readonly maxAgeMs: DurationMs | null;
  /** Whether the mirror has the services that the request reads. */
  readonly isCovered: boolean;
  /** Whether no earlier request has needed the catalog. */
  readonly isFirst: boolean;
}

export interface SyncPolicy extends SyncerHooks {
  /** Whether the isolate has got its replica from a source that counts as a hub's answer. */
  readonly hasAnswer: boolean;
  /** The age that the mirror has because the policy saves calls. */
  lagMs(now: Millis): DurationMs;
  /** Whether the revocations need a sync of their own, because their lease has ended. */
  isRenewalDue(now: Millis): boolean;
  /** Starts or plans the sync that a read causes. Returns a promise only if the request should wait for it. */
  refresh(client: HubClient, read: ReplicaRead, now: Millis): Promise<unknown> | null;
  /** Starts a sync that an answer depends on. It ignores the slot, unless the last sync has failed. */
  startEarly(client: HubClient, now: Millis): void;
  /** Makes sure that a sync follows in the next slot, because hubs have to answer requests until then. */
  hurry(client: HubClient): void;
  /** Plans the sync that delivers the metrics of a request that has ended. */
  afterRequest(client: HubClient, now: Millis): void;
}

/** The part of a policy that the `Syncer` uses. */
export interface SyncerHooks {
  /** The age at which requests wait for a newer catalog. */
  readonly maxAgeMs: DurationMs;
  /** Plans a call to a hub after this delay, or in the first slot after it. */
  callAfter(client: HubClient, afterMs: DurationMs): void;
  /** A call to a hub begins, which replaces the planned one. */
  beforeCall(): void;
  /** The search that the policy prefers for a call. */
  search(now: Millis): Search;
  /** The pause after a call that no hub has answered. `failures` counts the earlier ones in a row. */
  pauseAfterFailure(failures: number): DurationMs;
  /** A call has ended. Returns the work that passes its result on to other isolates, if there is any. */
  afterCall(wasAnswered: boolean): Promise<void> | null;
  /** Forgets all planned times, because the clock has stepped back. */
  reset(): void;
}
