/** Runs a workload against several contenders. They take turns, so that a disturbance affects all of them. */
import { processUse } from "../process-use.ts";
import type { Contender } from "./system.ts";

const PATIENCE_MS = 30_000;

export interface Turn {
  /** Runs before each request, and does not count towards its latency. */
  prepare?(): Promise<void>;
  request(client: number): Promise<void>;
  end?(): Promise<unknown>;
}

export type Workload<Target> = (contender: Target) => Promise<Turn>;

export interface Schedule {
  readonly clients: number;
  readonly warmUpMs: number;
  readonly turnMs: number;
  readonly rounds: number;
}

export interface Result {
  readonly name: string;
  readonly latencies: number[];
  /** The requests per second in each round. */
  readonly rates: number[];
  /** CPU time of the contender's processes. */
  cpuMs: number;
}

export async function takeTurns<Target extends Contender>(
  contenders: readonly Target[],
  workload: Workload<Target>,
  { clients, warmUpMs, turnMs, rounds }: Schedule,
): Promise<Result[]> {
  const run = (contender: Target, forMs: number, result: Result): Promise<void> =>
    supervised(contender.name, async () => {
      const turn = await workload(contender);
      // The first request of each client opens its connection.
      await load(turn, clients, 0, []);
      const earlier = result.latencies.length;
      const cpuBefore = processUse(contender.pids).cpuMs;
      const since = performance.now();
      await load(turn, clients, forMs, result.latencies);
      result.rates.push((1_000 * (result.latencies.length - earlier)) / (performance.now() - since));
      result.cpuMs += processUse(contender.pids).cpuMs - cpuBefore;
      await turn.end?.();
    });
  for (const contender of contenders) await run(contender, warmUpMs, emptyResult(contender));
  const results = new Map(contenders.map((contender) => [contender, emptyResult(contender)]));
  for (let round = 0; round < rounds; round++)
    for (const [contender, result] of results) await run(contender, turnMs, result);
  return [...results.values()];
}

function emptyResult({ name }: Contender): Result {
  return { name, latencies: [], rates: [], cpuMs: 0 };
}

/** Each client sends its next request as soon as it has an answer. */
async function load({ prepare, request }: Turn, clients: number, forMs: number, latencies: number[]): Promise<void> {
  const end = performance.now() + forMs;
  await Promise.all(
    Array.from({ length: clients }, async (_, client) => {
      do {
        await prepare?.();
        const since = performance.now();
        await request(client);
        latencies.push(performance.now() - since);
      } while (performance.now() < end);
    }),
  );
}

/** Names the contender if its work fails or hangs. */
export function supervised<Value>(name: string, work: () => Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${name} did not finish within ${PATIENCE_MS} ms`)), PATIENCE_MS);
    void work()
      .then(resolve, (cause: unknown) => reject(new Error(`${name} failed`, { cause })))
      .finally(() => clearTimeout(timer));
  });
}
