/** Validated requests from an edge to the registry. The answers have the format described in docs/reference/API.md. */

import type { Namespaces } from "../../../base/namespaces.ts";
import type { ClusterId, HubId, Millis, RegionId } from "../../../base/types.ts";
import type { ClusterRecord, ClusterState } from "../../../base/wire/catalog.ts";
import type { Window } from "../../../base/wire/decisions.ts";
import type { HeartbeatReport } from "../health/cluster-load.ts";
import type { ClusterRegistration } from "../owned/registration.ts";
import type { LogEnds } from "./completeness.ts";

/** Options common to all writes. */
export interface WriteOptions {
  readonly idempotencyKey?: string | undefined;
  /** Set after a redirect. The hub then takes the cluster if it has capacity, even if another hub is nearer. */
  readonly assigned?: boolean | undefined;
  /** Number of redirects followed so far. */
  readonly redirects?: number | undefined;
  /** Makes a hub that is not synced yet answer 503 `hub_starting`, so that the edge can try another one. */
  readonly onlyIfSynced?: boolean | undefined;
  /** Set if the edge could not reach the cluster's owner. The hub then publishes the decision itself. */
  readonly withoutOwner?: boolean | undefined;
  /** After this time, another hub may have published the decision, and a later one may have followed. */
  readonly notAfter?: Millis | undefined;
}

export interface ClusterFilter {
  readonly service?: string | undefined;
  readonly region?: RegionId | undefined;
  readonly state?: ClusterState | undefined;
  readonly tag?: string | undefined;
  readonly namespace?: string | undefined;
  readonly agent_token?: "expiring" | undefined;
  /** Words that a cluster must all have. */
  readonly search?: string | undefined;
  readonly totals?: "services" | undefined;
  /** A feature may add states that no record has, for `search`. */
  readonly sickStates?: ReadonlyMap<ClusterId, string | null> | undefined;
  /** A feature may select the clusters by facts that no record has. */
  readonly among?: ReadonlySet<ClusterId>;
  readonly within?: Namespaces;
  /** Includes the headers of checks. Only a backup may ask for them. */
  readonly withSecrets?: true;
  /** Set for a backup. A hub that may lack any record up to these ends refuses. */
  readonly completeTo?: LogEnds | undefined;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

interface OfCluster {
  readonly clusterId: ClusterId;
}

/** Marks the request of an instance, as opposed to an operator's. */
interface OfInstance {
  /** The identity of the instance's registration. The request is refused if that has been replaced. */
  readonly ifRegistration?: number | undefined;
  /** Set for an agent's socket. Without an identity, the request applies to the present registration. */
  readonly byAgent?: true;
}

export type RegistryRequest =
  | { readonly kind: "registry-status"; readonly within?: Namespaces }
  | { readonly kind: "registry-logs" }
  | ({ readonly kind: "cluster-list" } & ClusterFilter)
  | ({ readonly kind: "cluster-get"; readonly handover?: Handover } & OfCluster)
  | ({ readonly kind: "service-list" } & Pick<ClusterFilter, "cursor" | "limit" | "within">)
  | { readonly kind: "service-get"; readonly name: string; readonly within?: Namespaces }
  | { readonly kind: "hub-remove"; readonly hubId: HubId; readonly idempotencyKey?: string | undefined }
  | ClusterWrite;

/** An agent that reads its cluster because it is on standby, or because it is about to leave. */
export interface Handover {
  readonly type: "standby" | "handover";
  readonly registration?: number | undefined;
}

export type ClusterWrite =
  | ({
      readonly kind: "cluster-register";
      readonly cluster: ClusterRegistration;
      /** The drain and maintenance window from a backup. They take effect together with the registration. */
      readonly restored?: Pick<ClusterRecord, "draining" | "maintenance"> & {
        /** Without this list, `maintenance` is the only window, and it is absolute. */
        readonly windows?: readonly Window[] | undefined;
      };
    } & OfInstance &
      WriteOptions)
  | ({ readonly kind: "cluster-heartbeat"; readonly isLeaving?: boolean } & OfCluster &
      OfInstance &
      HeartbeatReport &
      WriteOptions)
  | ({ readonly kind: "cluster-remove"; readonly isRestored?: true } & OfCluster & OfInstance & WriteOptions)
  /** Reports the cluster as unreachable. Its owner checks it immediately, and only the check can change its state. */
  | ({ readonly kind: "cluster-check" } & OfCluster & WriteOptions)
  | ({ readonly kind: "cluster-drain" } & OfCluster & OfInstance & WriteOptions)
  | ({ readonly kind: "cluster-undrain" } & OfCluster & OfInstance & WriteOptions)
  | ({ readonly kind: "cluster-maintenance-end" } & OfCluster & WriteOptions)
  | ({
      readonly kind: "cluster-maintenance";
      readonly startsAt: Millis;
      readonly endsAt: Millis;
      /** The cluster is not even a last resort. */
      readonly isAbsolute?: boolean | undefined;
      /** The window takes the place of all others. */
      readonly replaces?: boolean | undefined;
    } & OfCluster &
      WriteOptions);
