/** Runs hubs as `mpreg start-node` does: no file names the other hubs, and a supervisor introduces the seeds. */
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Theatre } from "./faults/fault.ts";
import type { SimHub } from "./sim-hub.ts";
import type { Topology } from "./topology.ts";
import type { World } from "./world.ts";

/** As in `addons/servers/node/introduction.ts`. */
const RETRY_MS: DurationMs = 500;

/** The seeds of each node are the addresses of its parent, its siblings and its children. */
export function asNodes({ name, hubs }: Topology): Topology {
  const nodes = hubs.map((config) => {
    const seedUrls = config.seeds.map(({ address }) => address);
    return { ...config, seeds: [], above: [], named: [config.hub.hubId], seedUrls, hasLeanHubs: false };
  });
  return { name, hubs: nodes };
}

/** After each start of a hub, asks each of its seeds until it answers. */
export function introduceSeeds(world: World): void {
  const { clock, network } = world;
  const contact = (hub: SimHub, run: number, seed: SimHub): void => {
    if (hub.run !== run) return;
    const isCut = network.paths.isCut(hub, seed) || network.paths.isCut(seed, hub);
    if (isCut || !seed.alive || seed.frozenUntil > clock.now) clock.after(RETRY_MS, () => contact(hub, run, seed));
    else {
      const introduce = (): void => world.deliver(hub, run, { kind: "introduce", hubs: [seed.identity] });
      clock.after(2 * network.paths.oneWayMs(hub, seed), introduce);
    }
  };
  world.watchers.push((hub, { kind }) => {
    if (kind !== "start") return;
    for (const seed of world.hubs)
      if (hub.config.seedUrls?.includes(seed.identity.address)) contact(hub, hub.run, seed);
  });
}

/** Replaces disks for `span`, whatever else has failed, if their groups can afford it. Founders are chosen more often. */
export function replaceDisks(theatre: Theatre, span: DurationMs): void {
  const { world } = theatre;
  const random = world.random("disks");
  const replace = (): void => {
    const possible = world.hubs.filter((hub) => hub.alive && theatre.mayLose(hub));
    const hub = random.pick([...possible, ...possible.filter(({ identity }) => identity.tier !== "local")]);
    if (!hub) return;
    hub.trouble();
    world.kill(hub, "process");
    world.lostDisks.erase(hub);
    world.note(hub.id, "gets a new disk");
    world.marks.reach(`disk-replaced:${hub.identity.tier}`);
    theatre.endAfter(1_000 + random.below(15_000), () => {
      if (!hub.alive) world.start(hub);
      hub.relieve(world.clock.now);
    });
  };
  for (let at = random.below(30_000); at < span; at += 10_000 + random.below(50_000)) world.clock.after(at, replace);
}
