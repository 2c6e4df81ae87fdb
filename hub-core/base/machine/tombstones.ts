/** The contract between the holders of tombstones (clusters and eventual keys) and `hub-core/catalog/registry/records/confirmations.ts`. */

import type { HubId, Millis } from "../types.ts";
import type { Contribution } from "../wire/state-records.ts";
import type { Context } from "./outbox.ts";

export interface Deletion {
  /** A hash that is the same on every hub. */
  readonly fingerprint: number;
  /** The hub that has a cluster's tombstone in its log. The lean hubs of other regions do not get that tombstone. */
  readonly origin?: HubId;
  /** If set, a hub that has been away since before this time is not waited for. */
  readonly usedSince?: Millis;
}

/** A tombstone that suppresses no record on this hub. */
export interface Settled extends Deletion {
  /** True if this hub wants to remove the tombstone now. */
  readonly isRipe: boolean;
}

export interface TombstoneHolder {
  readonly hasTombstones: boolean;
  /** True once tombstones fill half of their space. Hubs that have left are then not waited for. */
  readonly isCrowded: boolean;
  settled(now: Millis): Iterable<Settled>;
  /** Called after each round, to remove the confirmed tombstones. */
  collect(ctx: Context): void;
}

/** The hubs that cannot confirm a deletion now. */
export interface Awaited {
  readonly failed: readonly HubId[];
  readonly left: readonly HubId[];
}

export interface Confirmer {
  /** Schedules a round, because the holder's tombstones have changed. */
  changed(now: Millis): void;
  isConfirmed(deletion: Deletion, isCrowded?: boolean): boolean;
  /** True if a hub that has left may hold what was deleted. */
  concernsLeftHub(deletion: Deletion): boolean;
  /** True once this hub has every record that its region's lean hubs had when they were asked about the tombstone. */
  speaksForRegion(fingerprint: number): boolean;
  awaited(): Awaited;
}

/** Explains to an operator why tombstones take up space, and how to free it. */
export function adviceOn({ failed }: Awaited): string {
  if (failed.length === 0) return "Deletions free their space within a minute, once every hub has confirmed them.";
  return `Deletions are kept until ${failed.join(", ")} can confirm them. Start each of these hubs, or run "mpreg hubs remove" for one that is gone for good.`;
}

/** The storage that may still hold what was deleted: that of a hub that has left, or only an earlier copy of a disk. */
export type StaleStorage = "left-hub" | "disk-copy";

/** The causal contexts of deleted eventual keys, which a hub keeps after their tombstones have gone. */
export interface PastDeletions {
  guardsAgainst(stale: StaleStorage): boolean;
  of(key: string): Contribution | null;
  store(key: string, deletion: Contribution, stale: StaleStorage, ctx: Context): void;
}
