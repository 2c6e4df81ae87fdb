/** Runs a user's Worker with the bindings of its wrangler file. Each isolate evaluates the whole bundle. */
import { compileFunction } from "node:vm";
import type { Script } from "../bill/isolates.ts";
import type { Scheduler } from "../bill/scheduler.ts";
import { bundleOf, README_WORKER, type UserWorker } from "./deployment.ts";

const compiled = new Map<UserWorker, ReturnType<typeof compileFunction>>();

export function userWorker(
  bind: (service: string, props: object) => object,
  scheduler: Scheduler,
  user = README_WORKER,
): Script {
  const evaluate = compiled.getOrInsertComputed(user, () =>
    compileFunction(`${bundleOf(user, "iife")}; return worker.default;`, ["require", "globalThis"]),
  );
  const waitUntil = (work: Promise<unknown>): void => scheduler.owner.waitUntil?.(work);
  return {
    name: user.name,
    start() {
      const env = Object.fromEntries(
        user.services.map(({ binding, service, props }) => [binding, bind(service, props)]),
      );
      // The client recognises a Worker by this class.
      const worker = evaluate(() => ({ env, waitUntil }), Object.create(globalThis, { WebSocketPair: {} }));
      return (request, ctx) => worker.fetch(request, env, ctx);
    },
  };
}
