/** An endpoint or a failure domain whose samples a hub keeps, and the names by which the hub finds it. */

import { inTurns } from "../../base/in-turns.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { Caution } from "../traffic/findings.ts";
import { type EndpointName, isWrite } from "../traffic/samples.ts";
import type { History, Judged } from "./history.ts";
import type { JudgedEndpoint } from "./service-endpoints.ts";

export interface Watched {
  readonly name: EndpointName;
  /** For a domain, it is merged from the members before each judgement. */
  history: History;
  /** The writes again, because in `history` the reads outweigh and displace them. */
  writes: History;
  /** The start of the failures that speak against the endpoint. */
  doubtedSince: Millis | null;
  /** Set while it does badly and no peer does better. It is the duration of the requests that it serves. */
  excusedMs: DurationMs | null;
  /** Its latest doubt was too weak to move a client that it has had (PASSIVE-16). */
  keepsClients?: boolean;
  sampledAt?: Millis;
  /** Set for an endpoint. */
  readonly located?: JudgedEndpoint;
  /** Set for a domain. These members have served while the others failed. */
  spared?: readonly EndpointName[];
  /** Set for a domain. These members belong to a running canary, so no sample could ever spare them. */
  ofCanary?: readonly EndpointName[];
}

export type WatchedEndpoint = Watched & Required<Pick<Watched, "located">>;

/** A pause or a restart fails many requests at once, and must end no session. */
export const EJECT_AFTER_MS: DurationMs = 8_000;
export const RECOVERY = { served: 5, ofFailedKinds: 3 };
/** A verdict that has ended stays this long, to supersede older ones and to count relapses. */
export const REMEMBER_MS: DurationMs = 1_800_000;
export const MAX_WATCHED = 512;

/** Reads show nothing about a fault of writes. They count in the end, because a standby may never get another write. */
export function tellingFor(
  { kinds, changedAt }: Pick<Caution, "kinds" | "changedAt">,
  { history, writes }: Watched,
  now: Millis,
): Judged[] {
  const recent = writes.recent(now);
  const mayGetWrites = recent.length > 0 || Math.abs(now - changedAt) < REMEMBER_MS;
  return areWrites(kinds) && mayGetWrites ? recent : history.recent(now);
}

export function areWrites(kinds: readonly number[]): boolean {
  return kinds.length > 0 && kinds.every(isWrite);
}

/** Whether a success shows a recovery. A sick application often still serves its files. */
export function isProof({ kind, isDocument }: Judged, failedKinds: readonly number[]): boolean {
  return isDocument || failedKinds.length === 0 || failedKinds.includes(kind);
}

/** Lets the namespaces take turns, and keeps the order within each. */
export function byNamespace<T extends Pick<EndpointName, "namespace">>(all: readonly T[]): T[] {
  return inTurns([...Map.groupBy(all, ({ namespace }) => namespace).values()]);
}

export function nameOf({ namespace, service, cluster, endpoint }: EndpointName): EndpointName {
  return { namespace, service, cluster, endpoint };
}

export function serviceOf({ namespace, service }: Pick<EndpointName, "namespace" | "service">): string {
  return `${namespace} ${service}`;
}
