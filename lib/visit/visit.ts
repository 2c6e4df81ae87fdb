/** The facts about a request, and about the service that it visits. */

import type { Millis } from "../../hub-core/base/types.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { kindOfRequest } from "../../hub-core/services/traffic/kinds.ts";
import type { NamedHeaders } from "../http/request-head.ts";
import type { ProxyLimits } from "../proxy/failover.ts";
import type { Affinity } from "./affinity.ts";

/** A request as its visitor has made it. */
export interface Visit {
  readonly id: string;
  readonly arrivedAt: Millis;
  readonly method: string;
  readonly headers: NamedHeaders;
  readonly scheme: string;
  /** The host and the port, as the visitor wrote them. */
  readonly authority: string;
  /** The host without the port. */
  readonly host: string;
  /** It begins with the service's `prefix`. */
  readonly path: string;
  /** The query including `?`, or empty. */
  readonly search: string;
  /** The visitor's IP address, if it is known. */
  readonly address: string | null;
  /** True if the request has come neither through Cloudflare nor from an untrusted peer, so that a proxy of the operator may be in front. */
  readonly mayFollowProxy?: boolean;
  /** True if the caller that states the visitor has come over HTTP, so that a cache may lie in between. */
  readonly mayPassCache?: boolean;
  /** True if `authorization` holds a token of this federation, which is then removed. A site does not look for one. */
  readonly hasOwnToken?: boolean;
}

/** A service's declaration, and its place at the address that the visitor has used. */
export interface VisitedService {
  readonly namespace: string;
  readonly name: string;
  readonly limits: ProxyLimits;
  /** The path below which the visitor sees the service. It is empty at the root. */
  readonly prefix: string;
  /** The service's `request_headers`, if this request may carry them. */
  readonly secrets: Readonly<Record<string, string>>;
  readonly retriesWithCredentials: boolean;
  readonly affinity: Affinity | null;
  /** False with `passive_health: false`. Only a refused connection then ejects an endpoint. */
  readonly mayEject: boolean;
  /** True if no request passes from outside to a copy behind Cloudflare, which would refuse `cf-connecting-ip`. */
  readonly isPrivate: boolean;
  /** True during maintenance. No samples are taken then, so that the team's errors do not eject an endpoint. */
  readonly isInMaintenance: boolean;
  /** The text of the `when_down` page. */
  readonly downPage: string | null;
  /** Gives pages an opaque origin, so that they cannot read the console's token or call other services with cookies. */
  readonly isSandboxed?: boolean;
}

/** The keys of a service's declaration that say who reaches it with which secrets. */
export type ServiceAccess = Pick<ServiceRules, "public" | "request_headers">;

/** The keys of a service's declaration that concern the choice of an endpoint. */
export type DeclaredService = Pick<
  ServiceRules,
  "affinity" | "affinity_cookie" | "drain_time_ms" | "last_resorts" | "passive_health"
>;

const NO_SECRETS: VisitedService["secrets"] = {};

/** The rules of a service that no sites file declares. A declaration replaces some of them. */
export function defaultService(namespace: string, name: string, limits: ProxyLimits): VisitedService {
  return {
    namespace,
    name,
    limits,
    prefix: "",
    secrets: NO_SECRETS,
    retriesWithCredentials: false,
    affinity: null,
    mayEject: true,
    isPrivate: false,
    isInMaintenance: false,
    downPage: null,
    isSandboxed: false,
  };
}

export function kindOf({ method, path, search }: Visit): number {
  return kindOfRequest(method, path, search);
}
