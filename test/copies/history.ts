/** The record of changes, faults and answers. Times are in milliseconds of the simulation, without clock errors. */

export type ItemKind = "route" | "flag" | "token" | "site";

/** A route or a site has the address of its only cluster, and a token has "revoked". Null stands for an absent item. */
export type Value = string | null;

export interface Item {
  readonly kind: ItemKind;
  readonly name: string;
}

/** The hubs' value of an item has changed. A write that had to be repeated is one change. */
export interface ItemChange extends Item {
  readonly value: Value;
  readonly cause: "write" | "restore" | "rewind" | "redeployment";
  readonly start: number;
  /** When every hub outside an outage had the value. A revocation counts from its acknowledgement. */
  reached: number;
}

export interface Reading extends Item {
  readonly isolate: string;
  readonly dataCentre: string;
  /** The region whose script the isolate runs. Empty for the site's script. */
  readonly region: string;
  /** The readings of one visit follow each other. */
  readonly visit: number;
  readonly start: number;
  readonly end: number;
  /** Undefined after an error. */
  readonly value: Value | undefined;
  readonly error?: string;
  readonly isSynced?: boolean;
  readonly hasWaitedForHub?: boolean;
}

export interface HubFault {
  readonly kind: "region out" | "region cut off" | "all hubs out" | "rewind" | "redeployment";
  readonly detail: string;
  readonly start: number;
  /** The same as the start for a rewind and a redeployment. */
  end: number;
  /** When all hubs had a quorum again, and had caught up. */
  settled: number;
}

/** KV, the caches or the isolates were replaced. */
export interface Rollback {
  readonly at: number;
  readonly detail: string;
  readonly affectsKv: boolean;
  /** The copies have the form of 0.5.0, which does not say since when hubs have had a lower revision. */
  readonly isToRelease?: boolean;
}

export interface ClockStep {
  readonly dataCentre: string;
  readonly at: number;
  /** How far the clock is ahead from now on. */
  readonly errorMs: number;
}

export interface ScheduledRun {
  readonly region: string;
  readonly start: number;
  readonly end: number;
}

/** Visitors of one isolate have named many flags and services. The counts are those of its whole data centre. */
export interface Flood {
  readonly dataCentre: string;
  readonly start: number;
  end: number;
  /** Whether the names are those of services, and the catalog is so large that isolates load each service by itself. */
  readonly loadsServices?: boolean;
  hubCalls: number;
  kvWrites: number;
}

export interface History {
  /** The documented greatest age of each kind, which depends on the federation file. */
  readonly greatestAgeMs: Readonly<Record<ItemKind, number>>;
  /** Each list is in the order of its starts. */
  readonly changes: ItemChange[];
  readonly readings: Reading[];
  readonly faults: HubFault[];
  readonly rollbacks: Rollback[];
  readonly clockSteps: ClockStep[];
  readonly runs: ScheduledRun[];
  readonly floods: Flood[];
}

export function emptyHistory(greatestAgeMs: History["greatestAgeMs"]): History {
  return { greatestAgeMs, changes: [], readings: [], faults: [], rollbacks: [], clockSteps: [], runs: [], floods: [] };
}

export function isSameItem(one: Item, other: Item): boolean {
  return one.kind === other.kind && one.name === other.name;
}
