/** Faults that slow hubs down without stopping them: a busy machine, a slow disk or an unstable coordinator. */
import { timingOf } from "../../../hub-core/hub/agreement.ts";
import type { Fault } from "./fault.ts";

/** All hubs share the machine, as all regions of a local planet do. Events queue up for as long as it takes. */
export const busyMachine: Fault = {
  name: "busy-machine",
  strike: (theatre) => {
    const { world } = theatre;
    if (world.processor.eventMs > 0) return false;
    world.processor.eventMs = theatre.between(2, 20);
    world.note("machine", "is busy", world.processor.eventMs);
    theatre.endAfter(theatre.between(5_000, 30_000), () => {
      world.processor.eventMs = 0;
    });
    return true;
  },
};

export const slowDisk: Fault = {
  name: "slow-disk",
  strike: (theatre) => {
    const hub = theatre.victim();
    if (!hub || hub.disk.writeMs > 0) return false;
    hub.disk.writeMs = theatre.between(20, 400);
    theatre.world.note(hub.id, "has a slow disk", hub.disk.writeMs);
    theatre.endAfter(theatre.between(5_000, 60_000), () => {
      hub.disk.writeMs = 0;
    });
    return true;
  },
};

/** Pauses a coordinator within the pause tolerance, but long enough for its group to elect another leader. */
export const falteringCoordinator: Fault = {
  name: "faltering-coordinator",
  strike: (theatre) => {
    const { world, random } = theatre;
    const isParent = (id: string): boolean => world.hubs.some(({ identity }) => identity.parent === id);
    const hub = random.pick(world.hubs.filter(({ id, alive }) => alive && isParent(id)));
    if (!hub) return false;
    const { pauseToleranceMs, probeIntervalMs } = hub.config.membership;
    const now = world.clock.now;
    if (now < hub.pausedUntil + 2 * pauseToleranceMs || now < hub.frozenUntil) return false;
    const longest = 0.9 * pauseToleranceMs;
    const span = theatre.between(Math.min(longest, 1.5 * timingOf(probeIntervalMs).electionMs), longest);
    hub.pausedUntil = now + span;
    world.freeze(hub, span);
    return true;
  },
};
