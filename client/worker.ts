/** Public exports of `mpreg/worker`, the client without what needs Node or a long-lived process. */
import { type AccessOptions, edgesOf } from "./edge-options.ts";
import { type LongLived, needsProcess } from "./errors.ts";
import { Failover } from "./failover.ts";
import { type Methods, methodsOf, type ValueOptions } from "./methods.ts";

export type { Binding } from "./edge-options.ts";
export { LockError, type Problem, ProblemError, UnreachableError } from "./errors.ts";
export type { IncidentFilter } from "./incidents.ts";
export type { Held, LockOptions } from "./locks.ts";
export type { RouteQuestion } from "./route.ts";
export type { ApplyOptions, Canary, CanaryPlan, Declaration, RollbackOptions, Traffic, TrafficQuery } from "./sites.ts";
export type { DeleteOptions, Entry, EventualEntry, GetOptions, PutOptions, Transaction } from "./state.ts";
export type { Decision, EdgeApi } from "./typed.ts";
export type { WatchOptions } from "./watch.ts";
export type { Change } from "./watch-cursor.ts";
export type { Supposition } from "./what-if.ts";

export type ConnectOptions = AccessOptions & ValueOptions;
export type Client = Methods;

/**
 * Does no I/O, so it can run at the top of a module.
 * @example const mpreg = connect({ binding: env.MPREG });
 */
export function connect(options: ConnectOptions): Client {
  // A binding has a method of any name.
  if ("edges" in options && typeof options.edges === "function")
    throw new TypeError("write connect({ binding: env.MPREG })");
  if ("localRouting" in options && options.localRouting) throw needsProcess("localRouting");
  const methods = methodsOf(new Failover(options, edgesOf(options)), options);
  // The types lack these methods. A program in JavaScript learns what to use instead.
  const refuse = (name: LongLived) => (): Promise<never> => Promise.reject(needsProcess(name));
  Object.assign(methods.state, { follow: refuse("state.follow") });
  return Object.assign(methods, { register: refuse("register"), lead: refuse("lead") });
}
