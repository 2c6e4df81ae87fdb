/** Cloudflare's clock, which never passes the time of the earliest timer of a request or an object (workerd, `io-channels.h`). */
import { leaveTimer } from "../../../lib/waits.ts";
import { type Scope, scopes } from "./invocation.ts";

export function clampClock(): void {
  const { now } = Date;
  const { setTimeout: set, clearTimeout: clear } = globalThis;
  const timers = new WeakMap<Scope, Map<unknown, number>>();
  const dueTimes = (): Map<unknown, number> | undefined => {
    const scope = scopes.getStore();
    if (scope && !timers.has(scope)) timers.set(scope, new Map());
    return scope && timers.get(scope);
  };
  // Some callbacks lose their scope, and still clear its timers.
  const owners = new Map<unknown, Map<unknown, number>>();
  const forget = (id: unknown): void => {
    owners.get(id)?.delete(id);
    owners.delete(id);
  };
  Date.now = () => Math.min(now(), ...(dueTimes()?.values() ?? []));
  Object.assign(globalThis, {
    setTimeout(callback: (...args: unknown[]) => void, delayMs = 0, ...args: unknown[]) {
      const due = dueTimes();
      const at = Date.now() + Math.max(0, Math.trunc(delayMs));
      const id = set(() => {
        // A timer counts until its callback and the microtasks after it have run, so it is removed in the next event.
        void leaveTimer().then(() => forget(id));
        callback(...args);
      }, at - now());
      if (due) owners.set(id, due.set(id, at));
      return id;
    },
    clearTimeout(id: Parameters<typeof clear>[0]) {
      forget(id);
      clear(id);
    },
  });
}
