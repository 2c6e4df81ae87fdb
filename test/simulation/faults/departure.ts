/** A hub is shut down, or stopped as by a signal, and starts again. A node may reboot. Other faults strike meanwhile. */
import { isNode } from "../../../hub-core/base/config/hub-config.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { Fault } from "./fault.ts";

const LONGEST_AWAY_MS = 30_000;

export const departure: Fault = {
  name: "departure",
  strike: (theatre) => {
    const { world } = theatre;
    const hub = theatre.victim();
    if (!hub) return false;
    const { run } = hub;
    const withinMs = Math.round(theatre.between(0, 30_000));
    const keepsVote = theatre.between(0, 3) >= 1;
    const reboots = isNode(hub.config) && theatre.between(0, 2) >= 1;
    hub.trouble();
    world.note(hub.id, keepsVote ? "gets a signal" : "is shut down", withinMs);
    shutDown(world, hub, { withinMs, keepsVote });
    theatre.endAfter(theatre.between(withinMs + 1_000, withinMs + LONGEST_AWAY_MS), () => {
      if (hub.run === run) world.kill(hub, "process");
      if (!hub.alive && reboots) hub.config = { ...hub.config, diskSince: world.hubNow(hub) };
      if (!hub.alive) world.start(hub);
      hub.relieve(world.clock.now);
    });
    return true;
  },
};

/** Ends the hub's process once it has left. */
export function shutDown(world: World, hub: SimHub, how: { withinMs: DurationMs; keepsVote: boolean }): void {
  const { run } = hub;
  const look = (): void => {
    // Another fault may have killed it on the way.
    if (hub.run !== run || !hub.alive) return;
    world.ask(hub, { kind: "shutdown", ...how }, (reply) => {
      const { state } = (reply.ok ? reply.value : {}) as { readonly state?: string };
      if (state !== "left") return world.clock.after(500, look);
      world.marks.reach("workload:hub-left");
      if (hub.run === run) world.kill(hub, "process");
    });
  };
  look();
}
