/** The endpoints of one service in one catalog, and what the hubs have concluded about each. */

import { endpointFault, usableEndpoints } from "../../hub-core/base/checks/endpoints.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { isTunnel } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import {
  areasOf,
  concerns,
  contains,
  hashOfEndpoint,
  isDomain,
  keyOfEndpoint,
} from "../../hub-core/services/traffic/failure-domains.ts";
import {
  type Caution,
  type Findings,
  SUSPICION_MS,
  type UsualTimes,
} from "../../hub-core/services/traffic/findings.ts";
import { firstNameOf } from "../../hub-core/services/traffic/kinds.ts";
import { type EndpointName, isWrite } from "../../hub-core/services/traffic/samples.ts";
import { type Target, type Weighted, withSiblings } from "../proxy/candidates.ts";
import { endpointOf, mayFetch, type Reach } from "../proxy/endpoint.ts";
import { keyOf } from "../proxy/outliers.ts";

/** The endpoints of a failure domain share one `subject`, and with it their share and their trials. */
export type Cautioned = Target & Caution & { readonly subject: string };
type ServiceName = Pick<EndpointName, "namespace" | "service">;

/** The most severe state comes first. It applies if an endpoint has several cautions. */
const STATES: readonly Caution["state"][] = ["ejected", "suspect", "failing", "returning"];

export class Endpoints {
  readonly cautioned: Cautioned[] = [];
  /** The ejected endpoints that the router leaves out, because their cluster's record lists the ejection. */
  readonly unranked: Cautioned[] = [];
  /** The median duration of the service's requests, or 0 if it is short or unknown. */
  readonly usualMs: DurationMs;

  readonly areAllSlow: boolean;
  readonly #usual: UsualTimes | undefined;
  /** By `keyOf`. */
  readonly #cautions = new Map<string, Cautioned>();
  /** The cautions of each cluster that has one for each of its usable endpoints. */
  readonly #ofWholeClusters: Cautioned[][] = [];
  /** True if no endpoint has a public address or name. */
  readonly arePrivate: boolean;
  /** The usable endpoints of the clusters that have several. */
  readonly #siblings = new Map<ClusterId, Weighted[]>();

  constructor(name: ServiceName, clusters: readonly ClusterView[], findings: Findings, reach: Reach) {
    const cautions = (findings.cautions ?? [])
      .filter((each) => concerns(each, name))
      .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state) || Number(isDomain(b)) - Number(isDomain(a)));
    const usual = findings.usual_times?.find((each) => concerns(each, name));
    this.#usual = usual;
    this.usualMs = usual?.ms ?? 0;

    this.areAllSlow = usual?.areAllSlow ?? false;
    const isPublic = ({ url }: Weighted): boolean => !isTunnel(url) && (!URL.canParse(url) || endpointOf(url).isPublic);
    this.arePrivate = !clusters.some(({ record }) => record.endpoints.some(isPublic));
    for (const { owner, record } of clusters) {
      const { clusterId, endpoints } = record;
      const usable = usableEndpoints(record).filter(({ url }) => mayFetch(url, reach));
      if (usable.length > 1) this.#siblings.set(clusterId, usable);
      if (cautions.length === 0) continue;
      const areas = areasOf(record.coordinates);
      for (const { url } of endpoints) {
        const member = { ...name, ...areas, cluster: clusterId, endpoint: hash32(url) };
        const caution = cautions.find(
          (each) => contains(each, member) && !each.spared?.includes(hashOfEndpoint(member)),
        );
        if (!caution || !mayFetch(url, reach)) continue;
        const cautioned = { ...caution, cluster_id: clusterId, hub_id: owner, url, subject: keyOfEndpoint(caution) };
        this.#cautions.set(keyOf(cautioned), cautioned);
        this.cautioned.push(cautioned);
        const isInUse = record.state === "passing" && !record.draining && (!isTunnel(url) || reach.mayEnter);
        if (isInUse && endpointFault(record, url, name.service)?.cause === "ejection") this.unranked.push(cautioned);
      }
      const own = usable.flatMap(({ url }) => this.#cautions.get(keyOf({ cluster_id: clusterId, url })) ?? []);
      if (own.length > 0 && own.length === usable.length) this.#ofWholeClusters.push(own);
    }
  }

  withSiblings(targets: Target[], sticky: string | null): Target[] {
    return this.#siblings.size === 0 ? targets : withSiblings(targets, (id) => this.#siblings.get(id), sticky);
  }

  /** A suspicion and a return end by themselves, because no hub may be there to end them. */
  cautionOf(target: Target, now: Millis): Cautioned | undefined {
    const found = this.#cautions.size > 0 ? this.#cautions.get(keyOf(target)) : undefined;
    const mayLapse = found?.state === "suspect" || found?.state === "returning";
    return mayLapse && Math.abs(now - found.changedAt) > SUSPICION_MS ? undefined : found;
  }

  /** The clusters whose usable endpoints are all doubted. */
  doubtedClusters(now: Millis): ClusterId[] {
    const doubted = this.#ofWholeClusters.filter((all) => all.every((each) => isDoubted(this.cautionOf(each, now))));
    return doubted.map(([first]) => (first as Cautioned).cluster_id);
  }

  /** Whether a cluster that fails its check has lately served visitors. */
  servesAsLastResort({ cluster_id }: Target): boolean {
    return this.#usual?.lastResorts?.includes(cluster_id) ?? false;
  }

  /** Whether a request of this kind that has failed would probably fail at the next endpoint too. */
  isRetryFutile(kind: number): boolean {
    return this.#usual?.futile === "all" || this.#usual?.futile === firstNameOf(kind);
  }

  /** Whether a request of this kind can settle a doubt. Reads show nothing about an endpoint that fails only writes. */
  isTelling(kind: number): boolean {
    return this.cautioned.length === 0 || this.cautioned.some(({ kinds }) => kinds.includes(kind));
  }

  isSlowByNature(kind: number): boolean {
    return this.#usual?.slowKinds.includes(kind) ?? false;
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
