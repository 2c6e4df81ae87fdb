/**
 * Protocol versions. A link uses the newest version that both ends support, and every build supports the previous one.
 *
 * 1: The initial version.
 * 2: Adds compression, split messages, consensus, acting coordinators and eventual state. Records gain link
 *    utilisation, a cluster's `directedAt`, a withdrawal's `incarnation` and a hub's `leads`.
 * 3: Adds audit records, and trace ids for forwarded commands.
 * 4: Adds a service's `demand`, which changes more slowly than its load.
 * 5: Adds transactions on strong keys to the log.
 * 6: Adds load updates, which carry only a cluster's measurements.
 * 7: Adds a hub's `leaving`, so that its groups shrink before it shuts down. Adds compaction records, and a cluster's
 *    `registeredAt`, `deregisterAfterMs` and `downMs`.
 * 8: Adds a cluster's `checkOptions` and `checkViews`, and the messages with which another region confirms a check.
 *    Adds declarations of sites, with a cluster's `declaredIn` and a hub's `sitesStamp`.
 * 9: Adds large values, the deletion of a prefix, the condition `unlocked` and `resize` to the log.
 *    Adds the records of incidents and notifications.
 * 10: Adds canaries and the active clusters of services.
 *    Adds the records `usage` and `standings`, from which hubs announce weak spots.
 * 11: Adds the role `agent` to audit records, and a cluster's `expiringToken`.
 *    Adds a cluster's `failingEndpoints`.
 *    Adds checks from outside to `alarms`, and further kinds and outcomes of faults.
 *    Adds the versions that a canary has `replaced`, and the record `regions`.
 *    Adds a cluster's `reportsReadiness`, and the condition `own-room` to the log.
 *    Adds the record `verdicts`, about endpoints that fail their visitors.
 *    Adds the records `dns` and `entrance`.
 *
 * Older versions carry state and audit records as withdrawals. `messages.ts` lists the messages of each version.
 */
export const OLDEST_VERSION = 1;
export const NEWEST_VERSION = 11;
export const WEAK_SPOTS_SINCE = 10;
export const AGENT_TOKENS_SINCE = 11;
export const COMPRESSION_SINCE = 2;
export const ADVANCE_SINCE = 3;
export const TRANSACTIONS_SINCE = 5;
export const LOAD_UPDATES_SINCE = 6;
export const LEAVING_SINCE = 7;
export const COMPACTION_SINCE = 7;
export const CHECK_OPTIONS_SINCE = 8;
export const SITES_SINCE = 8;
export const LARGE_STORE_SINCE = 9;
export const STAND_IN_SINCE = 2;
export const NOTIFICATIONS_SINCE = 9;
export const CANARIES_SINCE = 10;
export const INCIDENTS_SINCE = 9;
export const OUTSIDE_SINCE = 11;
export const ACTIVE_SINCE = 10;
export const VERDICTS_SINCE = 11;
export const REPLACED_SINCE = 11;
export const READINESS_SINCE = 11;
export const ENDPOINT_HEALTH_SINCE = 11;
export const OWN_ANSWERS_SINCE = 11;
export const FORWARDING_KEYS_SINCE = 11;
export const MAIL_SINCE = 11;
export const OWN_ROOM_SINCE = 11;
export const REGIONS_SINCE = 11;
export const DNS_SINCE = 11;

export interface VersionRange {
  readonly oldest: number;
  readonly newest: number;
}

/** The version for a link, or null when the two have none in common. */
export function negotiate(ours: VersionRange, theirs: VersionRange): number | null {
  const common = Math.min(ours.newest, theirs.newest);
  return common >= ours.oldest && common >= theirs.oldest ? common : null;
}
