/** An edge or a site Worker that sends requests under the real `LeaseHolder` and `IsolateClock`, with faults of its own. */
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Hub } from "../../../hub-core/hub/index.ts";
import { type Lease, LeaseHolder, type Leases, RETRY_MS } from "../../../hub-core/services/active/lease.ts";
import { IsolateClock } from "../../../lib/isolate-clock.ts";
import { Violation } from "../failure.ts";
import type { World } from "../world.ts";

export const SERVICE = { namespace: "default", service: "ledger" } as const;

/** Sends a question for leases. It calls back at most once. */
export type Source = (answered: (leases: readonly Lease[]) => void) => void;

const REQUEST_EVERY_MS: DurationMs = 40;
const WATCH_EVERY_MS: DurationMs = 100;
const FAULTS = ["short-pause", "pause", "cut", "slow", "clock-ahead", "clock-back", "pause-and-clock-back"] as const;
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
  readonly #clock = new IsolateClock(() => Math.min(this.#now, this.#overdueAt));
  /** On Cloudflare, a request's clock never passes the time of its earliest timer. */
  #overdueAt: Millis = Number.POSITIVE_INFINITY;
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
    const use = (): void => {
      const lease = this.#renewed();
      if (lease?.valid_ms) send(lease, this);
    };
    // Each kind of traffic must notice a step by itself.
    const traffic = this.#random.pick(["visits", "connection", "both"] as const);
    if (traffic !== "connection") this.#visit(use);
    if (traffic !== "visits") this.#keepOpen(use, traffic === "both");
  }

  get lease(): Lease | undefined {
    return this.#holder.of(SERVICE.namespace, SERVICE.service, this.#clock.now());
  }

  /** The source of a site Worker that follows this edge. */
  readonly passOn: Source = (answered) =>
    this.#whenAwake(() => {
      this.#clock.beginRequest();
      answered(this.#holder.all(this.#clock.now()));
    });

  /** Starts one fault, unless the edge is paused. */
  strike(): void {
    if (this.#isPaused) return;
    const spanMs = Math.ceil(this.#random.float() * LONGEST_FAULT_MS);
    const until = this.#world.clock.now + spanMs;
    const fault = this.#random.pick(FAULTS);
    this.#world.note(this.name, `has the fault ${fault}`, spanMs);
    this.#world.marks.reach(`single-active:edge-${fault}`);
    if (fault === "short-pause") this.#pausedUntil = this.#world.clock.now + Math.ceil(spanMs / 10);
    else if (fault === "pause") {
      this.#pausedUntil = until;
      this.#offsetMs -= Math.min(spanMs, UNNOTICED_MS);
    } else if (fault === "pause-and-clock-back") {
      // Nothing can notice a step that is shorter than the pause.
      this.#pausedUntil = until;
      this.#cutUntil = until + spanMs;
      this.#offsetMs -= spanMs + UNNOTICED_MS;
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

  #visit(use: () => void): void {
    if (!this.#isPaused) {
      this.#clock.beginRequest();
      use();
    }
    this.#world.clock.after(this.#random.jitter(REQUEST_EVERY_MS, 0.5), () => this.#visit(use));
  }

  /** One request that stays open and keeps sending. After a pause, a visit may run before its overdue timer. */
  #keepOpen(use: () => void, hasVisits: boolean): void {
    const watchSteps = this.#clock.stepWatch();
    const tick = (dueAt: Millis): void => {
      if (hasVisits && this.#now > dueAt) {
        this.#clock.beginRequest();
        const before = this.lease?.valid_ms;
        this.#overdueAt = dueAt;
        watchSteps();
        const after = this.lease?.valid_ms;
        this.#overdueAt = Number.POSITIVE_INFINITY;
        if (after !== before)
          throw new Violation("pause-is-no-step", `${this.name} had ${before} ms of its lease, and then ${after} ms`);
        if (before) this.#world.marks.reach("single-active:late-timer");
      }
      watchSteps();
      use();
      arm();
    };
    const arm = (): void => {
      const dueAt = this.#now + WATCH_EVERY_MS;
      this.#world.clock.after(WATCH_EVERY_MS, () => this.#whenAwake(() => tick(dueAt)));
    };
    arm();
  }

  #renewed(): Lease | undefined {
    const { lease } = this;
    const { now } = this.#world.clock;
    if (now < this.#askAt) return lease;
    this.#askAt = now + (lease?.valid_ms && !lease.is_changing ? RENEW_MS : RETRY_MS);
    const ticket = this.#holder.ticket(this.#clock.now());
    const take = (leases: readonly Lease[]): void =>
      this.#whenAwake(() => this.#holder.take(leases, ticket, this.#clock.now()));
    this.#travel(() => this.#source((leases) => this.#travel(() => take(leases))));
    return lease;
  }

  #travel(arrive: () => void): void {
    const { clock } = this.#world;
    if (clock.now >= this.#cutUntil)
      clock.after(this.#random.float() * (clock.now < this.#slowUntil ? 3_000 : 20), arrive);
  }

  #whenAwake(act: () => void): void {
    if (this.#isPaused) this.#world.clock.at(this.#pausedUntil, () => this.#whenAwake(act));
    else act();
  }
}

/** Asks a random hub of the list, as an edge does that fails over between regions. */
export function atHubs(world: World, hubs: World["hubs"], random: Random): Source {
  return (answered) => {
    const hub = random.pick(hubs);
    if (!hub) return;
    // The edge that passes the question to a hub runs on the same clock.
    const askedAt = world.hubNow(hub);
    const pass = (reply: Reply): void => void (reply.ok && answered((reply.value as Leases).leases));
    const isFirstAfterPause = hub.machine && hub.frozenUntil > world.clock.now && random.below(2) === 0;
    // A timer holds a clock back, but never ahead. A clock that was set back before the last step is read as it is.
    if (isFirstAfterPause && askedAt >= hub.lastStepAt) {
      // The question will come before the hub's overdue timers, so the hub answers by the time of its last step.
      const reply = (hub.machine as Hub).features.view.active.leases.answer(hub.lastStepAt, askedAt);
      world.clock.at(hub.frozenUntil, () => pass(reply));
    } else world.ask(hub, { kind: "active-leases", askedAt }, pass);
  };
}
