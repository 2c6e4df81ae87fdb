/** A copy of an application, with its workers, its queue and its faults. */
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { DataCentre } from "../../bill/platform.ts";

export const PAGE_MS: DurationMs = 200;
export const CHECK_PATH = "/health";
export const POLL_PATH = "/updates";
/** Cloudflare's status for a connection that was closed without a response. */
export const CLOSED = 520;
export const OLD_BUILD = "1.0.0";
export const NEW_BUILD = "2.0.0";
const NOT_FOUND_MS: DurationMs = 20;
/** A full queue holds this much of the usual work. */
const QUEUE_MS: DurationMs = 20_000;

/** The state of a healthy copy. */
const HEALTHY = {
  pageStatus: 200,
  writeStatus: 200,
  checkStatus: 200,
  /** What its web server does with a path that the application lacks. */
  unknownPaths: "404" as "404" | "closed" | "ignored",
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
  readonly isWrite?: boolean;
  /** The application fails on this request, although it is healthy. */
  readonly isPoison: boolean;
  /** The application has no such page. A worker answers that without the backend whose faults the pages show. */
  readonly isUnknown: boolean;
}

export class Copy {
  readonly id: string;
  readonly place: DataCentre;
  readonly build: string;
  readonly #workers: number;
  #state = HEALTHY;
  #change = Promise.withResolvers<void>();
  #busy = 0;
  readonly #queue: (() => void)[] = [];

  constructor(id: string, place: DataCentre, workers: number, build = OLD_BUILD) {
    this.build = build;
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
    if (job.path === CHECK_PATH && this.#workers === 1) await this.#work(() => NOT_FOUND_MS);
    const status = job.path === CHECK_PATH ? this.#state.checkStatus : await this.#page(job);
    while (this.#state.isFrozen || this.link === "drops") await this.#change.promise;
    return status;
  }

  async #page({ path, workMs, isWrite, isPoison, isUnknown }: Job): Promise<number> {
    if (isUnknown && this.#state.unknownPaths === "closed") return CLOSED;
    while (isUnknown && this.#state.unknownPaths === "ignored") await this.#change.promise;
    while (this.#state.doPagesHang && !isUnknown) await this.#change.promise;
    if (isPoison) return 500;
    if (this.#state.pageStatus !== 200 && !isUnknown) return this.#state.pageStatus;
    if (this.#state.writeStatus !== 200 && isWrite) return this.#state.writeStatus;
    // A long poll needs no worker.
    if (path === POLL_PATH) return sleep(workMs).then(() => 200);
    if (this.#queue.length >= (this.#workers * QUEUE_MS) / PAGE_MS) return 503;
    await this.#work(() => (isUnknown ? NOT_FOUND_MS : workMs * this.#state.slowdown));
    return isUnknown ? 404 : 200;
  }

  /** The duration is known only when a worker begins. */
  async #work(ms: () => DurationMs): Promise<void> {
    if (this.#busy < this.#workers) this.#busy += 1;
    else await new Promise<void>((start) => this.#queue.push(start));
    await sleep(ms());
    const next = this.#queue.shift();
    if (next) next();
    else this.#busy -= 1;
  }
}
