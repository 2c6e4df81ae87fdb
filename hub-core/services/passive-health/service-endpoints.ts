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

/** The endpoints that could serve a subject's visitors, by whether they belong to it. */
type Takeovers = Partial<Record<"inside" | "outside", JudgedEndpoint[]>>;

/** The clusters of a large domain have much the same visitors, so a few of them show who could take those over. */
const CLUSTERS_ASKED = 4;

export class ServiceEndpoints {
  /** By key. */
  readonly all = new Map<string, JudgedEndpoint>();
  /** A running canary judges its own version, and needs its requests for that. */
  readonly ofCanary: LocatedEndpoint[] = [];
  /** The endpoints that their cluster offers to visitors, even if only as a last resort. */
  readonly #usable: JudgedEndpoint[] = [];
  /** The results of `#takeoversOf`, by the key of the subject. */
  readonly #takeovers = new Map<string, Takeovers>();
  readonly #name: ServiceName;
  readonly #lookups: ServiceLookups;
  #groups: readonly VisitorGroup[] | undefined;

  constructor({ namespace, service }: ServiceName, lookups: ServiceLookups) {
    this.#name = { namespace, service };
    this.#lookups = lookups;
    if (lookups.rulesOf(this.#name)?.passive_health === false) return;
    for (const { id, cluster, isHealthy, isWithheld, hold, canary } of lookups.serversOf(this.#name)) {
      if (isWithheld || hold === "standby" || hold === "stopped") continue;
      const { record } = cluster;
      const usable = usableEndpoints(record);
      const areas = areasOf(record.coordinates);
      for (const { url } of record.endpoints) {
        const name = { namespace, service, cluster: id, endpoint: hash32(url) };
        const key = keyOfEndpoint(name);
        const isUsable = usable.some((each) => each.url === url);
        const endpoint = { ...name, ...areas, key, url, inUseSince: isHealthy && isUsable ? record.stateSince : null };
        if (canary === "running") this.ofCanary.push(endpoint);
        else {
          this.all.set(key, endpoint);
          if (isUsable) this.#usable.push(endpoint);
        }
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
    if (this.#lookups.rulesOf(this.#name)?.failover === "single_active") return [];
    const found = this.#takeovers.getOrInsertComputed(keyOfEndpoint(subject), () => this.#takeoversOf(subject));
    return [...(found.outside ?? []), ...(found.inside?.filter(({ key }) => spared.has(key)) ?? [])];
  }

  #takeoversOf(subject: EndpointName): Takeovers {
    this.#groups ??= this.#lookups.groupsOf(this.#name);
    const groups = this.#groups;
    const own = [...new Set(this.membersOf(subject).map(({ cluster }) => cluster))].slice(0, CLUSTERS_ASKED);
    const ids = new Set(own.flatMap((id) => takeoversOf(groups, id)).map(({ id }) => id));
    return Object.groupBy(
      this.#usable.filter(({ cluster }) => ids.has(cluster)),
      (each) => (contains(subject, each) ? "inside" : "outside"),
    );
  }
}
