/** Three sites with their servers and visitors. The real `SiteCatalog` routes, and the server's true state decides the answer. */

import { cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import { LeaseHolder, type Leases } from "../../../hub-core/services/active/lease.ts";
import type { Declaration } from "../../../hub-core/services/declaration/declaration.ts";
import { noFigures } from "../../../hub-core/services/traffic/figures.ts";
import type { TrafficRow } from "../../../hub-core/services/traffic/rows.ts";
import { SiteCatalog } from "../../../workers/site/catalog.ts";
import type { SiteEnv } from "../../../workers/site/env.ts";
import { completed } from "../../../workers/site/snapshot.ts";
import { reachableFrom } from "../operator/site-worker.ts";
import { NAMESPACE, serverAt } from "../operator/sites-file.ts";
import type { SimHub } from "../sim-hub.ts";
import { converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";

/** `db` has one active cluster. An agent registers the only cluster of `home`. */
export const SITES = ["web", "db", "home"] as const;
export type SiteName = (typeof SITES)[number];
export const ADDRESSES = ["192.0.2.1", "192.0.2.2", "192.0.2.3"] as const;
export type Defect = "dead" | "fails-pages" | "fails-checks";
export type Result = "served" | "error" | "no-connection";

export class Shop {
  /** By server, or by the public address of a front proxy. */
  readonly defects = new Map<string, Defect>();
  /** Without visitors nothing is reported, and a round only finds out what a visitor would get. */
  hasVisitors = true;
  readonly file: Declaration;
  readonly #world: World;
  readonly #home: SimHub;
  readonly #leases = new LeaseHolder();
  #catalog: SiteCatalog | null = null;
  #isRegistered = false;
  #rounds = 0;

  constructor(world: World) {
    this.#world = world;
    this.#home = world.hubs.at(-1) as SimHub;
    this.file = fileFor(world.hubs[0]?.identity.region as string, this.#home.identity.region);
    const { answerCheck } = world;
    world.answerCheck = (hub, check) => {
      if (!SITES.some((name) => check.clusterId.startsWith(`${name}-`))) return answerCheck(hub, check);
      const defect = this.defects.get(check.clusterId);
      const answer = { kind: "answered", status: defect === "fails-checks" ? 500 : 200, latencyMs: 10 } as const;
      return { after: 10, outcome: defect === "dead" ? { kind: "refused" } : answer };
    };
    world.answerOutside = () => ({
      after: 50,
      results: ADDRESSES.map((address) =>
        this.defects.has(address)
          ? { address, state: "failing", detail: "connection refused", certificate: null }
          : { address, state: "served", detail: "", certificate: null },
      ),
    });
  }

  /** Visits each site at each address. */
  round(): ReadonlyMap<SiteName, readonly Result[]> {
    const world = this.#world;
    const hub = reachableFrom(world, this.#home).find(({ identity }) => identity.tier !== "local");
    const feed = hub && world.inspect(hub)?.siteFeed();
    if (feed)
      this.#catalog = new SiteCatalog(completed(feed, this.#catalog?.snapshot ?? null), {} as SiteEnv, this.#catalog);
    const rows: TrafficRow[] = [];
    const results = new Map(SITES.map((name) => [name, ADDRESSES.map((at) => this.#visit(name, at, rows))]));
    if (!hub) return results;
    const ticket = this.#leases.ticket(world.clock.now);
    world.ask(hub, { kind: "active-leases" }, (reply) => {
      if (reply.ok) this.#leases.take((reply.value as Leases).leases, ticket, world.clock.now);
    });
    const traffic = { sender: "shop", number: ++this.#rounds, rows };
    const nothing = { counts: { counters: [], histograms: [] }, decisions: [], mirror: null, revokedDigest: null };
    if (this.hasVisitors) world.ask(hub, { kind: "edge-sync", ...nothing, traffic }, () => undefined);
    if (!this.defects.has("home-1")) this.#runAgent(hub);
    return results;
  }

  #visit(name: SiteName, address: string, rows: TrafficRow[]): Result {
    const catalog = this.#catalog;
    const site = catalog?.siteOf(`${name}.${NAMESPACE}.test`);
    if (!catalog || !site?.service || this.defects.has(address)) return "no-connection";
    const at = this.#world.hubNow(this.#home);
    const lease = name === "db" ? this.#leases.of(NAMESPACE, name, this.#world.clock.now) : null;
    const position = { ...this.#home.identity.coordinates, source: "request" } as const;
    const asker = { position, address, sticky: address, active: lease?.cluster_id ?? undefined };
    const targets = [...catalog.best(site.service, asker, [], at), ...catalog.lastResorts(site.service, asker, [], at)];
    const mayForward = lease === null || Boolean(lease?.valid_ms);
    const server = targets.map(({ url }) => serverAt(url)).find((id) => mayForward && this.defects.get(id) !== "dead");
    const failed = Number(server === undefined || this.defects.get(server) === "fails-pages");
    const series = { namespace: NAMESPACE, service: name, site: site.name, cluster: server ?? "" };
    rows.push({ ...noFigures(), ...series, at, statuses: [0, 1 - failed, 0, 0, failed], latency: { 5: 1 } });
    return failed ? "error" : "served";
  }

  #runAgent(hub: SimHub): void {
    const { region, coordinates } = this.#home.identity;
    const offer = { endpoints: [{ url: "https://home-1.example" }], services: [{ name: "home" }] };
    const own = { clusterId: "home-1", region, coordinates, ...offer, ttlMs: 5_000, deregisterAfterMs: 5_000 };
    const request = this.#isRegistered
      ? ({ kind: "cluster-heartbeat", clusterId: own.clusterId } as const)
      : ({ kind: "cluster-register", cluster: own } as const);
    converse(
      this.#world,
      hub,
      (redirects) => ({ ...request, assigned: redirects > 0, redirects }),
      ({ reply }) => {
        this.#isRegistered = reply?.ok === true;
      },
    );
  }
}

function fileFor(first: string, second: string): Declaration {
  const check = { path: "/health", interval_ms: 5_000 };
  const manual = { check, failover: "single_active", automatic_failover: false } as const;
  const file = declaration([
    service("web", [cluster("web-1", first), cluster("web-2", second)], { check }),
    service("db", [cluster("db-1", first), cluster("db-2", second, { priority: 1 })], manual),
    service("home", []),
  ]);
  const sites = file.sites.map((site) => ({ ...site, outside_check: `https://${site.hosts[0]}` }));
  return { ...file, sites, notifications: [{ name: "pager", type: "pagerduty", secret: "k".repeat(32) }] };
}
