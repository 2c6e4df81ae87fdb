/** The clients and the copies of one run. It uses only the global clock and timers, which may be virtual. */
import type { Decision } from "../../../client/typed.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { type ClusterFile, parseClusterFile } from "../../../hub-core/services/files/cluster-file.ts";
import { sleep, within } from "../../../lib/waits.ts";
import type { Run } from "./events.ts";
import type { Outcome } from "./figures.ts";
import { type Arrival, isDuring, type Plan, WARM_UP_MS } from "./plan.ts";
import { Queue } from "./queue.ts";

/** Resolves with the status after the whole response has arrived. */
export type Send = (arrival: Arrival, headers: Record<string, string>) => Promise<number>;

export const VISIT_HEADER = "x-visit";
export const NEIGHBOUR = "neighbour";
const PATIENCE_MS: DurationMs = 40_000;

export class Loop {
  readonly run: Run;
  readonly plan: Plan;
  readonly service: string;
  readonly #queues: Queue[];
  readonly #outcomes: Outcome[] = [];
  readonly #doneAt = new Map<Outcome, DurationMs>();
  #eventAt: Millis = Number.MAX_SAFE_INTEGER;

  constructor(run: Run, plan: Plan, service: string) {
    this.run = run;
    this.plan = plan;
    this.service = service;
    this.#queues = plan.places.flatMap((_, copy) => [new Queue(plan, copy), new Queue(plan, copy)]);
  }

  get #now(): DurationMs {
    return Date.now() - this.#eventAt;
  }

  isDead(copy: number): boolean {
    return copy === 0 && this.plan.event.dies === true && isDuring(this.#now);
  }

  clusterFile(copy: number, url: string): ClusterFile {
    const { places, workers, event } = this.plan;
    const coordinates = { latitude: places[copy]?.latitude, longitude: places[copy]?.longitude };
    const offer = { health: `${url}/health`, ...(this.run.report !== "none" && { capacity: workers[copy] }) };
    const written = {
      cluster: { id: `${this.service}-${copy}`, coordinates, endpoints: [url] },
      services: [this.service, ...(event.hasNeighbour ? [NEIGHBOUR] : [])].map((name) => ({ name, ...offer })),
    };
    const file = parseClusterFile(JSON.stringify(written), {});
    if (!file.ok) throw new Error(file.errors[0]?.message);
    return file.value;
  }

  healthPage(copy: number, isNeighbour = false): string {
    const queue = this.#queueOf(copy, isNeighbour);
    const pages = {
      none: {},
      in_flight: { in_flight: queue.inFlight(this.#now) },
      load: { load: queue.load(this.#now) },
    };
    return JSON.stringify(pages[this.run.report]);
  }

  /** Returns how and when a copy answers the request with this `VISIT_HEADER`. */
  accept(copy: number, visit: string): { status: number; afterMs: DurationMs; phase?: Arrival["phase"] } {
    const outcome = this.#outcomes[Number(visit)] as Outcome;
    // Cloudflare gives this status for a refused connection.
    if (this.isDead(copy)) return { status: 521, afterMs: 0 };
    const fails = copy === 0 && this.plan.event.kind === "failing" && isDuring(this.#now);
    const afterMs = fails ? null : this.#queueOf(copy, outcome.isNeighbour).take(this.#now, outcome.workMs);
    const doneAt = this.#now + (afterMs ?? Infinity);
    // A hedged request that loses takes a worker, but moves no client.
    if (doneAt <= (this.#doneAt.get(outcome) ?? Infinity)) {
      this.#doneAt.set(outcome, doneAt);
      outcome.reached.push(copy);
      outcome.atCopyMs = afterMs ?? 0;
    }
    if (afterMs === null) return { status: fails ? 500 : 503, afterMs: 0 };
    return { status: 200, afterMs, phase: outcome.phase };
  }

  /** A caller of routes tries the alternatives only if it cannot connect. */
  async follow(route: Decision, headers: Record<string, string>, tripMs = (_copy: number) => 0): Promise<number> {
    for (const { cluster_id } of [route.chosen, ...route.alternatives]) {
      const copy = Number(cluster_id.slice(this.service.length + 1));
      await sleep(tripMs(copy) / 2);
      const { status, afterMs } = this.accept(copy, headers[VISIT_HEADER] as string);
      await sleep(afterMs + tripMs(copy) / 2);
      if (status !== 521) return status;
    }
    return 521;
  }

  async play(send: Send): Promise<Outcome[]> {
    this.#eventAt = Date.now() + WARM_UP_MS;
    const visits: Promise<void>[] = [];
    for (const arrival of this.plan.arrivals) {
      const earlyMs = arrival.at - this.#now;
      if (earlyMs > 0) await sleep(earlyMs);
      visits.push(this.#visit(arrival, send));
    }
    await within(PATIENCE_MS, Promise.all(visits));
    return this.#outcomes;
  }

  async #visit(arrival: Arrival, send: Send): Promise<void> {
    const sentAt = this.#now;
    const wouldQueue = this.isDead(arrival.home) || this.#queueOf(arrival.home, arrival.isNeighbour).waitMs(sentAt) > 0;
    const outcome: Outcome = { ...arrival, wouldQueue, reached: [], tookMs: 0, atCopyMs: 0, failure: "no answer" };
    const number = this.#outcomes.push(outcome) - 1;
    const status = await send(arrival, {
      [VISIT_HEADER]: String(number),
      "cf-connecting-ip": `198.18.${number % 251}.${number % 241}`,
      ...(arrival.sticky && { "x-mpreg-sticky": arrival.sticky }),
    }).catch((error: unknown) => String(error).slice(0, 60));
    outcome.tookMs = this.#now - sentAt;
    outcome.failure = status === 200 ? null : String(status);
  }

  #queueOf(copy: number, isNeighbour: boolean): Queue {
    return this.#queues[2 * copy + Number(isNeighbour)] as Queue;
  }
}
