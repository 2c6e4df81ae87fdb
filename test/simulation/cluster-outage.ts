/** Three regions without traffic, in which a region's hubs, its clusters or both fail. */
import type { Profile } from "../../hub-core/base/config/profiles.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { CheckOutcome } from "../../hub-core/hub/contract.ts";
import { realHubs } from "./hub-kind.ts";
import type { DeathKind, SimHub } from "./sim-hub.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

export const SERVERS = {
  healthy: { kind: "answered", status: 200, latencyMs: 100 },
  refusing: { kind: "refused" },
  erring: { kind: "answered", status: 500, latencyMs: 100 },
  silent: { kind: "timeout" },
} as const satisfies Record<string, CheckOutcome>;

const SIGNS_OF_LIFE = {
  checks: { healthCheck: { url: "https://shop.example.com/health" } },
  heartbeats: { ttlMs: 300_000 },
  none: {},
};

export interface Scene {
  readonly seed: number;
  readonly profile?: Profile;
  /** Four hubs are those of `three-regions.yaml`. Further ones are local hubs. */
  readonly hubs?: number;
  readonly clusters?: number;
  readonly signOfLife?: keyof typeof SIGNS_OF_LIFE;
}

const POLL_MS = 50;

export class ClusterOutage {
  readonly world: World;
  /** The seed chooses among the last three hubs, which are in different regions. */
  readonly owner: SimHub;
  server: keyof typeof SERVERS = "healthy";
  checks = 0;
  readonly #ids: readonly string[];

  constructor({ seed, profile = "economy", hubs = 4, clusters = 1, signOfLife = "checks" }: Scene) {
    const world = new World({ seed, topology: federation(hubs, profile, 3), kind: realHubs });
    this.world = world;
    this.owner = world.hubs[hubs - 3 + (seed % 3)] as SimHub;
    this.#ids = Array.from({ length: clusters }, (_, i) => `shop-${i}`);
    const { region, coordinates } = this.owner.identity;
    world.answerCheck = (hub, { timeoutMs }) => {
      this.checks += 1;
      const rttMs = hub.identity.region === region ? 10 : 300;
      return { after: this.server === "silent" ? timeoutMs : rttMs, outcome: SERVERS[this.server] };
    };
    for (const hub of world.hubs) world.start(hub);
    world.run(20_000 + Math.floor(world.random("phase").float() * 18_000));
    const endpoints = [{ url: "https://shop.example.com" }];
    for (const clusterId of this.#ids) {
      const cluster = { clusterId, region, coordinates, endpoints, services: [], ...SIGNS_OF_LIFE[signOfLife] };
      world.ask(this.owner, { kind: "cluster-register", cluster, assigned: true }, () => undefined);
    }
    world.run(POLL_MS);
  }

  /** Lets the federation become idle first. */
  killHubs(which: "owner" | "region", kind: DeathKind): void {
    const { world, owner } = this;
    world.run(40_000);
    for (const hub of world.hubs)
      if (which === "owner" ? hub === owner : hub.identity.region === owner.identity.region) world.kill(hub, kind);
  }

  awaitCheck(): void {
    const before = this.checks;
    while (this.checks === before) this.world.run(POLL_MS);
  }

  /**
   * Returns for how long some hub kept clients from a cluster, when the last hub stopped preferring the clusters, and when
   * the last hub learned of their owner's failure.
   */
  watch(forMs: DurationMs): { avoidedMs: DurationMs; leftAfterMs: DurationMs; failedAfterMs: DurationMs } {
    const found = { avoidedMs: 0, leftAfterMs: 0, failedAfterMs: 0 };
    for (let ms = POLL_MS; ms <= forMs; ms += POLL_MS) {
      const catalogs = this.world.hubs.flatMap((hub) => this.world.inspect(hub)?.catalog ?? []);
      const used = catalogs
        .flatMap((catalog) => this.#ids.flatMap((id) => catalog.cluster(id) ?? []))
        .map(({ vouched, record }) => vouched && record.state !== "critical");
      if (used.includes(false) || used.length === 0) found.avoidedMs += POLL_MS;
      if (used.includes(true)) found.leftAfterMs = ms;
      if (catalogs.some((catalog) => catalog.hub(this.owner.id)?.state !== "failed")) found.failedAfterMs = ms;
      this.world.run(POLL_MS);
    }
    return found;
  }
}
