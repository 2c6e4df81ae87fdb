/** A fault-free federation with client traffic, for tests and benchmarks of load balancing. */

import { Agreement } from "../convergence.ts";
import { Theatre } from "../faults/fault.ts";
import { realHubs } from "../hub-kind.ts";
import { awaitQuiet } from "../simulation.ts";
import type { Topology } from "../topology.ts";
import { World } from "../world.ts";
import { Demand } from "./demand.ts";

/** Loads are reported, and known everywhere. */
const SETTLED_MS = 120_000;
const FORMED_WITHIN_MS = 60_000;

export interface Scene {
  readonly world: World;
  readonly theatre: Theatre;
  readonly demand: Demand;
}

/** All hubs agree, all clusters are registered, and clients have come for a while. */
export function openScene(topology: Topology, wanted: number, seed: number): Scene {
  const world = new World({ seed, topology, kind: realHubs });
  for (const hub of world.hubs) world.start(hub);
  const demand = new Demand(world, wanted);
  const agreement = new Agreement(world);
  awaitQuiet(world, "formation", FORMED_WITHIN_MS, () => agreement.open() ?? demand.unknown());
  demand.begin();
  world.run(SETTLED_MS);
  return { world, theatre: new Theatre(world, world.random("faults"), () => false), demand };
}
