/** A simulated cluster. It accepts any load, reports it periodically, and refuses all requests while it is down. */
import type { Coordinates, DurationMs, HubId } from "../../../hub-core/base/types.ts";
import type { Request } from "../../../hub-core/hub/requests/requests.ts";
import { converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";

export const SERVICE = "shop";
/** Requests in flight. */
export const CAPACITY = 100;
/** The heartbeat interval of a real agent. */
const BEAT_MS: DurationMs = 5_000;
const CHECK = { intervalMs: 2_000, timeoutMs: 1_000 };

export class Server {
  readonly id: string;
  readonly region: string;
  readonly coordinates: Coordinates;
  isUp = true;
  /** Part of the capacity, by moment: the newest last. */
  readonly loads: number[] = [];
  #carried = 0;
  readonly #unsaid: number[] = [];
  #hub: HubId | null = null;
  #isTalking = false;

  constructor(id: string, region: string, coordinates: Coordinates) {
    this.id = id;
    this.region = region;
    this.coordinates = coordinates;
  }

  get healthUrl(): string {
    return `https://${this.id}.example/health`;
  }

  /** Returns false if the cluster is down. */
  take(inFlight: number): boolean {
    if (this.isUp) this.#carried += inFlight;
    return this.isUp;
  }

  /** Records the load of the current tick. */
  measure(): void {
    const load = this.#carried / CAPACITY;
    this.loads.push(load);
    this.#unsaid.push(load);
    this.#carried = 0;
  }

  /** Mean load over the last `moments` ticks. */
  meanLoad(moments: number): number {
    return mean(this.loads.slice(-moments));
  }

  live(world: World): void {
    const random = world.random(`server ${this.id}`);
    const beat = (): void => {
      if (this.isUp && !this.#isTalking) this.#speak(world, Math.min(1, mean(this.#unsaid.splice(0))));
      world.clock.after(random.jitter(BEAT_MS, 0.1), beat);
    };
    world.clock.after(random.float() * BEAT_MS, beat);
  }

  /** Like an agent, it follows a refused heartbeat with a registration, and a registration with a heartbeat. */
  #speak(world: World, load: number, callsLeft = 2): void {
    const living = world.hubs.filter(({ alive }) => alive);
    const contact =
      living.find(({ id }) => id === this.#hub) ??
      living.find(({ identity }) => identity.region === this.region && identity.tier === "local") ??
      living.find(({ identity }) => identity.region === this.region) ??
      // The next edge takes the heartbeats of a region without hubs.
      living[0];
    if (!contact) return;
    this.#isTalking = true;
    converse(
      world,
      contact,
      (redirects) => (this.#hub === null ? this.#registration(redirects) : this.#heartbeat(load, redirects)),
      ({ hub, reply }) => {
        this.#isTalking = false;
        const wasRegistered = this.#hub !== null;
        if (reply) this.#hub = reply.ok ? hub : null;
        if (callsLeft > 0 && wasRegistered !== (this.#hub !== null)) this.#speak(world, load, callsLeft - 1);
      },
    );
  }

  #registration(redirects: number): Request {
    const { id, region, coordinates, healthUrl } = this;
    const cluster = {
      clusterId: id,
      region,
      coordinates,
      endpoints: [{ url: `https://${id}.example` }],
      services: [{ name: SERVICE, capacity: CAPACITY }],
      healthCheck: { url: healthUrl, ...CHECK },
    };
    return { kind: "cluster-register", cluster, assigned: redirects > 0, redirects };
  }

  #heartbeat(load: number, redirects: number): Request {
    return { kind: "cluster-heartbeat", clusterId: this.id, load, assigned: redirects > 0, redirects };
  }
}

function mean(values: readonly number[]): number {
  return values.length === 0 ? 0 : values.reduce((sum, value) => sum + value, 0) / values.length;
}
