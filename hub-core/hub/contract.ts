/**
 * The contract between a Hub and its runner (the Durable Object or the simulator).
 *
 * For each batch of effects that `step` returns, the runner must do the following, in order:
 * 1. Store all `persist` effects atomically.
 * 2. Only then perform `send`, `reply`, `open-link`, `close-link`, `check` and the features' effects.
 * 3. Arm timers. `set-timer` replaces a timer of the same name. Firing late, early or twice is harmless.
 *
 * Each `open-link` results in one `link-opened` or `dial-failed`, unless a later one to the same peer supersedes it.
 * A runner may also dial by itself, to replace a link with a cheaper one. It reports only the success of such a dial.
 * Events reach `step` one at a time. `now` may jump forward, but goes back only across a restart.
 */

import type { Caller } from "../base/caller.ts";
import type { HubConfig } from "../base/config/hub-config.ts";
import type { Priority } from "../base/load/priorities.ts";
import type { Added } from "../base/machine/feature-types.ts";
import type {
  Check,
  CheckOutcome,
  DialFailure,
  StoredCounts,
  StoredIdentity,
  StoredLog,
  StoredOutcome,
  StoredRecords,
  StoredWrite,
} from "../base/machine/outbox.ts";
import type { Reply } from "../base/problem.ts";
import type { LogEvent, LogFields, LogLevel } from "../base/telemetry/log-events.ts";
import type { ClusterId, DurationMs, GroupId, HubId, HubIdentity, Millis } from "../base/types.ts";
import type { DataCentre } from "../base/wire/catalog.ts";
import type { RecordKind } from "../base/wire/record-kind.ts";
import type { LinkId, Opened, PeerProof } from "../protocols/links/index.ts";
import type { AnyFeature } from "./feature.ts";
import type { Request } from "./requests/requests.ts";

export type { CheckOutcome, DialFailure, LinkId, PeerProof, StoredLog };

export type TimerName = string;

export interface LinkFrame {
  readonly link: LinkId;
  readonly bytes: Uint8Array;
}

export type HubEvent =
  | Added<"event">
  /** `kept` lists the peers whose sockets survived hibernation. A `link-opened` event follows for each. */
  | { readonly kind: "start"; readonly kept?: readonly HubId[] }
  /** The runner has already authenticated `peer` by its signed token. */
  | ({ readonly kind: "link-opened" } & Opened)
  | { readonly kind: "link-closed"; readonly link: LinkId }
  | { readonly kind: "dial-failed"; readonly peer: HubId; readonly reason: DialFailure }
  /** `following` are the frames that arrived with this one, on any link. One step for all saves most frames in reply. */
  | ({ readonly kind: "frame"; readonly following?: readonly LinkFrame[] } & LinkFrame)
  | { readonly kind: "timer"; readonly timer: TimerName; readonly token: number }
  | { readonly kind: "checked"; readonly clusterId: ClusterId; readonly token: number; readonly outcome: CheckOutcome }
  /** Provides addresses of other hubs from an external source, such as an operator. */
  | { readonly kind: "introduce"; readonly hubs: readonly HubIdentity[] }
  /** The runner has found out where the platform runs the hub. */
  | { readonly kind: "located"; readonly dataCentre: DataCentre }
  /** Reports free storage. `shortage` is null if there is space, otherwise a clause that starts the error message. */
  | { readonly kind: "storage"; readonly shortage: string | null }
  /** A batch of client requests. Their consensus writes are appended to the log together. */
  | {
      readonly kind: "requests";
      readonly asked: readonly IncomingRequest[];
      /** How long a heartbeat or a renewal waits at present before it gets here. */
      readonly delayMs?: DurationMs;
      /** The class of each request that the runner has refused since the last batch. */
      readonly shed?: readonly Priority[];
    };

export interface IncomingRequest {
  /** The `reply` effect carries the same id. */
  readonly id: string;
  readonly request: Request;
  /** Absent if the edge did not identify the caller. */
  readonly caller?: Caller;
}

export type Effect =
  | Added<"effect">
  | { readonly kind: "persist"; readonly write: StoredWrite }
  | { readonly kind: "send"; readonly link: LinkId; readonly bytes: Uint8Array<ArrayBuffer> }
  | { readonly kind: "open-link"; readonly peer: HubIdentity; readonly timeoutMs: DurationMs }
  | { readonly kind: "close-link"; readonly link: LinkId; readonly code: number; readonly reason: string }
  | { readonly kind: "set-timer"; readonly timer: TimerName; readonly at: Millis; readonly token: number }
  | { readonly kind: "check"; readonly check: Check }
  | { readonly kind: "recall-agent"; readonly clusterId: string }
  | { readonly kind: "reply"; readonly id: string; readonly reply: Reply }
  | {
      readonly kind: "log";
      readonly level: LogLevel;
      readonly event: LogEvent;
      readonly fields: LogFields;
    };

/** The cause and time of the hub's last crash, as reported by its runner. */
export interface Crash {
  readonly cause: "storage" | "defect";
  readonly at: Millis;
}

/** State that must survive an eviction. A hub stores only its own records and fetches the others from its peers. */
export interface StoredState {
  readonly identity: StoredIdentity | null;
  /** In today's format, which `migrateRecords` returns. */
  readonly records: StoredRecords;
  /** Previously known hubs, which are redialled at startup. */
  readonly peers: readonly HubIdentity[];
  /** Responses to writes by Idempotency-Key, in any order. */
  readonly outcomes: ReadonlyMap<string, StoredOutcome>;
  readonly logs: ReadonlyMap<GroupId, StoredLog>;
  /** Saved metric counters, if any. */
  readonly counts?: StoredCounts | null;
  /** The highest record number in the audit archive. Null if the archive has just been created. */
  readonly archivedUpTo?: number | null;
  /** True if the runner knows that the hub's earlier storage was lost. */
  readonly isLost?: boolean;
}

export interface HubOptions {
  readonly config: HubConfig;
  readonly features: readonly AnyFeature[];
  /** The kinds of record of absent features that peers run. A record has no length, so relaying it needs its codec. */
  readonly relays: readonly RecordKind[];
  readonly stored: StoredState;
  /** Seed for all of the hub's randomness. */
  readonly seed: number;
  readonly softwareVersion: string;
  /** Build id, if the deployment provides one. */
  readonly build?: string | undefined;
  /** Caps the wire protocol version during a rolling update. Defaults to the newest version. */
  readonly protocolVersion?: number;
  readonly crashed?: Crash | null;
}
