/**
 * The three checks of `GET /health`. "Degraded" means that the hub still serves requests despite a problem. "Unhealthy"
 * means that it should get no traffic. A hub that is configured to be alone is healthy.
 */

import { describeMissing } from "../../base/missing-records.ts";
import type { DurationMs, HubId, Millis, RegionId, Tier } from "../../base/types.ts";
import { TOO_OLD } from "../../base/wire/versions.ts";
import type { Group } from "../group.ts";
import type { Hub } from "../hub.ts";

export type HealthParts = Pick<
  Hub,
  | "agreement"
  | "build"
  | "catchUp"
  | "clonedAt"
  | "crashed"
  | "decisions"
  | "departure"
  | "groups"
  | "links"
  | "missingHubs"
  | "otherGlobal"
  | "registry"
  | "self"
  | "softwareVersion"
  | "splitGroups"
  | "startedAt"
  | "storage"
>;

export type CheckStatus = "healthy" | "degraded" | "unhealthy";

export interface HealthCheck {
  readonly status: CheckStatus;
  readonly details: string;
}

export interface Health {
  readonly status: CheckStatus;
  readonly node_id: HubId;
  readonly region: RegionId;
  readonly hub_tier: Tier;
  readonly version: string;
  readonly build: string | null;
  readonly uptime_ms: number;
  readonly draining: boolean;
  /** Present if the hub's region was removed from the federation. */
  readonly removed?: true;
  /** False after a start, until the hub has received the other hubs' records. */
  readonly synced: boolean;
  /** Present if the hub has stopped waiting without the records of these hubs. */
  readonly missing_hubs?: readonly HubId[];
  readonly checks: {
    readonly gossip_protocol: HealthCheck;
    readonly membership_protocol: HealthCheck;
    readonly consensus_manager: HealthCheck;
  };
}

/** A queue this full will soon drop bulk rumors. */
const NEARLY_FULL = 0.8;
/** Faults without a clear end are reported for this long after they were last seen. */
const REPORTED_FOR_MS: DurationMs = 300_000;
/** A clone that goes on competing is seen again every ten seconds (SWIM-15). */
const CLONE_REPORTED_FOR_MS: DurationMs = 30_000;
const PAUSE_REPORTED_FOR_MS: DurationMs = 10_000;

interface Fault {
  readonly status: Exclude<CheckStatus, "healthy">;
  readonly message: string;
}

export function healthOf(hub: HealthParts, now: Millis): Health {
  const checks = hub.departure.state === "left" ? GONE : checksOf(hub, now);
  return {
    status: worst(Object.values(checks)),
    node_id: hub.self.hubId,
    region: hub.self.region,
    hub_tier: hub.self.tier,
    version: hub.softwareVersion,
    build: hub.build,
    uptime_ms: now - hub.startedAt,
    draining: hub.registry.draining || hub.departure.state !== "running",
    ...(hub.decisions.exclusion() && { removed: true }),
    synced: hub.catchUp.isSynced(now),
    ...(hub.missingHubs.all.length > 0 && { missing_hubs: hub.missingHubs.all }),
    checks,
  };
}

const LEFT: HealthCheck = { status: "unhealthy", details: "left, until it is started again" };
const GONE: Health["checks"] = { gossip_protocol: LEFT, membership_protocol: LEFT, consensus_manager: LEFT };

function checksOf(hub: HealthParts, now: Millis): Health["checks"] {
  return {
    gossip_protocol: verdict(
      [...unreadableFaults(hub, now), ...storeFaults(hub), ...gossipFaults(hub)],
      [...hub.groups.map(gossipNote), ...missingNotes(hub)],
    ),
    membership_protocol: verdict(membershipFaults(hub, now), hub.groups.map(membershipNote)),
    consensus_manager: verdict(consensusFaults(hub, now), consensusNotes(hub, now)),
  };
}

function verdict(faults: readonly Fault[], notes: readonly string[]): HealthCheck {
  return { status: worst(faults), details: [...faults.map(({ message }) => message), ...notes].join("; ") };
}

function worst(all: readonly { readonly status: CheckStatus }[]): CheckStatus {
  const found = all.map(({ status }) => status);
  return found.includes("unhealthy") ? "unhealthy" : found.includes("degraded") ? "degraded" : "healthy";
}

const secondsSince = (at: Millis, now: Millis): string => `${Math.round((now - at) / 1_000)} s ago`;

// ── Gossip ───────────────────────────────────────────────────────────────────────────────────────────────────────────

/** Reports undecodable frames. No other check would notice them, because the link stays open. */
function unreadableFaults({ links: { unreadable } }: Pick<Hub, "links">, now: Millis): Fault[] {
  if (unreadable === null || now - unreadable.at >= REPORTED_FOR_MS) return [];
  const message = `a frame received from ${unreadable.peer} ${secondsSince(unreadable.at, now)} cannot be read. Check that the two builds are compatible`;
  return [{ status: "degraded", message }];
}

function storeFaults({ registry: { backlog, lacksRecords } }: Pick<Hub, "registry">): Fault[] {
  const messages = [
    lacksRecords &&
      "this hub lacks records, because its store or its parent's is full. Remove clusters or eventual keys",
    backlog && `tombstones fill half of their space. ${backlog}`,
  ];
  return messages.flatMap((message) => (message ? { status: "degraded", message } : []));
}

function gossipFaults(hub: HealthParts): Fault[] {
  return hub.groups.flatMap((group): Fault[] => {
    const { id, gossip } = group;
    const { overdue } = gossip.stats();
    const filled = gossip.longestQueue / gossip.queueLimit;
    const faults: Fault[] = [];
    if (filled >= 1) faults.push({ status: "unhealthy", message: `${id}: a queue is full` });
    else if (filled >= NEARLY_FULL) faults.push({ status: "degraded", message: `${id}: a queue is nearly full` });
    if (overdue > 0) faults.push({ status: "degraded", message: `${id}: ${overdue} rumors are not confirmed in time` });
    if (isCutOff(hub, group)) faults.push({ status: "degraded", message: `${id}: gossip reaches no peer` });
    return faults;
  });
}

/** This is no fault of the hub, because an update waits for healthy hubs and must be possible while a region is down. */
function missingNotes({ missingHubs: { all } }: Pick<Hub, "missingHubs">): string[] {
  return all.length > 0 ? [describeMissing(all)] : [];
}

function gossipNote({ id, gossip }: Group): string {
  const { queue_depth, peers } = gossip.stats();
  return `${id}: ${peers.length} peers, ${queue_depth} rumors queued`;
}

// ── Membership ───────────────────────────────────────────────────────────────────────────────────────────────────────

function membershipFaults(hub: HealthParts, now: Millis): Fault[] {
  const faults = [...refusalFaults(hub), ...tooOldFaults(hub, now), ...otherGlobalFaults(hub, now)];
  const { clonedAt, groups } = hub;
  if (clonedAt !== null && now - clonedAt < CLONE_REPORTED_FOR_MS) {
    const message = `another instance of ${hub.self.hubId} was seen ${secondsSince(clonedAt, now)}`;
    faults.push({ status: "unhealthy", message });
  }
  if (hub.decisions.exclusion())
    faults.push({ status: "degraded", message: `region ${hub.self.region} was removed from the federation` });
  const cutOff = groups.filter((group) => isCutOff(hub, group));
  if (cutOff.length > 0) {
    // An isolated hub of one group can still serve its cached data. A hub that should bridge two groups and reaches
    // neither is useless.
    const status = cutOff.length === groups.length && groups.length > 1 ? "unhealthy" : "degraded";
    faults.push({ status, message: `no link to anyone in ${cutOff.map(({ id }) => id).join(", ")}` });
  }
  const pausedAt = Math.max(...groups.map(({ membership }) => membership.pausedAt));
  if (now - pausedAt < PAUSE_REPORTED_FOR_MS)
    faults.push({ status: "degraded", message: `this hub was paused until ${secondsSince(pausedAt, now)}` });
  return faults;
}

/** The other checks would show such a peer as merely failed. */
function tooOldFaults({ links: { tooOld } }: Pick<Hub, "links">, now: Millis): Fault[] {
  if (tooOld === null || now - tooOld.at >= REPORTED_FOR_MS) return [];
  return [{ status: "degraded", message: `${tooOld.peer} ${TOO_OLD}` }];
}

/** A hub that was refused receives no catalog, so no client should be sent to it. */
function refusalFaults({ groups }: Pick<Hub, "groups">): Fault[] {
  return groups.flatMap(({ id, role, parent, membership }): Fault[] => {
    const refusal = role === "up" ? membership.status().refusal : null;
    if (refusal === null) return [];
    const setting = id === "global" ? "max_regional_hubs" : "max_child_hubs";
    const message = `${parent} refused this hub because its limits.${setting} of ${refusal.limit} is reached. Raise that limit, or shut down another hub below it`;
    return [{ status: "unhealthy", message }];
  });
}

function otherGlobalFaults({ otherGlobal }: Pick<Hub, "otherGlobal">, now: Millis): Fault[] {
  if (otherGlobal === null || now - otherGlobal.at >= REPORTED_FOR_MS) return [];
  const { hubId } = otherGlobal;
  const message = `${hubId} is a global hub too, and a federation has only one. To join it, delete this hub's state and start it with --hub-tier regional --parent-hub ${hubId}`;
  return [{ status: "degraded", message }];
}

function membershipNote({ id, membership }: Group): string {
  const { alive, suspect, failed } = membership.counts();
  return `${id}: ${alive} alive, ${suspect} suspect, ${failed} failed`;
}

/** True if the group should have other members but we have no link to a live one. */
function isCutOff(
  hub: Pick<Hub, "agreement" | "decisions" | "links" | "self">,
  { id, membership, role }: Group,
): boolean {
  const others = membership.members().filter(({ identity }) => identity.hubId !== hub.self.hubId);
  // The parent's region may have been removed, together with all others.
  const voters =
    id === "global" && hub.decisions.removed.size > 0 ? hub.agreement.of(id)?.raft.state.configuration.voters : [];
  const isLast = voters?.length === 1 && voters[0]?.hubId === hub.self.hubId;
  const expected = role === "up" && !isLast ? hub.self.parent !== null : others.some(({ state }) => state !== "left");
  return (
    expected &&
    !others.some(({ identity, state }) => state !== "failed" && state !== "left" && hub.links.connected(identity.hubId))
  );
}

// ── Consensus ────────────────────────────────────────────────────────────────────────────────────────────────────────

const LOST = "this hub has lost its data, and no other hub has given it back yet";

/** Apart from a split, consensus faults only degrade the hub. Stale reads still work, and writes report their errors. */
function consensusFaults(hub: Pick<Hub, "agreement" | "crashed" | "splitGroups" | "storage">, now: Millis): Fault[] {
  const faults = hub.agreement.all().flatMap((consensus): Fault[] => {
    const { role, cannot_write: cause } = consensus.status(now);
    const message = (what: string): Fault => ({ status: "degraded", message: `${consensus.group}: ${what}` });
    const split = hub.splitGroups.faultOf(consensus);
    if (split) return [{ ...message(split), status: "unhealthy" }];
    if (cause === undefined) return consensus.obstacle ? [message(consensus.obstacle)] : [];
    const loss = role === "none" && hub.storage.isLost ? [message(LOST)] : [];
    return [...loss, message(`${cause}. Until then, this hub cannot write to the group`)];
  });
  const { crashed, storage } = hub;
  if (storage.shortage !== null)
    faults.push({ status: "degraded", message: `${storage.shortage}, and writes are refused` });
  if (crashed?.cause === "storage" && now - crashed.at < REPORTED_FOR_MS)
    faults.push({
      status: "degraded",
      message: `storage failed ${secondsSince(crashed.at, now)}, and the hub restarted`,
    });
  return faults;
}

function consensusNotes(hub: Pick<Hub, "agreement">, now: Millis): string[] {
  return hub.agreement.all().flatMap((consensus) => {
    const { role, leader, term, quorum } = consensus.status(now);
    if (role === "none") return [];
    const led = leader === null ? "no leader" : `leader ${leader}`;
    const votes = `${quorum.have} ${quorum.have === 1 ? "vote" : "votes"} (${quorum.need} needed)`;
    return [`${consensus.group}: ${role}, ${led}, term ${term}, ${votes}`];
  });
}
