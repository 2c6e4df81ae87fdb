import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../base/types.ts";
import { isSick } from "../serving/visitors.ts";

/** An endpoint without a request for this long harms nobody, if others serve. */
export const IDLE_MS: DurationMs = 75_000;

/** An endpoint that fails the requests of several visitors, whatever its checks say. */
export interface SickEndpoint {
  readonly namespace: string;
  readonly service: string;
  readonly clusterId: ClusterId;
  readonly url: string;
  /** False if it keeps its visitors, because no other endpoint does better or the service is `single_active`. */
  readonly isEjected: boolean;
  readonly since: Millis;
  /** The hub that has found it. */
  readonly hubId: HubId;
  /** Such as "7 of 7 sampled requests were slow or got no response". */
  readonly detail: string;
}

export function isEjected(cluster: ClusterView, service: string, sick: readonly SickEndpoint[]): boolean {
  const ejected = sick.filter((each) => each.isEjected);
  return isSick(cluster, service, ejected);
}
