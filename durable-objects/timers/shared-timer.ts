import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { leaveTimer } from "../../lib/waits.ts";

/** Calls `callback` after `delayMs`. Returns a function that cancels the call. */
export type After = (delayMs: DurationMs, callback: () => void) => () => void;

export const ownTimer: After = (delayMs, callback) => {
  const handle = setTimeout(callback, delayMs);
  return () => clearTimeout(handle);
};

/**
 * Runs the few short, recurring timers of an object on one timer of the runtime. On Cloudflare, each overdue timer holds
 * the clock back (see `leaveTimer`), so separate timers would take turns at that during a backlog. Here none is set while
 * the callbacks run, and the clock catches up.
 */
export class SharedTimer {
  readonly #calls = new Set<{ readonly at: Millis; readonly callback: () => void }>();
  #armed: { readonly at: Millis; readonly cancel: () => void } | null = null;
  #isFiring = false;

  readonly after: After = (delayMs, callback) => {
    const call = { at: Date.now() + delayMs, callback };
    this.#calls.add(call);
    this.#arm();
    return () => {
      if (this.#calls.delete(call)) this.#arm();
    };
  };

  #arm(): void {
    const at = [...this.#calls].reduce((earliest, call) => Math.min(earliest, call.at), Infinity);
    if (this.#isFiring || at === this.#armed?.at) return;
    this.#armed?.cancel();
    this.#armed =
      at === Infinity ? null : { at, cancel: ownTimer(Math.max(0, at - Date.now()), () => void this.#fire(at)) };
  }

  async #fire(at: Millis): Promise<void> {
    this.#armed = null;
    this.#isFiring = true;
    try {
      await leaveTimer();
      // The clock may have stepped back.
      const now = Math.max(at, Date.now());
      const due = [...this.#calls].filter((call) => call.at <= now).sort((a, b) => a.at - b.at);
      for (const call of due) if (this.#calls.delete(call)) call.callback();
    } finally {
      this.#isFiring = false;
      this.#arm();
    }
  }
}
