/** Starts and ends the isolates of each script in each data centre, and the invocations in them. */
import { hash32, Random } from "../../../hub-core/base/random.ts";
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { paceFactor, type RoleTimes } from "../../../infra/deploy/bill/cpu-times.ts";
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
  /** Whether requests wait for the start of their isolate. Runs that judge only the product's rules leave this out. */
  readonly delaysStarts?: boolean;
}

/** Gives each subject a sequence of its own, so that every version of the product gets the same numbers for a seed. */
export function separateDraws(seed: number): (subject: string) => number {
  const generators = new Map<string, Random>();
  return (subject) => {
    const random = generators.getOrInsertComputed(subject, () => new Random(hash32(subject, seed)));
    return (random.uint32() + 0.5) / 2 ** 32;
  };
}

export type Handler = (request: Request, ctx: ExecutionContext) => Response | Promise<Response>;

export interface Script {
  readonly name: string;
  /** Called once for each isolate. */
  start(): Handler;
}

/** The CPU times of one call. An isolate can get calls in several roles, which load different amounts of code. */
export interface Charge extends RoleTimes {
  /** True if the call only prepares a visit, so that it does not count for the isolate's pace. */
  readonly isExtra?: boolean;
}

interface Isolate {
  readonly endsAt: Millis;
  readonly isKilled: boolean;
  readonly state: ModuleState;
  handler?: Handler;
  unanswered: number;
  readonly startedAt: Millis;
  calls: number;
  /** The longest `startMs` and `awaitedMs` among the roles of its calls. */
  loaded: Pick<RoleTimes, "startMs" | "awaitedMs">;
  readyAt: Millis;
}

/** For a script whose CPU time is neither billed nor awaited. */
export const FREE: Charge = { startMs: 0, awaitedMs: 0, callMs: 0, syncMs: 0, busyShare: 1 };
const WAIT_UNTIL_MS: DurationMs = 30_000;
/** So few calls can come in quick succession by chance, and V8 optimises nothing for them. */
const YOUNG_CALLS = 5;

export class Isolates {
  readonly #rules: IsolateRules;
  readonly #scheduler: Scheduler;
  /** By data centre, script and machine. */
  readonly #running = new Map<string, Isolate>();
  /** The number of starts, their CPU time, and that of all calls and syncs. */
  used = { starts: 0, startsMs: 0, callsMs: 0 };

  constructor(rules: IsolateRules, scheduler: Scheduler) {
    this.#rules = rules;
    this.#scheduler = scheduler;
  }

  /** Later requests find only new isolates, as after a deployment. */
  replaceAll(): void {
    this.#running.clear();
  }

  /** After the response, timers and calls go on only while a promise of `waitUntil` is open. */
  invoke(
    script: Script,
    request: Request,
    place: Coordinates,
    charge: Charge = FREE,
    props?: unknown,
  ): Promise<Response> {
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
    const factor = this.#charge(isolate, charge);
    const synced = (): void => {
      this.used.callsMs += factor * charge.syncMs;
    };
    const owner: Owner = { place, machine, script: script.name, state: isolate.state, isOver, waitUntil, synced };
    return scheduler.call(0, owner, async () => {
      isolate.unanswered += 1;
      if (isolate.readyAt > scheduler.now)
        await new Promise<void>((ready) => scheduler.after(isolate.readyAt - scheduler.now, owner, ready));
      isolate.handler ??= script.start();
      try {
        return await isolate.handler(request, { waitUntil, props } as ExecutionContext);
      } finally {
        isolate.unanswered -= 1;
        answeredAt = scheduler.now;
      }
    });
  }

  /** Counts the call and the code that it loads. Returns the factor for the isolate's pace so far. */
  #charge(isolate: Isolate, charge: Charge): number {
    const { now } = this.#scheduler;
    const { loaded } = isolate;
    const startMs = Math.max(loaded.startMs, charge.startMs);
    const awaitedMs = Math.max(loaded.awaitedMs, Math.round(charge.awaitedMs));
    isolate.loaded = { startMs, awaitedMs };
    if (this.#rules.delaysStarts) isolate.readyAt = Math.max(now, isolate.readyAt) + awaitedMs - loaded.awaitedMs;
    const factor = isolate.calls < YOUNG_CALLS ? 1 : paceFactor(charge, (now - isolate.startedAt) / isolate.calls);
    if (!charge.isExtra) isolate.calls += 1;
    this.used.startsMs += startMs - loaded.startMs;
    this.used.callsMs += factor * charge.callMs;
    return factor;
  }

  #isolateAt(key: string): Isolate {
    const { now } = this.#scheduler;
    const { meanLifeMs, killed, draw = Math.random } = this.#rules;
    if (now >= (this.#running.get(key)?.endsAt ?? 0)) {
      const endsAt = now - meanLifeMs * Math.log(draw(key));
      this.used.starts += 1;
      const unused = { startedAt: now, readyAt: now, calls: 0, loaded: { startMs: 0, awaitedMs: 0 } };
      this.#running.set(key, { ...unused, endsAt, isKilled: draw(key) < killed, state: [], unanswered: 0 });
    }
    return this.#running.get(key) as Isolate;
  }
}
