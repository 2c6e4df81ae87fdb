/** Implements a hub's timers with `setTimeout` and the Durable Object alarm. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { type DueTimer, TimerTable } from "./timer-table.ts";
import { isLost, planWake } from "./wake-plan.ts";

/** The platform functions that `HubTimers` uses. */
export interface Clocks {
  now(): Millis;
  setAlarm(at: Millis): void;
  /** Calls `callback` after at least `delayMs`. Returns a function that cancels the call. */
  after(delayMs: number, callback: () => void): () => void;
  /** How long the object may currently hibernate; 0 if it stays awake. */
  restMs(): DurationMs;
  isWorking(): boolean;
}

export class HubTimers {
  readonly #table = new TimerTable();
  readonly #clocks: Clocks;
  readonly #fire: (due: readonly DueTimer[]) => void;
  #armedAt: Millis | null;
  #mustRing = false;
  #memory: { readonly at: Millis; readonly cancel: () => void } | null = null;

  /** `armedAt` is the time of the alarm that was set before this start, if any. */
  constructor(clocks: Clocks, armedAt: Millis | null, fire: (due: readonly DueTimer[]) => void) {
    this.#clocks = clocks;
    this.#armedAt = armedAt;
    this.#fire = fire;
  }

  /** Call `replan` after the step. */
  set(timer: string, at: Millis, token: number): void {
    this.#table.set(timer, at, token);
  }

  /** Call after every event, even if it has set no timer, so that the hub never waits for a lost alarm (REST-6). */
  replan(): void {
    const now = this.#clocks.now();
    if (isLost(this.#armedAt, now)) {
      this.#armedAt = null;
      if (this.#mustRing) this.ringSoon();
    }
    const restMs = this.#clocks.restMs();
    const isWorking = this.#clocks.isWorking();
    const needs = { earliest: this.#table.earliest, armedAt: this.#armedAt, restMs, isWorking };
    const { memoryAt, alarmAt } = planWake(needs, now);
    if (alarmAt !== null) {
      this.#armedAt = alarmAt;
      this.#clocks.setAlarm(alarmAt);
    }
    if (this.#memory?.at === (memoryAt ?? undefined)) return;
    this.#memory?.cancel();
    this.#memory = memoryAt === null ? null : this.#arm(memoryAt);
  }

  /** Handles the platform's alarm. Late, early and duplicate alarms are harmless. */
  rang(): void {
    this.#armedAt = null;
    this.#mustRing = false;
    this.#run();
  }

  /** Makes the alarm ring at once. The time must differ from that of an alarm that is ringing now. */
  ringSoon(): void {
    this.#mustRing = true;
    this.#armedAt = this.#clocks.now() + 1;
    this.#clocks.setAlarm(this.#armedAt);
  }

  #arm(at: Millis): { at: Millis; cancel: () => void } {
    // The runtime truncates a delay to whole milliseconds, and a timer that fires early would have to be set again.
    const cancel = this.#clocks.after(Math.max(0, Math.ceil(at - this.#clocks.now())), () => {
      this.#memory = null;
      this.#run();
    });
    return { at, cancel };
  }

  #run(): void {
    const due = this.#table.takeDue(this.#clocks.now());
    if (due.length > 0) this.#fire(due);
    this.replan();
  }
}
