/** The registry's options, and the components that its other components share. Each of those names the ones that it uses. */
import type { HubConfig } from "../../../base/config/hub-config.ts";
import type { StoredOutcome } from "../../../base/machine/outbox.ts";
import type { Confirmer } from "../../../base/machine/tombstones.ts";
import type { Random } from "../../../base/random.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, HubIdentity, Millis } from "../../../base/types.ts";
import type { RecordChange, RecordKind } from "../../../base/wire/record-kind.ts";
import type { Catalog } from "../merged/catalog.ts";
import type { EarlyWithdrawals } from "../merged/early-withdrawals.ts";
import type { RegionOutlines } from "../merged/outlines.ts";
import type { OwnLog } from "../records/own-log.ts";
import type { RecordStore } from "../records/record-store.ts";
import type { StateReader } from "../records/state-reader.ts";
import type { Assignments, Relayed } from "./assignments.ts";
import type { ClusterTombstones } from "./cluster-tombstones.ts";
import type { DecisionPublisher } from "./decision-publisher.ts";
import type { DeclaredClusters } from "./declared-clusters.ts";
import type { Filtered, Withheld } from "./maintenance-safety.ts";
import type { Occupancy } from "./occupancy.ts";
import type { OwnedClusters } from "./owned-clusters.ts";
import type { Succession } from "./succession.ts";

export interface RegistryOptions {
  readonly self: HubIdentity;
  readonly incarnation: number;
  /** A random number for each start. */
  readonly instance?: number;
  /** Stays the same across restarts, and changes when the hub loses its storage. */
  readonly replica: number;
  /** Sequence numbers below this may have been used before the restart. */
  readonly seqCeiling: number;
  readonly firstStartedAt: Millis;
  /** This hub's stored records, by key. The start empties the map, whose rows take more memory than the records. */
  readonly storedRecords: Map<string, Uint8Array>;
  readonly storedOutcomes: ReadonlyMap<string, StoredOutcome>;
  readonly config: HubConfig;
  /** The hubs that the configuration and storage name. */
  readonly configured: readonly HubIdentity[];
  /** The hubs that shared a group with this one before its start, and had not left. */
  readonly formerPeers: readonly HubIdentity[];
  readonly softwareVersion: string;
  /** Set if the hub's links use an older version than its build has. */
  readonly protocolVersion?: number | undefined;
  readonly random: Random;
  readonly metrics: Metrics;
  /** Receives the records of eventual keys. */
  readonly states: StateReader;
  readonly withheld?: Withheld;
  readonly filtered?: Filtered;
  /** The kinds of record that the hub carries for features, whether or not it runs them. */
  readonly records: readonly RecordKind[];
  /** Called for each change to a record of those kinds, including this hub's own. */
  recordChanged?(change: RecordChange): void;
  isStorageFull?(): boolean;
  readonly relay?: Relayed;
  /** Persists a new sequence number ceiling, in the same step that first uses the reserved numbers. */
  reserveSeq(upTo: number): void;
}

interface Parts extends RegistryOptions {
  readonly store: RecordStore;
  readonly log: OwnLog;
  readonly catalog: Catalog;
  readonly outlines: RegionOutlines;
  readonly earlyWithdrawals: EarlyWithdrawals;
  readonly succession: Succession;
  readonly assignments: Assignments;
  readonly confirmer: Confirmer;
  readonly occupancy: Occupancy;
  readonly tombstones: ClusterTombstones;
  readonly owned: OwnedClusters;
  readonly decisions: DecisionPublisher;
  readonly declared: DeclaredClusters;
  /** This hub takes no clusters while it drains. */
  draining(): boolean;
  hasLogOf(hub: HubId): boolean;
}

/** Nearly every component uses the hub's identity, its configuration, its metrics and the catalog. */
export type Uses<Name extends keyof Parts = never> = Pick<Parts, "self" | "config" | "metrics" | "catalog" | Name>;
