/** Starts and ends the isolates of each script in each data centre, and the invocations in them. */
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { ModuleState } from "./module-state.ts";
import type { Owner, Scheduler } from "./scheduler.ts";

export interface IsolateRules {
  /** For each script and data centre. A request goes to any of them. */
  readonly count: number;
  readonly meanLifeMs: DurationMs;
  /** This part loses its background work when it ends. The others finish that work first, as after a deployment. */
  readonly killed: number;
  /** Replaces `Math.random` for one script in one data centre, so that other code cannot change its draws. */
  draw?(subject: string): number;
}

export type Handler = (request: Request, ctx: ExecutionContext) => Response | Promise<Response>;

export interface Script {
  readonly name: string;
  /** Called once for each isolate. */
  start(): Handler;
  /** The CPU time of a start and a first request. */
  readonly startMs: DurationMs;
}

interface Isolate {
  readonly endsAt: Millis;
  readonly isKilled: boolean;
  readonly state: ModuleState;
  handler?: Handler;
  unanswered: number;
}

const WAIT_UNTIL_MS: DurationMs = 30_000;

export class Isolates {
  readonly #rules: IsolateRules;
  readonly #scheduler: Scheduler;
  /** By data centre, script and machine. */
  readonly #running = new Map<string, Isolate>();
  /** The sum over all isolates that have started. */
  startsMs: DurationMs = 0;

  constructor(rules: IsolateRules, scheduler: Scheduler) {
    this.#rules = rules;
    this.#scheduler = scheduler;
  }

  /** Later requests find only new isolates, as after a deployment. */
  replaceAll(): void {
    this.#running.clear();
  }

  /** After the response, timers and calls go on only while a promise of `waitUntil` is open. */
  invoke(script: Script, request: Request, place: Coordinates, props?: unknown): Promise<Response> {
    const scheduler = this.#scheduler;
    const subject = `${place.latitude} ${place.longitude} ${script.name}`;
    const { count, draw = Math.random } = this.#rules;
    // A call through a binding stays on the caller's machine, and a visitor may name one.
    const stays = props || !scheduler.owner.script;
    const machine = (stays ? scheduler.owner.machine : undefined) ?? Math.floor(draw(subject) * count);
    const isolate = this.#isolateAt(`${subject} ${machine}`);
    let answeredAt = Infinity;
    let kept = 0;
    const waitUntil = (work: Promise<unknown>): void => {
      kept += 1;
      void Promise.allSettled([work]).then(() => (kept -= 1));
    };
    const isDead = (): boolean => isolate.isKilled && scheduler.now > isolate.endsAt && isolate.unanswered === 0;
    const isOver = (): boolean => scheduler.now >= answeredAt + (kept === 0 || isDead() ? 0 : WAIT_UNTIL_MS);
    const owner: Owner = { place, machine, script: script.name, state: isolate.state, isOver, waitUntil };
    return scheduler.call(0, owner, async () => {
      isolate.unanswered += 1;
      if (!isolate.handler) this.startsMs += script.startMs;
      isolate.handler ??= script.start();
      try {
        return await isolate.handler(request, { waitUntil, props } as ExecutionContext);
      } finally {
        isolate.unanswered -= 1;
        answeredAt = scheduler.now;
      }
    });
  }

  #isolateAt(key: string): Isolate {
    const { now } = this.#scheduler;
    const { meanLifeMs, killed, draw = Math.random } = this.#rules;
    if (now >= (this.#running.get(key)?.endsAt ?? 0)) {
      const endsAt = now - meanLifeMs * Math.log(draw(key));
      this.#running.set(key, { endsAt, isKilled: draw(key) < killed, state: [], unanswered: 0 });
    }
    return this.#running.get(key) as Isolate;
  }
}
