/** Runs the load in a thread of its own, so that it delays the bystanders' heartbeats no more than another machine would. */
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { capacityOf, isServed, MOST_OPEN, offer } from "./offer.ts";
import { type Kind, type Load, loadOf, type Target } from "./targets.ts";

const SAMPLES = 9;

let load: Load | null = null;
const loadFor = (kind: Kind, retries = false): Load => {
  load ??= loadOf(workerData, kind, retries);
  return load;
};

const TASKS = {
  capacity: (kind: Kind, seconds: number, clients: number) => capacityOf(loadFor(kind).attempt, seconds, clients),
  /** Opens as many connections as one second of the load has requests. */
  prepare: async (kind: Kind, perSecond: number, retries: boolean) =>
    void (await loadFor(kind, retries).prepare(Math.min(perSecond, MOST_OPEN))),
  offer: (kind: Kind, perSecond: number, seconds: number, retries: boolean) =>
    offer(loadFor(kind).attempt, perSecond, seconds, retries && !loadFor(kind).ownsRetries),
  /** Returns the latencies of a few requests in a row. */
  sample: async (kind: Kind): Promise<number[]> => {
    const latencies: number[] = [];
    for (let n = 0; n < SAMPLES; n++) {
      const sentAt = performance.now();
      const outcome = await loadFor(kind).attempt(n, 10_000);
      latencies.push(isServed(outcome) ? performance.now() - sentAt : Number.POSITIVE_INFINITY);
    }
    return latencies;
  },
  /** Closes the connections. Call it before another kind of load. */
  close: async (): Promise<void> => {
    load?.close();
    load = null;
  },
};
type Tasks = typeof TASKS;

export class Generator {
  readonly #thread: Worker;

  constructor({ urls, tokens }: Target) {
    this.#thread = new Worker(import.meta.filename, { workerData: { urls, tokens } });
  }

  async run<T extends keyof Tasks>(task: T, ...input: Parameters<Tasks[T]>): Promise<Awaited<ReturnType<Tasks[T]>>> {
    this.#thread.postMessage([task, input]);
    return (await once(this.#thread, "message"))[0];
  }

  async stop(): Promise<void> {
    await this.#thread.terminate();
  }
}

if (!isMainThread)
  parentPort?.on("message", async ([task, input]: [keyof Tasks, unknown[]]) => {
    parentPort?.postMessage(await Reflect.apply(TASKS[task], null, input));
  });
