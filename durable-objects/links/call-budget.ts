/**
 * Keeps a hub's calls to its peers within what the platform allows one invocation (docs/internals/PLATFORM.md).
 *
 * The platform attributes a call to the object's newest invocation, whatever caused the call. Hubs that call each other
 * therefore extend one chain of invocations until the platform refuses it. So each call carries its depth, and a call
 * that does not fit into the current invocation waits for the next one. An alarm provides that, and starts a new chain.
 */
import { USER_AGENT } from "../../lib/version.ts";
import type { Dialler } from "./dial.ts";

/** Depth of the invocation that a request causes at the receiving hub. */
export const DEPTH_HEADER = "x-mpreg-depth";

export function depthIn(headers: Headers): number | undefined {
  const depth = Number(headers.get(DEPTH_HEADER));
  return Number.isInteger(depth) && depth > 0 ? depth : undefined;
}

/**
 * Maximum length of a chain of hubs calling each other. It is only half of the platform's limit, because our count can
 * be too low: a call that waits for a storage write may be charged to a later, deeper invocation.
 */
export const MAX_CALL_DEPTH = 8;
/** Upper bound for a call from an edge: the client's edge, three forwards, and the hub. */
const EDGE_CALL_DEPTH = 5;
/**
 * Maximum concurrent requests to peers. The platform allows six connections, and one stays free so that health checks
 * do not queue behind requests to unreachable peers.
 */
export const MAX_PEER_CONNECTIONS = 5;
/** The platform queues a further connection. A health check would time out there, and blame its cluster. */
const MAX_CONNECTIONS = 6;

/**
 * The call depth and connections that one call uses, by transport. A call over the network invokes the peer's edge and
 * then the peer.
 */
const COSTS = {
  stub: { depth: 1, peers: 0, checks: 0 },
  network: { depth: 2, peers: 1, checks: 0 },
  check: { depth: 0, peers: 0, checks: 1 },
} as const;

export type Transport = keyof typeof COSTS;

interface Invocation {
  readonly depth: number;
  /** Calls to peers that wait for their response headers. */
  peers: number;
  checks: number;
}

interface WaitingCall {
  readonly transport: Transport;
  readonly start: (invocation: Invocation) => void;
}

export class CallBudget {
  readonly #requestAlarm: () => void;
  /** Bounded, because each link and each dial makes one call at a time, and sessions limit their open requests. */
  readonly #waiting = new Set<WaitingCall>();
  /** The invocation that calls are charged to. Null until the Durable Object receives its first event. */
  #invocation: Invocation | null = null;
  #isAlarmRequested = false;

  /** `requestAlarm` makes the object's alarm ring as soon as possible. */
  constructor(requestAlarm: () => void) {
    this.#requestAlarm = requestAlarm;
  }

  invokedByAlarm(): void {
    this.#isAlarmRequested = false;
    this.#begin(1);
  }

  /** The depth is known if the caller is a hub with a client session, or an edge with a peer's request. */
  invokedByEdge(depth: number = EDGE_CALL_DEPTH): void {
    this.#begin(depth);
  }

  /** Starts the budget for an incoming request. One without a depth header counts as maximally deep. */
  invokedByFetch(headers: Headers): void {
    this.#begin(depthIn(headers) ?? MAX_CALL_DEPTH);
  }

  /**
   * Starts the budget if a WebSocket event is the object's first event. The platform does not document the call depth
   * of such an event, so assume the maximum.
   */
  invokedBySocket(): void {
    if (!this.#invocation) this.#begin(MAX_CALL_DEPTH);
  }

  /** Wraps `send`, so that each request waits until it fits into the budget or its signal is aborted. */
  limit(transport: Transport, send: Dialler): Dialler {
    return (request) =>
      this.run(transport, request.signal, (depth) => {
        request.headers.set(DEPTH_HEADER, String(depth));
        request.headers.set("user-agent", USER_AGENT);
        return send(request);
      });
  }

  /** Makes a call as soon as it fits into the budget. `send` must pass the depth to the callee. */
  run<T>(transport: Transport, signal: AbortSignal | null, send: (depth: number) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const call: WaitingCall = { transport, start: (invocation) => resolve(this.#send(send, transport, invocation)) };
      signal?.addEventListener("abort", () => {
        if (this.#waiting.delete(call)) reject(signal.reason);
      });
      this.#waiting.add(call);
      this.#startWaiting();
    });
  }

  /** Runs a health check or a DNS call as soon as a connection is free. Before the first event, all are. */
  check<T>(run: () => Promise<T>): Promise<T> {
    return this.#invocation ? this.run("check", null, run) : run();
  }

  #begin(depth: number): void {
    this.#invocation = { depth, peers: 0, checks: 0 };
    this.#startWaiting();
  }

  #startWaiting(): void {
    const invocation = this.#invocation;
    if (!invocation) return;
    for (const call of this.#waiting) {
      if (!fits(call.transport, invocation)) continue;
      this.#waiting.delete(call);
      call.start(invocation);
    }
    const needsAlarm = this.#waiting.size > 0;
    if (needsAlarm && !this.#isAlarmRequested) this.#requestAlarm();
    this.#isAlarmRequested = needsAlarm;
  }

  async #send<T>(send: (depth: number) => Promise<T>, transport: Transport, invocation: Invocation): Promise<T> {
    const { depth, peers, checks } = COSTS[transport];
    invocation.peers += peers;
    invocation.checks += checks;
    try {
      return await send(invocation.depth + depth);
    } finally {
      invocation.peers -= peers;
      invocation.checks -= checks;
      this.#startWaiting();
    }
  }
}

function fits(transport: Transport, { depth, peers, checks }: Invocation): boolean {
  const cost = COSTS[transport];
  if (peers + checks + cost.peers + cost.checks > MAX_CONNECTIONS) return false;
  return transport === "check" || (depth + cost.depth <= MAX_CALL_DEPTH && peers + cost.peers <= MAX_PEER_CONNECTIONS);
}
