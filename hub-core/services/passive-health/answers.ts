/** Adds the verdicts to the API's clusters. Only a site's ejections are in a record, and never their evidence. */
import { isoTime } from "../../base/time/iso-time.ts";
import type { ClusterId, HubId } from "../../base/types.ts";
import type { RegistryAnswers } from "../../catalog/registry/index.ts";
import type { SickEndpoint } from "./sick-endpoint.ts";
import { sickState } from "./text.ts";

export interface SickEndpointAnswer {
  readonly service: string;
  readonly url: string;
  /** False if it keeps its visitors. */
  readonly ejected: boolean;
  /** The start of the failures. */
  readonly since_at: string;
  readonly reason: string;
  readonly seen_by: HubId;
}

declare module "../../catalog/registry/requests/answers.ts" {
  interface ClusterAnswer {
    readonly sick_endpoints?: readonly SickEndpointAnswer[] | undefined;
  }
}

declare module "../../catalog/registry/requests/registry-requests.ts" {
  interface ClusterFilter {
    readonly endpoints?: "sick" | undefined;
  }
}

type Cluster = RegistryAnswers["cluster-get"];

export function sickStatesOf(sick: readonly SickEndpoint[]): Map<ClusterId, string | null> {
  const byCluster = [...Map.groupBy(sick, ({ clusterId }) => clusterId)];
  return new Map(byCluster.map(([id, own]) => [id, sickState(own.map(({ isEjected }) => ({ ejected: isEjected })))]));
}

export function withSickEndpoints(cluster: Cluster, sick: readonly SickEndpoint[]): Cluster {
  const own = sick
    .filter(({ clusterId, namespace }) => clusterId === cluster.cluster_id && namespace === cluster.namespace)
    .map(({ service, url, isEjected, since, detail, hubId }) => ({
      service,
      url,
      ejected: isEjected,
      since_at: isoTime(since),
      reason: detail,
      seen_by: hubId,
    }));
  return own.length === 0 ? cluster : { ...cluster, sick_endpoints: own };
}
