/** Sends proxied reads at a steady rate through several edges, without client retries. */
import { setTimeout as sleep } from "node:timers/promises";
import type { LocalPlanet } from "./local-planet.ts";

export interface Read {
  readonly edge: string;
  readonly askedAt: number;
  readonly tookMs: number;
  /** Status and code of the problem; null: there was none. */
  readonly failure: string | null;
  /** Clusters that the edge asked: more than one means that the first did not answer. */
  readonly attempts: number;
  readonly cluster: string | null;
}

const TICK_MS = 20;
const PATIENCE_MS = 60_000;

export class ProxiedLoad {
  readonly reads: Read[] = [];
  readonly #planet: LocalPlanet;
  readonly #path: string;
  readonly #underWay = new Set<Promise<void>>();
  #edges: readonly string[];
  #isOver = false;
  readonly #clients: Promise<void>;

  constructor(planet: LocalPlanet, service: string, edges: readonly string[], perSecond: number) {
    this.#planet = planet;
    this.#path = `/proxy/${service}/`;
    this.#edges = edges;
    this.#clients = this.#run(perSecond);
  }

  /** Stops sending requests through this edge. */
  leave(edge: string): void {
    this.#edges = this.#edges.filter((other) => other !== edge);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#clients;
    await Promise.all(this.#underWay);
  }

  async #run(perSecond: number): Promise<void> {
    const since = performance.now();
    for (let sent = 0; !this.#isOver;) {
      const due = ((performance.now() - since) * perSecond) / 1_000;
      for (; sent < due; sent++) this.#send(this.#edges[sent % this.#edges.length] as string);
      await sleep(TICK_MS);
    }
  }

  #send(edge: string): void {
    const read = this.#read(edge).then((done) => {
      this.reads.push(done);
      this.#underWay.delete(read);
    });
    this.#underWay.add(read);
  }

  async #read(edge: string): Promise<Read> {
    const askedAt = performance.now();
    const url = `${this.#planet.region(edge).url}${this.#path}`;
    try {
      const answer = await fetch(url, { signal: AbortSignal.timeout(PATIENCE_MS) });
      const text = await answer.text();
      return {
        edge,
        askedAt,
        tookMs: performance.now() - askedAt,
        failure: answer.ok ? null : `${answer.status} ${(JSON.parse(text) as { code: string }).code}`,
        attempts: Number(answer.headers.get("x-mpreg-attempts") ?? 0),
        cluster: answer.headers.get("x-mpreg-cluster"),
      };
    } catch (error) {
      const failure = `the edge: ${String(error)}`;
      return { edge, askedAt, tookMs: performance.now() - askedAt, failure, attempts: 0, cluster: null };
    }
  }
}
