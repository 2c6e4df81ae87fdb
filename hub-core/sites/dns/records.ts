/** The records with which hubs keep public DNS records without a quorum. They contain no secret. */
import { bool, type Decoded, list, nullable, oneOf, type StructOf, struct, text, uint } from "../../base/wire/codec.ts";
import { type RecordOf, recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../../services/record-rules.ts";

/** The number of hosts in the whole federation, because a failover must stay far below the provider's rate limit. */
export const DNS_SLOTS = 50;
export const MAX_VALUES = 32;
export const MAX_CHANGES = 8;
export const MAX_NODE_ADDRESSES = 4;
export const FINDING_BYTES = 120;
export const REASON_BYTES = 300;

const id = text(128);
const name = text(255);
const values = list(name, MAX_VALUES);

/** One hub's result of one probe. */
const finding = struct({
  probe: uint,
  state: oneOf(["passing", "failing", "recovering"]),
  hasPassed: bool,
  /** The number of recent returns, each of which doubles the wait before the next. */
  flaps: uint,
  detail: text(FINDING_BYTES),
});
export type Finding = Decoded<typeof finding>;

/** The last known state at the provider. */
const published = struct({
  revision: uint,
  values,
  ttlMs: uint,
  /** True if no hub is known to have written the values. */
  isForeign: bool,
  /** The hashes of removed values that resolvers may still have. */
  cached: list(struct({ value: uint, since: uint, ttlMs: uint }), MAX_VALUES),
  changes: list(struct({ at: uint, hubId: id, values, reason: text(REASON_BYTES) }), MAX_CHANGES),
});
export type Published = Decoded<typeof published>;

const flag = struct({ revision: uint, isOn: bool });
export type Flag = Decoded<typeof flag>;

const report = {
  namespace: id,
  host: name,
  findings: list(finding, MAX_VALUES),
  /** After a restart, a hub lacks the records of peers that are away. It must still know their addresses and drains. */
  targets: list(struct({ server: id, value: name, drain: nullable(id) }), MAX_VALUES),
  /** The reason why this hub cannot use the provider. */
  fault: nullable(text(REASON_BYTES)),
  // Each of the following fields takes its highest revision among all hubs.
  published: nullable(published),
  pause: flag,
  providerAlert: flag,
  entranceAlert: flag,
};
export type HostReport = StructOf<typeof report>;

/** A hub reuses its slots. A free one has no report. */
export const dnsRecord = recordKind({
  ...USUAL_RULES,
  name: "dns",
  tag: 30,
  since: 17,
  key: { prefix: "dns/", slots: DNS_SLOTS },
  priority: "urgent",
  // Lost findings would hide the hub's new ones. The other observers have copied the pause.
  isVoidIfLost: true,
  fields: { slot: uint, report: nullable(struct(report)) },
});

const entrance = {
  addresses: list(name, MAX_NODE_ADDRESSES),
  /** The hashes of the hosts for which the node has a certificate. */
  ready: list(uint, DNS_SLOTS),
  leaving: bool,
};
export type Entrance = StructOf<typeof entrance>;

export const entranceRecord = recordKind({
  ...USUAL_RULES,
  name: "entrance",
  tag: 31,
  since: 17,
  key: "entrance",
  priority: "urgent",
  isVoidIfLost: true,
  fields: entrance,
});

export const DNS_RECORDS = [dnsRecord, entranceRecord] as const;
export type GossipedDnsRecord = RecordOf<(typeof DNS_RECORDS)[number]>;
