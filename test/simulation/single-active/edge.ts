/** An edge or a site Worker that sends requests under the real `LeaseHolder`, with faults of its own. */
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { type Lease, LeaseHolder, type Leases, RETRY_MS } from "../../../hub-core/services/active/lease.ts";
import type { World } from "../world.ts";

export const SERVICE = { namespace: "default", service: "ledger" } as const;

/** Sends a question for leases. It calls back at most once. */
export type Source = (answered: (leases: readonly Lease[]) => void) => void;

const REQUEST_EVERY_MS: DurationMs = 40;
const RENEW_MS: DurationMs = 500;
const LONGEST_FAULT_MS: DurationMs = 15_000;
/** Below the tenth of a lease that the specification allows a clock to lose unnoticed. */
const UNNOTICED_MS: DurationMs = 250;

export class Edge {
  readonly name: string;
  readonly #world: World;
  readonly #random: Random;
  readonly #source: Source;
  readonly #holder = new LeaseHolder();
  #offsetMs: DurationMs;
  #askAt: Millis = 0;
  #pausedUntil: Millis = 0;
  #cutUntil: Millis = 0;
  #slowUntil: Millis = 0;

  constructor(name: string, world: World, source: Source, send: (lease: Lease, edge: Edge) => void) {
    this.name = name;
    this.#world = world;
    this.#random = world.random(name);
    this.#source = source;
    this.#offsetMs = this.#random.below(120_000) - 60_000;
    const visit = (): void => {
      const lease = this.#isPaused ? undefined : this.#renewed();
      if (lease?.valid_ms) send(lease, this);
      world.clock.after(this.#random.jitter(REQUEST_EVERY_MS, 0.5), visit);
    };
    visit();
  }

  get lease(): Lease | undefined {
    return this.#holder.of(SERVICE.namespace, SERVICE.service, this.#now);
  }

  /** The source of a site Worker that follows this edge. */
  readonly passOn: Source = (answered) => this.#whenAwake(() => answered(this.#holder.all(this.#now)));

  /** Starts one fault, unless the edge is paused. */
  strike(): void {
    if (this.#isPaused) return;
    const spanMs = Math.ceil(this.#random.float() * LONGEST_FAULT_MS);
    const until = this.#world.clock.now + spanMs;
    const fault = this.#random.pick(["pause", "cut", "slow", "clock-ahead", "clock-back"] as const);
    this.#world.note(this.name, `has the fault ${fault}`, spanMs);
    this.#world.marks.reach(`single-active:edge-${fault}`);
    if (fault === "pause") {
      this.#pausedUntil = until;
      this.#offsetMs -= Math.min(spanMs, UNNOTICED_MS);
    } else if (fault === "slow") this.#slowUntil = until;
    else if (fault === "clock-ahead") this.#offsetMs += spanMs;
    else this.#cutUntil = until;
    if (fault === "clock-back") this.#offsetMs -= spanMs;
  }

  get #now(): Millis {
    return Math.floor(this.#world.clock.now + this.#offsetMs);
  }

  get #isPaused(): boolean {
    return this.#world.clock.now < this.#pausedUntil;
  }

  #renewed(): Lease | undefined {
    const { lease } = this;
    const { now } = this.#world.clock;
    if (now < this.#askAt) return lease;
    this.#askAt = now + (lease?.valid_ms && !lease.is_changing ? RENEW_MS : RETRY_MS);
    const ticket = this.#holder.ticket(this.#now);
    const take = (leases: readonly Lease[]): void =>
      this.#whenAwake(() => this.#holder.take(leases, ticket, this.#now));
    this.#travel(() => this.#source((leases) => this.#travel(() => take(leases))));
    return lease;
  }

  #travel(arrive: () => void): void {
    const { clock } = this.#world;
    if (clock.now >= this.#cutUntil)
      clock.after(this.#random.float() * (clock.now < this.#slowUntil ? 3_000 : 20), arrive);
  }

  #whenAwake(act: () => void): void {
    if (this.#isPaused) this.#world.clock.at(this.#pausedUntil, act);
    else act();
  }
}

/** Asks a random hub of the list, as an edge does that fails over between regions. */
export function atHubs(world: World, hubs: World["hubs"], random: Random): Source {
  return (answered) => {
    const hub = random.pick(hubs);
    if (hub) world.ask(hub, { kind: "active-leases" }, (reply) => reply.ok && answered((reply.value as Leases).leases));
  };
}
