/** Runs one seed of `--programs`: the real client and the real edges, in front of simulated hubs. */

import type { DurationMs } from "../../../hub-core/base/types.ts";
import { pause } from "../../../lib/waits.ts";
import { Programs } from "../../linearizability/programs.ts";
import { Groups } from "../consensus/groups.ts";
import { Violation } from "../failure.ts";
import { type Fault, Theatre } from "../faults/fault.ts";
import { MONTH_FAULTS } from "../faults/months.ts";
import { describePlan, drawPlan, unleash } from "../faults/plan.ts";
import { clockJump, oldVersion } from "../faults/processes.ts";
import { realHubs } from "../hub-kind.ts";
import type { Profile } from "../hub-settings.ts";
import { inspect } from "../inspector.ts";
import { allInvariants } from "../invariants/index.ts";
import { Liveness } from "../liveness/liveness.ts";
import { restartQuorum } from "../liveness/restart.ts";
import { CLEAN } from "../network/paths.ts";
import { awaitQuiet, failureOf, type Outcome, outcomeOf, type SimulationOptions, startHubs } from "../simulation.ts";
import { Trace } from "../trace.ts";
import { restless } from "../unanimity.ts";
import { World } from "../world.ts";
import { EventLoop } from "./event-loop.ts";
import { Internet } from "./internet.ts";

/** A lease assumes that clocks do not leap, and the first release's protocol has no transactions. */
const LEFT_OUT: readonly Fault[] = [clockJump, oldVersion, ...MONTH_FAULTS];
const RECOVERY_MS: DurationMs = 180_000;
const FORMATION_MS: DurationMs = 20_000;

/** Forms the federation, and runs `script` against it while the hubs' own invariants are checked. */
export async function onVirtualTime(
  world: World,
  profile: Profile,
  withinMs: DurationMs,
  script: (internet: Internet, groups: Groups, loop: EventLoop) => Promise<unknown>,
): Promise<void> {
  const groups = new Groups(world);
  inspect(world, allInvariants(groups));
  startHubs(world);
  world.run(FORMATION_MS);
  awaitQuiet(world, "formation", RECOVERY_MS, () => restless(world, groups));
  using loop = new EventLoop(world);
  await loop.finish(script(new Internet(world, loop, profile), groups, loop), withinMs);
}

export async function simulatePrograms(options: SimulationOptions, profile: Profile): Promise<Outcome> {
  const trace = new Trace(options.print ? { print: options.print } : {});
  const world = new World({ seed: options.seed, topology: options.topology, kind: realHubs, trace });
  const names = new Set([...options.faults].filter((name) => !LEFT_OUT.some((fault) => fault.name === name)));
  const plan = drawPlan(names, world.random("plan"), options.exactly ?? false, options.every ?? null);
  const troubleMs = options.minutes * 60_000;
  const programs = new Programs(null, (invariant, detail) => new Violation(invariant, detail));
  let liveness: Liveness | undefined;
  const failure = await onVirtualTime(world, profile, troubleMs + 2 * RECOVERY_MS, async (internet, groups) => {
    const { edges } = internet;
    for (const [at, edge] of edges.entries())
      await internet.run(nameOf(at), edge, () =>
        programs.start(nameOf(at), [...edges.slice(at), ...edges.slice(0, at)]),
      );
    const theatre = new Theatre(world, world.random("faults"), (hub) => groups.mayLose(hub));
    unleash(theatre, plan, troubleMs);
    unleash(theatre, { ...plan, faults: [silentEdges(internet)], every: 15_000 }, troubleMs);
    await Promise.race([programs.violated, pause(troubleMs)]);
    theatre.healAll();
    world.network.paths.frames = CLEAN;
    liveness = new Liveness(world, "healing");
    await programs.finish(RECOVERY_MS);
  })
    .then(() => {
      liveness?.finish();
      restartQuorum(world);
    })
    .then(
      () => null,
      (error: unknown) => failureOf(world, error),
    );
  const outcome = outcomeOf(world, describePlan(plan), failure);
  const counts = Object.entries(programs.counts).filter(([, count]) => count > 0);
  return {
    ...outcome,
    marks: [...outcome.marks, ...counts.map(([name, count]) => [`programs:${name}`, count] as const)],
  };
}

const nameOf = (at: number): string => `program-${at}`;

/** A program loses its first few edges, or all. */
function silentEdges({ edges, silent }: Internet): Fault {
  return {
    name: "silent-edges",
    strike: (theatre) => {
      const at = theatre.random.below(edges.length);
      const length = 1 + theatre.random.below(edges.length);
      const paths = Array.from({ length }, (_, i) => `${nameOf(at)} ${edges[(at + i) % edges.length]}`);
      theatre.world.note(nameOf(at), "loses edges", length);
      for (const path of paths) silent.add(path);
      theatre.endAfter(theatre.between(1_000, 70_000), () => paths.map((path) => silent.delete(path)));
      return true;
    },
  };
}
