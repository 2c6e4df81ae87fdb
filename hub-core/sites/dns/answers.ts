import type { ClusterId, DurationMs, HubId } from "../../base/types.ts";
import type { DnsSettings } from "../../services/declaration/declaration.ts";
import type { NamespaceFilter } from "../../services/namespace-filter.ts";
import type { DnsRecord } from "./calls.ts";

export type DnsRequest = ({ readonly kind: "dns-list" } & NamespaceFilter) | DnsPause | DnsEntrance;

export interface DnsPause {
  readonly kind: "dns-pause";
  readonly namespace: string;
  /** Default: all hosts of the namespace. */
  readonly host?: string | undefined;
  readonly paused: boolean;
}

/** A node describes its public entrance to its own hub. Repeating it costs nothing. */
export interface DnsEntrance {
  readonly kind: "dns-entrance";
  readonly addresses: readonly string[];
  /** The hosts for which it has a certificate. */
  readonly ready: readonly string[];
  readonly leaving: boolean;
}

export interface DnsAnswers {
  "dns-list": DnsList;
  "dns-pause": DnsList;
  "dns-entrance": Clearance;
}

/** Describes how soon DNS will send no more visitors to a server. */
export interface Clearance {
  /** Null while a record names it. Then the rest of the TTL, and then 0. */
  readonly clear_in_ms: DurationMs | null;
  /** The reason why waiting will not remove the record, or null. */
  readonly stays: string | null;
}

export const DNS_STATES = ["unread", "in_sync", "changing", "paused", "failing"] as const;
export const ADDRESS_STATES = ["up", "unconfirmed", "recovering", "down", "drained"] as const;

export type ShownRecord = Pick<DnsRecord, "type" | "value">;

export interface DnsAddress extends ShownRecord, Clearance {
  /** Exactly one of the two is set. */
  readonly cluster_id: ClusterId | null;
  readonly hub_id: HubId | null;
  readonly state: (typeof ADDRESS_STATES)[number];
  readonly reason: string;
}

export interface DnsHost {
  readonly namespace: string;
  readonly host: string;
  readonly delivery: "proxy" | "dns";
  readonly provider: DnsSettings["provider"];
  readonly ttl_ms: DurationMs;
  readonly state: (typeof DNS_STATES)[number];
  /** The provider's error, or why the wanted records are not simply the healthy ones. Usually empty. */
  readonly detail: string;
  readonly wanted: readonly ShownRecord[];
  readonly published: readonly ShownRecord[];
  readonly addresses: readonly DnsAddress[];
  /** The newest comes first. */
  readonly changes: readonly {
    readonly at: string;
    readonly hub_id: HubId;
    readonly records: readonly ShownRecord[];
    readonly reason: string;
  }[];
}

export interface DnsList {
  readonly hosts: readonly DnsHost[];
}

/** The hosts whose records the hubs would begin to keep after an apply. It contains secrets. */
export interface TakeOver {
  readonly settings: DnsSettings;
  /** `records` are all that the hubs may publish. */
  readonly hosts: readonly { readonly host: string; readonly records: readonly ShownRecord[] }[];
  /** The hosts that would move to nodes without their certificate. */
  readonly uncertified?: readonly string[];
}

/** A host of a take-over, after the edge has read its records. */
export interface TakenOver {
  readonly host: string;
  /** Null if the provider did not list them. */
  readonly present: readonly ShownRecord[] | null;
  readonly candidates: readonly ShownRecord[];
}

/** A host without records has nothing to lose. */
export function needsConfirmation(taken: readonly TakenOver[] = []): boolean {
  return taken.some(({ present }) => present?.length !== 0);
}
