/**
 * Plays scenes in real time, on workerd and behind ordinary proxies. The settings of one event and seed share their time.
 * A copy delays each visit by the round trip from its data centre. Calls to hubs and checks get no such delay.
 */
import { createServer, type Server } from "node:http";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { listen } from "../../../../infra/base/runtime/listen.ts";
import { sleep } from "../../../../lib/waits.ts";
import { findProgram, Workspace } from "../../../interop/workspace.ts";
import { cableRoundTripMs } from "../../bill/cables.ts";
import { refuse } from "../../bill/rows.ts";
import type { Copy } from "./copy.ts";
import { type Result, resultOf } from "./figures.ts";
import { type Run, SETTINGS } from "./list.ts";
import { startProxy } from "./proxies.ts";
import { COPY_HEADER, Scene, type Send, VISIT_HEADER } from "./scene.ts";
import { startWorkers } from "./workerd.ts";

const FIRST_PORT = 24_000;
/** Together with the warm-up, this is longer than a new cluster's ramp-up. */
const SETTLE_MS: DurationMs = 30_000;
/** If so many percent of the visits are harmed before the event, the figures describe the machine. */
const TOO_BUSY = 5;

export async function measuredInRealTime(runs: readonly Run[], show: (result: Result) => void): Promise<Result[]> {
  const programs = new Set(runs.map(({ setting }) => SETTINGS[setting].front).filter((it) => it !== "worker"));
  for (const name of programs)
    if (!findProgram(name)) refuse(`${name} is missing. Run apt-get install ${name}, or name other --settings.`);
  const results: Result[] = [];
  for (const together of Map.groupBy(runs, ({ event, seed }) => `${event} ${seed}`).values()) {
    const round = await played(together.map((run) => new Scene(run)));
    round.forEach(show);
    if (round.some(({ harmedBefore }) => harmedBefore > TOO_BUSY))
      refuse("Visits were harmed before the event, so the machine is too busy. Try again when it is idle.");
    results.push(...round);
  }
  return results;
}

async function played(scenes: readonly Scene[]): Promise<Result[]> {
  const workspace = new Workspace();
  const interrupted = (): void => void workspace.remove().finally(() => process.exit(2));
  process.once("SIGINT", interrupted).once("SIGTERM", interrupted);
  let port = FIRST_PORT;
  try {
    const senders: Send[] = [];
    for (const scene of scenes) {
      const ports = new Map<Copy, number>();
      for (const copy of scene.copies) {
        const server = serverOf(scene, copy);
        workspace.beforeRemoval(() => server.close().closeAllConnections());
        ports.set(copy, await listen(server, port++));
      }
      const start = scene.setting.front === "worker" ? startWorkers : startProxy;
      senders.push(await start(scene, ports, workspace, () => port++));
    }
    if (scenes.some(({ setting }) => setting.front === "worker")) await sleep(SETTLE_MS);
    return await Promise.all(
      scenes.map(async (scene, at) => {
        const outcomes = await scene.play(senders[at] as Send);
        const observed = {
          hubCalls: Number.NaN,
          toldS: Number.NaN,
          checks: scene.checks,
          scheduledChecks: Number.NaN,
          alerts: Number.NaN,
        };
        return resultOf(scene.run, outcomes, scene.copies[0].id, observed);
      }),
    );
  } finally {
    process.off("SIGINT", interrupted).off("SIGTERM", interrupted);
    await workspace.remove();
  }
}

function serverOf(scene: Scene, copy: Copy): Server {
  return createServer({ keepAliveTimeout: 300_000 }, async (request, response) => {
    const number = request.resume().headers[VISIT_HEADER] as string | undefined;
    const from = scene.visits[Number(number)]?.from;
    const status = await scene.serve(copy, request.url?.split("?")[0] as string, number);
    if (from) await sleep(cableRoundTripMs(from, copy.place));
    response.writeHead(status, { [COPY_HEADER]: copy.id }).end("page");
  });
}
