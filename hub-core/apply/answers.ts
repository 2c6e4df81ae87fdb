/** The answers of the routes under /api/sites. Only `Maintenance` contains a secret. */

import type { FailingEndpoint } from "../base/checks/endpoints.ts";
import type { ClusterId, RegionId } from "../base/types.ts";
import type { ClusterState } from "../base/wire/catalog.ts";
import type { ActiveService } from "../services/active/answers.ts";
import type { Declaration, Revived, ServiceRules, Site, SiteVersion } from "../services/declaration/declaration.ts";
import type { Consequences } from "../services/what-if/index.ts";
import type { TakenOver } from "../sites/dns/answers.ts";
import type { AddressVerdict, Observation } from "../sites/outside/verdict.ts";

export interface DeclarationChange {
  readonly action: "add" | "change" | "remove";
  readonly kind: "namespace" | "site" | "service" | "cluster" | "receiver";
  /** A host, the name of a namespace, a service or a receiver, or the id of a cluster. */
  readonly name: string;
  /** The values are text for people. Null means that the field is not set. */
  readonly fields: readonly { readonly field: string; readonly from: string | null; readonly to: string | null }[];
}

/** A service without a healthy cluster, and the hosts that work now and would depend on it. */
export interface Unserved {
  readonly service: string;
  /** Set if only the visitors with this filter are concerned. */
  readonly filter?: string | undefined;
  readonly hosts: readonly string[];
  readonly reasons: readonly string[];
  /** Set if the cause is not a cluster, but a host with visitors that gives way to this one. */
  readonly similar_host?: string | undefined;
}

/** A new or changed cluster whose check failed when the edge tried it. */
export interface Failing {
  readonly cluster_id: ClusterId;
  readonly reason: string;
}

/** The result that a visitor's request would have at one copy. */
export interface HomePageFault extends Failing {
  /** False if the site may work in spite of it. */
  readonly is_certain: boolean;
}

/** A registered cluster that would get a new header of `request_headers`. */
export interface Recipient {
  readonly cluster_id: ClusterId;
  readonly services: readonly string[];
  readonly endpoints: readonly string[];
}

export function recipientText({ cluster_id, services, endpoints }: Recipient): string {
  return `the registered cluster ${cluster_id} at ${endpoints.join(", ")} would get the request_headers of ${services.join(", ")}`;
}

export interface Applied {
  readonly namespace: string;
  /** The version that is in force after the call. */
  readonly version: number;
  /** For `x-mpreg-seen` in the next apply. */
  readonly receipt?: string | undefined;
  readonly changed: boolean;
  readonly dry_run: boolean;
  readonly changes: readonly DeclarationChange[];
  /** Null unless this is a dry run that is small enough to simulate. */
  readonly moves: Consequences["moves"] | null;
  readonly unserved: readonly Unserved[];
  /** The working services without a site that would have no healthy cluster. Only a dry run has it. */
  readonly stranded?: readonly Omit<Unserved, "hosts">[] | undefined;
  readonly revived: readonly Revived[];
  /** Present in a dry run if `allow` lacks some. The change itself is refused then. */
  readonly recipients?: readonly Recipient[] | undefined;
  /** The hosts that have a site now, and would have none. */
  readonly dropped_hosts: readonly string[];
  readonly failing: readonly Failing[];
  /** Present if the hubs begin to keep the DNS records of some hosts. */
  readonly take_over?: readonly TakenOver[] | undefined;
  /** Present if the call asked for it. */
  readonly home_pages?: readonly HomePageFault[] | undefined;
  /** The clusters that hubs had not yet registered, updated or removed when the call returned. */
  readonly pending: readonly ClusterId[];
}

/** Only operators get it, because `link` is a secret. */
export interface Maintenance {
  readonly hosts: readonly string[];
  /** Both are null while the site is open. */
  readonly since: string | null;
  readonly link: string | null;
}

export interface Exported {
  /** 0 if nothing was ever applied. */
  readonly version: number;
  readonly declaration: Declaration;
}

export interface SiteVersions {
  readonly namespace: string;
  /** The newest comes first. */
  readonly versions: readonly SiteVersion[];
}

export const SITE_STATES = ["up", "degraded", "down"] as const;
export type SiteState = (typeof SITE_STATES)[number];

export interface ListedService extends Pick<ServiceRules, "name" | "affinity" | "public"> {
  readonly namespace: string;
  readonly state: SiteState;
  readonly healthy: number;
  readonly clusters: readonly {
    readonly cluster_id: ClusterId;
    readonly region: RegionId;
    readonly state: ClusterState;
    readonly reason: string;
    readonly healthy: boolean;
    /** True if some visitors get this cluster first. */
    readonly serving: boolean;
    /** Set if a canary keeps visitors from the cluster's version. */
    readonly withheld?: "stopped" | "replaced" | undefined;
    readonly failing_endpoints?: readonly FailingEndpoint[] | undefined;
    readonly declared: boolean;
  }[];
  /** Set if the caller has asked for the number of clusters, so that `clusters` has only those with failing endpoints. */
  readonly cluster_count?: number | undefined;
  /** Set for a `single_active` service, which is down unless its active cluster is healthy and a quorum confirms it. */
  readonly active?: ActiveService | undefined;
}

/** One public address of a site, as the checks from outside see it. */
export interface ListedAddress {
  readonly url: string;
  /** Null if the name has no address, and on Cloudflare. */
  readonly address: string | null;
  readonly state: AddressVerdict["verdict"];
  readonly seen: readonly {
    readonly region: RegionId;
    readonly state: Observation["state"];
    readonly detail: string;
  }[];
}

export interface SiteList {
  readonly sites: readonly (Omit<Site, "when_down" | "outside_check"> & {
    readonly namespace: string;
    /** Empty if the site only redirects. */
    readonly service: string;
    readonly maintenance_since?: string | undefined;
    readonly state: SiteState;
    readonly outside?: readonly ListedAddress[] | undefined;
  })[];
  readonly services: readonly ListedService[];
}
