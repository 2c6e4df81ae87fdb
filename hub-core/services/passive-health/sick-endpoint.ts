import { usableEndpoints } from "../../base/checks/endpoints.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Server } from "../serving/serving.ts";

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

/** Whether every endpoint of the cluster that passes its checks is sick. */
export function isSick({ record }: ClusterView, service: string, sick: readonly SickEndpoint[]): boolean {
  const own = sick.filter((each) => each.clusterId === record.clusterId && each.service === service);
  return own.length > 0 && usableEndpoints(record).every(({ url }) => own.some((each) => each.url === url));
}

/** Whether every cluster that may get the service's visitors fails its checks or is sick. */
export function isHelpless(servers: readonly Server[], service: string, sick: readonly SickEndpoint[]): boolean {
  return servers.every(
    ({ cluster, isHealthy, isWithheld, hold }) =>
      !isHealthy || isWithheld || hold === "standby" || isSick(cluster, service, sick),
  );
}

export function isEjected(cluster: ClusterView, service: string, sick: readonly SickEndpoint[]): boolean {
  const ejected = sick.filter((each) => each.isEjected);
  return isSick(cluster, service, ejected);
}
