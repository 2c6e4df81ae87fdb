/** Drains a hub as an operator would before maintenance. */
import type { Fault } from "./fault.ts";

const LONGEST_MS = 90_000;

export const drain: Fault = {
  name: "drain",
  strike: (theatre) => {
    const { world } = theatre;
    const hub = theatre.victim();
    if (!hub) return false;
    const heard = (mark: string) => () => world.marks.reach(mark);
    world.note(hub.id, "is drained");
    world.ask(hub, { kind: "drain" }, heard("workload:hub-drained"));
    let answered = false;
    const undrain = (): void => {
      if (answered) return;
      // Draining is persisted, so the request must be repeated if the hub is down or crashes before it replies.
      if (hub.alive)
        world.ask(hub, { kind: "undrain" }, () => {
          answered = true;
          world.marks.reach("workload:hub-undrained");
        });
      world.clock.after(1_000, undrain);
    };
    theatre.endAfter(theatre.between(5_000, LONGEST_MS), undrain);
    return true;
  },
};
