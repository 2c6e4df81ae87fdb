/** A worker thread that runs a seed, reports progress and returns the outcome. */
import { parentPort, workerData } from "node:worker_threads";
import { type CliOptions, parseCli } from "./cli-options.ts";
import { kernelHubs, realHubs } from "./hub-kind.ts";
import { type Outcome, type Progress, simulate } from "./simulation.ts";

export interface SeedResult {
  readonly outcome: Outcome;
  readonly realMs: number;
}

export type WorkerWord =
  | { readonly kind: "result"; readonly result: SeedResult }
  | { readonly kind: "progress"; readonly seed: number; readonly progress: Progress };

/** Real-time interval between progress reports. */
const TELL_EVERY_MS = 250;

export async function runSeed(
  options: CliOptions,
  seed: number,
  progress?: (progress: Progress) => void,
): Promise<SeedResult> {
  const start = performance.now();
  const given = {
    seed,
    topology: options.topology,
    minutes: options.minutes,
    faults: options.faults,
    exactly: options.exactly,
    every: options.every,
    operator: options.operator,
    singleActive: options.singleActive,
    ...(options.clusters === null ? {} : { clusters: options.clusters }),
    ...(options.stateWrites === null ? {} : { stateWritesPerMinute: options.stateWrites }),
    ...(options.clients === null ? {} : { clients: options.clients }),
    ...(options.demand === null ? {} : { demand: options.demand }),
    nodes: options.nodes,
    snapshots: options.snapshots,
    histories: options.histories,
    turnover: options.turnover,
    dns: options.dns,
    outages: options.outages,
    canaries: options.canaries,
    ...(options.trace ? { print: (line: string) => console.log(line) } : {}),
    ...(progress ? { progress } : {}),
  };
  let outcome: Outcome;
  // Only these modes load the edge, which takes longer than a short run.
  if (options.programs) outcome = await (await import("./programs/run.ts")).simulatePrograms(given, options.profile);
  else if (options.histories?.slow)
    outcome = await (await import("./programs/slow-hubs.ts")).simulateSlowHubs(
      given,
      options.histories,
      options.profile,
    );
  else outcome = simulate(given, options.kernel ? kernelHubs : realHubs);
  return { outcome, realMs: performance.now() - start };
}

if (parentPort) {
  const port = parentPort;
  const options = parseCli(workerData as readonly string[]);
  if (typeof options === "string") throw new Error(options);
  const say = (word: WorkerWord): void => port.postMessage(word);
  port.on("message", async (seed: number | null) => {
    // A simulated program may leave a real timer behind. In a worker, `exit` ends only that thread.
    if (seed === null) return process.stdout.write("", () => process.exit());
    let toldAt = performance.now();
    const result = await runSeed(options, seed, (progress) => {
      const now = performance.now();
      if (now - toldAt < TELL_EVERY_MS) return;
      toldAt = now;
      say({ kind: "progress", seed, progress });
    });
    say({ kind: "result", result });
  });
}
