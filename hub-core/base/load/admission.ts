/**
 * The queue before anything that can be overloaded (LOAD-1 to LOAD-4). It chooses which work starts next, and refuses
 * work by how long it has waited, as CoDel does (RFC 8289). It therefore needs no knowledge of the capacity.
 */
import type { DurationMs, Millis } from "../types.ts";
import { Flow, type FlowPath } from "./fair-queue.ts";
import { PRIORITIES, type Priority } from "./priorities.ts";

/** Describes one piece of work. */
export interface Ticket {
  readonly priority: Priority;
  readonly flow: FlowPath;
  /** When the work began to wait. */
  readonly since: Millis;
  /** When its caller stops waiting. */
  readonly deadline: Millis;
}

export interface Server<T> {
  /** For how long a class tolerates long waits, given its queue. The default is `STANDING_MS`. */
  intervalMs?(waiting: number, waitedMs: DurationMs): DurationMs;
  /** Call `resume` when this may have become true. */
  hasRoom(priority: Priority): boolean;
  start(work: T): void;
  /** Must not submit work before it returns. */
  refuse(work: T): void;
}

interface Rule {
  /** The class's share of the starts while all classes wait. Strict priorities would let one caller starve the rest. */
  readonly weight: number;
  /** A wait that stays above this shows overload. */
  readonly patienceMs: DurationMs;
  /** True if the last work of a flow waits until its deadline, because it may be a cluster's only sign of life. */
  readonly sparesLast: boolean;
}

const RULES: Readonly<Record<Priority, Rule>> = {
  peer: { weight: 256, patienceMs: 400, sparesLast: true },
  urgent: { weight: 64, patienceMs: 400, sparesLast: true },
  read: { weight: 16, patienceMs: 400, sparesLast: false },
  write: { weight: 4, patienceMs: 350, sparesLast: false },
  listing: { weight: 1, patienceMs: 300, sparesLast: false },
};

/** CoDel's interval. New work must find a long wait for this time, so neither a burst nor a pause is refused. */
export const STANDING_MS: DurationMs = 250;
/** CoDel's target. While a class sheds load, a flow whose queue takes longer than this gets no further work queued. */
export const TARGET_MS: DurationMs = 150;
/** A class sheds load until it has refused nothing for this time. */
const CALM_MS: DurationMs = 1_000;
/** The interval under light load (LOAD-10). A server that is behind for longer than this is not just catching up. */
export const CATCHES_UP_MS: DurationMs = 10_000;
/** Work starts in batches of up to 256. */
const AVERAGED_STARTS = 512;
export const MAX_WAITING = 8_192;

const NEVER: Millis = Number.NEGATIVE_INFINITY;

/** The waiting work of one class. */
class Lane<T extends Ticket> {
  readonly rule: Rule;
  readonly flows = new Flow<T>();
  /** Oldest first. */
  readonly waiting = new Map<T, Flow<T>>();
  /** Virtual time of the next start, as in stride scheduling (Waldspurger 1995). */
  turnAt = 0;
  /** Counts all work that has arrived, including what was refused at once. */
  #arrivals = 0;
  /** For each flow with waiting work: `#arrivals` before its queue began, and its own arrivals since. */
  readonly #offers = new Map<Flow<T>, { readonly before: number; own: number }>();
  /** A moving average over the time in which work has waited. */
  #msPerStart: DurationMs = 0;
  #startedAt: Millis = NEVER;
  #lateSince: Millis = NEVER;
  #lateAt: Millis = NEVER;
  #shedsUntil: Millis = NEVER;

  constructor(priority: Priority) {
    this.rule = RULES[priority];
  }

  get oldest(): T | undefined {
    return this.waiting.keys().next().value;
  }

  /** Notes how long the oldest work has waited when new work arrives. */
  observe(waitedMs: DurationMs, intervalMs: DurationMs, now: Millis): void {
    if (waitedMs <= this.rule.patienceMs) {
      this.#lateAt = NEVER;
      return;
    }
    if (this.#lateAt === NEVER || now - this.#lateAt > Math.max(STANDING_MS, intervalMs / 4)) this.#lateSince = now;
    this.#lateAt = now;
    if (now - this.#lateSince >= intervalMs) this.#shedsUntil = now + CALM_MS;
  }

  started({ since }: T, now: Millis): void {
    // Neither a pause nor a step of the clock says anything about the pace.
    const ms = Math.min(TARGET_MS, Math.abs(now - Math.max(since, this.#startedAt)));
    this.#msPerStart += (ms - this.#msPerStart) / AVERAGED_STARTS;
    this.#startedAt = now;
  }

  /** Whether new work must be refused at once. */
  isClosedTo(flow: FlowPath, now: Millis): boolean {
    if (now >= this.#shedsUntil) return false;
    const own = this.flows.find(flow);
    const [first] = own?.items ?? [];
    if (!own || !first) return false;
    // Work that is queued only to be refused later costs several times as much as work that is refused at once.
    const ahead = Math.min(this.waiting.size, (own.items.size - 1) * this.#offers.size);
    const waitMs = Math.max(now - first.since, ahead * this.#msPerStart);
    if (waitMs <= TARGET_MS || this.#isModest(own)) return false;
    this.#arrived(own);
    return this.#keepShedding(now);
  }

  /** Whether the work has waited too long. */
  isOverdue(work: T, now: Millis): boolean {
    if (now >= work.deadline) return true;
    if (now >= this.#shedsUntil) return false;
    const own = this.waiting.get(work);
    const isLast = (own?.items.size ?? 1) === 1;
    // A long queue serves no more than a short one, and a request may have to pass several.
    if (now - work.since <= this.rule.patienceMs / (isLast ? 1 : 2)) return false;
    return !(isLast && this.rule.sparesLast) && !this.#isModest(own) && this.#keepShedding(now);
  }

  /**
   * A flow with a quarter of the average queue or arrivals is not the cause of the overload, so it waits for its turn. The
   * queues alone do not show that, because refusals keep the queue of a flood short.
   */
  #isModest(flow: Flow<T> | undefined): boolean {
    const offer = flow && this.#offers.get(flow);
    if (!flow || !offer) return false;
    const share = Math.min(flow.items.size / this.waiting.size, offer.own / (this.#arrivals - offer.before));
    return 4 * share * this.#offers.size <= 1;
  }

  passedBy(path: FlowPath): void {
    const flow = this.flows.find(path);
    if (flow) this.#arrived(flow);
    else this.#arrivals += 1;
  }

  #arrived(flow: Flow<T>): void {
    const offer = this.#offers.get(flow);
    if (offer) offer.own += 1;
    else this.#offers.set(flow, { before: this.#arrivals, own: 1 });
    this.#arrivals += 1;
  }

  #keepShedding(now: Millis): true {
    this.#shedsUntil = now + CALM_MS;
    return true;
  }

  add(work: T): void {
    const flow = this.flows.open(work.flow);
    flow.items.add(work);
    this.#arrived(flow);
    this.waiting.set(work, flow);
  }

  remove(work: T): boolean {
    const flow = this.waiting.get(work);
    flow?.remove(work);
    if (flow?.items.size === 0) this.#offers.delete(flow);
    return this.waiting.delete(work);
  }
}

export class Admission<T extends Ticket> {
  readonly #server: Server<T>;
  readonly #lanes = new Map(PRIORITIES.map((priority) => [priority, new Lane<T>(priority)]));
  readonly #maxWaiting: number;
  #waiting = 0;
  #virtualNow = 0;

  constructor(server: Server<T>, maxWaiting = MAX_WAITING) {
    this.#server = server;
    this.#maxWaiting = maxWaiting;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** Whether `submit` would refuse work of this flow at once. It saves the cost of preparing that work. */
  isClosedTo({ priority, flow }: Pick<Ticket, "priority" | "flow">, now: Millis): boolean {
    return this.#laneOf({ priority }).isClosedTo(flow, now);
  }

  /** Counts work that was refused before it got here. Otherwise the flows that remain would look like the flood. */
  passedBy({ priority, flow }: Pick<Ticket, "priority" | "flow">): void {
    this.#laneOf({ priority }).passedBy(flow);
  }

  /** Starts, queues or refuses the work. */
  submit(work: T, now: Millis): void {
    const lane = this.#laneOf(work);
    const waitedMs = now - (lane.oldest ?? work).since;
    lane.observe(waitedMs, this.#server.intervalMs?.(lane.waiting.size, waitedMs) ?? STANDING_MS, now);
    if (lane.waiting.size === 0 && this.#server.hasRoom(work.priority))
      return lane.isOverdue(work, now) ? this.#server.refuse(work) : this.#server.start(work);
    if (lane.isClosedTo(work.flow, now)) return this.#server.refuse(work);
    // A class earns no turns while it is idle.
    if (lane.waiting.size === 0) lane.turnAt = Math.max(lane.turnAt, this.#virtualNow);
    lane.add(work);
    this.#waiting += 1;
    this.#expire(lane, now);
    if (this.#waiting > this.#maxWaiting) this.#evict();
  }

  /** Forgets work whose caller has gone. Returns false if it does not wait. */
  cancel(work: T): boolean {
    const wasWaiting = this.#laneOf(work).remove(work);
    if (wasWaiting) this.#waiting -= 1;
    return wasWaiting;
  }

  /** Starts as much work as has room. It also enforces deadlines, so call it regularly while work waits. */
  resume(now: Millis): void {
    if (this.#waiting === 0) return;
    for (const lane of this.#lanes.values()) if (lane.waiting.size > 0) this.#expire(lane, now);
    for (let lane = this.#nextLane(); lane; lane = this.#nextLane()) {
      const work = lane.flows.takeTurn().items.values().next().value as T;
      if (lane.isOverdue(work, now)) {
        this.#refuse(work);
        continue;
      }
      this.#virtualNow = lane.turnAt;
      lane.turnAt += 1 / lane.rule.weight;
      lane.started(work, now);
      this.cancel(work);
      this.#server.start(work);
    }
  }

  /** Refuses all waiting work. */
  clear(): void {
    for (const { waiting } of this.#lanes.values()) for (const work of waiting.keys()) this.#refuse(work);
  }

  #laneOf({ priority }: Pick<Ticket, "priority">): Lane<T> {
    return this.#lanes.get(priority) as Lane<T>;
  }

  #nextLane(): Lane<T> | null {
    let next: Lane<T> | null = null;
    for (const [priority, lane] of this.#lanes)
      if (lane.waiting.size > 0 && lane.turnAt < (next?.turnAt ?? Infinity) && this.#server.hasRoom(priority))
        next = lane;
    return next;
  }

  #expire(lane: Lane<T>, now: Millis): void {
    for (const work of lane.waiting.keys()) {
      if (!lane.isOverdue(work, now)) return;
      this.#refuse(work);
    }
  }

  /** The oldest work of the longest queue gives way, because its caller is the likely cause. */
  #evict(): void {
    const longest = [...this.#lanes.values()].reduce((a, b) => (a.waiting.size > b.waiting.size ? a : b));
    this.#refuse(longest.oldest as T);
  }

  #refuse(work: T): void {
    this.cancel(work);
    this.#server.refuse(work);
  }
}
