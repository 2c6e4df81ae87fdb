/** A copy of an application, with its workers, its queue and its faults. */
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { DataCentre } from "../../bill/platform.ts";

export const PAGE_MS: DurationMs = 200;
export const CHECK_PATH = "/health";
export const POLL_PATH = "/updates";
const NOT_FOUND_MS: DurationMs = 20;
/** A full queue holds this much of the usual work. */
const QUEUE_MS: DurationMs = 20_000;

/** The state of a healthy copy. */
const HEALTHY = {
  pageStatus: 200,
  checkStatus: 200,
  slowdown: 1,
  /** The check still passes. */
  doPagesHang: false,
  /** It accepts connections, and answers them when the fault ends. */
  isFrozen: false,
  link: "up" as "up" | "refuses" | "drops",
};
export type Fault = Partial<typeof HEALTHY>;

export interface Job {
  readonly path: string;
  readonly workMs: DurationMs;
  /** The application fails on this request, although it is healthy. */
  readonly isPoison: boolean;
  /** The application has no such page. A worker answers that without the backend whose faults the pages show. */
  readonly isUnknown: boolean;
}

export class Copy {
  readonly id: string;
  readonly place: DataCentre;
  readonly #workers: number;
  #state = HEALTHY;
  #change = Promise.withResolvers<void>();
  #busy = 0;
  readonly #queue: (() => void)[] = [];

  constructor(id: string, place: DataCentre, workers: number) {
    this.id = id;
    this.place = place;
    this.#workers = workers;
  }

  get link(): typeof HEALTHY.link {
    return this.#state.link;
  }

  /** Replaces the earlier fault. */
  suffer(fault: Fault): void {
    this.#state = { ...HEALTHY, ...fault };
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  async sufferFor(ms: DurationMs, fault: Fault): Promise<void> {
    this.suffer(fault);
    await sleep(ms);
    this.suffer({});
  }

  /** Returns the status. The work goes on when the caller has left, as in most applications. */
  async answer(job: Job): Promise<number> {
    while (this.#state.isFrozen) await this.#change.promise;
    const status = job.path === CHECK_PATH ? this.#state.checkStatus : await this.#page(job);
    while (this.#state.isFrozen || this.link === "drops") await this.#change.promise;
    return status;
  }

  async #page({ path, workMs, isPoison, isUnknown }: Job): Promise<number> {
    while (this.#state.doPagesHang && !isUnknown) await this.#change.promise;
    if (isPoison) return 500;
    if (this.#state.pageStatus !== 200 && !isUnknown) return this.#state.pageStatus;
    // A long poll needs no worker.
    if (path === POLL_PATH) return sleep(workMs).then(() => 200);
    if (this.#queue.length >= (this.#workers * QUEUE_MS) / PAGE_MS) return 503;
    if (this.#busy < this.#workers) this.#busy += 1;
    else await new Promise<void>((start) => this.#queue.push(start));
    await sleep(isUnknown ? NOT_FOUND_MS : workMs * this.#state.slowdown);
    const next = this.#queue.shift();
    if (next) next();
    else this.#busy -= 1;
    return isUnknown ? 404 : 200;
  }
}
