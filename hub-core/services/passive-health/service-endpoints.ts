/** The endpoints of one service that are judged, and those that could take over their visitors. */

import { usableEndpoints } from "../../base/checks/endpoints.ts";
import { hash32 } from "../../base/random.ts";
import type { Millis } from "../../base/types.ts";
import type { ServiceRules } from "../declaration/declaration.ts";
import type { Server } from "../serving/serving.ts";
import { takeoversOf, type VisitorGroup } from "../serving/visitors.ts";
import { areasOf, contains, isDomain, keyOfEndpoint, type LocatedEndpoint } from "../traffic/failure-domains.ts";
import type { EndpointName } from "../traffic/samples.ts";

export type ServiceName = Pick<EndpointName, "namespace" | "service">;

export interface ServiceLookups {
  /** Undefined if no sites file declares the service. */
  rulesOf(name: ServiceName): Pick<ServiceRules, "passive_health" | "failover"> | undefined;
  serversOf(name: ServiceName): readonly Server[];
  /** The groups as they would be without any verdict. */
  groupsOf(name: ServiceName): readonly VisitorGroup[];
}

export interface JudgedEndpoint extends LocatedEndpoint {
  readonly key: string;
  readonly url: string;
  /** Null while it fails a check, or is closed. */
  readonly inUseSince: Millis | null;
}

/** The clusters of a large domain have much the same visitors, so a few of them show who could take those over. */
const CLUSTERS_ASKED = 4;

export class ServiceEndpoints {
  /** By key. */
  readonly all = new Map<string, JudgedEndpoint>();
  readonly #name: ServiceName;
  readonly #lookups: ServiceLookups;
  #groups: readonly VisitorGroup[] | undefined;

  /** A running canary judges its own version, and needs its requests for that. */
  constructor({ namespace, service }: ServiceName, lookups: ServiceLookups) {
    this.#name = { namespace, service };
    this.#lookups = lookups;
    if (lookups.rulesOf(this.#name)?.passive_health === false) return;
    for (const { id, cluster, isHealthy, isWithheld, hold, canary } of lookups.serversOf(this.#name)) {
      if (canary === "running" || isWithheld || hold === "standby" || hold === "stopped") continue;
      const { record } = cluster;
      const usable = isHealthy ? usableEndpoints(record) : [];
      const areas = areasOf(record.coordinates);
      for (const { url } of record.endpoints) {
        const name = { namespace, service, cluster: id, endpoint: hash32(url) };
        const key = keyOfEndpoint(name);
        const inUseSince = usable.some((each) => each.url === url) ? record.stateSince : null;
        this.all.set(key, { ...name, ...areas, key, url, inUseSince });
      }
    }
  }

  /** `subject` is a domain or an endpoint. */
  membersOf(subject: EndpointName): JudgedEndpoint[] {
    if (isDomain(subject)) return [...this.all.values()].filter((each) => contains(subject, each));
    const endpoint = this.all.get(keyOfEndpoint(subject));
    return endpoint ? [endpoint] : [];
  }

  /** The endpoints that could serve some visitors of `subject`. They include last resorts, and its `spared` members. */
  peersOf(subject: EndpointName, spared: ReadonlySet<string>): JudgedEndpoint[] {
    const { namespace, service } = this.#name;
    if (this.#lookups.rulesOf(this.#name)?.failover === "single_active") return [];
    this.#groups ??= this.#lookups.groupsOf(this.#name);
    const groups = this.#groups;
    const own = [...new Set(this.membersOf(subject).map(({ cluster }) => cluster))].slice(0, CLUSTERS_ASKED);
    const others = new Map(own.flatMap((id) => takeoversOf(groups, id)).map(({ id, cluster }) => [id, cluster.record]));
    return [...others].flatMap(([cluster, record]) =>
      usableEndpoints(record).flatMap(({ url }) => {
        const peer = this.all.get(keyOfEndpoint({ namespace, service, cluster, endpoint: hash32(url) }));
        return peer && (!contains(subject, peer) || spared.has(peer.key)) ? peer : [];
      }),
    );
  }
}
