/** One invocation of a Worker or an object, with the limits that apply to the calls that it makes. */
import { AsyncLocalStorage } from "node:async_hooks";
import { isFreePlan } from "./conditions.ts";
import { HeapWatch } from "./heap.ts";
import { FREE_SUBREQUESTS, LIMITS } from "./limits.ts";

/**
 * Holds the invocation that outgoing calls are charged to. An edge request keeps one invocation. In a Durable Object,
 * each new event replaces it.
 */
export interface Scope {
  invocation: Invocation;
}

export const scopes = new AsyncLocalStorage<Scope>();

/**
 * Minimum interval between log lines about the same exceeded limit. An overloaded object would otherwise log thousands
 * a second.
 */
const LOG_EVERY_MS = 1_000;
const loggedAt = new Map<string, number>();
/**
 * The greatest call depth logged so far. It starts at 2, so that an ordinary call from an edge to its hub is not
 * logged.
 */
let deepest = 2;
const heap = new HeapWatch(Reflect.get(globalThis, "getV8Statistics"));

/** A request is turned into text only when it is logged. */
export type DescribedCall = string | Pick<Request, "method" | "url">;

export class Invocation {
  readonly depth: number;
  readonly #node: string;
  readonly #cause: DescribedCall;
  readonly #subrequests = { fetch: 0, object: 0 };
  #connections = 0;
  #queue: Set<() => void> | null = null;

  /** `node` is a hub id or "edge". */
  constructor(node: string, cause: DescribedCall, depth: number) {
    this.#node = node;
    this.#cause = cause;
    this.depth = depth;
    // A timer would keep objects from hibernating, so events trigger the check.
    const bytes = heap.excess(Date.now());
    if (bytes !== null) this.#log("warn", "platform_limit_exceeded", { limit: "memory_bytes", bytes });
    if (depth <= deepest) return;
    deepest = depth;
    this.#log("info", "platform_deepest_call", {});
  }

  exceeded(limit: keyof typeof LIMITS | "user_agent", call: DescribedCall = this.#cause): void {
    const key = `${this.#node} ${limit}`;
    const now = Date.now();
    if (now - (loggedAt.get(key) ?? 0) < LOG_EVERY_MS) return;
    loggedAt.set(key, now);
    this.#log("warn", "platform_limit_exceeded", { limit, call: describe(call) });
  }

  /** Returns the depth at which the callee runs. Throws the platform's error if that is too deep. */
  descend(call: DescribedCall): number {
    this.#count("object", call);
    if (this.depth < LIMITS.call_depth) return this.depth + 1;
    this.exceeded("call_depth", call);
    throw new Error("Subrequest depth limit exceeded");
  }

  /** Queues the request while six others wait for their response headers. */
  async connect(request: Request, send: (request: Request) => Promise<Response>): Promise<Response> {
    this.#count("fetch", request);
    if (this.#connections < LIMITS.waiting_connections) this.#connections += 1;
    else await this.#awaitConnection(request);
    try {
      return await send(request);
    } finally {
      const next = this.#queue?.values().next().value;
      if (next) next();
      else this.#connections -= 1;
    }
  }

  #count(kind: keyof typeof FREE_SUBREQUESTS, call: DescribedCall): void {
    const made = this.#subrequests;
    made[kind] += 1;
    if (isFreePlan() ? made[kind] <= FREE_SUBREQUESTS[kind] : made.fetch + made.object <= LIMITS.subrequests) return;
    this.exceeded("subrequests", call);
    throw new Error("Too many subrequests.");
  }

  #awaitConnection(request: Request): Promise<void> {
    const { signal } = request;
    signal.throwIfAborted();
    this.exceeded("waiting_connections", request);
    this.#queue ??= new Set();
    const queue = this.#queue;
    return new Promise((resolve, reject) => {
      const start = (): void => {
        queue.delete(start);
        resolve();
      };
      queue.add(start);
      signal.addEventListener("abort", () => {
        if (queue.delete(start)) reject(signal.reason);
      });
    });
  }

  #log(level: "info" | "warn", event: string, fields: Readonly<Record<string, string | number>>): void {
    const context = { node_id: this.#node, invoked_by: describe(this.#cause), depth: this.depth };
    console[level](JSON.stringify({ time: new Date().toISOString(), level, event, ...context, ...fields }));
  }
}

/**
 * Returns the invocation of the running code, or a new one in callbacks that lose the async context, such as those of
 * streams.
 */
export function currentInvocation(): Invocation {
  return scopes.getStore()?.invocation ?? new Invocation("unknown", "callback", 1);
}

/** Omits credentials and the query, which may contain secrets. */
function describe(call: DescribedCall): string {
  if (typeof call === "string") return call;
  const url = URL.parse(call.url);
  return `${call.method} ${url ? url.origin + url.pathname : "(invalid URL)"}`;
}
