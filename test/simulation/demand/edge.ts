/** A simulated edge. It mirrors a regional catalog, routes clients by it, and fails over when a cluster refuses. */

import { Budget, RETRIES_PER_REQUEST } from "../../../hub-core/base/load/budget.ts";
import { Random } from "../../../hub-core/base/random.ts";
import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { Mirror, type MirrorAnswer } from "../../../hub-core/catalog/mirror/index.ts";
import { type RouteAnswer, type RouteQuestion, Router } from "../../../hub-core/catalog/routing/index.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";

/** Mirror refreshes per gossip interval, as in `workers/edge/isolate/edge-router.ts`. */
const REFRESHES = 4;
const RETRIES = { max: 10, perSecond: 10 / 60 };

export class Edge {
  readonly region: string;
  readonly #world: World;
  readonly #budget = new Budget(RETRIES);
  #held: { readonly mirror: Mirror; readonly router: Router; readonly heardAt: Millis } | null = null;
  attempts = 0;
  requests = 0;

  constructor(region: string, world: World) {
    this.region = region;
    this.#world = world;
    const intervalMs = this.#hub()?.config.gossip.intervalMs ?? 1_000;
    const refresh = (): void => {
      this.#refresh();
      world.clock.after(intervalMs / REFRESHES, refresh);
    };
    refresh();
  }

  /** The region's hubs are there, and so is the edge. */
  get isUp(): boolean {
    return this.#held !== null && this.#hub() !== undefined;
  }

  knows(clusterId: string): boolean {
    return this.#held?.mirror.cluster(clusterId) !== undefined;
  }

  /** Returns the cluster that served the request, or null. `take` reports whether a cluster accepts it. */
  send(question: RouteQuestion, take: (clusterId: string) => boolean): RouteAnswer["chosen"] | null {
    this.requests += 1;
    this.#budget.earn(RETRIES_PER_REQUEST);
    const reply = this.#held?.router.route(question, this.#world.clock.now, this.#held.heardAt);
    const targets = reply?.ok ? [reply.value.chosen, ...reply.value.alternatives] : [];
    for (const [tried, target] of targets.entries()) {
      if (tried > 0 && !this.#budget.take(this.#world.clock.now)) break;
      this.attempts += 1;
      if (take(target.cluster_id)) return target;
    }
    return null;
  }

  #hub(): SimHub | undefined {
    const here = this.#world.hubs.filter(({ alive, identity }) => alive && identity.region === this.region);
    return here.find(({ id }) => id === this.#held?.mirror.hubId) ?? here[0];
  }

  #refresh(): void {
    const hub = this.#hub();
    if (!hub) return;
    const askedAt = this.#world.clock.now;
    const standing = this.#held?.mirror.standing ?? null;
    this.#world.ask(hub, { kind: "mirror", standing, protocolVersion: NEWEST_VERSION }, (reply) => {
      if (reply.ok) this.#heard(reply.value as MirrorAnswer, askedAt);
    });
  }

  #heard(answer: MirrorAnswer, heardAt: DurationMs): void {
    if (this.#held && answer.whole === null) {
      // Ignore a late response that is older than the mirror.
      if (answer.version < this.#held.mirror.version) return;
      this.#held.mirror.follow(answer);
      this.#held = { ...this.#held, heardAt };
      return;
    }
    const catalog = new Mirror(answer);
    const self = catalog.hub(catalog.hubId);
    if (!self) return;
    const config = { maxGraphCacheSize: 1_000 };
    const router = new Router({ self, catalog, config, metrics: new Metrics(), random: new Random(0) });
    this.#held = { mirror: catalog, router, heardAt };
  }
}
