/**
 * Feeds events to a hub one at a time and executes the resulting effects in the required order: storage writes first,
 * then externally visible effects, then timers.
 */

import type { Added } from "../hub-core/base/machine/feature-types.ts";
import type { Check, StoredWrite } from "../hub-core/base/machine/outbox.ts";
import type { Reply } from "../hub-core/base/problem.ts";
import type { DurationMs, HubIdentity, Millis } from "../hub-core/base/types.ts";
import type { Effect, HubEvent, LinkId } from "../hub-core/hub/contract.ts";
import type { Log } from "../lib/logs/index.ts";

export interface Machine {
  step(event: HubEvent, now: Millis): Effect[];
}

/** The I/O operations needed to execute a hub's effects. */
export interface World {
  now(): Millis;
  /** Stores the writes atomically. Throws on failure. */
  persist(writes: readonly StoredWrite[]): void;
  send(link: LinkId, bytes: Uint8Array<ArrayBuffer>): void;
  openLink(peer: HubIdentity, timeoutMs: DurationMs): void;
  closeLink(link: LinkId, code: number, reason: string): void;
  setTimer(timer: string, at: Millis, token: number): void;
  /** Called after all effects of a step. */
  stepped(): void;
  check(check: Check): void;
  /** Performs an effect of a feature. */
  performAdded(effect: Added<"effect">): void;
  recallAgent(clusterId: string): void;
  reply(id: string, reply: Reply): void;
  readonly log: Log;
  /** Stops the hub, because its memory may hold state that was never stored. */
  crash(cause: unknown): void;
}

export class Runner {
  readonly #machine: Machine;
  readonly #world: World;
  readonly #events: HubEvent[] = [];
  #busy = false;
  #crashed = false;

  constructor(machine: Machine, world: World) {
    this.#machine = machine;
    this.#world = world;
  }

  /** Processes the event immediately. An event raised by an effect is queued until the current step completes. */
  feed(event: HubEvent): void {
    if (this.#crashed) return;
    this.#events.push(event);
    if (this.#busy) return;
    this.#busy = true;
    try {
      for (let next = this.#events.shift(); next; next = this.#events.shift()) {
        this.#carryOut(this.#machine.step(next, this.#world.now()));
      }
    } catch (error) {
      this.#crashed = true;
      this.#world.crash(error);
    } finally {
      this.#busy = false;
    }
  }

  #carryOut(effects: readonly Effect[]): void {
    const writes = effects.flatMap((effect) => (effect.kind === "persist" ? [effect.write] : []));
    if (writes.length > 0) this.#world.persist(writes);
    for (const effect of effects) {
      this.#perform(effect);
    }
    this.#world.stepped();
  }

  #perform(effect: Effect): void {
    const world = this.#world;
    switch (effect.kind) {
      case "persist":
        return;
      case "set-timer":
        return world.setTimer(effect.timer, effect.at, effect.token);
      case "send":
        return world.send(effect.link, effect.bytes);
      case "open-link":
        return world.openLink(effect.peer, effect.timeoutMs);
      case "close-link":
        return world.closeLink(effect.link, effect.code, effect.reason);
      case "check":
        return world.check(effect.check);
      case "recall-agent":
        return world.recallAgent(effect.clusterId);
      case "reply":
        return world.reply(effect.id, effect.reply);
      case "log":
        return world.log(effect.level, effect.event, effect.fields);
      default:
        return world.performAdded(effect);
    }
  }
}
