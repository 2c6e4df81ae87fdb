/** Lists the copies that could replace a cluster, for the guards of the commands and the console (SERVE-5). */
import { isoTime } from "../base/time/iso-time.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../base/types.ts";
import type { Server } from "../services/serving/serving.ts";
import { groupsOf, type VisitedState } from "../services/serving/visitors.ts";

/** The replacements for one group of a cluster's clients. */
export interface Replacements {
  /** Such as `jurisdiction eu`. It is empty in the first entry, which is for clients without a filter. */
  readonly filter: string;
  /** Those without a window come first, and then those whose window is latest. */
  readonly clusters: readonly Substitute[];
}

export interface Substitute {
  readonly cluster_id: ClusterId;
  readonly hub_id: HubId;
  /** Its next maintenance window. */
  readonly window: { readonly starts_at: string; readonly in_ms: DurationMs } | null;
  /** True if its state rests on a check that may have begun to fail. Only its own hub knows the latest result. */
  readonly rests_on_check: boolean;
  readonly state_age_ms: DurationMs;
}

declare module "../catalog/registry/requests/answers.ts" {
  interface ClusterPage {
    readonly replacements?: readonly Replacements[] | undefined;
  }
}

declare module "../catalog/registry/requests/registry-requests.ts" {
  interface ClusterFilter {
    readonly replacing?: ClusterId | undefined;
  }
}

/** With this many, a guard relies on their states alone. */
const MOST_SUBSTITUTES = 4;

/** The cluster may have left already, because an agent asks while it stops. */
export function replacementsOf(
  present: VisitedState,
  { namespace, service, id }: { readonly namespace: string; readonly service: string; readonly id: ClusterId },
  now: Millis,
): Replacements[] {
  // A standby counts, because it can be promoted.
  const groups = groupsOf({ ...present, activeOf: () => undefined }, namespace, service);
  const windowOf = ({ cluster: { record } }: Server): Millis | null =>
    record.maintenance && record.maintenance.endsAt > now ? record.maintenance.startsAt : null;
  const substituteOf = (server: Server): Substitute => {
    const { record, owner } = server.cluster;
    const startsAt = windowOf(server);
    return {
      cluster_id: server.id,
      hub_id: owner,
      window: startsAt === null ? null : { starts_at: isoTime(startsAt), in_ms: startsAt - now },
      // A cluster with a failing endpoint has others that work.
      rests_on_check: record.healthCheck !== null && record.failingEndpoints.length === 0,
      state_age_ms: now - record.stateSince,
    };
  };
  return groups
    .filter(({ text, allowed }) => text === "" || allowed.some((each) => each.id === id && !each.isWithheld))
    .map(({ text, able }) => ({
      filter: text,
      clusters: able
        // A cluster that no hub has confirmed since its own failed may have died with it.
        .filter((each) => each.id !== id && each.cluster.vouched)
        .sort((a, b) => (windowOf(b) ?? Number.MAX_SAFE_INTEGER) - (windowOf(a) ?? Number.MAX_SAFE_INTEGER))
        .slice(0, MOST_SUBSTITUTES)
        .map(substituteOf),
    }));
}
