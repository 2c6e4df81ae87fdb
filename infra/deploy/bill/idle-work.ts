/**
 * Models the billable work of an idle hub per hour, from its profile, group sizes, latencies and health checks. `npm
 * run bench -- hub-hours` compares the model with counts from the real runtime.
 */
import type { Federation, HubWork } from "../../../hub-core/base/config/index.ts";
import { profileValues } from "../../../hub-core/base/config/resolve-settings.ts";
import { roundTripMs } from "../../../hub-core/base/config/round-trips.ts";
import { KEEP_COUNTS_EVERY_MS, MAX_CHECKS_AT_ONCE } from "../../../hub-core/base/machine/outbox.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { ORDINARY } from "../../../hub-core/services/files/cluster-shape.ts";

export type BilledProfile = "responsive" | "economy";
type FederationHub = Federation["hubs"][number];

const HOUR_MS = 3_600_000;
/** Maximum links of a hub within one group. Smaller groups are fully meshed. */
const MOST_LINKS = 7;
/** Watchdog alarms per hour of a Durable Object that never hibernates. */
const SAFETY_NETS = 60;
/** Average cost of one link renewal at each end. Only one end stores the token, hence the fractions. */
const RENEWAL = { requests: 2.5, rows: 1.5 } as const;
/**
 * Fraction of link renewals in which a hub reaches its call depth limit and needs an extra alarm to continue (REST-4).
 */
const ALARMS_PER_RENEWAL = 0.15;
/** Processing time of one exchange between two hubs, excluding network latency. */
const TURN_MS: DurationMs = 20;
/** Duration of one health check of a nearby cluster, including the connection setup. */
const CHECK_MS: DurationMs = 50;
/** Round trips per request to another region: one to reopen the idle connection, and one for the request. */
const TRIPS = 2;

/** Estimates an idle hub's billable work per hour. `clusters` is the number of clusters that the hub owns. */
export function idleWork(
  federation: Federation,
  hub: FederationHub,
  profile: BilledProfile,
  clusters = clustersOf(federation, hub),
  like = ORDINARY,
): HubWork {
  const groups = groupsOf(federation, hub);
  const { network, registry } = profileValues(profile);
  if (network.restMs === 0) return awake(groups, profile);
  const work = resting(federation, hub, groups, profile);
  const urls = clusters * like.checks;
  const everyMs = like.checkEveryMs ?? registry.healthCheckIntervalMs;
  // Health checks run when the hub wakes up anyway. Only those that are due more often need alarms of their own.
  const alarms = everyMs < network.restMs ? Math.round(Math.min(urls / everyMs, 1 / CHECK_MS) * HOUR_MS) : 0;
  const rounds = alarms || Math.ceil(urls / MAX_CHECKS_AT_ONCE) * (HOUR_MS / everyMs);
  return {
    ...work,
    awakeMs: Math.min(HOUR_MS, Math.round(work.awakeMs + rounds * CHECK_MS)),
    alarmsRung: work.alarmsRung + alarms,
    alarmsSet: work.alarmsSet + alarms,
  };
}

/** Average number of clusters per hub in the hub's region. */
function clustersOf({ clusters, hubs }: Federation, { region }: FederationHub): number {
  const here = (each: { readonly region: string | null }): boolean => each.region === region;
  return clusters.filter(here).length / hubs.filter(here).length;
}

/** The hub's peers in each of its groups. */
function groupsOf({ hubs }: Federation, hub: FederationHub): FederationHub[][] {
  const up = hubs.filter(({ id, parent }) => id === hub.parent || (hub.parent !== null && parent === hub.parent));
  const down = hubs.filter(({ parent }) => parent === hub.id);
  return [up, down].map((group) => group.filter(({ id }) => id !== hub.id)).filter((group) => group.length > 0);
}

/**
 * A hub probes its ring successor in every period, and one more peer in every second period. In a group of two there is
 * only the successor.
 */
function probesPerTurn(others: number): number {
  return others > 1 ? 1.5 : 1;
}

function resting(
  federation: Federation,
  hub: FederationHub,
  groups: FederationHub[][],
  profile: BilledProfile,
): HubWork {
  const { settings } = federation;
  const { network, gossip, membership } = settings.profile === profile ? settings : profileValues(profile);
  const beatsPerProbe = Math.ceil(membership.probeIntervalMs / network.restMs);
  const beats = HOUR_MS / network.restMs;
  const renewals = HOUR_MS / federation.settings.network.leaseMs;
  let requests = 0;
  let rows = HOUR_MS / KEEP_COUNTS_EVERY_MS;
  let renewing = 0;
  let extraAlarms = 0;
  let longest = groups.length === 0 ? 0 : TURN_MS;
  for (const others of groups) {
    const links = Math.min(others.length, MOST_LINKS);
    const probes = probesPerTurn(others.length) / beatsPerProbe;
    // Anti-entropy of membership and catalog often shares a request with a probe of the same peer.
    const comparisons =
      HOUR_MS / (gossip.antiEntropyIntervalMs + network.restMs / 2) + HOUR_MS / (90_000 * beatsPerProbe);
    requests += beats * probes + comparisons * Math.max(0, 1 - probes / links) + RENEWAL.requests * renewals * links;
    extraAlarms += ALARMS_PER_RENEWAL * renewals * links;
    rows += RENEWAL.rows * renewals * links;
    const mean = others.reduce((sum, other) => sum + roundTrip(federation, hub, other), 0) / others.length;
    longest = Math.max(longest, mean);
    renewing += renewals * links * mean;
  }
  const whole = (n: number): number => Math.round(n);
  return {
    awakeMs: whole(beats * longest + renewing),
    requests: whole(requests),
    messagesReceived: 0,
    alarmsRung: whole(beats + extraAlarms),
    alarmsSet: whole(beats + 2 * extraAlarms),
    rowsWritten: whole(rows),
    rowsRead: 0,
  };
}

function awake(groups: FederationHub[][], profile: BilledProfile): HubWork {
  const turns = HOUR_MS / profileValues(profile).membership.probeIntervalMs;
  let messages = 0;
  // Each probe costs two messages: the ping and the ack.
  for (const { length } of groups) messages += 2 * turns * Math.min(1.5, 0.75 + 0.125 * length);
  return {
    awakeMs: HOUR_MS,
    requests: 0,
    messagesReceived: Math.round(messages),
    alarmsRung: SAFETY_NETS,
    alarmsSet: SAFETY_NETS,
    rowsWritten: 0,
    rowsRead: 0,
  };
}

function roundTrip(federation: Federation, a: FederationHub, b: FederationHub): DurationMs {
  return a.region === b.region ? TURN_MS : TURN_MS + TRIPS * roundTripMs(federation, a.region, b.region);
}
