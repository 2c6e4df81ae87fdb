/** Measures the published state changes of clusters that flap every second, and of one that fails once. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { Agreement } from "../convergence.ts";
import { realHubs } from "../hub-kind.ts";
import type { SimHub } from "../sim-hub.ts";
import { awaitQuiet } from "../simulation.ts";
import type { Topology } from "../topology.ts";
import { World } from "../world.ts";
import { SERVICE } from "./server.ts";

const FORMED_WITHIN_MS: DurationMs = 60_000;
/** Warm-up time, because new clusters are damped differently (`hub-core/catalog/registry/health/flap-damper.ts`). */
const SETTLED_MS: DurationMs = 35_000;
const LOOK_EVERY_MS: DurationMs = 100;

export interface Toggled {
  /** The most state changes published for one cluster during the run. */
  readonly mostChanges: number;
  /** The most state changes published for one cluster within 30 s. */
  readonly mostWithin30s: number;
  /** Time from the stable cluster's failure report until the farthest hub stopped routing to it. */
  readonly stableToldMs: DurationMs;
}

export function toggle(topology: Topology, count: number, span: DurationMs): Toggled {
  const world = new World({ seed: 1, topology, kind: realHubs });
  for (const hub of world.hubs) world.start(hub);
  const agreement = new Agreement(world);
  awaitQuiet(world, "formation", FORMED_WITHIN_MS, () => agreement.open());
  const owners = world.hubs.filter(({ identity }) => identity.tier === "local");
  const ownerOf = (index: number) => owners[index % owners.length] as SimHub;
  const observer = owners.find(({ identity }) => identity.region !== ownerOf(count).identity.region);
  if (!observer) throw new Error("two regions are needed");
  const stable = "stable";
  const ids = Array.from({ length: count }, (_, i) => `toggling-${i}`);
  for (const [i, id] of [...ids, stable].entries()) register(world, ownerOf(i), id);
  world.run(SETTLED_MS);

  /** The times at which each cluster's state changes arrived. Every cluster starts healthy. */
  const heard = new Map<string, Millis[]>(ids.map((id) => [id, []]));
  const look = (): void => {
    for (const [id, changes] of heard) {
      const wasHealthy = changes.length % 2 === 0;
      if (isHealthy(world, observer, id) !== wasHealthy) changes.push(world.clock.now);
    }
  };
  for (let at = 0; at < span; at += 1_000) {
    for (const [i, id] of ids.entries()) say(world, ownerOf(i), id, (at / 1_000) % 2 === 1);
    say(world, ownerOf(count), stable, true);
    for (let part = 0; part < 1_000; part += LOOK_EVERY_MS) {
      world.run(LOOK_EVERY_MS);
      look();
    }
  }
  if (!isHealthy(world, observer, stable)) throw new Error("the stable cluster was well all the time");
  const fellIllAt = world.clock.now;
  for (const [i, id] of ids.entries()) say(world, ownerOf(i), id, true);
  say(world, ownerOf(count), stable, false);
  while (isHealthy(world, observer, stable)) world.run(1);
  return {
    mostChanges: Math.max(0, ...[...heard.values()].map((changes) => changes.length)),
    mostWithin30s: Math.max(0, ...[...heard.values()].map((changes) => mostWithin(changes, 30_000))),
    stableToldMs: world.clock.now - fellIllAt,
  };
}

function mostWithin(times: readonly Millis[], span: DurationMs): number {
  return Math.max(0, ...times.map((from) => times.filter((at) => at >= from && at < from + span).length));
}

function register(world: World, hub: SimHub, clusterId: string): void {
  const { region, coordinates } = hub.identity;
  const endpoints = [{ url: `https://${clusterId}.example` }];
  const cluster = { clusterId, region, coordinates, endpoints, services: [{ name: SERVICE }], ttlMs: 60_000 };
  world.ask(hub, { kind: "cluster-register", cluster, assigned: true }, (reply) => {
    if (!reply.ok) throw new Error(`${clusterId}: ${reply.problem.detail}`);
  });
}

function say(world: World, hub: SimHub, clusterId: string, healthy: boolean): void {
  world.ask(hub, { kind: "cluster-heartbeat", clusterId, services: { [SERVICE]: { healthy } } }, () => undefined);
}

function isHealthy(world: World, hub: SimHub, id: string): boolean {
  const record = world.inspect(hub)?.catalog.cluster(id)?.record;
  return record !== undefined && record.state !== "critical" && record.services.every(({ healthy }) => healthy);
}
