/** The endpoints of one service in one catalog, and what the hubs have concluded about each. */

import { usableEndpoints } from "../../hub-core/base/checks/endpoints.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { isTunnel } from "../../hub-core/base/network/endpoint-address.ts";
import { isPublicHost } from "../../hub-core/base/network/public-host.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, Millis } from "../../hub-core/base/types.ts";
import { type Caution, RETURN_MS, SUSPICION_MS } from "../../hub-core/services/traffic/samples.ts";
import { type Target, type Weighted, withSiblings } from "../proxy/candidates.ts";
import { mayFetch, type Reach } from "../proxy/endpoint.ts";
import { isSameEndpoint } from "../proxy/outliers.ts";

export type Cautioned = Target & Caution;

export class Endpoints {
  readonly cautioned: Cautioned[] = [];
  /** True if no endpoint has a public address or name. */
  readonly arePrivate: boolean;
  /** The usable endpoints of the clusters that have several. */
  readonly #siblings = new Map<ClusterId, Weighted[]>();

  constructor(clusters: readonly ClusterView[], cautions: readonly Caution[], reach: Reach) {
    const isPublic = ({ url }: Weighted): boolean => !isTunnel(url) && isPublicHost(URL.parse(url)?.hostname ?? "");
    this.arePrivate = !clusters.some(({ record }) => record.endpoints.some(isPublic));
    for (const { owner, record } of clusters) {
      const { clusterId, endpoints } = record;
      const usable = usableEndpoints(record).filter(({ url }) => mayFetch(url, reach));
      if (usable.length > 1) this.#siblings.set(clusterId, usable);
      for (const caution of cautions.filter(({ cluster }) => cluster === clusterId)) {
        const url = endpoints.find((each) => hash32(each.url) === caution.endpoint)?.url ?? null;
        if (mayFetch(url, reach)) this.cautioned.push({ ...caution, cluster_id: clusterId, hub_id: owner, url });
      }
    }
  }

  withSiblings(targets: Target[], sticky: string | null): Target[] {
    return this.#siblings.size === 0 ? targets : withSiblings(targets, (id) => this.#siblings.get(id), sticky);
  }

  /** A suspicion ends by itself, because no hub may be there to end it. */
  cautionOf(target: Target, now: Millis): Cautioned | undefined {
    const found = this.cautioned.find((each) => isSameEndpoint(each, target));
    return found?.state === "suspect" && Math.abs(now - found.changedAt) > SUSPICION_MS ? undefined : found;
  }

  /** Whether a request of this kind can settle a doubt. Reads show nothing about an endpoint that fails only writes. */
  isTelling(kind: number): boolean {
    return this.cautioned.length === 0 || this.cautioned.some(({ kinds }) => kinds.includes(kind));
  }

  /** Whether a new visitor should go elsewhere. `draw` is between 0 and 1. */
  isAvoided(target: Target, draw: number, now: Millis): boolean {
    const caution = this.cautionOf(target, now);
    if (caution?.state === "returning") return draw > Math.abs(now - caution.changedAt) / RETURN_MS;
    return caution !== undefined && caution.state !== "failing";
  }
}
