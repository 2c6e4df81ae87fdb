/** A site Worker and its visitors. It chooses endpoints with the real `SiteCatalog` and `LeaseHolder`. */

import type { Random } from "../../../hub-core/base/random.ts";
import type { ClusterId, Millis } from "../../../hub-core/base/types.ts";
import { armsOf } from "../../../hub-core/catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../../hub-core/catalog/view/service-health.ts";
import { LeaseHolder, type Leases } from "../../../hub-core/services/active/lease.ts";
import { noFigures } from "../../../hub-core/services/traffic/figures.ts";
import type { TrafficRow } from "../../../hub-core/services/traffic/rows.ts";
import { SiteCatalog } from "../../../workers/site/catalog.ts";
import type { SiteEnv } from "../../../workers/site/env.ts";
import { completed, isBehind } from "../../../workers/site/snapshot.ts";
import { Violation } from "../failure.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { Decisions, Offer } from "./decisions.ts";
import { type Application, NAMESPACE, serverAt, serverOf } from "./sites-file.ts";

const VISITS: readonly Application[] = ["db", "queue", "web", "web", "web", "web"];
/** Each visit counts as this many requests, so that a canary ends within seconds. */
const REQUESTS = 5;

/** A version with this ending fails every request. */
export const BROKEN = ".9.0";

export class SiteWorker {
  readonly name: string;
  /** The applications that had no endpoint in the last round. */
  unserved: readonly Application[] = VISITS;
  readonly #world: World;
  readonly #home: SimHub;
  readonly #decisions: Decisions;
  readonly #random: Random;
  readonly #leases = new LeaseHolder();

  #catalog: SiteCatalog | null = null;
  #offers = new Map<ClusterId, Offer>();
  #fetchedAt: Millis = 0;
  #rounds = 0;

  constructor(world: World, home: SimHub, decisions: Decisions) {
    this.name = `site-${home.id}`;
    this.#world = world;
    this.#home = home;
    this.#decisions = decisions;
    this.#random = world.random(this.name);
  }

  round(): void {
    const world = this.#world;
    const hubs = reachableFrom(world, this.#home).filter(({ identity }) => identity.tier !== "local");
    // Catalogs and leases travel separately, so either may be the newer one.
    if (this.#random.below(2) === 0) hubs.some((hub) => this.#fetch(hub));
    const rows = VISITS.map((application) => this.#visit(application));
    this.unserved = VISITS.filter((_, i) => !rows[i]);
    const [hub] = hubs;
    if (!hub) return;
    const ticket = this.#leases.ticket(world.clock.now);
    world.ask(hub, { kind: "active-leases" }, (reply) => {
      if (reply.ok) this.#leases.take((reply.value as Leases).leases, ticket, world.clock.now);
    });
    const traffic = { sender: this.name, number: ++this.#rounds, rows: rows.filter((row) => row !== null) };
    const nothing = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
    world.ask(hub, { kind: "edge-sync", ...nothing, traffic }, () => undefined);
  }

  #fetch(hub: SimHub): boolean {
    const insight = this.#world.inspect(hub);
    const answer = insight?.siteFeed();
    if (!insight || !answer) return false;
    const held = this.#catalog?.snapshot ?? null;
    const snapshot = completed(answer, held);
    if (held && isBehind(snapshot, held)) return false;
    this.#catalog = new SiteCatalog(snapshot, {} as SiteEnv, this.#catalog);
    this.#fetchedAt = this.#world.clock.now;
    const web = snapshot.rules[0]?.services.find(({ name }) => name.startsWith("web"))?.name ?? "";
    const arms = armsOf(snapshot.splits, NAMESPACE, web) ?? [];
    this.#offers = new Map(
      clustersServing(insight.catalog, NAMESPACE, web).map((view) => {
        const version = view.record.services[0]?.version as string;
        const isAvailable = isHealthy(view, web) && arms.find((arm) => arm.version === version)?.share !== 0;
        return [view.record.clusterId, { server: serverOf(view.record), version, isAvailable }];
      }),
    );
    return true;
  }

  /** Visitors keep to an application's first host until the operator gives it up, and then follow the file. */
  #hostOf(application: Application, catalog: SiteCatalog): string {
    const first = `${application}.${NAMESPACE}.test`;
    const declared = catalog.snapshot.rules[0]?.sites.find(({ service }) => service?.startsWith(application))?.hosts[0];
    if (declared && !catalog.siteOf(first) && !this.#decisions.abandoned.has(first))
      throw new Violation("host-stays-served", `${this.name} answers 404 for ${first}, which has visitors`);
    return declared ?? first;
  }

  /** Returns null if the request went nowhere. */
  #visit(application: Application): TrafficRow | null {
    const world = this.#world;
    const catalog = this.#catalog;
    const site = catalog?.siteOf(this.#hostOf(application, catalog));
    if (!catalog || !site?.service) return null;
    const { service } = site;
    const { name, failover } = service.rules;
    const lease = failover === "single_active" ? this.#leases.of(NAMESPACE, name, world.clock.now) : null;
    if (lease !== null && !lease?.valid_ms) return null;
    // The address and the sticky key keep the catalog from drawing unseeded numbers.
    const address = `192.0.2.${this.#random.below(256)}`;
    const position = { ...this.#home.identity.coordinates, source: "request" } as const;
    const asker = { position, address, sticky: address, active: lease?.cluster_id ?? undefined };
    const at = world.hubNow(this.#home);
    const target = catalog.best(service, asker, [], at)[0] ?? catalog.lastResorts(service, asker, [], at)[0];
    if (!target) return null;
    const offer = this.#offers.get(target.cluster_id);
    if (offer) this.#decisions.judgeVisit(this.name, offer, [...this.#offers.values()], this.#fetchedAt);
    else this.#decisions.judgeWrite(this.name, serverAt(target.url), lease?.epoch ?? 0);
    world.marks.reach(`visit:${application}`);
    const failed = offer?.version.endsWith(BROKEN) ? REQUESTS : 0;
    const series = { namespace: NAMESPACE, service: name, site: site.name, cluster: target.cluster_id };
    return { ...noFigures(), ...series, at, statuses: [0, REQUESTS - failed, 0, 0, failed], latency: { 5: REQUESTS } };
  }
}

/** The hubs that answer a machine beside `home`, starting with `home`. */
export function reachableFrom({ hubs, network: { paths }, clock }: World, home: SimHub): SimHub[] {
  return [...new Set([home, ...hubs])].filter(
    (hub) => hub.alive && hub.frozenUntil <= clock.now && !paths.isCut(home, hub) && !paths.isCut(hub, home),
  );
}
