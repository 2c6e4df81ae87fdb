/** The endpoints of one service in one catalog, and what the hubs have concluded about each. */

import { endpointFault, usableEndpoints } from "../../hub-core/base/checks/endpoints.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { isTunnel } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { type Caution, type Findings, SUSPICION_MS } from "../../hub-core/services/traffic/findings.ts";
import { type EndpointName, isWrite } from "../../hub-core/services/traffic/samples.ts";
import { type Target, type Weighted, withSiblings } from "../proxy/candidates.ts";
import { endpointOf, mayFetch, type Reach } from "../proxy/endpoint.ts";
import { isSameEndpoint } from "../proxy/outliers.ts";

export type Cautioned = Target & Caution;
type ServiceName = Pick<EndpointName, "namespace" | "service">;

export class Endpoints {
  readonly cautioned: Cautioned[] = [];
  /** The ejected endpoints that the router leaves out, because their cluster's record lists the ejection. */
  readonly unranked: Cautioned[] = [];
  /** The median duration of the service's requests, or 0 if it is short or unknown. */
  readonly usualMs: DurationMs;
  /** False if no hub would say that the service is overloaded. */
  readonly isJudged: boolean;
  readonly areAllSlow: boolean;
  readonly #slowKinds: readonly number[];
  /** True if no endpoint has a public address or name. */
  readonly arePrivate: boolean;
  /** The usable endpoints of the clusters that have several. */
  readonly #siblings = new Map<ClusterId, Weighted[]>();

  constructor(name: ServiceName, clusters: readonly ClusterView[], findings: Findings, reach: Reach) {
    const isOwn = ({ namespace, service }: ServiceName): boolean =>
      namespace === name.namespace && service === name.service;
    const cautions = findings.cautions?.filter(isOwn) ?? [];
    const usual = findings.usual_times?.find(isOwn);
    this.usualMs = usual?.ms ?? 0;
    this.isJudged = findings.usual_times !== undefined;
    this.areAllSlow = usual?.areAllSlow ?? false;
    this.#slowKinds = usual?.slowKinds ?? [];
    const isPublic = ({ url }: Weighted): boolean => !isTunnel(url) && (!URL.canParse(url) || endpointOf(url).isPublic);
    this.arePrivate = !clusters.some(({ record }) => record.endpoints.some(isPublic));
    for (const { owner, record } of clusters) {
      const { clusterId, endpoints } = record;
      const usable = usableEndpoints(record).filter(({ url }) => mayFetch(url, reach));
      if (usable.length > 1) this.#siblings.set(clusterId, usable);
      for (const caution of cautions.filter(({ cluster }) => cluster === clusterId)) {
        const url = endpoints.find((each) => hash32(each.url) === caution.endpoint)?.url ?? null;
        if (!mayFetch(url, reach)) continue;
        const cautioned = { ...caution, cluster_id: clusterId, hub_id: owner, url };
        this.cautioned.push(cautioned);
        const isInUse = record.state === "passing" && !record.draining && (!isTunnel(url) || reach.mayEnter);
        if (isInUse && endpointFault(record, url, name.service)?.cause === "ejection") this.unranked.push(cautioned);
      }
    }
  }

  withSiblings(targets: Target[], sticky: string | null): Target[] {
    return this.#siblings.size === 0 ? targets : withSiblings(targets, (id) => this.#siblings.get(id), sticky);
  }

  /** A suspicion and a return end by themselves, because no hub may be there to end them. */
  cautionOf(target: Target, now: Millis): Cautioned | undefined {
    const found = this.cautioned.find((each) => isSameEndpoint(each, target));
    const mayLapse = found?.state === "suspect" || found?.state === "returning";
    return mayLapse && Math.abs(now - found.changedAt) > SUSPICION_MS ? undefined : found;
  }

  /** Whether a request of this kind can settle a doubt. Reads show nothing about an endpoint that fails only writes. */
  isTelling(kind: number): boolean {
    return this.cautioned.length === 0 || this.cautioned.some(({ kinds }) => kinds.includes(kind));
  }

  isSlowByNature(kind: number): boolean {
    return this.#slowKinds.includes(kind);
  }
}

/** The endpoint is suspect or ejected and has not recovered, so that each of its requests is a trial. */
export function isDoubted(caution: Caution | undefined): boolean {
  return (caution?.state === "suspect" || caution?.state === "ejected") && caution.trials !== undefined;
}

/** The share of the new visitors' requests of this kind that the endpoint gets. */
export function shareOf(caution: Caution, kind: number): number {
  const { kinds, share = 1 } = caution;
  const failsOnlyWrites = kinds.length > 0 && kinds.every(isWrite);
  return failsOnlyWrites && isDoubted(caution) && !isWrite(kind) ? 0 : share;
}

/** The share of the repeatable reads that test the endpoint. */
export function trialsOf(caution: Caution): number {
  return isDoubted(caution) ? (caution.trials ?? 0) : 0;
}
