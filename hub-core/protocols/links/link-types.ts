/** Options, outbox and events of `Links`. */

import type { NetworkConfig } from "../../base/config/hub-config.ts";
import type { LocalHealth } from "../../base/load/local-health.ts";
import type { DialFailure } from "../../base/machine/outbox.ts";
import type { Random } from "../../base/random.ts";
import type { LevelOf, LogEvent, LogFields } from "../../base/telemetry/log-events.ts";
import type { Metrics } from "../../base/telemetry/metrics.ts";
import type { DurationMs, HubId, HubIdentity, Millis, RegionId, Tier } from "../../base/types.ts";
import type { Leadership } from "../../base/wire/catalog.ts";
import type { Greeted } from "../../base/wire/link-messages.ts";
import type { Message } from "../../base/wire/messages.ts";
import type { RecordKind } from "../../base/wire/record-kind.ts";
import type { VersionRange } from "../../base/wire/versions.ts";

/** An event on a link, which the hub dispatches to its state machines. */
export type LinkEvent =
  | ({ readonly kind: "up" } & Greeted)
  /** `expected` is true if the peer sent a goodbye or we closed the link. */
  | { readonly kind: "down"; readonly peer: HubId; readonly expected: boolean }
  | { readonly kind: "dial-failed"; readonly peer: HubId; readonly reason: DialFailure }
  /** The peer is alive, but is at its link limit or shares no group with us. */
  | { readonly kind: "refused"; readonly peer: HubId; readonly reason: "over-limit" | "not-in-group" }
  /** The peer answered a dial with a valid hello, but the link was not kept. */
  | { readonly kind: "answered"; readonly hub: HubIdentity }
  | { readonly kind: "message"; readonly from: HubId; readonly message: Message };

/** A link as the runner reports it. */
export interface Opened {
  readonly link: LinkId;
  readonly peer: HubId;
  readonly direction: "out" | "in";
  /** The region and tier in the peer's signed token. */
  readonly proof?: PeerProof;
}

/** Link number assigned by the runner, unique until the hub restarts. */
export type LinkId = number;

/** The region and tier from the peer's verified token. `tier` is null if the token has none. */
export interface PeerProof {
  readonly region: RegionId;
  readonly tier: Tier;
}

export interface LinkOutbox {
  openLink(peer: HubIdentity, timeoutMs: DurationMs): void;
  closeLink(link: LinkId, code: number, reason: string): void;
  sendFrame(link: LinkId, bytes: Uint8Array<ArrayBuffer>): void;
  log<E extends LogEvent>(level: LevelOf<E>, event: E, fields?: LogFields): void;
}

export interface LinkContext extends LinkOutbox {
  readonly now: Millis;
  readonly health: LocalHealth;
}

export interface LinksOptions {
  readonly self: HubIdentity;
  readonly incarnation: () => number;
  readonly instance: number;
  readonly versions: VersionRange;
  readonly records: readonly RecordKind[];
  readonly network: NetworkConfig;
  /** Timeout of one dial while this hub is on time, at most the connection timeout. */
  readonly dialTimeoutMs: DurationMs;
  /** How long a peer may be paused without being considered dead. */
  readonly pauseToleranceMs: DurationMs;
  readonly frames: { readonly maxBytes: number; readonly compression: boolean };
  readonly random: Random;
  readonly metrics: Metrics;
  /** Records the bytes sent to and received from a peer. `uncompressed` is the sent size before compression. */
  readonly countBytes: (peer: HubId, sent: number, received: number, uncompressed: number) => void;
  /** Returns the round-trip time to a peer, or undefined if it has not been measured. */
  readonly rttMs: (peer: HubId) => DurationMs | undefined;
  /** True if `hub` shares a group with us, considering its claim to be an acting coordinator. */
  readonly related: (hub: HubIdentity, standsIn: Leadership | null) => boolean;
  /** True if `hub` could be the acting coordinator for a member of one of our groups. */
  readonly mayStandIn: (hub: HubIdentity) => boolean;
  /** Returns the acting coordinator claim that we must present to `hub`, or null if none is needed. */
  readonly standsIn: (hub: HubIdentity) => Leadership | null;
  /** Looks up a hub's identity and address. */
  readonly find: (id: HubId) => HubIdentity | undefined;
}

/** Builds the first message of a link, with our identity and protocol versions. */
export function helloOf({ versions, self, incarnation, instance }: LinksOptions): Message {
  const { oldest: oldestVersion, newest: newestVersion } = versions;
  return { kind: "hello", oldestVersion, newestVersion, hub: self, incarnation: incarnation(), instance };
}
