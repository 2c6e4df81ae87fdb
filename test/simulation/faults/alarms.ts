/** The platform loses a hub's next alarm, or rings it up to a minute late. Meanwhile the hub runs on the real `HubTimers`. */
import { HubTimers } from "../../../durable-objects/timers/index.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { Violation } from "../failure.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { Fault, Theatre } from "./fault.ts";

const MINUTE_MS = 60_000;
/** An event this long after a missed alarm must start the timers again. */
const OVERDUE_MS: DurationMs = 5_000;

export const lostAlarm: Fault = { name: "lost-alarm", strike: (theatre) => disturb(theatre, Infinity) };
export const lateAlarm: Fault = {
  name: "late-alarm",
  strike: (theatre) => disturb(theatre, theatre.between(1_000, MINUTE_MS)),
};

function disturb(theatre: Theatre, lateMs: DurationMs): boolean {
  const { world } = theatre;
  const hub = theatre.victim();
  if (!hub || hub.ownTimers || world.livesForMonths) return false;
  hub.trouble();
  world.note(hub.id, "alarm is late", lateMs);
  const giveBack = world.lendTimers(hub, (fire) => onPlatform(world, hub, lateMs, fire));
  theatre.endAfter(theatre.between(MINUTE_MS / 2, MINUTE_MS), () => {
    giveBack();
    hub.relieve(world.clock.now);
  });
  return true;
}

function onPlatform(world: World, hub: SimHub, lateMs: DurationMs, fire: Fire): NonNullable<SimHub["ownTimers"]> {
  const { clock } = world;
  const { restMs } = hub.config.network;
  const isInUse = (): boolean => hub.ownTimers === lent;
  let alarms = 0;
  let timeouts = 0;
  let missedAt = Infinity;
  const setAlarm = (at: number): void => {
    const number = ++alarms;
    const dueAt = clock.now + Math.max(0, at - world.hubNow(hub));
    missedAt = number === 1 ? dueAt : Infinity;
    if (number === 1 && lateMs === Infinity) return;
    clock.at(dueAt + (number === 1 ? lateMs : 0), () => {
      if (!isInUse() || number !== alarms) return;
      missedAt = Infinity;
      timers.rang();
    });
  };
  const after = (delayMs: DurationMs, callback: () => void): (() => void) => {
    const number = ++timeouts;
    clock.after(delayMs, () => isInUse() && number === timeouts && callback());
    return () => void (number === timeouts && timeouts++);
  };
  const clocks = { now: () => world.hubNow(hub), setAlarm, after, restMs: () => restMs, isWorking: () => false };
  const timers = new HubTimers(clocks, null, fire);
  const lent = {
    set(timer: string, at: number, token: number): void {
      timers.set(timer, at, token);
      timers.replan();
    },
    eventHandled(): void {
      timers.replan();
      if (clock.now > missedAt + OVERDUE_MS)
        throw new Violation(
          "timers-run-again",
          `${hub.id} has handled an event, and still waits for an alarm that is overdue`,
        );
    },
  };
  return lent;
}

type Fire = ConstructorParameters<typeof HubTimers>[2];
