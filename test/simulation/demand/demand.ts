/**
 * Simulates client traffic through edges while regions fail and return. No cluster may be overloaded while others have
 * free capacity.
 */
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { plainQuestion } from "../../../hub-core/catalog/routing/testing/question.ts";
import { OVERFLOW_UP_TO } from "../../../hub-core/catalog/view/fullness.ts";
import { Violation } from "../failure.ts";
import type { Theatre } from "../faults/fault.ts";
import { planetDelay } from "../network/latency.ts";
import type { World } from "../world.ts";
import { Edge } from "./edge.ts";
import { CAPACITY, SERVICE, Server } from "./server.ts";

const MOMENT_MS: DurationMs = 500;
/** Sampled requests per region and tick. Each sample represents many requests. */
const SAMPLES = 100;
/** Load is averaged over this many ticks, because chance alone can fill a cluster briefly. */
const JUDGED = 40;
/** Fuller than this on average, clusters have no room for others: `hub-core/catalog/view/fullness.ts`. */
const ROOM = OVERFLOW_UP_TO;
/** Time allowed for loads to settle after a general overload. */
const RELIEF_MS: DurationMs = 120_000;
const SERVERS_PER_REGION = 2;
/** Initial traffic ramps up over this period. */
const ARRIVE_WITHIN_MS: DurationMs = 30_000;
const FIRST_LOSS_MS: DurationMs = 100_000;
const LOSS_EVERY_MS: DurationMs = 150_000;
const AWAY_MS: DurationMs = 60_000;

interface Region {
  readonly id: string;
  readonly coordinates: Coordinates;
  readonly edge: Edge;
  /** Part of the capacity of its own clusters that its clients want. */
  wanted: number;
}

export interface DemandReport {
  readonly requests: number;
  readonly failed: number;
  /** Attempts beyond the first, by request. */
  readonly retried: number;
  readonly fullest: { readonly cluster: string; readonly load: number; readonly afterMs: DurationMs };
}

export class Demand {
  readonly servers: readonly Server[];
  readonly regions: readonly Region[];
  readonly #world: World;
  readonly #byId: ReadonlyMap<string, Server>;
  #failed = 0;
  #asked = 0;
  #fullest: DemandReport["fullest"] = { cluster: "none", load: 0, afterMs: 0 };
  #beganAt: Millis = 0;
  #scarceAt: Millis = Number.NEGATIVE_INFINITY;
  /** Round trips of what was served in the last moment. */
  latencies: number[] = [];

  constructor(world: World, wanted: number) {
    this.#world = world;
    const places = new Map(world.hubs.map(({ identity }) => [identity.region, identity.coordinates]));
    this.regions = [...places].map(([id, coordinates]) => ({ id, coordinates, wanted, edge: new Edge(id, world) }));
    this.servers = this.regions.flatMap(({ id, coordinates }) =>
      Array.from({ length: SERVERS_PER_REGION }, (_, i) => new Server(`${SERVICE}-${id}-${i + 1}`, id, coordinates)),
    );
    this.#byId = new Map(this.servers.map((server) => [server.id, server]));
    this.#answerChecks();
    for (const server of this.servers) server.live(world);
  }

  /** Null when every edge knows every cluster. */
  unknown(): string | null {
    for (const { edge } of this.regions)
      for (const { id } of this.servers) if (!edge.knows(id)) return `${id} is unknown at the edge of ${edge.region}`;
    return null;
  }

  /** Null when every client of the last moment was served. */
  complaint(): string | null {
    const unserved = this.regions.length * SAMPLES - this.latencies.length;
    return unserved === 0 ? null : `${unserved} of ${this.regions.length * SAMPLES} clients are not served`;
  }

  /** From now on clients come. */
  begin(): void {
    this.#beganAt = this.#world.clock.now;
    const moment = (): void => {
      this.#serve();
      this.#judge();
      this.#world.clock.after(MOMENT_MS, moment);
    };
    moment();
  }

  report(): DemandReport {
    const requests = this.regions.reduce((sum, { edge }) => sum + edge.requests, 0);
    const attempts = this.regions.reduce((sum, { edge }) => sum + edge.attempts, 0);
    const retried = Math.max(0, attempts / Math.max(1, requests) - 1);
    return { requests, failed: this.#failed, retried, fullest: this.#fullest };
  }

  /** Its hubs and its clusters end at one moment, and come back together. */
  lose(region: string, theatre: Theatre, awayMs: DurationMs): void {
    const world = this.#world;
    const hubs = world.hubs.filter(({ alive, identity }) => alive && identity.region === region);
    const servers = this.servers.filter((server) => server.region === region);
    world.note(region, "is lost");
    for (const hub of hubs) {
      hub.trouble();
      world.kill(hub, "process");
    }
    for (const server of servers) server.isUp = false;
    theatre.endAfter(awayMs, () => {
      world.note(region, "is back");
      for (const server of servers) server.isUp = true;
      for (const hub of hubs) {
        if (!hub.alive) world.start(hub);
        hub.relieve(world.clock.now);
      }
    });
  }

  /** One region after another, never two at a time. */
  loseRegions(theatre: Theatre, span: DurationMs): void {
    for (let at = FIRST_LOSS_MS; at + AWAY_MS < span; at += LOSS_EVERY_MS) {
      this.#world.clock.after(at, () => {
        const region = theatre.random.pick(this.regions);
        if (region) this.lose(region.id, theatre, AWAY_MS);
      });
    }
  }

  #serve(): void {
    this.latencies = [];
    const arrived = Math.min(1, (this.#world.clock.now - this.#beganAt) / ARRIVE_WITHIN_MS);
    for (const region of this.regions) {
      const edge = this.#nearestEdge(region);
      const inFlight = (arrived * region.wanted * CAPACITY * SERVERS_PER_REGION) / SAMPLES;
      for (let i = 0; i < SAMPLES; i++) {
        this.#asked += 1;
        const question = { ...plainQuestion(SERVICE, region.coordinates), decisionId: `client-${this.#asked}` };
        const served = edge?.send(question, (id) => this.#byId.get(id)?.take(inFlight) ?? false);
        if (served) this.latencies.push(2 * this.#delay(region, served.region));
        else this.#failed += 1;
      }
    }
    for (const server of this.servers) server.measure();
  }

  #judge(): void {
    const { now } = this.#world.clock;
    const living = this.servers.filter(({ isUp }) => isUp);
    const wanted = this.regions.reduce((sum, region) => sum + region.wanted * SERVERS_PER_REGION, 0);
    if (wanted >= ROOM * living.length) this.#scarceAt = now;
    for (const server of living) {
      const load = server.loads.length < JUDGED ? 0 : server.meanLoad(JUDGED);
      if (load > this.#fullest.load) this.#fullest = { cluster: server.id, load, afterMs: this.#world.elapsed };
      if (load <= 1 || now - this.#scarceAt < RELIEF_MS) continue;
      const loads = living.map((one) => `${one.id} ${one.meanLoad(JUDGED).toFixed(2)}`).join(", ");
      throw new Violation("no-overload", `${server.id} carries more than it can while others have room: ${loads}`);
    }
  }

  #nearestEdge(region: Region): Edge | undefined {
    const up = this.regions.filter(({ edge }) => edge.isUp);
    return up.sort((a, b) => this.#delay(region, a.id) - this.#delay(region, b.id))[0]?.edge;
  }

  #delay({ id }: Region, to: string): DurationMs {
    const at = (region: string) => this.#world.hubs.find(({ identity }) => identity.region === region)?.identity;
    const here = at(id);
    const there = at(to);
    return here && there ? planetDelay(here, there) : 0;
  }

  #answerChecks(): void {
    const others = this.#world.answerCheck;
    const byUrl = new Map(this.servers.map((server) => [server.healthUrl, server]));
    this.#world.answerCheck = (hub, check) => {
      const server = byUrl.get(check.url);
      if (!server) return others(hub, check);
      const latencyMs = 1 + 2 * this.#delay({ id: hub.identity.region } as Region, server.region);
      if (!server.isUp) return { after: latencyMs, outcome: { kind: "refused" } };
      return { after: latencyMs, outcome: { kind: "answered", status: 200, latencyMs } };
    };
  }
}
