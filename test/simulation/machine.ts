/** The simulator's interface to a hub: `step`, and read access for the invariants. */

import type { Exported } from "../../hub-core/apply/answers.ts";
import type { HubConfig, Splits } from "../../hub-core/base/config/hub-config.ts";
import type { CatalogView } from "../../hub-core/base/machine/catalog-view.ts";
import type { DurationMs, GroupId, HubId, Millis } from "../../hub-core/base/types.ts";
import type { MemberState, Rumor, RumorStore } from "../../hub-core/base/wire/catalog.ts";
import type { Configuration, Replica } from "../../hub-core/base/wire/log.ts";
import type { Effect, HubEvent, StoredState } from "../../hub-core/hub/contract.ts";
import type { EventualValue } from "../../hub-core/protocols/state/index.ts";
import type { IncidentAnswer } from "../../hub-core/services/incidents/index.ts";
import type { FeedAnswer } from "../../hub-core/services/store/feed.ts";

export interface Machine {
  step(event: HubEvent, now: Millis): Effect[];
}

export interface MachineOptions {
  readonly config: HubConfig;
  readonly stored: StoredState;
  readonly seed: number;
  readonly softwareVersion: string;
  /** Null: the newest this build speaks. */
  readonly protocolVersion: number | null;
}

export interface MemberView {
  readonly hubId: HubId;
  readonly state: MemberState;
  readonly incarnation: number;
}

/** A limit and how much of it is in use. */
export interface Usage {
  readonly name: string;
  readonly used: number;
  readonly max: number;
}

export interface Versions {
  readonly logs: number;
  readonly members: number;
}

/** One group as one hub sees it. */
export interface GroupView {
  /** The hub's own: a refutation raises it in the group where it was needed. */
  readonly incarnation: number;
  readonly others: readonly MemberView[];
}

/** One group's consensus as one hub has it in memory. */
export interface ReplicaView {
  readonly group: GroupId;
  /** 0: it has no log of the group. */
  readonly lineage: number;
  readonly role: "leader" | "candidate" | "follower";
  readonly term: number;
  readonly votedFor: Replica | null;
  readonly leader: HubId | null;
  readonly configuration: Configuration;
  readonly lastIndex: number;
  readonly commit: number;
  readonly applied: number;
  /** Hash of the state at index `applied`. */
  readonly hash: number;
  /** True while the replica is quiesced. */
  readonly quiet: boolean;
}

/** A group that a hub takes itself to coordinate. */
export interface Office {
  readonly group: GroupId;
  readonly term: number;
  /** By its own clock. */
  readonly since: Millis;
}

export interface Insight {
  readonly groups: ReadonlyMap<GroupId, GroupView>;
  readonly catalog: CatalogView;
  readonly coordinates: readonly Office[];
  readonly store: RumorStore;
  /** True while the hub lacks the details of other regions. */
  readonly isLean: boolean;
  /** True if the hub keeps only the outline of this origin's log. */
  hasOutlineOf(origin: HubId): boolean;
  /** Returns the hub's copy of a log, or of its outline. */
  logOf(origin: HubId): readonly Rumor[];
  /** Returns the origins whose logs changed after `version`, or null if that history is no longer kept. */
  logsChangedSince(version: number): readonly HubId[] | null;
  queues(): readonly Usage[];
  readonly state: StateInsight;
  /** Returns the splits that the hub gives to edges. */
  splits(): Splits;
  /** Returns what an edge of the hub gives to site Workers, or null while that is incomplete. */
  siteFeed(): FeedAnswer | null;
  sitesFile(namespace: string): Exported | undefined;
  /** Returns the incidents as the API lists them, or null if the hub lacks that feature. */
  incidents(): readonly IncidentAnswer[] | null;
}

/** Eventual state as a hub has it. */
export interface StateInsight {
  /** Returns the keys that have a value. */
  keys(): readonly string[];
  read(key: string): EventualValue | undefined;
  /** Returns how far the hybrid clock is ahead of the wall clock, and the allowed maximum. */
  clockAhead(now: Millis): { readonly ms: DurationMs; readonly max: DurationMs };
}

/** How to make a machine, and how to look inside one. */
export interface MachineKind<M extends Machine = Machine> {
  create(options: MachineOptions, now: Millis): M;
  /** Null when there is nothing to see. */
  inspect(machine: M): Insight | null;
  /** Returns one hub's view of another's state, or undefined if it does not know that hub. */
  opinion(machine: M, about: HubId): MemberState | undefined;
  /** Rumors received so far, and how many of them were known already. */
  gossip(machine: M): { readonly received: number; readonly duplicates: number };
  /** Counters of log and member changes. Invariants skip their checks while these are unchanged. */
  versions(machine: M): Versions;
  /** Cheap enough to ask after every step, as is what follows. */
  usage(machine: M): readonly Usage[];
  replicas(machine: M): readonly ReplicaView[];
  /** Messages of consensus that went by way of a third hub. */
  relayed(machine: M): number;
  /** Returns the hub's view of a proposal, or undefined if it is unknown. */
  proposal(machine: M, group: GroupId, proposalId: string): unknown;
}
