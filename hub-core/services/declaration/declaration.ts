/** The sites and services of one namespace, in the form that is sent to the API, stored and exported. */

// Only types, because the site Worker must not contain the schemas.
import type { AtEdges, Stored } from "../../base/config/keys/key.ts";
import type { ClusterId, DurationMs } from "../../base/types.ts";
import type { CLUSTER, DNS, RECEIVER, SERVICE, SITE, TOP_LEVEL } from "./keys.ts";

/** Stands for a secret in answers and exports. A declaration that contains it keeps the stored value. */
export const KEPT_SECRET = "<stored>";

export const LIMITS = {
  services: 2_000,
  pageBytes: 256 * 1_024,
  allPagesBytes: 512 * 1_024,
  /** In the whole federation, because every answer about leases lists them all. */
  singleActiveServices: 100,
  dnsEndpoints: 16,
} as const;

export const PROMOTION_TIMEOUT_MS: DurationMs = 60_000;
export const RECEIVER_TYPES = ["webhook", "slack", "discord", "teams", "pagerduty", "email"] as const;

export type Declaration = Stored<typeof TOP_LEVEL>;
export type Site = Stored<typeof SITE>;
export type DeclaredService = Stored<typeof SERVICE>;
export type DeclaredCluster = Stored<typeof CLUSTER>;
export type { DeclaredCheck } from "../../base/config/keys/check.ts";
export type DnsSettings = Stored<typeof DNS>;
export type Receiver = Stored<typeof RECEIVER>;
export type Promotion = NonNullable<DeclaredService["promotion"]>;
/** How the active cluster of a `single_active` service changes. */
export type FailoverOptions = Pick<DeclaredService, "failover_after_ms" | "automatic_failover" | "promotion">;
/** How requests are forwarded to a service. */
export type ServiceRules = AtEdges<typeof SERVICE>;

export function emptyDeclaration(namespace: string): Declaration {
  return { namespace, sites: [], services: [], pages: {} };
}

export function singleActiveIn({ services }: Pick<Declaration, "services">): DeclaredService[] {
  return services.filter(({ failover }) => failover === "single_active");
}

export interface SiteVersion {
  readonly version: number;
  readonly applied_at: string;
  readonly applied_by: string;
  /** The version to which a rollback returned. */
  readonly restores: number | null;
  readonly sites: number;
  readonly services: number;
  readonly clusters: number;
}

export const HOLDS = ["standby", "stopped", "replaced", "trial", "drained"] as const;

/** A cluster that a decision keeps from clients, and that could get requests after the change. */
export interface Revived {
  readonly cluster_id: ClusterId;
  readonly service: string;
  readonly hold: (typeof HOLDS)[number];
  readonly reason: string;
  /** True if the operator has asked for it. Otherwise the change is refused. */
  readonly allowed: boolean;
}
