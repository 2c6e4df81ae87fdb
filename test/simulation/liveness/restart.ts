/** The end of every run: all hubs stop, and only as many start again as their groups need. */

import { isNode } from "../../../hub-core/base/config/hub-config.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { commitVotes, shortOf } from "../consensus/quorums.ts";
import { Violation } from "../failure.ts";
import { shutDown } from "../faults/departure.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import { Liveness } from "./liveness.ts";

const STOPS = ["signal", "signal", "process", "silent"] as const;
const SIGNAL = { withinMs: 10_000, keepsVote: true };
/** The stops are spread over at most this time. */
const STOPPING_MS: DurationMs = 15_000;
const STARTING_MS: DurationMs = 3_000;

export function restartQuorum(world: World): void {
  const { hubs, clock } = world;
  const random = world.random("restart");
  const shuffled = (): SimHub[] => random.sample(hubs, hubs.length);
  const absent = dispensable(world, shuffled());
  world.note("world", "restarts without", [...absent].join());
  for (const hub of hubs) hub.trouble();
  const stoppingMs = random.float() * STOPPING_MS;
  for (const hub of hubs) {
    const stop = random.pick(STOPS) ?? "signal";
    clock.after(random.float() * stoppingMs, () =>
      stop === "signal" ? shutDown(world, hub, SIGNAL) : world.kill(hub, stop),
    );
  }
  for (const deadline = clock.now + stoppingMs + 2 * SIGNAL.withinMs; ; world.run(1_000)) {
    const running = hubs.find(({ alive }) => alive);
    if (!running) break;
    if (clock.now > deadline) throw new Violation("signal-stops", `${running.id} has not left`);
  }
  const returning = shuffled().filter(({ id }) => !absent.has(id));
  for (const hub of returning) {
    world.run((random.float() * STARTING_MS) / returning.length);
    if (isNode(hub.config) && random.below(2) === 0) hub.config = { ...hub.config, diskSince: world.hubNow(hub) };
    world.start(hub);
  }
  for (const hub of returning) hub.relieve(clock.now);
  if (absent.size > 0) world.marks.reach("liveness:hubs-absent");
  new Liveness(world, "restart").finish();
}

/** Takes each candidate without whom, and those taken before, all groups have a quorum of their present voters. */
function dispensable(world: World, candidates: readonly SimHub[]): Set<string> {
  const configurations = world.hubs.flatMap((hub) => world.replicas(hub).map(({ configuration }) => configuration));
  const absent = new Set<string>();
  for (const { id } of candidates) {
    const isNeeded = configurations.some((configuration) =>
      shortOf(
        configuration,
        (voters) => commitVotes(voters, configuration.threshold),
        ({ hubId }) => hubId !== id && !absent.has(hubId),
      ),
    );
    if (!isNeeded) absent.add(id);
  }
  return absent;
}
