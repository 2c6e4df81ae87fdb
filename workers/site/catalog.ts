/** The sites, services and clusters of one snapshot, and the order in which a visitor's request tries clusters. */
import { checkFaults } from "../../hub-core/base/checks/endpoints.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import type { Counters } from "../../hub-core/base/telemetry/metrics.ts";
import { type ClusterId, invariant, type Millis } from "../../hub-core/base/types.ts";
import { SliceCopy } from "../../hub-core/catalog/mirror/index.ts";
import {
  admit,
  armsOf,
  askedOf,
  choicesOf,
  ELIGIBLE,
  MAX_LIMIT,
  onItsSide,
  type Position,
  partOf,
  type RouteQuestion,
  type RouteTarget,
  RoutingTables,
  rowOf,
  tierOf,
  type WithheldBy,
  wholeSide,
  withheldBy,
} from "../../hub-core/catalog/routing/index.ts";
import { arcKm, unitVector } from "../../hub-core/catalog/view/great-circle.ts";
import { clustersServing } from "../../hub-core/catalog/view/service-health.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { HostTable } from "../../hub-core/services/declaration/hosts.ts";
import type { SiteRules } from "../../hub-core/services/store/feed.ts";
import { ejectionsIn } from "../../hub-core/services/traffic/findings.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { mayFetch, type Reach } from "../../lib/proxy/endpoint.ts";
import { Outliers } from "../../lib/proxy/outliers.ts";
import { OVERRIDES } from "../../lib/proxy/overrides.ts";
import { privateNetworksOf } from "../../lib/proxy/private-networks.ts";
import { Queues } from "../../lib/proxy/spilling/queues.ts";
import { Affinity, standingForSessions, targetsOf } from "../../lib/visit/affinity.ts";
import { Endpoints } from "../../lib/visit/endpoints.ts";
import { buildsOf, type Release } from "../../lib/visit/release.ts";
import { Sampler } from "../../lib/visit/sampler.ts";
import type { ClusterStanding } from "../../lib/visit/source.ts";
import { digestOf, essenceOf } from "../base/following/essence.ts";
import type { SiteEnv } from "./env.ts";
import type { Snapshot } from "./snapshot.ts";

export interface ServedSite extends Pick<SiteRules["sites"][number], "redirect_to" | "https_only" | "pass"> {
  /** Its first host. */
  readonly name: string;
  /** Null if the site only redirects. */
  readonly service: Service | null;
  readonly paths: readonly { readonly prefix: string; readonly service: Service; readonly strip: boolean }[];
  /** The text of the `when_down` page. */
  readonly downPage: string | null;
}

export interface Service {
  readonly namespace: string;
  readonly rules: ServiceRules;
  readonly affinity: Affinity | null;
  /** The clusters that failed this isolate's requests. */
  outliers: Outliers;
  queues: Queues;
  sampler: Sampler;
}

/** The visitor for whom clusters are chosen. */
export interface SiteAsker {
  readonly position: Position;
  /** Selects the side of a traffic split. */
  readonly address: string | null;
  /** Requests with the same key get the same of several equal clusters. Without one, they are spread. */
  readonly sticky: string | null;
  /** The only cluster that may be used, if the service is `single_active`. */
  readonly active?: ClusterId | undefined;
}

/** Each service has a table, and a column and a ranking for each position. The router also bounds their total size. */
const MAX_CACHED = 20_000;
/** The most that the router's short ranking holds. */
const CANDIDATES = 8;
/** Nobody reads the router's metrics here, and their catalog would add 15 kB to the script. */
const UNCOUNTED: Counters = { count: () => undefined, counter: () => () => undefined };
const NONE: readonly never[] = [];

export class SiteCatalog {
  readonly snapshot: Snapshot;
  readonly #copy: SliceCopy;
  readonly #tables: RoutingTables;
  readonly #reach: Reach;
  readonly #served: Served;
  readonly #endpoints = new Map<Service, Endpoints>();
  readonly #releases = new Map<Service, Release | null>();
  #essence: string | null;

  /** Takes over the sections, routing tables and outliers of `previous`. Throws if the snapshot is malformed. */
  constructor(snapshot: Snapshot, env: SiteEnv, previous: SiteCatalog | null) {
    const { rules, rules_digest, proxy, sections } = snapshot;
    const before = previous?.snapshot;
    this.snapshot = snapshot;
    this.#reach = {
      mayBePrivate: proxy.private_endpoints,
      mayBeBare: Boolean(env.MPREG_SELF_HOSTED) || `${OVERRIDES}0` in env,
      hasMesh: "MPREG_MESH" in env,
      networks: privateNetworksOf(env),
    };
    const served = previous ? previous.#served : null;
    this.#served = served && before?.rules_digest === rules_digest ? served : servedBy(rules, served);
    // `Endpoints` applies the ejections after the router, because a trial must know whose first choice an endpoint would be.
    this.#copy = previous
      ? previous.#copy
      : new SliceCopy((record) => ({ ...record, failingEndpoints: checkFaults(record) }));
    const isSameSlice =
      before?.sections.length === sections.length && sections.every((one, at) => one === before.sections[at]);
    if (!isSameSlice) this.#copy.apply(snapshot);
    this.#tables = previous ? previous.#tables : new RoutingTables(this.#copy.mirror, MAX_CACHED, UNCOUNTED);
    this.#essence = previous && isSameSlice ? previous.#essence : null;
  }

  siteOf(host: string): ServedSite | undefined {
    return this.#served.sites.find(host);
  }

  /** The router's choice and its alternatives, without those that this Worker may not fetch. */
  best(service: Service, asker: SiteAsker, exclude: readonly ClusterId[], now: Millis): Target[] {
    const named = this.#choices(service, asker, exclude, now);
    const targets = named.filter(({ url }) => mayFetch(url, this.#reach)) as Target[];
    if (targets.length > 0 || named.length === 0) return targets;
    return this.best(service, asker, [...exclude, ...named.map(({ cluster_id }) => cluster_id)], now);
  }

  /** The router's last resorts on all sides of a split, by priority and distance. */
  lastResorts(service: Service, asker: SiteAsker, exclude: readonly ClusterId[], now: Millis): Target[] {
    const hasOptedOut = service.rules.last_resorts === false && asker.active === undefined;
    const arms = armsOf(this.snapshot.splits, service.namespace, service.rules.name);
    const side = arms ? wholeSide(arms) : null;
    const asked = { lastResorts: hasOptedOut ? undefined : "open", side, limit: MAX_LIMIT } as const;
    const named = this.#choices(service, asker, exclude, now, asked).map(({ cluster_id }) => cluster_id);
    const km = ({ record }: ClusterView): number => arcKm(unitVector(asker.position), unitVector(record.coordinates));
    return this.#clustersOf(service)
      .filter(({ record }) => named.includes(record.clusterId))
      .sort((a, b) => tierOf(a) - tierOf(b) || km(a) - km(b))
      .flatMap((cluster) => targetsOf(cluster, this.#reach).slice(0, 1))
      .slice(0, CANDIDATES);
  }

  standing({ namespace, rules }: Service, cluster: ClusterId, now: Millis): ClusterStanding {
    return standingForSessions(this.#copy.mirror.cluster(cluster), namespace, rules, now, () => {
      const table = this.#tables.table({ namespace, service: rules.name }).current();
      const verdict = table && admit(table, { active: undefined, canUse: null }, now)[rowOf(table, cluster) as number];
      return verdict === ELIGIBLE;
    });
  }

  mayBeDrained(cluster: ClusterId): boolean {
    return this.#copy.mirror.cluster(cluster)?.record.draining ?? true;
  }

  endpointsOf(service: Service): Endpoints {
    const known = this.#endpoints.get(service);
    if (known) return known;
    const { namespace, rules } = service;
    const findings = rules.passive_health === false ? {} : this.snapshot;
    const name = { namespace, service: rules.name };
    const endpoints = new Endpoints(name, this.#clustersOf(service), findings, this.#reach);
    this.#endpoints.set(service, endpoints);
    return endpoints;
  }

  /** Null unless the service's clusters run several builds. A standby of `single_active` serves no file either. */
  releaseOf(service: Service): Release | null {
    const known = this.#releases.get(service);
    if (known !== undefined) return known;
    const { namespace, rules } = service;
    const arms = armsOf(this.snapshot.splits, namespace, rules.name);
    const builds = rules.failover === "single_active" ? null : buildsOf(this.#clustersOf(service), rules.name, arms);
    const release = builds && { builds, rules, targetsOf: (cluster: ClusterView) => targetsOf(cluster, this.#reach) };
    this.#releases.set(service, release);
    return release;
  }

  hasCanary({ namespace, rules }: Service): boolean {
    return armsOf(this.snapshot.splits, namespace, rules.name)?.some(({ canary }) => canary === "running") ?? false;
  }

  /** Every endpoint of the service, in any state. */
  everyTarget(service: Service): Target[] {
    return this.#clustersOf(service).flatMap((cluster) => targetsOf(cluster, this.#reach, cluster.record.endpoints));
  }

  withheldBy({ namespace, rules }: Service, id: ClusterId): WithheldBy | null {
    return withheldBy(this.#copy.mirror, this.snapshot.splits, { namespace, service: rules.name }, id);
  }

  /** The endpoint that the value of the service's affinity cookie names. */
  async pinned(service: Service, value: string): Promise<Target | undefined> {
    return service.affinity?.pinned(value, this.#copy.mirror.version, () =>
      this.#clustersOf(service).flatMap((cluster) => targetsOf(cluster, this.#reach)),
    );
  }

  /** A digest of the rules and the clusters, without loads and measurements. */
  essence(): string {
    const { rules_digest, splits, proxy } = this.snapshot;
    this.#essence ??= essenceOf(this.#copy.mirror);
    return digestOf([rules_digest, JSON.stringify([splits, proxy]) + ejectionsIn(this.snapshot), this.#essence]);
  }

  /** Call after the clock was set back, because ejections would last until it has caught up. */
  forgetOutliers(): void {
    for (const service of this.#served.services.values()) {
      service.outliers = new Outliers();
      service.queues = new Queues();
      service.sampler = new Sampler();
    }
  }

  #choices(
    service: Service,
    { position, address, sticky, active }: SiteAsker,
    exclude: readonly ClusterId[],
    now: Millis,
    changes?: Partial<RouteQuestion>,
  ): RouteTarget[] {
    const { name } = service.rules;
    const { splits, asked_at: askedAt = now } = this.snapshot;
    const question = {
      service: name,
      namespace: service.namespace,
      position,
      sticky,
      exclude,
      failed: exclude,
      part: armsOf(splits, service.namespace, name) ? partOf(name, address ?? String(seed())) : null,
      tags: NONE,
      version: null,
      jurisdiction: null,
      tunnels: true,
      limit: service.queues.breadth(CANDIDATES, now),
      maxAgeMs: null,
      explain: false,
      strategy: "best",
      decisionId: null,
    } as const;
    const usual = active === undefined ? onItsSide(question, splits) : { ...question, active };
    const asked = changes ? { ...usual, ...changes } : usual;
    // A client keeps its copy among equal ones, because it may have a session there, or a page of that build.
    const key = sticky ?? address ?? String(seed());
    return choicesOf(this.#tables, askedOf(asked, askedAt, now), key, now);
  }

  #clustersOf({ namespace, rules }: Service): ClusterView[] {
    return clustersServing(this.#copy.mirror, namespace, rules.name);
  }
}

interface Served {
  readonly sites: HostTable<ServedSite>;
  /** By namespace and name. */
  readonly services: ReadonlyMap<string, Service>;
}

function servedBy(all: readonly SiteRules[], previous: Served | null): Served {
  const services = new Map<string, Service>();
  const hosts: [string, ServedSite][] = [];
  for (const { namespace, cookie_key, sites, pages, services: declared } of all) {
    for (const rules of declared) {
      const key = `${namespace}/${rules.name}`;
      const affinity = rules.affinity === "cookie" ? new Affinity(key, cookie_key, rules.affinity_cookie) : null;
      const {
        outliers = new Outliers(),
        queues = new Queues(),
        sampler = new Sampler(),
      } = previous?.services.get(key) ?? {};
      services.set(key, { namespace, rules, affinity, outliers, queues, sampler });
    }
    const named = (name: string): Service => {
      const service = services.get(`${namespace}/${name}`);
      invariant(service !== undefined, "the service of a site is declared");
      return service;
    };
    for (const site of sites) {
      const paths = site.paths.map((path) => ({ ...path, service: named(path.service) }));
      const downPage = (site.when_down && pages[site.when_down.page]) ?? null;
      const served = {
        ...site,
        name: site.hosts[0] as string,
        service: site.service ? named(site.service) : null,
        paths,
        downPage,
      };
      for (const host of site.hosts) hosts.push([host, served]);
    }
  }
  return { sites: new HostTable(hosts), services };
}

function seed(): number {
  return Math.floor(Math.random() * 2 ** 48);
}
