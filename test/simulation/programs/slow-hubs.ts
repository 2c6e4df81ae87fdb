/** Runs one seed of `--histories --slow`: callers change clusters through the real edges, while the hubs are slow. */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { sleep } from "../../../lib/waits.ts";
import { FROM_CLIENT, HANDOVER_HEADER, type Handover, Handovers } from "../../../workers/edge/hub-client/handover.ts";
import type { Request } from "../../histories/history.ts";
import { httpOf } from "../../histories/http.ts";
import { answerOf, type Subject, type Workload } from "../../histories/workload.ts";
import { Theatre } from "../faults/fault.ts";
import { Histories, type HistoryOptions } from "../histories.ts";
import { realHubs } from "../hub-kind.ts";
import type { Profile } from "../hub-settings.ts";
import { failureOf, type Outcome, outcomeOf, type SimulationOptions, settlingTime } from "../simulation.ts";
import { Trace } from "../trace.ts";
import { World } from "../world.ts";
import type { Internet } from "./internet.ts";
import { onVirtualTime } from "./run.ts";

/** Only the last decision shows in the end, so short histories hide the least. */
const MOST_REQUESTS = 5;
const ISOLATES = 3;
const LONGEST_CALLS_MS: DurationMs = 300_000;

/** Signatures would run on other threads, in real time. A forwarded request still needs its deadline. */
const UNSIGNED: Pick<Handovers, "read" | "write"> = {
  write: async (headers, _to, handover) => headers.set(HANDOVER_HEADER, JSON.stringify(handover)),
  read: async (headers) => (JSON.parse(headers.get(HANDOVER_HEADER) ?? "null") as Handover | null) ?? FROM_CLIENT,
};

export async function simulateSlowHubs(
  { seed, topology, minutes, print }: SimulationOptions,
  options: HistoryOptions,
  profile: Profile,
): Promise<Outcome> {
  const world = new World({ seed, topology, kind: realHubs, trace: new Trace(print ? { print } : {}) });
  const histories = new Histories(world, options, settlingTime(world));
  const { workload } = histories;
  const spanMs = minutes * 60_000;
  const failure = await onVirtualTime(world, profile, spanMs + LONGEST_CALLS_MS, async (internet, _groups, loop) => {
    const random = world.random("callers");
    loop.replace(Handovers.prototype, UNSIGNED);
    internet.pickIsolate = () => random.below(ISOLATES);
    internet.hasDeadlines = true;
    const theatre = new Theatre(world, world.random("faults"), () => false);
    slowDown(theatre, workload, spanMs);
    const follow = async (subject: Subject): Promise<void> => {
      await sleep(random.below(spanMs));
      let edge = random.pick(internet.edges) as string;
      await send(world, internet, edge, workload, subject, workload.first(subject));
      for (let left = 1 + random.below(MOST_REQUESTS - 1); left > 0; left--) {
        // Most requests follow at once, as in a script, and overtake the gossip.
        await sleep(random.below(3) > 0 ? 20 : 20 + random.below(5_000));
        if (random.below(4) === 0) edge = random.pick(internet.edges) as string;
        await send(world, internet, edge, workload, subject, workload.next(subject));
      }
    };
    await Promise.all(workload.subjects.map(follow));
    theatre.healAll();
  })
    .then(() => histories.conclude())
    .then(
      () => null,
      (error: unknown) => failureOf(world, error),
    );
  return { ...outcomeOf(world, "slow hubs", failure), histories: workload.tally() };
}

async function send(
  { clock, hubs }: World,
  internet: Internet,
  url: string,
  workload: Workload,
  subject: Subject,
  request: Request,
): Promise<void> {
  const places = hubs.map(({ identity }) => identity);
  const { path, ...init } = httpOf(workload, subject, request, places);
  const start = clock.now;
  const response = await internet.run("caller", url, () => fetch(url + path, init));
  const text = await response.text();
  const edge = internet.hubAt(url).identity.region;
  const hub = response.headers.get("x-mpreg-hub") ?? edge;
  const answer = answerOf(response.status, text ? JSON.parse(text) : null);
  subject.calls.push({ ...request, ...answer, hub, edge, start, end: clock.now });
}

/** Makes one hub after another slow: in reading its links, in writing to its disk, or in everything. */
function slowDown(theatre: Theatre, workload: Workload, leftMs: DurationMs): void {
  const { world, random } = theatre;
  const hub = random.pick(world.hubs);
  if (!hub || leftMs <= 0) return;
  const way = random.pick(["links", "links", "disk", "pause"] as const);
  const delayMs = Math.round(theatre.between(500, 5_000));
  const spanMs = way === "pause" ? delayMs : theatre.between(2_000, 10_000);
  const set = (ms: DurationMs): void => {
    if (way === "disk") hub.disk.writeMs = ms;
    if (way === "links") for (const from of world.hubs) if (from !== hub) world.network.paths.slow(from, hub, ms);
  };
  world.note(hub.id, `slow ${way}`, delayMs);
  workload.separations.push({
    kind: "slowness",
    away: [hub.id],
    start: world.clock.now,
    end: world.clock.now + spanMs,
  });
  // A hub may suspect any other one, because the answers to its own probes are late too.
  for (const each of world.hubs) each.trouble();
  set(delayMs);
  if (way === "pause") world.freeze(hub, spanMs);
  theatre.endAfter(spanMs, () => {
    set(0);
    for (const each of world.hubs) each.relieve(world.clock.now);
  });
  const pauseMs = theatre.between(500, 5_000);
  world.clock.after(pauseMs, () => slowDown(theatre, workload, leftMs - pauseMs));
}
