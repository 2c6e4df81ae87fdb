/** Faults that last from an hour to 60 days, of one hub, a region or everything, and steps of the clock. */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { failoverBound } from "../bounds.ts";
import type { SimHub } from "../sim-hub.ts";
import type { Fault, Theatre } from "./fault.ts";

const HOUR_MS: DurationMs = 3_600_000;
export const DAY_MS: DurationMs = 24 * HOUR_MS;
/** The points of a fault at which the clocks leap. The hubs notice the fault before the first, and act after each. */
const LEAPS_AT = [0.4, 0.6, 0.8];

const longStop: Fault = longFault("long-stop", ({ world, random }, hubs) => {
  const isGraceful = random.below(3) === 0;
  for (const hub of hubs) {
    if (!isGraceful) world.kill(hub, random.below(2) === 0 ? "process" : "silent");
    else if (hub.alive) {
      const { run } = hub;
      world.ask(hub, { kind: "shutdown", withinMs: 0 }, () => hub.run === run && world.kill(hub, "process"));
    }
  }
  return () => {
    for (const hub of hubs) {
      world.kill(hub, "process");
      world.start(hub);
    }
  };
});

const longFreeze: Fault = longFault("long-freeze", ({ world }, hubs, spanMs) => {
  for (const hub of hubs) world.freeze(hub, spanMs);
  return () => {
    for (const hub of hubs) world.thaw(hub);
  };
});

const longPartition: Fault = longFault("long-partition", ({ world }, hubs) => {
  const { network } = world;
  const isEverything = hubs.length === world.hubs.length;
  const isAcross = (a: SimHub, b: SimHub): boolean => (isEverything ? a !== b : hubs.includes(a) !== hubs.includes(b));
  const pairs = world.hubs.flatMap((a) => world.hubs.filter((b) => isAcross(a, b)).map((b) => [a, b] as const));
  for (const [from, to] of pairs) network.paths.cut(from, to);
  return () => {
    for (const [from, to] of pairs) network.paths.heal(from, to);
    for (const [from, to] of pairs) if (!network.paths.isCut(from, to)) network.reset(from, to);
  };
});

/** A clock is set back for good, or is wrong by up to a year in either direction and then corrected. */
const clockStep: Fault = {
  name: "clock-step",
  strike: (theatre) => {
    const { world, random } = theatre;
    const byMs = logUniform(theatre, 10_000, 365 * DAY_MS);
    if (random.below(3) === 0) {
      world.stepClocks(-byMs);
      return true;
    }
    const hubs = targetsOf(theatre);
    const errorMs = random.below(4) === 0 ? -byMs : byMs;
    for (const hub of hubs) hub.trouble();
    world.stepClocks(errorMs, hubs);
    theatre.endAfter(theatre.between(5_000, 60_000), () => {
      world.stepClocks(-errorMs, hubs);
      for (const hub of hubs) hub.relieve(world.clock.now);
    });
    return true;
  },
};

export const MONTH_FAULTS: readonly Fault[] = [longStop, longFreeze, longPartition, clockStep];

/** `begin` returns the function that ends the fault. */
function longFault(
  name: string,
  begin: (theatre: Theatre, hubs: readonly SimHub[], spanMs: DurationMs) => () => void,
): Fault {
  return {
    name,
    strike: (theatre) => {
      const { world } = theatre;
      const hubs = targetsOf(theatre);
      // Overlapping faults of this size would leave the clients no time to work.
      if (theatre.isInLongFault || !hubs[0]) return false;
      theatre.isInLongFault = true;
      const spanMs = theatre.between(1, 1.5) * failoverBound(hubs[0].config);
      const leapMs = Math.ceil(logUniform(theatre, HOUR_MS, 60 * DAY_MS) / LEAPS_AT.length);
      world.note("world", name, `${hubs.length} hubs, ${((LEAPS_AT.length * leapMs) / HOUR_MS).toFixed(0)} h`);
      for (const hub of world.hubs) hub.trouble();
      const end = begin(theatre, hubs, spanMs);
      let isOver = false;
      for (const part of LEAPS_AT) world.clock.after(part * spanMs, () => isOver || world.stepClocks(leapMs));
      theatre.endAfter(spanMs, () => {
        isOver = true;
        theatre.isInLongFault = false;
        end();
        for (const hub of world.hubs) hub.relieve(world.clock.now);
      });
      return true;
    },
  };
}

/** Picks one hub, one region or everything. */
function targetsOf({ world, random }: Theatre): readonly SimHub[] {
  const one = random.pick(world.hubs);
  const region = world.hubs.filter(({ identity }) => identity.region === one?.identity.region);
  return [one ? [one] : [], region, region, world.hubs][random.below(4)] ?? [];
}

function logUniform(theatre: Theatre, least: DurationMs, most: DurationMs): DurationMs {
  return Math.round(Math.exp(theatre.between(Math.log(least), Math.log(most))));
}
