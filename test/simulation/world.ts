/** A whole federation in one process on virtual time: hubs, network, storage and faults. */

import { CheckQueue } from "../../durable-objects/checks/check-queue.ts";
import type { DueTimer } from "../../durable-objects/timers/timer-table.ts";
import type { Caller } from "../../hub-core/base/caller.ts";
import type { Check, StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import { hash32, Random } from "../../hub-core/base/random.ts";
import { ClockWatch } from "../../hub-core/base/time/clock-watch.ts";
import { type DurationMs, type GroupId, type HubId, type Millis, unreachable } from "../../hub-core/base/types.ts";
import type { MemberState } from "../../hub-core/base/wire/catalog.ts";
import type { CheckOutcome, Effect, HubEvent } from "../../hub-core/hub/contract.ts";
import type { Request } from "../../hub-core/hub/requests/requests.ts";
import type { Post, PostOutcome } from "../../hub-core/services/notifications/index.ts";
import type { DnsCall, DnsOutcome } from "../../hub-core/sites/dns/calls.ts";
import type { OutsideCheck, OutsideResult } from "../../hub-core/sites/outside/check.ts";
import { VirtualClock } from "./clock/virtual-clock.ts";
import { LostDisks } from "./lost-disks.ts";
import type { Insight, Machine, MachineKind, ReplicaView, Usage, Versions } from "./machine.ts";
import { Marks } from "./marks.ts";
import { planetDelay } from "./network/latency.ts";
import { Network } from "./network/network.ts";
import { Paths } from "./network/paths.ts";
import { Processor } from "./processor.ts";
import { type Departure, describeDeparture, describeEvent, Runner, type Surroundings } from "./runner.ts";
import { Shell, ShellTask } from "./shell.ts";
import { type DeathKind, SimHub } from "./sim-hub.ts";
import type { Topology } from "./topology.ts";
import { Trace } from "./trace.ts";

/** 2027-01-15T08:00:00Z: an ordinary day. */
export const EPOCH: Millis = 1_800_000_000_000;

export type StepWatcher = (
  hub: SimHub,
  event: HubEvent,
  effects: readonly Effect[],
  durable: readonly StoredWrite[],
) => void;

export interface WorldOptions<M extends Machine> {
  readonly seed: number;
  readonly topology: Topology;
  readonly kind: MachineKind<M>;
  readonly trace?: Trace;
  /** One-way delay between two hubs; default: the planet's. */
  readonly delay?: typeof planetDelay;
}

export interface Asking {
  readonly caller?: Caller;
  /** For how long the edge waits for the reply. Only such a request passes the hub's queue, and can be refused there. */
  readonly withinMs?: DurationMs;
}

export class World<M extends Machine = Machine> implements Surroundings {
  readonly seed: number;
  readonly clock = new VirtualClock(EPOCH);
  readonly hubs: readonly SimHub[];
  readonly network: Network;
  readonly trace: Trace;
  readonly marks = new Marks();
  readonly runner: Runner;
  readonly processor = new Processor();
  readonly lostDisks: LostDisks = new LostDisks(this);
  recallAgent: (hub: SimHub, clusterId: string) => void = () => undefined;
  /** Answers health checks; the population replaces it. */
  answerCheck: (hub: SimHub, check: Check) => { after: DurationMs; outcome: CheckOutcome } = () => ({
    after: 1,
    outcome: { kind: "refused" },
  });
  /** Plays the public addresses of sites. */
  answerOutside: (hub: SimHub, check: OutsideCheck) => { after: DurationMs; results: readonly OutsideResult[] } =
    () => ({ after: 50, results: [] });
  /** Plays the DNS provider. */
  answerDns: (hub: SimHub, call: DnsCall, done: (outcome: DnsOutcome) => void) => void = () => {
    throw new Error("this workload declares no DNS provider");
  };
  /** Plays the receivers of webhooks. */
  answerPost: (post: Post) => { after: DurationMs; outcome: PostOutcome } = () => {
    throw new Error("this workload declares no webhook");
  };
  /** True if days can pass at any moment. Clients then retry nothing, because an Idempotency-Key lasts only one. */
  livesForMonths = false;
  readonly watchers: StepWatcher[] = [];
  readonly #kind: MachineKind<M>;
  readonly #byId: ReadonlyMap<HubId, SimHub>;
  readonly #asked = new Map<string, (reply: Reply) => void>();
  #questions = 0;
  #timers = 0;
  /** How far all wall clocks are from virtual time. */
  #leaptMs = 0;
  /** The sum of all forward steps of clocks, by which a hub's waits can have become shorter. */
  skippedMs: DurationMs = 0;

  constructor(options: WorldOptions<M>) {
    this.seed = options.seed;
    this.#kind = options.kind;
    this.trace = options.trace ?? new Trace();
    this.hubs = options.topology.hubs.map((config, index) => new SimHub(index, config.hub, config));
    this.#byId = new Map(this.hubs.map((hub) => [hub.id, hub]));
    const delay = options.delay ?? planetDelay;
    this.network = new Network({
      clock: this.clock,
      random: this.random("network"),
      paths: new Paths(this.hubs, (from, to) => delay(from.identity, to.identity)),
      hubs: this.hubs,
      deliver: (hub, run, event) => this.deliver(hub, run, event),
    });
    this.runner = new Runner(this, this.marks);
  }

  /** Virtual time since the beginning. */
  get elapsed(): DurationMs {
    return this.clock.now - EPOCH;
  }

  /** Returns a separate random stream per purpose, so that an extra draw in one does not affect the others. */
  random(purpose: string): Random {
    return new Random(hash32(purpose, this.seed) + 0x1_0000_0000 * (this.seed % 0x1f_ffff));
  }

  hub(id: HubId): SimHub | undefined {
    return this.#byId.get(id);
  }

  inspect(hub: SimHub): Insight | null {
    // Every machine in this world was made by its kind.
    return hub.machine ? this.#kind.inspect(hub.machine as M) : null;
  }

  /** Returns the membership state of `subject` as `observer` sees it. */
  opinion(observer: SimHub, subject: SimHub): MemberState | undefined {
    return observer.machine ? this.#kind.opinion(observer.machine as M, subject.id) : undefined;
  }

  gossip(hub: SimHub): { readonly received: number; readonly duplicates: number } {
    return hub.machine ? this.#kind.gossip(hub.machine as M) : { received: 0, duplicates: 0 };
  }

  versions(hub: SimHub): Versions | null {
    return hub.machine ? this.#kind.versions(hub.machine as M) : null;
  }

  usage(hub: SimHub): readonly Usage[] {
    return hub.machine ? this.#kind.usage(hub.machine as M) : [];
  }

  /** Its consensus, group by group; none while it is dead. */
  replicas(hub: SimHub): readonly ReplicaView[] {
    return hub.machine ? this.#kind.replicas(hub.machine as M) : [];
  }

  relayed(hub: SimHub): number {
    return hub.machine ? this.#kind.relayed(hub.machine as M) : 0;
  }

  proposal(hub: SimHub, group: GroupId, proposalId: string): unknown {
    return hub.machine ? this.#kind.proposal(hub.machine as M, group, proposalId) : undefined;
  }

  run(span: DurationMs): void {
    this.clock.runUntil(this.clock.now + span);
  }

  /** Adds an action of the simulator to the trace. */
  note(who: string, what: string, detail: string | number = ""): void {
    this.trace.add(this.elapsed, who, what, detail);
  }

  // ── Processes ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** `kept`: whose sockets an evicted object finds again. */
  start(hub: SimHub, kept: readonly string[] = []): void {
    if (hub.machine) throw new Error(`${hub.id} runs already`);
    this.lostDisks.noteStart(hub);
    hub.run += 1;
    hub.death = null;
    hub.frozenUntil = 0;
    hub.crashPoint = null;
    hub.lastStepAt = this.hubNow(hub);
    hub.clockWatch = new ClockWatch();
    const { run } = hub;
    hub.checks = new CheckQueue(
      (check, done) => this.#check(hub, run, check, done),
      ({ clusterId, token }, outcome) => this.deliver(hub, run, { kind: "checked", clusterId, token, outcome }),
    );
    const refuse = (id: string, reply: Reply): void => this.#leave(hub, { kind: "reply", id, reply });
    hub.shell = new Shell(this, hub, (event) => hub.run === run && this.#step(hub, event), refuse);
    hub.machine = this.#kind.create(
      {
        config: hub.config,
        stored: hub.storage.load(),
        seed: hash32(`${hub.id}/${hub.run}`, this.seed),
        softwareVersion: "1.0.0",
        protocolVersion: hub.protocolVersion,
      },
      hub.lastStepAt,
    );
    this.note(hub.id, "starts", hub.run);
    this.deliver(hub, hub.run, { kind: "start", kept });
  }

  kill(hub: SimHub, kind: DeathKind): void {
    if (!hub.machine) return;
    this.note(hub.id, "dies", kind);
    this.#clear(hub);
    hub.death = { at: this.clock.now, kind };
    this.network.abandon(hub, kind === "process");
  }

  /** The object is thrown out of memory and comes back at once; sockets that the runtime accepted for it live on. */
  evict(hub: SimHub): void {
    if (!hub.machine) return;
    this.note(hub.id, "is evicted");
    this.#clear(hub);
    for (const end of [...hub.ends.values()]) {
      if (end.direction === "out" && !end.posted) this.network.close(hub, end.link);
    }
    const kept = [...hub.ends.values()].filter(({ open, direction, posted }) => open && direction === "in" && !posted);
    this.start(
      hub,
      kept.map(({ peer }) => peer.hub.id),
    );
    for (const end of this.network.adopt(hub)) {
      this.deliver(hub, hub.run, { kind: "link-opened", link: end.link, peer: end.peer.hub.id, direction: "in" });
    }
  }

  /** Nothing is handled until then; what arrives waits. */
  freeze(hub: SimHub, span: DurationMs): void {
    if (!hub.machine) return;
    this.note(hub.id, "freezes", span);
    hub.frozenUntil = Math.max(hub.frozenUntil, this.clock.now + span);
    const { run } = hub;
    this.clock.at(hub.frozenUntil, () => {
      if (hub.run === run && this.clock.now >= hub.frozenUntil) this.thaw(hub);
    });
  }

  /** Handles what waited, in order. */
  thaw(hub: SimHub): void {
    if (!hub.machine) return;
    this.note(hub.id, "thaws");
    hub.frozenUntil = this.clock.now;
    const { run } = hub;
    for (const event of hub.inbox.splice(0)) this.deliver(hub, run, event);
  }

  jumpClock(hub: SimHub, ahead: DurationMs): void {
    this.note(hub.id, "clock jumps", ahead);
    hub.skewMs += ahead;
    // Reschedule the timers for the new clock. Those now in the past fire immediately.
    for (const [name, timer] of [...hub.timers]) this.#schedule(hub, name, timer.token, timer.at - ahead);
  }

  /**
   * Sets the wall clock of these hubs, or of all. Timers keep their delays, as they do on a real machine. A step of all
   * clocks is also how months pass, because simulating each of their probes would take hours.
   */
  stepClocks(byMs: DurationMs, only?: readonly SimHub[]): void {
    this.note(only?.map(({ id }) => id).join() ?? "world", "clock steps", byMs);
    this.skippedMs += Math.max(0, byMs);
    if (!only) this.#leaptMs += byMs;
    for (const hub of only ?? this.hubs) {
      if (only) hub.steppedMs += byMs;
      hub.trouble();
      hub.relieve(this.clock.now);
    }
  }

  /** Fires a hub's armed timers `count` times, whatever their time. */
  refire(hub: SimHub, count: number): void {
    const armed = [...hub.timers];
    for (let i = 0; i < count; i++) {
      for (const [timer, { token }] of armed) this.deliver(hub, hub.run, { kind: "timer", timer, token });
    }
  }

  /** Moves a hub's armed timers to later. */
  delayTimers(hub: SimHub, by: DurationMs): void {
    for (const [name, timer] of [...hub.timers]) this.#schedule(hub, name, timer.token, timer.at + by);
  }

  /** Lets a fault run a hub's timers until the returned function is called, or the hub's process ends. */
  lendTimers(hub: SimHub, take: (fire: (due: readonly DueTimer[]) => void) => SimHub["ownTimers"]): () => void {
    const { run } = hub;
    const lent = take((due) => {
      for (const { timer, token } of due) {
        hub.timers.delete(timer);
        this.deliver(hub, run, { kind: "timer", timer, token });
      }
    });
    const rearm = (): void => {
      for (const [timer, { token, at }] of [...hub.timers]) this.#schedule(hub, timer, token, at);
    };
    hub.ownTimers = lent;
    rearm();
    return () => {
      if (hub.ownTimers !== lent) return;
      hub.ownTimers = null;
      rearm();
    };
  }

  // ── Events in ──────────────────────────────────────────────────────────────────────────────────────────────────────

  deliver(hub: SimHub, run: number, event: HubEvent): void {
    if (hub.run !== run || !hub.machine) return;
    if (this.clock.now < hub.frozenUntil || hub.inbox.length > 0) {
      hub.inbox.push(event);
      return;
    }
    const delay = event.kind === "start" ? 0 : hub.slowMs + this.processor.queue(this.clock.now);
    if (delay > 0) {
      this.clock.after(delay, () => this.#handle(hub, run, event));
      return;
    }
    this.#handle(hub, run, event);
  }

  /** Sends a request to a hub. `answered` gets the reply unless the hub dies first. */
  ask(hub: SimHub, request: Request, answered: (reply: Reply) => void, asking: Asking = {}): void {
    this.#questions += 1;
    const id = `q${this.#questions}`;
    this.#asked.set(id, (reply) => {
      // An edge repeats a request that a lean hub has referred to a full one.
      const named = (reply.ok ? undefined : (reply.problem.extra?.full_hubs as HubId[] | undefined)) ?? [];
      const full = named.map((each) => this.hub(each)).find((each) => each?.alive && !this.inspect(each)?.isLean);
      if (full) this.ask(full, request, answered, asking);
      else answered(reply);
    });
    const { caller, withinMs } = asking;
    const asked = { id, request, ...(caller && { caller }) };
    if (withinMs === undefined) this.deliver(hub, hub.run, { kind: "requests", asked: [asked] });
    else hub.shell?.send(asked, withinMs);
  }

  // ── Interface for the runner ───────────────────────────────────────────────────────────────────────────────────────

  hubNow(hub: SimHub): Millis {
    return Math.floor(this.clock.now + this.#offsetOf(hub));
  }

  depart(hub: SimHub, effect: Departure, wrote: boolean): void {
    const { run } = hub;
    const at = hub.disk.departure(this.clock.now, wrote);
    if (at <= this.clock.now) return this.#leave(hub, effect);
    this.clock.at(at, () => {
      if (hub.run === run) this.#leave(hub, effect);
    });
  }

  #leave(hub: SimHub, effect: Departure): void {
    this.trace.add(
      this.elapsed,
      hub.id,
      effect.kind,
      describeDeparture(effect),
      effect.kind === "send" ? effect.bytes : null,
    );
    switch (effect.kind) {
      case "send":
        return this.network.send(hub, effect.link, effect.bytes);
      case "open-link":
        return this.network.dial(hub, effect.peer.hubId, effect.timeoutMs);
      case "close-link":
        return this.network.close(hub, effect.link);
      case "check":
        return hub.checks?.submit(effect.check);
      case "recall-agent":
        return this.recallAgent(hub, effect.clusterId);
      case "check-outside": {
        const { run } = hub;
        const { url, at } = effect.check;
        const { after, results } = this.answerOutside(hub, effect.check);
        this.clock.after(after, () =>
          this.deliver(hub, run, { kind: "checked-outside", url, token: at?.token, results }),
        );
        return;
      }
      case "call-dns": {
        const { run } = hub;
        const { call } = effect;
        return this.answerDns(hub, call, (outcome) =>
          this.deliver(hub, run, { kind: "called-dns", id: call.id, outcome }),
        );
      }
      case "post": {
        const { run } = hub;
        const { after, outcome } = this.answerPost(effect.post);
        this.clock.after(after, () => this.deliver(hub, run, { kind: "posted", id: effect.post.id, outcome }));
        return;
      }
      case "reply": {
        const answered = this.#asked.get(effect.id);
        this.#asked.delete(effect.id);
        // Deliver the reply after this step, because the callback may send another request.
        if (answered) this.clock.after(0, () => answered(effect.reply));
        return;
      }
      default:
        return unreachable(effect);
    }
  }

  arm(hub: SimHub, { timer, at, token }: Extract<Effect, { kind: "set-timer" }>): void {
    // Whole milliseconds, as timers have: none fires before its time.
    this.#schedule(hub, timer, token, Math.ceil(at) - this.#offsetOf(hub));
  }

  die(hub: SimHub): void {
    this.kill(hub, "process");
  }

  restart(hub: SimHub): void {
    hub.trouble();
    this.kill(hub, "process");
    this.start(hub);
    hub.relieve(this.clock.now);
  }

  stepped(hub: SimHub, event: HubEvent, effects: readonly Effect[], durable: readonly StoredWrite[]): void {
    for (const watch of this.watchers) watch(hub, event, effects, durable);
  }

  #offsetOf({ skewMs, steppedMs }: SimHub): DurationMs {
    return this.#leaptMs + skewMs + steppedMs;
  }

  #handle(hub: SimHub, run: number, event: HubEvent): void {
    hub.processor.run(this.clock, () => {
      if (hub.run !== run || !hub.machine) return;
      // The hub may have frozen while the event waited for its processor.
      if (hub.processor.costs && this.clock.now < hub.frozenUntil) return void hub.inbox.push(event);
      if (event instanceof ShellTask) event.run();
      // If steps take no time, no frame ever waits for another.
      else if (event.kind === "frame" && hub.processor.costs) hub.shell?.inbox.receive([event]);
      else hub.shell?.inbox.feed(event);
    });
  }

  #step(hub: SimHub, event: HubEvent): void {
    const frame = event.kind === "frame" ? event.bytes : null;
    this.trace.add(this.elapsed, hub.id, `<- ${event.kind}`, describeEvent(event), frame);
    for (const { link, bytes } of (event.kind === "frame" && event.following) || [])
      this.trace.add(this.elapsed, hub.id, "<- frame", link, bytes);
    hub.processor.stepped(event);
    this.runner.step(hub, event);
    hub.ownTimers?.eventHandled();
  }

  #schedule(hub: SimHub, name: string, token: number, at: Millis): void {
    this.#timers += 1;
    const order = this.#timers;
    const { run } = hub;
    hub.timers.set(name, { token, at, order });
    if (hub.ownTimers) return hub.ownTimers.set(name, at + this.#offsetOf(hub), token);
    this.clock.at(at, () => {
      if (hub.run !== run || hub.timers.get(name)?.order !== order) return;
      hub.timers.delete(name);
      this.deliver(hub, run, { kind: "timer", timer: name, token });
    });
  }

  #check(hub: SimHub, run: number, check: Check, done: (outcome: CheckOutcome) => void): void {
    const { after, outcome } = this.answerCheck(hub, check);
    this.clock.after(after, () => {
      if (hub.run === run) done(outcome);
    });
  }

  #clear(hub: SimHub): void {
    hub.machine = null;
    hub.run += 1;
    hub.timers.clear();
    hub.ownTimers = null;
    hub.inbox.length = 0;
    hub.crashPoint = null;
  }
}
