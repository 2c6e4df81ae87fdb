/** The conclusions that hubs draw from samples, as edges and site Workers get them. */
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { EndpointName } from "./samples.ts";

/** The hubs' suspicion or verdict about an endpoint or a failure domain, as edges and site Workers get it. */
export interface Caution extends EndpointName {
  /** A `suspect` keeps its sessions, but gets no new visitors. */
  readonly state: "suspect" | "failing" | "ejected" | "returning";
  readonly changedAt: Millis;
  /** Kinds of requests that have failed, and that are no long polls. */
  readonly kinds: readonly number[];
  /** It fails nearly all requests of these kinds, so even a visitor with a session loses little by trying a peer. */
  readonly failsAll?: boolean;
  /** The share of its new visitors that it keeps, from 0 to 1. Absent while it is `failing`, because it then keeps all. */
  readonly share?: number;
  /** The share of the repeatable reads that test it. Absent once it has shown that it works with fewer visitors. */
  readonly trials?: number;
  /** The visitors that it does not keep go to its next two peers, because one may be too small or no better. */
  readonly spreads?: boolean;
  /** Hedges would only add to the service's load. */
  readonly isOverloaded?: boolean;
  /** Set while no peer is known to do better. These visitors stay, and so do all writes and all requests with a cookie. */
  readonly clients?: readonly number[];
  /** The `hashOfEndpoint` of a domain's members to which the caution does not apply. */
  readonly spared?: readonly number[];
}

/** The usual durations of a service whose requests are not all quick. A quiet isolate could not learn them itself. */
export interface UsualTimes extends Pick<EndpointName, "namespace" | "service"> {
  /** The median. It is 0 if that is short. */
  readonly ms: DurationMs;
  /** The kinds that take much longer, such as long polls and exports. */
  readonly slowKinds: readonly number[];
  /** `ms` is longer than it used to be, and the peers of a slow endpoint have proved no better. */
  readonly areAllSlow?: boolean;
  /** A retry at another endpoint mostly fails too. The number is the `firstNameOf` the one route for which that holds. */
  readonly futile?: number | "all";
  /** The clusters that fail their check, and have served their latest visitor. */
  readonly lastResorts?: readonly ClusterId[];
}

/** All that a hub has learned from samples, as it travels with each update of a catalog. */
export interface Findings {
  readonly cautions?: readonly Caution[] | undefined;
  /** Absent until a hub has answered, and for a service that hubs do not judge. */
  readonly usual_times?: readonly UsualTimes[] | undefined;
}

/** The share of new visitors that a `returning` endpoint gets rises over this time. */
export const RETURN_MS: DurationMs = 15_000;
/** A suspicion ends this long after its last failure. */
export const SUSPICION_MS: DurationMs = 120_000;

/** Names the ejected endpoints. A stored copy is written again when they change, but not for a share or a suspicion. */
export function ejectionsIn({ cautions = [] }: Findings): string {
  const ejected = cautions.filter(({ state }) => state === "ejected");
  return ejected
    .map(({ service, cluster, endpoint, spared = [] }) => [service, cluster, endpoint, ...spared].join(" "))
    .sort()
    .join();
}
