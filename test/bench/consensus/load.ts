/** The load generator, as the benchmark sees it. */
import { type ChildProcess, fork } from "node:child_process";

export interface Job {
  readonly what: "put" | "get" | "get-stale" | "etcd-put" | "etcd-get";
  /** Clients are assigned to these URLs round-robin. */
  readonly urls: readonly string[];
  readonly token: string | null;
  readonly clients: number;
  /** Each client's pause after a response. */
  readonly pauseMs: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Maximum requests of all clients after the warm-up. Null means no limit. */
  readonly most: number | null;
}

export interface JobResult {
  /** Latencies of the successful requests, in milliseconds. */
  readonly latencies: readonly number[];
  /** Number of failed requests, by reason. */
  readonly failures: Readonly<Record<string, number>>;
  readonly elapsedMs: number;
  /** The longest time without a successful request. */
  readonly longestGapMs: number;
  /** CPU time of the generator itself, including the warm-up. */
  readonly cpuMs: number;
}

export class Generator {
  readonly #child: ChildProcess;
  readonly #ended: Promise<never>;

  constructor() {
    this.#child = fork(new URL("./generator.ts", import.meta.url).pathname, { stdio: "inherit" });
    this.#ended = new Promise((_, reject) => {
      this.#child.once("exit", (code) => reject(new Error(`the load generator ended with ${code}`)));
    });
    // The process's exit is an error only while a job is waiting for its result.
    this.#ended.catch(() => undefined);
  }

  /** One job at a time. */
  run(job: Job): Promise<JobResult> {
    const answered = new Promise<JobResult>((resolve) => this.#child.once("message", resolve));
    this.#child.send(job);
    return Promise.race([answered, this.#ended]);
  }

  stop(): void {
    this.#child.disconnect();
  }
}

export function failuresOf({ failures }: JobResult): number {
  return Object.values(failures).reduce((sum, count) => sum + count, 0);
}
